#pragma once
// Table `sets`: the rows of plans, leases and usage, and the names of the sets that glocal keeps itself.

#include <cstdint>
#include <string>
#include <string_view>

namespace glocal::model {

/// They tell the edges the holders of addresses. No command or service can name one, and they sort behind all others.
namespace own_sets {
inline constexpr char mark = '~';
[[nodiscard]] inline bool is_one(std::string_view name) noexcept {
  return name.starts_with(mark);
}
[[nodiscard]] inline std::string of_accounting(std::uint32_t tenant) {
  return "~accounting-" + std::to_string(tenant);
}
[[nodiscard]] inline std::string of_leases(std::uint32_t tenant) {
  return "~leases-" + std::to_string(tenant);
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
