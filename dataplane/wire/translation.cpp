#include "dataplane/wire/translation.hpp"

#include "base/bytes.hpp"
#include "dataplane/wire/checksum.hpp"
#include "dataplane/wire/headers.hpp"

#include <cstring>

namespace glocal::dataplane {

void translate(std::byte* ip, const five_tuple& to) noexcept {
  const bool is_v4 = to.source.is_v4(), is_udp = to.protocol == ip_protocol::udp;
  const std::size_t address_bytes = to.source.bits() / 8U;
  auto* l4 = ip + (is_v4 ? ipv4_header_bytes : ipv6_header_bytes);
  auto* addresses = l4 - 2 * address_bytes;
  const auto sum_of = [](const std::byte* from, const std::byte* end) {
    return static_cast<std::uint16_t>(~checksum_fold(checksum_add({from, end})));
  };
  // The ports stand right behind the addresses.
  const auto of_addresses = sum_of(addresses, l4), of_both = sum_of(addresses, l4 + 4);
  std::memcpy(addresses, to.source.octets.data(), address_bytes);
  std::memcpy(addresses + address_bytes, to.destination.octets.data(), address_bytes);
  store_be16(l4, to.source_port);
  store_be16(l4 + 2, to.destination_port);
  if (is_v4)
    store_be16(ip + 10, checksum_update(load_be16(ip + 10), of_addresses, sum_of(addresses, l4)));
  auto* field = l4 + (is_udp ? 6 : 16);
  if (is_udp && load_be16(field) == 0)
    return;
  const auto checksum = checksum_update(load_be16(field), of_both, sum_of(addresses, l4 + 4));
  store_be16(field, is_udp && checksum == 0 ? std::uint16_t{0xffff} : checksum); // RFC 768
}

} // namespace glocal::dataplane
