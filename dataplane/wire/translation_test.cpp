// Packets that get other addresses and ports.

#include "dataplane/wire/translation.hpp"

#include "dataplane/wire/testing/packet_builder.hpp"

#include <catch2/catch.hpp>

#include <random>

using namespace glocal;
using namespace glocal::dataplane;
using namespace glocal::dataplane::testing;

namespace {

bytes packet_of(const five_tuple& tuple, const bytes& payload) {
  packet_builder out;
  out.ip(to_string(tuple.source), to_string(tuple.destination));
  tuple.protocol == ip_protocol::tcp ? out.tcp(tuple.source_port, tuple.destination_port)
                                     : out.udp(tuple.source_port, tuple.destination_port);
  return out.payload(payload).build();
}

} // namespace

TEST_CASE("a translated packet is the one that would have been built with the other tuple") {
  const auto seed = Catch::rngSeed();
  INFO("replay with --rng-seed " << seed);
  std::mt19937 dice{seed};
  const auto family = GENERATE(ip_family::v4, ip_family::v6);
  const auto protocol = GENERATE(ip_protocol::tcp, ip_protocol::udp);
  const auto draw = [&] {
    five_tuple out{{.family = family},
                   {.family = family},
                   static_cast<std::uint16_t>(dice()),
                   static_cast<std::uint16_t>(dice()),
                   protocol};
    for (auto* address : {&out.source, &out.destination})
      std::generate_n(address->octets.begin(), address->bits() / 8, [&] { return static_cast<std::uint8_t>(dice()); });
    return out;
  };
  for (int i = 0; i < 20'000; ++i) {
    const bytes payload(dice() % 9, static_cast<std::byte>(dice()));
    const auto to = draw();
    auto frame = packet_of(draw(), payload);
    translate(&frame[ethernet_header_bytes], to);
    REQUIRE(frame == packet_of(to, payload));
  }
}

TEST_CASE("a translated datagram without a checksum gets none") {
  const auto to = parse_five_tuple("udp 198.51.100.1:2000 > 203.0.113.9:53").value();
  auto frame = packet_of(parse_five_tuple("udp 10.1.0.7:5000 > 203.0.113.9:53").value(), {});
  auto* checksum = &frame[ethernet_header_bytes + ipv4_header_bytes + 6];
  store_be16(checksum, 0);
  translate(&frame[ethernet_header_bytes], to);
  CHECK(load_be16(checksum) == 0);
  CHECK(parsed(frame).tuple == to);
}
