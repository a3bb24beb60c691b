// Shortcuts: which packets take them, how they are counted, and when they end.

#include "dataplane/switch/testing/edge_bench.hpp"

using namespace glocal;
using namespace glocal::dataplane;
using namespace glocal::dataplane::testing;
using namespace std::chrono_literals;

namespace {

/// Its host has a connection through two functions elsewhere, which may both be skipped. The second is a NAT.
struct edge_with_grants : edge {
  explicit edge_with_grants(bool has_fast_path) : edge{with_lane(has_fast_path)} {
    receive(host, request().build());
    decide(*this, packet_ins().at(0), chain);
    wanted = ripen();
    renew();
    grant(2);
  }
  static switch_config with_lane(bool is_on) {
    auto out = small();
    out.simple_lane = is_on;
    return out;
  }
  shortcut_wanted ripen() {
    for (std::uint64_t i = 0; i < bypass::least_packets; ++i)
      receive(host, request(51514, tcp_flag::ack).build());
    (void)sent();
    return std::get<shortcut_wanted>(events().at(0));
  }
  void renew(std::uint64_t epoch = 1) { order(lease_shortcuts{epoch, now_ns + to_ns(5s)}); }
  void grant(std::uint8_t skips) {
    auto outside = wanted.tuple;
    if (skips == 2)
      outside = parse_five_tuple("tcp 198.51.100.1:2000 > 203.0.113.9:80").value();
    order(set_shortcut{wanted.id, 0, wanted.tuple, skips, outside, 2s});
  }
  /// Port, SPI, SI and ports of what leaves.
  std::string way_of(const bytes& frame = request(51514, tcp_flag::ack).build()) {
    receive(host, frame);
    return sent_flows().at(0);
  }

  const path_program chain{.id = path, .hops = {remote_hop(another_edge), remote_hop(another_edge)}, .skippable = 3};
  shortcut_wanted wanted;
};

constexpr auto whole_chain = "1 100/255 51514>80", past_both = "1 100/253 2000>80";

} // namespace

TEST_CASE("a packet that takes a shortcut leaves as its last function would have sent it, and counts once") {
  edge_with_grants at{GENERATE(true, false)};
  CHECK(at.way_of() == past_both);
  at.grant(1);
  CHECK(at.way_of() == "1 100/254 51514>80");
  at.grant(0);
  CHECK(at.way_of() == whole_chain);
  const auto& bypassed = at.channel.statistics().bypassed_bytes;
  CHECK(std::pair{bypassed[0].value(), bypassed[1].value()} == std::pair<std::uint64_t, std::uint64_t>{40, 40});
  at.grant(2);
  at.order(list_usage{1});
  const auto usage = std::get<flow_usage>(at.events().at(0));
  CHECK(usage.counts.packets[0] == 1 + bypass::least_packets + 3);
  CHECK(usage.skipped == std::array<std::uint16_t, 2>{3, 0});
}

TEST_CASE("SYN, FIN and RST take the whole chain, and end the shortcut for good") {
  edge_with_grants at{GENERATE(true, false)};
  const auto flags =
      static_cast<std::uint8_t>(GENERATE(as<int>{}, tcp_flag::syn, tcp_flag::fin | tcp_flag::ack, tcp_flag::rst));
  CHECK(at.way_of(request(51514, flags).build()) == whole_chain);
  CHECK(at.way_of() == whole_chain);
  at.grant(2); // it was on its way
  CHECK(at.way_of() == whole_chain);
}

TEST_CASE("a fragment and a segment without ACK take the whole chain, and the shortcut stays") {
  edge_with_grants at{GENERATE(true, false)};
  CHECK(at.way_of(request(51514, 0).build()) == whole_chain);
  CHECK(at.way_of(fragment_of(request(51514, tcp_flag::ack).payload(bytes(100)).build(), 7, 0, 64)) == whole_chain);
  CHECK(at.way_of() == past_both);
}

TEST_CASE("one packet in each refresh time crosses the functions") {
  edge_with_grants at{GENERATE(true, false)};
  std::size_t crossings = 0;
  for (int i = 0; i < 85; ++i, at.advance(100ms), at.renew())
    crossings += at.way_of() == whole_chain ? 1 : 0;
  CHECK(crossings == 4);
}

TEST_CASE("a shortcut ends with its lease, its epoch and its path") {
  edge_with_grants at{GENERATE(true, false)};
  SECTION("lease") {
    at.order(lease_shortcuts{1, at.now_ns + to_ns(100ms)});
    CHECK(at.way_of() == past_both);
    at.advance(100ms);
  }
  SECTION("epoch") {
    at.renew(2);
  }
  SECTION("path") {
    auto moved = at.chain;
    moved.hops[0] = remote_hop("192.0.2.1");
    at.order(set_path{moved});
    at.grant(2);
  }
  CHECK(at.way_of() == whole_chain);
  CHECK(at.way_of() == whole_chain);
}

TEST_CASE("no shortcut leads past a function that may not be skipped") {
  edge_with_grants at{true};
  auto strict = at.chain;
  strict.skippable = 1;
  at.order(set_path{strict});
  at.wanted = at.ripen();
  at.grant(2);
  CHECK(at.way_of() == whole_chain);
  at.grant(1);
  CHECK(at.way_of() == "1 100/254 51514>80");
}
