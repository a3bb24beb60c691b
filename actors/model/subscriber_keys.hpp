#pragma once
// Table `sets`: the rows of plans, leases and usage, and the names of the sets that glocal keeps itself.

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace glocal::model {

/// They tell the edges the holders of addresses. No command or service can name one, and they sort behind all others.
namespace own_sets {
inline constexpr char mark = '~';
/// Each before a tenant's number.
inline constexpr std::string_view accounting = "~accounting-", leases = "~leases-", records = "~subscribers-";
[[nodiscard]] inline bool is_one(std::string_view name) noexcept {
  return name.starts_with(mark);
}
[[nodiscard]] inline std::string of_accounting(std::uint32_t tenant) {
  return std::string{accounting} + std::to_string(tenant);
}
/// Has the subscribers' records.
[[nodiscard]] inline std::string of_records(std::uint32_t tenant) {
  return std::string{records} + std::to_string(tenant);
}
/// Nothing for the name of another set.
[[nodiscard]] inline std::optional<std::uint32_t> tenant_of(std::string_view name) noexcept {
  std::uint32_t out = 0;
  const auto digits = name.substr(name.rfind('-') + 1);
  return is_one(name) && std::from_chars(digits.begin(), digits.end(), out).ec == std::errc{} ? std::optional{out}
                                                                                              : std::nullopt;
}
[[nodiscard]] inline std::string of_leases(std::uint32_t tenant) {
  return std::string{leases} + std::to_string(tenant);
}
} // namespace own_sets

namespace subscriber_keys {
/// Before a set's name.
inline constexpr std::string_view all_plans = "plan/";
/// What relays have seen, until a store or MANO node takes it.
inline constexpr std::string_view all_seen_leases = "leased/";
/// Each of these keys ends with a slash and the edge that writes it.
inline constexpr std::string_view all_usage = "usage/";
} // namespace subscriber_keys

} // namespace glocal::model
