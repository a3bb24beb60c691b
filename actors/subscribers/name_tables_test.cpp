#include "actors/model/subscriber_keys.hpp"
#include "actors/sets/memory_rows_test.hpp"
#include "actors/subscribers/name_tables.hpp"
#include "actors/subscribers/subscriber_finder.hpp"

#include <random>

using namespace glocal;
using namespace glocal::actors;
using dataplane::membership;

namespace {

/// The sets of an edge, with the subscriber tracker's part done by hand.
struct named_edge {
  named_edge() {
    sets.use({{"suspended", {{0}}}});
    sets.await_list();
    sets.list({});
    for (const auto& name : {model::own_sets::of_accounting(0), model::own_sets::of_leases(0), records,
                             std::string{"customers"}, std::string{"suspended"}})
      sets.put(name, dataplane::member_table::make([](const auto&) {}).value(),
               lists[name] = std::make_shared<shared_members>());
  }

  void change(const std::string& set, const members::member& one, bool is_added = true) {
    (void)(is_added ? lists.at(set)->list.put(one.view()) : lists.at(set)->list.erase(one.key));
    sets.note_changed_records(std::array<std::string_view, 1>{one.key});
  }
  void claim(const std::string& set, const std::string& address, const std::string& name) {
    change(set, {members::key_of(parse_prefix(address).value()), name});
  }
  void join() {
    const auto due = sets.take_changed_records();
    const auto all = sets.of_subscribers(0).value();
    due.is_all ? tables.review_all(all) : void(tables.review(all, due.addresses, due.names));
    edge_sets::name_table_map in_force;
    for (const auto& [set, joined] : tables.by_set())
      in_force[{0, set}] = joined.table;
    sets.put_name_tables(in_force, due.number);
  }
  [[nodiscard]] membership ask(const std::string& set, const ip_address& source) const {
    dataplane::packet_fields packet;
    packet.source = packet.destination = source;
    return sets.ask(0, {{.source_set = set}}, packet);
  }

  const std::string records = model::own_sets::of_records(0), sessions = model::own_sets::of_accounting(0);
  edge_sets sets;
  std::map<std::string, std::shared_ptr<shared_members>> lists;
  name_tables tables{{}};
};

} // namespace

TEST_CASE("names are one in any case of letters, unless the rule says otherwise") {
  CHECK(members::name_rule{}.fold("JÜRGEN.Ω@Example\xff") == "jürgen.ω@example\xff");
  CHECK(members::name_rule{}.same("Dave", "dAVE"));
  CHECK_FALSE(members::name_rule{true}.same("Dave", "dave"));
}

TEST_CASE("a session holds an address before a record or a file, and those before a lease") {
  named_edge it;
  const auto address = parse_ip("10.1.0.7").value();
  for (const auto& [set, prefix, name] :
       std::vector<std::array<std::string, 3>>{{"customers", "10.1.0.0/24", "street"},
                                               {model::own_sets::of_leases(0), "10.1.0.7", "lease"},
                                               {"customers", "10.1.0.7", "file"},
                                               {it.records, "10.1.0.7", "record"},
                                               {it.sessions, "10.1.0.0/28", "session"}}) {
    it.claim(set, prefix, name);
    CHECK(it.sets.holder_of(0, address) == name);
  }
  it.lists.at("customers")->elsewhere = {parse_prefix("10.1.0.0/16").value()};
  CHECK_FALSE(it.sets.holder_of(0, address));
}

TEST_CASE("an edge that starts lets nothing past a set until it knows what its names hold") {
  named_edge it;
  it.change("suspended", members::name_member("Dave", {}));
  it.claim(it.sessions, "10.1.0.7", "dave");
  CHECK(it.ask("suspended", parse_ip("10.1.0.7").value()) == membership::unread);
  CHECK_FALSE(it.sets.await_names({}));
  it.join();
  CHECK(it.sets.await_names({}));
  CHECK(it.ask("suspended", parse_ip("10.1.0.7").value()) == membership::yes);
  CHECK(it.ask("suspended", parse_ip("10.1.0.8").value()) == membership::no);
}

TEST_CASE("after any changes, an address is in the sets of its holder's name and record") {
  const auto seed = GENERATE(range(1U, 31U));
  INFO("seed " << seed);
  std::mt19937 draw{seed};
  const bool is_v4 = seed % 2 == 0;
  const auto address_at = [&](unsigned number) {
    auto out = parse_ip(is_v4 ? "10.1.0.0" : "2001:db8::").value();
    out.octets.at(is_v4 ? 3 : 15) = static_cast<std::uint8_t>(number);
    return out;
  };
  named_edge it;
  std::set<std::string> suspended, kids;
  std::vector<std::pair<std::string, std::string>> claimed;
  for (int step = 0; step < 120; ++step) {
    const std::string name = std::array{"alice", "Alice", "bob", "CAROL", "dave"}.at(draw() % 5);
    const auto folded = members::name_rule{}.fold(name);
    const bool is_added = draw() % 3 != 0;
    if (const auto what = draw() % 6; what < 2) {
      it.change(what == 0 ? "suspended" : it.records,
                what == 0 ? members::name_member(name, {}) : members::member{members::terms_key(folded), "kids\tsite"},
                is_added);
      auto& names = what == 0 ? suspended : kids;
      is_added ? void(names.insert(folded)) : void(names.erase(folded));
    } else if (is_added || claimed.empty()) {
      const auto host = address_at(draw() % 32);
      const auto prefix =
          ip_prefix::make(host, static_cast<std::uint8_t>(host.bits() - (draw() % 2 == 0 ? 0 : draw() % 6)));
      const auto& [set, key] =
          claimed.emplace_back(std::next(it.lists.begin(), draw() % 5)->first, members::key_of(prefix));
      it.change(set, {key, name});
    } else {
      const auto& [set, key] = claimed.at(draw() % claimed.size());
      it.change(set, {key, {}}, false);
    }
    if (draw() % 20 == 0)
      it.sets.use({{"suspended", {{0}, step % 2 == 0}}});
    if (draw() % 3 == 0)
      continue;
    it.join();
    for (unsigned number = 0; number < 33; ++number) {
      const auto holder = members::name_rule{}.fold(it.sets.label_of(0, address_at(number)));
      INFO("step " << step << ", address " << number << " of '" << holder << "'");
      REQUIRE((it.ask("suspended", address_at(number)) == membership::yes) == suspended.contains(holder));
      REQUIRE((it.ask("kids", address_at(number)) == membership::yes) == kids.contains(holder));
    }
  }
}

TEST_CASE("all addresses of a name share one meter, with the plan of its record or else of its sets") {
  named_edge it;
  it.claim(it.sessions, "10.1.0.7", "dave");
  it.claim(it.sessions, "2001:db8:7::/56", "DAVE");
  it.change(it.records, {members::terms_key("dave"), "gold"});
  const auto [own, wanted] =
      GENERATE(std::pair{members::rate_plan{}, 50'000U}, std::pair{members::rate_plan{90'000, 0}, 90'000U});
  it.change(it.records, members::name_member("Dave", {}, own));

  std::vector<subscriber_meter> meters(8);
  meter_book book{meters};
  const std::vector<ip_prefix> local{std::from_range, all_addresses};
  const auto sets = it.sets.of_subscribers(0).value();
  const set_plans plans{{"gold", {50'000, 10'000}}};
  REQUIRE(subscriber_finder{0, local, sets, plans, book}.review_all());
  (void)book.order();
  const auto found = book.find({0, "dAvE"}).value();
  CHECK(book.size() == 1);
  CHECK(found.id.label == "Dave");
  CHECK(found.addresses.size() == 2);
  CHECK(found.plan.down_kbps == wanted);
}
