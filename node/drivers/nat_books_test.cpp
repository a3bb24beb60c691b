#include "node/drivers/nat_books.hpp"

#include <catch2/catch.hpp>

#include <random>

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

nat_books books_with_pool() {
  nat_books out;
  out.set_pool(small_pool);
  out.set_groups({0});
  (void)out.take_news();
  return out;
}

bool leads_in(const nat_books& books, const model::nat_mapping& sockets) {
  return std::ranges::contains(books.elements(), mapping_element(nat_sets::inward, sockets.outer, sockets.inner));
}

} // namespace

TEST_CASE("a mapping lasts until the last of its connections has ended") {
  auto books = books_with_pool();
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
  auto books = books_with_pool();
  books.began(outbound(5000, 1030));
  books.began({.original = {far_address, public_address, 99, 1030, ip_protocol::udp},
               .reply = {inner_address, far_address, 5000, 99, ip_protocol::udp},
               .is_answered = is_answered});
  books.ended(outbound(5000, 1030));
  CHECK(leads_in(books, mapping_of(5000, 1030)) == is_answered);
}

TEST_CASE("a former owner's mapping is held for five minutes, and a forward takes its port") {
  auto books = books_with_pool();
  books.adopt(0, {mapping_of(5000, 1030), mapping_of(5001, 1031)}, morning);
  books.set_forwards({mapping_of(22, 1031), mapping_of(23, 1040)});
  books.end_holds(morning + 299s);
  CHECK(leads_in(books, mapping_of(5000, 1030)));
  CHECK_FALSE(leads_in(books, mapping_of(5001, 1031)));
  books.end_holds(morning + 300s);
  CHECK(books.elements().size() == 3); // the other forward is in the neighbour's block
  CHECK(leads_in(books, mapping_of(22, 1031)));
}

TEST_CASE("a forward that is removed lets nobody in, although it has connections") {
  auto books = books_with_pool();
  books.set_forwards({mapping_of(22, 1031)});
  books.began(outbound(22, 1031));
  books.set_forwards({});
  CHECK(books.elements() == std::vector{used_element(small_pool, inner_address, mapping_of(22, 1031).outer)});
  books.set_forwards({mapping_of(22, 1031)});
  CHECK(leads_in(books, mapping_of(22, 1031)));
}

TEST_CASE("a connection on a block that has moved keeps its port from the block's new holder") {
  auto books = books_with_pool();
  books.began(outbound(5000, 1030));
  auto moved = small_pool;
  moved.subscribers = {ip_prefix::make(neighbour_address, 32), ip_prefix::make(inner_address, 32)};
  books.set_pool(moved);
  CHECK(books.elements() == std::vector{used_element(moved, neighbour_address, mapping_of(5000, 1030).outer)});
  CHECK(books.take_news().lingering == std::vector<model::nat_mapping>{{{inner_address}, {public_address}}});
  books.ended(outbound(5000, 1030));
  CHECK(books.take_news().lingering == std::vector<model::nat_mapping>{});
}

TEST_CASE("whatever comes and goes, the edits leave the kernel with what the books have, and in the end with nothing") {
  const auto seed = GENERATE(range(1U, 21U));
  CAPTURE(seed);
  std::mt19937 random{seed};
  const auto draw = [&](unsigned first, unsigned count) {
    return static_cast<std::uint16_t>(first + (random() % count));
  };
  auto books = books_with_pool();
  std::set<set_element> kernel;
  const auto wanted = [&] { return books.elements() | std::ranges::to<std::set>(); };
  for (int step = 0; step < 2000; ++step) {
    const auto entry = outbound(draw(5000, 6), draw(1024, 20), draw(7, 3));
    const auto lot = random() % 40;
    if (lot == 0)
      books.set_forwards({mapping_of(draw(5000, 6), draw(1024, 20))});
    else if (lot == 1)
      books.adopt(0, {mapping_of(draw(5000, 6), draw(1024, 20))}, morning);
    else
      lot % 2 == 0 ? books.began(entry) : books.ended(entry);
    for (const auto& edit : books.take_edits())
      edit.what == element_edit::kind::add ? (void)kernel.insert(edit.element) : (void)kernel.erase(edit.element);
    if (lot < 2) // the sets are compared then
      kernel = wanted();
    REQUIRE(kernel == wanted());
  }
  books.set_forwards({});
  books.end_holds(morning + 1h);
  books.dump_began();
  books.dump_ended();
  CHECK(books.elements().empty());
  CHECK(books.use().empty());
}
