// Hostile bytes as BIRD's answer, a message of DHCP or DHCPv6, and a delegation's row: nothing may crash, and each
// prefix that is read can be one.

#include "dataplane/wire/dhcp.hpp"
#include "dataplane/wire/testing/packet_builder.hpp"
#include "node/router/bird_control.hpp"
#include "node/router/delegation_book.hpp"
#include "node/router/leases.hpp"

#include <cstdlib>

using namespace glocal;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text{reinterpret_cast<const char*>(data), std::min<std::size_t>(size, 9000)};
  (void)node::read_bgp_sessions(text);
  (void)node::read_bfd_states(text);
  (void)node::read_dhcp6({reinterpret_cast<const std::byte*>(data), size}, size % 2 == 0);
  node::delegation_book book{0, {parse_prefix("2001:db8::/32").value()}};
  store::watch_event row;
  row.what = store::watch_event::kind::put;
  row.entry.key = book.key_prefixes().front() + "2001:db8:1::/56";
  row.entry.value = text;
  book.follow(row, {});
  (void)book.take_routes({});
  const auto frame = dataplane::testing::packet_builder{}.ip("fe80::1", "fe80::7").udp(547, 546).payload(text).build();
  for (const auto& each : node::read_dhcp6(frame, true).prefixes)
    if (const auto& prefix = each.route.prefix;
        prefix.length > 128 || prefix != ip_prefix::make(prefix.address, prefix.length))
      std::abort();

  using namespace dataplane;
  const auto with_cookie = std::string(dhcp::options_at - 4, '\1') + "c\x82Sc" + text;
  const auto of_v4 = testing::packet_builder{}.udp(67, 68).payload(with_cookie).build();
  node::lease_reader leases;
  leases.note_request(frame);
  for (const auto& each : {frame, of_v4})
    for (const auto& lease : leases.read(each, "access"))
      if (lease.label.empty() || lease.label.size() > 128)
        std::abort();
  testing::packet_buffer request{
      testing::packet_builder{}
          .udp(68, 67)
          .payload(std::string(dhcp::options_at - 4, '\0') + with_cookie.substr(dhcp::options_at - 4, 1200))
          .build()};
  auto parsed = testing::parsed(request.frame());
  dhcp::add_agent_option(request.view, parsed, "access", 1500);
  dhcp::remove_agent_option(request.view, parsed, "access");
  if (testing::parsed(request.frame()) != parsed)
    std::abort();
  return 0;
}

extern "C" std::size_t glocal_fuzz_seed_input(std::size_t index, std::uint8_t* out, std::size_t capacity) {
  const auto reply = dataplane::testing::from_hex("07 000001 0019 0029 00000001 00000000 00000000"
                                                  "001a 0019 00000708 00000e10 38 20010db8010001000000000000000000");
  const std::string inputs[] = {{reinterpret_cast<const char*>(reply.data()), reply.size()},
                                "fe80::7 1 1000 2000",
                                "\x35\x01\x05\x3d\x03\x02jo\x52\x04\x01\x02p1\xff",
                                "1002-a0_n0 BGP --- up 1:2 Established\n1006-  BGP state: Established\n   Routes: 1 "
                                "imported, 2 exported\n0000 \n"};
  if (index >= std::size(inputs) || inputs[index].size() > capacity)
    return 0;
  return inputs[index].copy(reinterpret_cast<char*>(out), capacity);
}
