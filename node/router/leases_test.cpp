#include "node/router/leases.hpp"

#include "dataplane/wire/testing/packet_builder.hpp"

#include <spdlog/fmt/fmt.h>

#include <catch2/catch.hpp>

using namespace glocal;
using namespace glocal::dataplane::testing;

namespace {

/// "ADDRESS LABEL [LIFETIME];" of each.
std::string leases_in(const packet_builder& frame, const node::lease_reader& reader = {}) {
  std::string out;
  for (const auto& [address, label, lifetime, circuit] : reader.read(frame.build(), "access"))
    out += fmt::format("{} {}{};", to_string(address), label, lifetime ? fmt::format(" {}s", lifetime->count()) : "");
  return out;
}

} // namespace

TEST_CASE("an ACK leases its address to the access node's circuit, or else to its client") {
  const auto [options, wanted] = GENERATE(table<std::string, std::string>({
      {"350105", "10.1.0.7/32 02:00:00:00:00:07;"},
      {"350105 5208 0106616363657373", "10.1.0.7/32 02:00:00:00:00:07;"},
      {"350105 3d07 01020000000009 5209 01076f6c7420312f32", "10.1.0.7/32 olt 1/2;"},
      {"350105 5204 01020a22", "10.1.0.7/32 0a22;"},
      {"350105 5209 01027031 0203737731", "10.1.0.7/32 sw1/p1;"},
      {"350105 520c 01027031 0206020000000008", "10.1.0.7/32 020000000008/p1;"},
      {"350105 520c 01027031 0206020000000007", "10.1.0.7/32 p1;"},
      {"350105 3d07 01020000000009", "10.1.0.7/32 02:00:00:00:00:09;"},
      {"350105 3d0f ff00000001 00030001020000000009", "10.1.0.7/32 02:00:00:00:00:09;"},
      {"350105 3d03 006a6f", "10.1.0.7/32 jo;"},
      {"350102", ""},
  }));
  const auto message = "02" + std::string(30, '0') + "0a010007" + std::string(16, '0') + "020000000007" +
                       std::string(404, '0') + "63825363" + options + "ff";
  CHECK(leases_in(packet_builder{}.ip("10.1.0.1", "10.1.0.7").udp(67, 68).payload(from_hex(message))) == wanted);
}

TEST_CASE("a Reply leases its addresses and prefixes to the same label") {
  const std::string reply =
      "07000001 0001000e 00010001 11111111 020000000007"
      "00030028 000000010000000000000000 00050018 20010db8000000000000000000000007 00000001 0000003c"
      "00190029 000000010000000000000000 001a0019 00000001 00000000 38 20010db8010001000000000000000000";
  const auto read = [](const std::string& hex) {
    return leases_in(packet_builder{}.ip("fe80::1", "fe80::7").udp(547, 546).payload(from_hex(hex)));
  };
  CHECK(read(reply) == "2001:db8::7/128 02:00:00:00:00:07 60s;2001:db8:100:100::/56 02:00:00:00:00:07 0s;");
  CHECK(read(fmt::format("0d{} 00120002 7031 0009{:04x}{}", std::string(66, '0'), from_hex(reply).size(), reply)) ==
        "2001:db8::7/128 p1 60s;2001:db8:100:100::/56 p1 0s;");

  // The access node's Remote-Id is in the reply, or only in the request.
  const auto relayed = [](std::string_view type, std::string_view remote, const std::string& message) {
    const auto hex = fmt::format("{}{} 00120002 7031 {} 0009{:04x}{}", type, std::string(66, '0'), remote,
                                 from_hex(message).size(), message);
    return packet_builder{}.ip("fe80::1", "fe80::7").udp(547, 547).payload(from_hex(hex));
  };
  const std::string remote = "00250007 00000de9 737731", request = "03000001 0001000e 00010001 11111111 020000000007";
  const std::string both = "2001:db8::7/128 sw1/p1 60s;2001:db8:100:100::/56 sw1/p1 0s;";
  CHECK(leases_in(relayed("0d", remote, reply)) == both);
  node::lease_reader reader;
  reader.note_request(relayed("0c", remote, request).build());
  reader.note_request(relayed("0c", "00250007 00000de9 737732", "03000002" + request.substr(8)).build());
  CHECK(leases_in(relayed("0d", "", reply), reader) == both);
}
