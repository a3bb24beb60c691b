#include "dataplane/classify/rule_table.hpp"
#include "dataplane/classify/testing/rule_generator.hpp"
#include "dataplane/classify/text/rule_text.hpp"

#include <catch2/catch.hpp>

#include <cstdlib>
#include <map>
#include <thread>
#include <utility>

using namespace glocal;
using namespace glocal::dataplane;
using namespace glocal::dataplane::testing;

namespace {

using kind = rule_change::kind;

rule table_rule(std::string_view match, std::uint32_t priority, std::uint32_t action = 0, std::uint64_t cookie = 0) {
  return {parse_rule_match(match).value(), priority, cookie, action};
}

packet_fields packet_to(std::string_view destination, std::uint16_t port = 80) {
  packet_fields out;
  out.destination = parse_ip(destination).value();
  out.protocol = ip_protocol::tcp;
  out.destination_port = port;
  return out;
}

std::optional<rule_outcome> find(rule_table::reader& reader, const packet_fields& packet) {
  rule_id id = no_rule;
  reader.begin();
  reader.lookup(std::span{&packet, 1}, {&id, 1});
  const auto out = id == no_rule ? std::nullopt : std::optional{reader.outcome(id)};
  reader.end();
  return out;
}

/// What the table must hold, and the winner by trying every rule.
struct oracle {
  std::map<rule_id, rule> rules;

  [[nodiscard]] rule_id lookup(const packet_fields& packet) const {
    auto best = no_rule;
    for (const auto& [id, one] : rules)
      if ((best == no_rule || one.priority > rules.at(best).priority) && matches(one.match, packet))
        best = id;
    return best;
  }
  /// The one a removal of this match and priority means: the lowest id, as it wins.
  [[nodiscard]] rule_id named(const rule& like) const {
    for (const auto& [id, one] : rules)
      if (one.match == like.match && one.priority == like.priority)
        return id;
    return no_rule;
  }
};

} // namespace

TEST_CASE("rules come, change and go") {
  const auto table = rule_table::make(std::span<const rule>{}).value().release();
  const std::unique_ptr<rule_table> owner{table};
  const auto reader = table->add_reader();
  CHECK_FALSE(find(*reader, packet_to("10.0.0.1")));

  const auto wide = table_rule("dst=10.0.0.0/8", 5, 1), narrow = table_rule("dst=10.0.0.1", 9, 2);
  REQUIRE(table->apply(std::vector<rule_change>{{kind::add, wide}, {kind::add, narrow}}));
  CHECK(table->size() == 2);
  CHECK(find(*reader, packet_to("10.0.0.1"))->action == 2);
  CHECK(find(*reader, packet_to("10.0.0.2"))->action == 1);

  auto changed = narrow;
  changed.action = 7;
  REQUIRE(table->apply(std::vector<rule_change>{{kind::remove, narrow}, {kind::add, changed}}));
  CHECK(find(*reader, packet_to("10.0.0.1"))->action == 7);
  CHECK(table->size() == 2);

  REQUIRE(table->apply(std::vector<rule_change>{{kind::remove, narrow}}));
  CHECK(find(*reader, packet_to("10.0.0.1"))->action == 1);
  REQUIRE(table->apply(std::vector<rule_change>{{kind::remove, wide}}));
  CHECK_FALSE(find(*reader, packet_to("10.0.0.1")));
  CHECK(table->size() == 0);
}

TEST_CASE("a transaction with a change that can't be made changes nothing") {
  const auto keep = table_rule("dst=10.0.0.0/8", 5, 1);
  const auto table = std::move(rule_table::make(std::vector{keep})).value();
  const auto reader = table->add_reader();
  const auto refused = table->apply(std::vector<rule_change>{{kind::add, table_rule("dst=10.0.0.1", 9, 2)},
                                                             {kind::remove, keep},
                                                             {kind::remove, table_rule("dst=10.0.0.9", 1)},
                                                             {kind::add, table_rule("dst=10.0.0.3", 9, 2)}});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().what == change_error::code::no_such_rule);
  CHECK(refused.error().change == 2);
  CHECK(table->size() == 1);
  CHECK(find(*reader, packet_to("10.0.0.1"))->action == 1);
  REQUIRE(table->apply(std::vector<rule_change>{{kind::remove, keep}}));
  CHECK_FALSE(find(*reader, packet_to("10.0.0.1")));
}

TEST_CASE("want of memory refuses a transaction and leaves all as it was") {
  classifier_options options;
  options.max_bytes = 64 << 10;
  const auto keep = table_rule("dst=10.0.0.0/8", 5, 1);
  const auto table = std::move(rule_table::make(std::vector{keep}, options)).value();
  const auto reader = table->add_reader();
  std::vector<rule_change> many;
  for (std::uint32_t i = 0; i < 5000; ++i) {
    rule one;
    one.match.destination = ip_prefix::make(ip_address::v4(0x0a00'0000 + i * 7), 32);
    one.priority = 9;
    many.push_back({kind::add, one});
  }
  const auto refused = table->apply(many);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().what == change_error::code::out_of_memory);
  CHECK(table->size() == 1);
  CHECK(find(*reader, packet_to("10.0.0.7"))->action == 1);
}

TEST_CASE("a table agrees with linear search after any transactions") {
  // Replay one failing set alone: GLOCAL_SEED=N runs only that seed.
  const auto* replay = std::getenv("GLOCAL_SEED");
  const auto first_seed = replay == nullptr ? 1 : std::strtoull(replay, nullptr, 10);
  const auto seeds = replay != nullptr ? 1u : sanitized ? 10u : 60u;
  for (auto seed = first_seed; seed < first_seed + seeds; ++seed) {
    rule_generator random{seed};
    oracle wanted;
    std::vector<rule> rules;
    const auto count = random.below(80);
    const bool many_priorities = random.one_in(3);
    const auto next_rule = [&] {
      auto out = random.make(static_cast<std::uint32_t>(random.below(1000)));
      if (many_priorities)
        out.priority = static_cast<std::uint32_t>(random.below(UINT32_MAX));
      return out;
    };
    for (rule_id id = 0; id < count; ++id) {
      rules.push_back(next_rule());
      wanted.rules[id] = rules.back();
    }
    classifier_options options;
    if (random.one_in(2))
      options.forest = random.options();
    auto made = rule_table::make(rules, options);
    if (!made)
      made = rule_table::make(rules);
    REQUIRE(made);
    const auto table = std::move(made).value();
    const auto reader = table->add_reader();
    for (int transaction = 0; transaction < 30; ++transaction) {
      std::vector<rule_change> changes;
      auto next = wanted;
      std::vector<rule_id> gone;
      bool possible = true;
      const auto size = 1 + random.below(12);
      for (std::uint64_t i = 0; i < size; ++i)
        if (random.one_in(2) || next.rules.empty())
          changes.push_back({kind::add, next_rule()});
        else {
          auto victim =
              std::next(next.rules.begin(), static_cast<std::ptrdiff_t>(random.below(next.rules.size())))->second;
          victim.action = static_cast<std::uint32_t>(random.below(1000));
          const auto id = next.named(victim);
          changes.push_back({kind::remove, victim});
          next.rules.erase(id);
          gone.push_back(id);
        }
      if (random.one_in(10)) {
        changes.push_back({kind::remove, table_rule("dst=203.0.113.77", 12345)});
        possible = false;
      }
      const auto applied = table->apply(changes);
      if (!possible)
        REQUIRE_FALSE(applied);
      // Deep lists may be refused, and then nothing may have changed.
      if (applied) {
        wanted = next;
        for (std::size_t i = 0; i < changes.size(); ++i)
          if ((*applied)[i] != no_rule)
            wanted.rules[(*applied)[i]] = changes[i].of;
      } else if (possible)
        REQUIRE(applied.error().what == change_error::code::too_many_lines);
      INFO("seed " << seed << ", transaction " << transaction);
      REQUIRE(table->size() == wanted.rules.size());
      std::array<packet_fields, max_classify_burst> packets;
      for (auto& packet : packets)
        packet = random.packet();
      for (const auto& kernel : lookup_kernels()) {
        table->use(kernel);
        std::array<rule_id, max_classify_burst> got{};
        reader->begin();
        reader->lookup(std::span<const packet_fields>{packets}, got);
        reader->end();
        for (std::size_t i = 0; i < packets.size(); ++i)
          if (got[i] != wanted.lookup(packets[i]))
            FAIL("seed " << seed << ", transaction " << transaction << ", kernel " << kernel.name << ", packet " << i);
      }
    }
  }
}

TEST_CASE("readers see all of a transaction or nothing of it", "[threads]") {
  // Every rule says in its cookie how many transactions there were; each transaction changes all of them, and takes
  // away and adds others so that trees grow and shrink under the readers.
  constexpr std::uint32_t rules = 48, transactions = sanitized ? 60 : 200;
  std::vector<rule> all;
  for (std::uint32_t i = 0; i < rules; ++i) {
    rule one;
    one.match.destination = ip_prefix::make(ip_address::v4(0x0a00'0000 + i * 0x101), i % 3 == 0 ? 24 : 32);
    if (i % 2 == 0) {
      one.match.protocol = ip_protocol::tcp;
      one.match.destination_ports = {80, 80};
    }
    one.priority = 100 + i % 5;
    all.push_back(one);
  }
  const auto table = std::move(rule_table::make(all)).value();
  std::atomic<bool> stop{false};
  std::atomic<std::uint64_t> bursts{0}, torn{0}, missed{0}, backwards{0};
  std::vector<std::unique_ptr<rule_table::reader>> readers;
  readers.push_back(table->add_reader());
  readers.push_back(table->add_reader());
  std::vector<std::thread> threads;
  threads.reserve(readers.size());
  for (auto& reader : readers)
    threads.emplace_back([&, reader = reader.get()] {
      std::array<packed_v4, rules> packets;
      for (std::uint32_t i = 0; i < rules; ++i) {
        packet_fields packet;
        packet.destination = ip_address::v4(0x0a00'0000 + i * 0x101);
        packet.protocol = ip_protocol::tcp;
        packet.destination_port = 80;
        packets[i] = pack_key<4>(packet);
      }
      std::uint64_t last = 0;
      while (!stop.load(std::memory_order_relaxed)) {
        std::array<rule_id, rules> found;
        reader->begin();
        reader->lookup(packets, found);
        std::uint64_t seen = 0;
        for (std::size_t i = 0; i < found.size(); ++i) {
          if (found[i] == no_rule) {
            ++missed;
            continue;
          }
          const auto cookie = reader->outcome(found[i]).cookie;

          if (i > 0 && cookie != seen)
            ++torn;
          seen = cookie;
        }
        reader->end();
        if (seen < last)
          ++backwards;
        last = seen;
        ++bursts;
      }
    });
  rule_generator random{17};
  std::vector<rule> extra;
  for (std::uint64_t turn = 1; turn <= transactions; ++turn) {
    std::vector<rule_change> changes;
    for (auto& one : all) {
      changes.push_back({kind::remove, one});
      one.cookie = turn;
      changes.push_back({kind::add, one});
    }
    for (const auto& one : std::exchange(extra, {}))
      changes.push_back({kind::remove, one});
    for (auto i = random.below(30); i > 0; --i) {
      rule one;
      one.match.destination =
          ip_prefix::make(ip_address::v4(0x0a00'0000 + static_cast<std::uint32_t>(random.below(8192))), 32);
      const auto low = static_cast<std::uint16_t>(1 + random.below(100));
      one.match.destination_ports = {low, random.one_in(2) ? low : std::uint16_t{65535}};
      if (random.one_in(2))
        one.match.protocol = ip_protocol::tcp;
      one.priority = static_cast<std::uint32_t>(random.below(90));
      extra.push_back(one);
      changes.push_back({kind::add, one});
    }
    REQUIRE(table->apply(changes));
    // Let readers run on machines with one processor too.
    const auto before = bursts.load();
    while (bursts.load() == before)
      std::this_thread::yield();
  }
  stop = true;
  for (auto& thread : threads)
    thread.join();
  CHECK(torn == 0);
  CHECK(missed == 0);
  CHECK(backwards == 0);
}

TEST_CASE("free ids are taken from the lowest on, and the next ones are known however far apart they are",
          "[classify]") {
  free_ids ids;
  CHECK(ids.empty());
  for (const rule_id id : {200'000u, 70u, 4'097u, 71u, 5'000'000u})
    ids.put(id);
  const auto next = [&](std::size_t count) {
    std::vector<rule_id> out;
    ids.each_next(count, [&](rule_id id) { out.push_back(id); });
    return out;
  };
  CHECK(next(3) == std::vector<rule_id>{70, 71, 4'097});
  CHECK(next(10) == std::vector<rule_id>{70, 71, 4'097, 200'000});
  for (const rule_id id : {70u, 71u, 4'097u, 200'000u, 5'000'000u}) {
    CHECK(next(1) == std::vector<rule_id>{id});
    CHECK(ids.take() == id);
  }
  CHECK(ids.empty());
  CHECK(next(1).empty());
}
