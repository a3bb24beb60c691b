#include "dataplane/wire/dhcp.hpp"

#include "dataplane/wire/checksum.hpp"
#include "dataplane/wire/testing/packet_builder.hpp"

#include <catch2/catch.hpp>

using namespace glocal;
using namespace glocal::dataplane;
using namespace glocal::dataplane::testing;

namespace {

struct dhcp_request {
  /// @param options in hex. @param relay the relay's address, in hex.
  explicit dhcp_request(const std::string& options, const std::string& relay = "00000000")
      : buffer{
            packet_builder{}
                .ip("0.0.0.0", "255.255.255.255")
                .udp(dhcp::client_port, dhcp::server_port)
                .payload(from_hex("01" + std::string(46, '0') + relay + std::string(416, '0') + "63825363" + options))
                .build()} {
    REQUIRE_FALSE(parse(buffer.view.view(), parsed));
  }

  /// As its receiver reads it.
  [[nodiscard]] byte_view message() const {
    parsed_packet read;
    const auto frame = buffer.view.view();
    REQUIRE_FALSE(parse(frame, read));
    CHECK(l4_checksum(frame.subspan(read.l4_offset, udp_header_bytes + read.payload_length), read.tuple.source,
                      read.tuple.destination, ip_protocol::udp) == 0);
    return frame.subspan(read.payload_offset, read.payload_length);
  }

  packet_buffer buffer;
  parsed_packet parsed;
};

} // namespace

TEST_CASE("the relay adds its option to a request, and takes only its own out of a reply") {
  dhcp_request it{"350101 00 ff" + std::string(GENERATE(0, 10, 120), '0')};
  dhcp::add_agent_option(it.buffer.view, it.parsed, "access", 1500);
  CHECK(dhcp::circuit_id(it.message()) == "access");
  CHECK(dhcp::option(it.message(), dhcp::agent_option).size() == 16);
  dhcp::remove_agent_option(it.buffer.view, it.parsed, "another");
  CHECK(dhcp::circuit_id(it.message()) == "access");
  dhcp::remove_agent_option(it.buffer.view, it.parsed, "access");
  CHECK(dhcp::option(it.message(), dhcp::agent_option).empty());
  CHECK(dhcp::option(it.message(), 53).size() == 1);
}

TEST_CASE("a request stays as it is if it has the option, was relayed, is malformed or would be too long") {
  const auto [options, relay, mtu] = GENERATE(table<std::string, std::string, std::size_t>({
      {"350101 5203 010141 ff", "00000000", 1500},
      {"350101 ff", "0a010009", 1500},
      {"350101", "00000000", 1500},
      {"350901 ff", "00000000", 1500},
      {"350101 ff", "00000000", 280},
  }));
  dhcp_request it{options, relay};
  const auto before = it.buffer.frame();
  dhcp::add_agent_option(it.buffer.view, it.parsed, "access", mtu);
  CHECK(it.buffer.frame() == before);
}
