#pragma once
// Table `sets`: the rows of prefixes that DHCPv6 has delegated. All edges of a link write and watch them.

#include "actors/model/model.hpp"

#include <string>
#include <string_view>

namespace glocal::model::delegated_prefix {

inline constexpr std::string_view all = "delegated/";

/// Begins the keys of those in `pool`, which is a prefix of an attachment. The delegated prefix follows.
[[nodiscard]] inline std::string all_in(tenant_id tenant, const ip_prefix& pool) {
  return std::string{all} + std::to_string(tenant) + "/" + to_string(pool) + "/";
}

} // namespace glocal::model::delegated_prefix
