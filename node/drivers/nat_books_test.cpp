#include "node/drivers/nat_books.hpp"

#include "base/bytes.hpp"

#include <catch2/catch.hpp>

#include <random>
#include <ranges>

namespace {

using namespace glocal;
using namespace glocal::node;
using namespace std::chrono_literals;
using actors::block_event;

const ip_address inner_address = parse_ip("10.1.0.0").value(), neighbour_address = parse_ip("10.1.0.1").value(),
                 public_address = parse_ip("198.51.100.0").value(), far_address = parse_ip("192.0.2.9").value();
const model::nat_pool small_pool{{parse_prefix("10.1.0.0/30").value()}, {parse_prefix("198.51.100.0/32").value()}, 16};
const nat_books::time_point morning{1h};

conntrack_entry outbound(std::uint16_t port, std::uint16_t public_port, std::uint16_t far_port = 7) {
  return {{inner_address, far_address, port, far_port, ip_protocol::udp},
          {far_address, public_address, far_port, public_port, ip_protocol::udp}};
}

model::nat_mapping mapping_of(std::uint16_t port, std::uint16_t public_port) {
  return {{inner_address, port, ip_protocol::udp}, {public_address, public_port, ip_protocol::udp}};
}

/// Books, and the kept sets as their edits leave them. No edit may be one that the kernel would pass over.
struct kept_books : nat_books {
  kept_books() {
    change_pool(small_pool, true);
    set_groups({0});
    (void)take_news();
  }
  void change_pool(const model::nat_pool& to, bool is_kernel_empty = false) {
    set_pool(to, is_kernel_empty);
    while (step(2)) {
    }
  }
  void adopt_all(const std::vector<model::nat_mapping>& stored) { adopt(stored, morning); }
  void pass_until(time_point now) {
    while (end_holds(now, 1)) {
    }
  }
  std::vector<set_element> elements() {
    for (const auto& [what, element, timeout] : take_edits())
      if (what == element_edit::kind::add)
        REQUIRE(kernel.try_emplace({element.set, element.key}, element).second);
      else if (what == element_edit::kind::erase)
        REQUIRE(kernel.erase({element.set, element.key}) == 1);
    return kernel | std::views::values | std::ranges::to<std::vector>();
  }

  std::map<std::pair<std::string_view, std::string>, set_element> kernel;
};

bool leads_in(kept_books& books, const model::nat_mapping& sockets) {
  return std::ranges::contains(books.elements(), mapping_element(nat_sets::kept.inward, sockets.outer, sockets.inner));
}

set_element taken_port(const model::nat_pool& pool, const model::nat_socket& outer) {
  return used_element(nat_sets::kept.used, draw_of(pool, outer).value());
}

const auto swapped_pool = [] {
  auto out = small_pool;
  out.subscribers = {ip_prefix::make(neighbour_address, 32), ip_prefix::make(inner_address, 32)};
  return out;
}();

} // namespace

TEST_CASE("a mapping lasts until the last of its connections has ended") {
  kept_books books;
  books.began(outbound(5000, 1030));
  books.began(outbound(5000, 1030)); // an event of a change
  books.began(outbound(5000, 1030, 8));
  books.ended(outbound(5000, 1030));
  CHECK(leads_in(books, mapping_of(5000, 1030)));
  books.ended(outbound(5000, 1030, 8));
  CHECK(books.elements().empty());

  const auto news = books.take_news();
  CHECK(news.mappings == std::vector{std::pair{mapping_of(5000, 1030), true}, {mapping_of(5000, 1030), false}});
  const model::port_block block{public_address, 1024, 1039};
  CHECK(news.events == std::vector<block_event>{{block_event::kind::first_use, inner_address, block},
                                                {block_event::kind::unused, inner_address, block}});
}

TEST_CASE("a connection from outside keeps a mapping only once it is answered") {
  const bool is_answered = GENERATE(false, true);
  kept_books books;
  books.began(outbound(5000, 1030));
  books.began({.original = {far_address, public_address, 99, 1030, ip_protocol::udp},
               .reply = {inner_address, far_address, 5000, 99, ip_protocol::udp},
               .is_answered = is_answered});
  books.ended(outbound(5000, 1030));
  CHECK(leads_in(books, mapping_of(5000, 1030)) == is_answered);
}

TEST_CASE("a former owner's mapping is held for five minutes, and a forward takes its port") {
  kept_books books;
  books.adopt_all({mapping_of(5000, 1030), mapping_of(5001, 1031)});
  books.set_forwards({.open = {mapping_of(22, 1031), mapping_of(23, 1040)}});
  books.pass_until(morning + 299s);
  CHECK(leads_in(books, mapping_of(5000, 1030)));
  CHECK_FALSE(leads_in(books, mapping_of(5001, 1031)));
  books.pass_until(morning + 300s);
  CHECK(books.elements().size() == 3); // the other forward is in the neighbour's block
  CHECK(leads_in(books, mapping_of(22, 1031)));
}

TEST_CASE("a former holder's mappings are closed, with and without connections, and the next one's stay") {
  kept_books books;
  books.adopt_all({mapping_of(5000, 1030)});
  books.began(outbound(5001, 1031), morning);
  books.began(outbound(5001, 1031, 8), morning + 2s); // the next holder has the same socket
  books.began(outbound(5002, 1032), morning + 2s);
  books.set_forwards({.open = {mapping_of(22, 1033)}});
  (void)books.take_news();
  actors::ended_addresses ended;
  ended.add(parse_prefix(GENERATE("10.1.0.0/32", "10.0.0.0/8")).value(), morning + 1s);
  CHECK(books.close(ended) == std::vector{mapping_of(5000, 1030).outer, mapping_of(5001, 1031).outer});
  CHECK_FALSE(leads_in(books, mapping_of(5000, 1030)));
  CHECK_FALSE(leads_in(books, mapping_of(5001, 1031)));
  CHECK(leads_in(books, mapping_of(5002, 1032)));
  CHECK(leads_in(books, mapping_of(22, 1033)));
  CHECK(books.take_news().mappings ==
        std::vector{std::pair{mapping_of(5000, 1030), false}, {mapping_of(5001, 1031), false}});
}

TEST_CASE("a barred forward lets nobody in, and keeps its port from other sockets") {
  kept_books books;
  const auto forward = mapping_of(22, 1031);
  books.set_forwards({.open = {forward}});
  books.set_forwards({.barred = {forward}});
  books.adopt_all({mapping_of(5000, 1031)});
  CHECK(books.elements() == std::vector{taken_port(small_pool, forward.outer)});
  books.set_forwards({.open = {forward}});
  CHECK(leads_in(books, forward));
  books.set_forwards({.barred = {forward}});
  books.set_forwards({});
  CHECK(books.elements().empty());
}

TEST_CASE("a forward that is removed lets nobody in, although it has connections") {
  kept_books books;
  books.set_forwards({.open = {mapping_of(22, 1031)}});
  books.began(outbound(22, 1031));
  books.set_forwards({});
  CHECK(books.elements() == std::vector{taken_port(small_pool, mapping_of(22, 1031).outer)});
  books.set_forwards({.open = {mapping_of(22, 1031)}});
  CHECK(leads_in(books, mapping_of(22, 1031)));
}

TEST_CASE("a connection on a block that has moved keeps its port from the block's new holder") {
  kept_books books;
  books.began(outbound(5000, 1030));
  books.change_pool(swapped_pool);
  CHECK(books.take_stranded().empty());
  CHECK(books.elements() == std::vector{taken_port(swapped_pool, mapping_of(5000, 1030).outer)});
  CHECK(books.take_news().lingering == std::vector<model::nat_mapping>{{{inner_address}, {public_address}}});
  books.ended(outbound(5000, 1030));
  CHECK(books.take_news().lingering == std::vector<model::nat_mapping>{});
}

TEST_CASE("a drawn mapping is kept before it is discarded, so the rules never miss it") {
  kept_books books;
  books.began(outbound(5000, 1030));
  const auto [inner, outer] = mapping_of(5000, 1030);
  const auto draw = draw_of(small_pool, outer).value();
  using enum element_edit::kind;
  CHECK(books.take_edits() ==
        std::vector<element_edit>{{add, used_element(nat_sets::kept.used, draw)},
                                  {add, mapping_element(nat_sets::kept.inward, outer, inner)},
                                  {add, mapping_element(nat_sets::kept.outward, inner, outer)},
                                  {discard, mapping_element(nat_sets::drawn.outward, inner, outer)},
                                  {discard, mapping_element(nat_sets::drawn.inward, outer, inner)},
                                  {discard, used_element(nat_sets::drawn.used, draw)}});
}

TEST_CASE("a forward and an adoption edit only their own mappings, and only the adopted group is reported") {
  kept_books books;
  for (std::uint16_t port = 1024; port < 1030; ++port)
    books.began(outbound(port, port));
  (void)books.take_edits();
  (void)books.take_news();
  books.set_forwards({.open = {mapping_of(22, 1031)}});
  books.adopt_all({mapping_of(5000, 1032)});
  CHECK(books.take_edits().size() == 6);
  (void)books.take_news();
  for (const auto& [group, mappings] : {std::pair{1, 0U}, {0, 7U}}) {
    books.report(static_cast<std::uint16_t>(group));
    while (books.step(2)) {
    }
    CHECK(books.take_news().mappings.size() == mappings);
  }
}

TEST_CASE("connections on an address that has left the pool are ended, whichever side began them, and whenever") {
  kept_books books;
  const conntrack_entry inbound{.original = {far_address, public_address, 99, 1030, ip_protocol::udp},
                                .reply = {inner_address, far_address, 5000, 99, ip_protocol::udp},
                                .is_answered = true};
  const conntrack_entry redirected{.original = {inner_address, far_address, 6000, 53, ip_protocol::udp},
                                   .reply = {parse_ip("127.0.0.1").value(), inner_address, 53, 6000, ip_protocol::udp},
                                   .is_answered = true};
  for (const auto& each : {outbound(5000, 1030), inbound, redirected})
    books.began(each);
  auto renumbered = small_pool;
  renumbered.addresses = {parse_prefix("198.51.100.8/32").value()};
  books.change_pool(renumbered);
  books.began(outbound(5001, 1031)); // a session that is restored later
  books.began(outbound(5001, 1031));
  CHECK(books.take_stranded() == std::vector<model::zoned_tuple>{{outbound(5000, 1030).original},
                                                                 {inbound.original},
                                                                 {outbound(5001, 1031).original}});
  CHECK(books.take_news().stranded ==
        std::vector{outbound(5000, 1030).original, inbound.reply, outbound(5001, 1031).original});
  CHECK(books.elements().empty());
}

TEST_CASE("whatever comes and goes, also while the pool changes, the kernel marks the ports in use and keeps no more") {
  const auto seed = GENERATE(range(1U, 21U));
  CAPTURE(seed);
  std::mt19937 random{seed};
  const auto draw = [&](unsigned first, unsigned count) {
    return static_cast<std::uint16_t>(first + (random() % count));
  };
  auto wider_pool = small_pool;
  wider_pool.ports = 32;
  const std::array pools{small_pool, swapped_pool, wider_pool};
  kept_books books;
  std::map<five_tuple, std::uint16_t> open;
  bool is_changing = false;
  for (int step = 0; step < 2000; ++step) {
    const auto entry = outbound(draw(5000, 6), draw(1024, 32), draw(7, 3));
    const auto lot = random() % 40;
    if (lot == 0) {
      books.set_forwards(
          {.open = {mapping_of(draw(5000, 6), draw(1024, 32)), mapping_of(draw(5000, 6), draw(1024, 32))}});
    } else if (lot == 1) {
      books.adopt_all({mapping_of(draw(5000, 6), draw(1024, 32))});
    } else if (lot == 2 && !is_changing) {
      const bool is_anew = random() % 3 == 0;
      if (is_anew)
        books.kernel.clear();
      books.set_pool(pools[random() % pools.size()], is_anew);
    } else if (lot % 2 == 0) {
      books.began(entry);
      open[entry.original] = entry.reply.destination_port;
    } else {
      books.ended(entry);
      open.erase(entry.original);
    }
    is_changing = books.step(3);
    const auto elements = books.elements();
    if (is_changing)
      continue;
    for (const auto port : open | std::views::values)
      REQUIRE(std::ranges::contains(elements, taken_port(*books.pool(), mapping_of(0, port).outer)));
    for (const auto& each : elements) {
      if (each.set != nat_sets::kept.inward)
        continue;
      const auto port = load_be16(reinterpret_cast<const std::byte*>(each.key.data() + 8));
      REQUIRE(books.pool()->subscriber_at(public_address, port) == inner_address);
    }
  }
  while (books.step(3)) {
  }
  books.set_forwards({});
  books.pass_until(morning + 1h);
  books.dump_began();
  books.dump_ended();
  CHECK(books.elements().empty());
  CHECK(books.use().empty());
}
