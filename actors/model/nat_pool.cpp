#include "actors/model/nat_pool.hpp"

#include "base/hash.hpp"

#include <algorithm>
#include <bit>

namespace glocal::model {
namespace {

std::uint64_t addresses_in(const ip_prefix& prefix) noexcept {
  return std::uint64_t{1} << (32 - prefix.length);
}

std::uint64_t addresses_in(const std::vector<ip_prefix>& prefixes) noexcept {
  std::uint64_t out = 0;
  for (const auto& each : prefixes)
    out += addresses_in(each);
  return out;
}

std::optional<std::uint64_t> number_among(const std::vector<ip_prefix>& prefixes, const ip_address& address) noexcept {
  std::uint64_t before = 0;
  for (const auto& each : prefixes) {
    if (each.contains(address))
      return before + (address.v4_value() - each.address.v4_value());
    before += addresses_in(each);
  }
  return std::nullopt;
}

std::optional<ip_address> address_among(const std::vector<ip_prefix>& prefixes, std::uint64_t number) noexcept {
  for (const auto& each : prefixes) {
    if (number < addresses_in(each))
      return ip_address::v4(each.address.v4_value() + static_cast<std::uint32_t>(number));
    number -= addresses_in(each);
  }
  return std::nullopt;
}

} // namespace

std::uint64_t nat_pool::subscriber_count() const noexcept {
  return addresses_in(subscribers);
}

std::uint64_t nat_pool::address_count() const noexcept {
  return addresses_in(addresses);
}

ip_address nat_pool::subscriber(std::uint64_t number) const noexcept {
  return address_among(subscribers, number).value_or(ip_address{});
}

std::optional<port_block> nat_pool::block_of(const ip_address& subscriber) const noexcept {
  const auto number = number_among(subscribers, subscriber);
  const auto address = number ? address_among(addresses, *number / blocks_per_address()) : std::nullopt;
  if (!number || !address)
    return std::nullopt;
  const auto first = first_port + (*number % blocks_per_address() * ports);
  return port_block{*address, static_cast<std::uint16_t>(first), static_cast<std::uint16_t>(first + ports - 1)};
}

std::optional<ip_address> nat_pool::subscriber_at(const ip_address& address, std::uint16_t port) const noexcept {
  const auto number = number_among(addresses, address);
  if (!number || port < first_port || (port - first_port) / ports >= blocks_per_address())
    return std::nullopt;
  return address_among(subscribers, (*number * blocks_per_address()) + ((port - first_port) / ports));
}

bool nat_pool::has_address(const ip_address& address) const noexcept {
  return number_among(addresses, address).has_value();
}

bool nat_pool::is_valid() const noexcept {
  const auto is_list = [](const std::vector<ip_prefix>& prefixes) {
    return !prefixes.empty() && prefixes.size() <= most_prefixes &&
           std::ranges::all_of(prefixes, [](const ip_prefix& each) { return each.address.is_v4(); });
  };
  return is_list(subscribers) && is_list(addresses) && ports >= least_ports && ports <= all_ports &&
         std::has_single_bit(groups) && groups <= most_groups && subscriber_count() <= most_subscribers;
}

std::uint64_t nat_pool::fingerprint() const noexcept {
  auto out = hash_bytes(&ports, sizeof ports, subscribers.size());
  for (const auto* prefixes : {&subscribers, &addresses})
    for (const auto& each : *prefixes)
      out = hash_bytes(each.address.octets.data(), each.address.octets.size(), out + each.length);
  return out;
}

std::uint64_t moved_blocks(const nat_pool& before, const nat_pool& after) noexcept {
  std::uint64_t out = 0;
  for (std::uint64_t number = 0, count = before.subscriber_count(); number < count; ++number) {
    const auto subscriber = before.subscriber(number);
    if (const auto block = after.block_of(subscriber); block && block != before.block_of(subscriber))
      ++out;
  }
  return out;
}

} // namespace glocal::model
