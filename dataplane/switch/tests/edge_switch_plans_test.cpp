// Subscribers' meters: what they count, and what their plans let through.

#include "dataplane/switch/testing/edge_bench.hpp"

using namespace glocal;
using namespace glocal::dataplane;
using namespace glocal::dataplane::testing;

namespace {

/// Its host is a subscriber, with a connection through a function elsewhere.
struct edge_with_plan : edge {
  explicit edge_with_plan(const switch_config& config) : edge{config} {
    receive(host, request().build());
    decide(*this, packet_ins().at(0), elsewhere());
    receive(under, from_overlay(reply(51514, tcp_flag::syn | tcp_flag::ack).build(), at_step(path + 1, 254)));
    (void)sent();
    auto its = local_route("10.1.0.7", host);
    its.mark = 1;
    order(set_meters{eid_table::make({its}).value(), meters});
  }

  /// Offers so many packets of 1,000 bytes, in bursts. @return how many have left.
  std::size_t offer(int way, bool is_of_service, std::size_t count) {
    const bool is_up = way == meter_up;
    auto packet = is_of_service ? (is_up ? request(51514, tcp_flag::ack) : reply())
                  : is_up       ? query()
                                : std::move(packet_builder{}.ip("203.0.113.9", "10.1.0.7").udp(53, 5000));
    const auto frame = packet.payload(bytes(is_of_service ? 960 : 972)).build();
    const std::vector burst(10, is_up ? frame
                                      : from_overlay(frame, is_of_service ? at_step(path + 1, 254) : of_no_service()));
    for (std::size_t i = 0; i < count; i += burst.size())
      receive_burst(is_up ? host : under, burst);
    return sent().size();
  }

  std::array<subscriber_meter, 2> meters{};
};

} // namespace

TEST_CASE("all of a subscriber's traffic shares one bucket in each direction, on every path through the switch") {
  auto config = bench::small();
  config.simple_lane = GENERATE(true, false);
  config.entries_by_eid = GENERATE(true, false);
  const int way = GENERATE(meter_up, meter_down), other = 1 - way;
  edge_with_plan it{config};
  auto& meter = it.meters[1];
  meter.byte_time[way] = 1000 << meter_fraction_bits; // 8 Mbit/s, so a packet each millisecond

  CHECK(it.offer(way, true, 200) == 200);
  CHECK(it.offer(way, false, 200) == 63); // the rest of 256 KB
  CHECK(it.offer(way, true, 10) == 0);
  CHECK(it.new_drops() == "plan_policed 147");
  it.advance(50ms);
  CHECK(it.offer(way, false, 100) == 50);
  CHECK(it.offer(other, true, 300) + it.offer(other, false, 300) == 600);
  CHECK(meter.bytes[way] == 313'000);
  CHECK(meter.bytes[other] == 600'000);

  it.order(set_meters{});
  CHECK(it.offer(way, false, 100) == 100);
  CHECK(meter.bytes[way] == 313'000);
}
