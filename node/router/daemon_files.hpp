#pragma once
// The configuration files of BIRD, keepalived and dnsmasq for a router_plan. A daemon that is not needed has an empty
// one. The operator's text in them is the snippets, which are BIRD's language, and passwords, which are checked.
//
// Threading: pure functions, but for reading passwords.

#include "actors/edge/shared/edge_offers.hpp"
#include "base/expected.hpp"
#include "node/router/router_plan.hpp"

namespace glocal::node {

struct bgp_mode {
  /// The cluster's prefixes.
  bool announces = false;
  /// BFD at both ends bears some 15 s of silence, while the switch changes its process.
  bool is_patient = false;
  /// By the daemons' name for an attachment, and IP version. Absent: nothing is.
  std::map<std::pair<std::string, ip_family>, actors::missing_reach> missing{};
  /// The public addresses of the tenant's NATs, which borders announce beside `announce`.
  std::vector<ip_prefix> nat_pools{};

  [[nodiscard]] actors::missing_reach missing_at(const routed_attachment& on, ip_family family) const;
  bool operator==(const bgp_mode&) const = default;
};

/// Where the daemons see their directory.
inline constexpr auto daemons_directory = "/run/router";
/// In it: the only part that they can write.
inline constexpr auto writable_folder = "own";

/// An edge that can't serve has 1, and one that misses groups of edges less than 10. So an edge with the configured
/// priority wins against both, and where there is none, the one that reaches most is the gateway all the same.
[[nodiscard]] unsigned vrrp_priority(const vrrp_config& vrrp, bool wants_traffic, actors::missing_reach missing);
/// keepalived lowers the configured priority by the number in this file of its directory.
[[nodiscard]] std::string penalty_file(const routed_attachment& on, ip_family family);

/// BIRD's statement for the password in `file`; empty without a file. @error for the operator.
[[nodiscard]] expected<std::string, std::string> bird_password(const std::string& file);
/// @error a password that can't be used.
[[nodiscard]] expected<std::string, std::string> bird_file(const router_plan& plan, const bgp_mode& mode);
[[nodiscard]] std::string keepalived_file(const router_plan& plan);
[[nodiscard]] std::string dnsmasq_file(const router_plan& plan);

} // namespace glocal::node
