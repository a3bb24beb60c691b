#pragma once
// The routing daemons of one tenant at an edge: BIRD for BGP and BFD, keepalived for VRRP and dnsmasq as DHCP relay,
// each only where an attachment needs it. Keeps them running, and tells them whether the edge should attract traffic.
//
// Invariant: all that it knows is in their namespace and directory, so the next process goes on without a new session.
// Threading: one thread at a time; plan(), directory() and health() on any.

#include "node/router/daemon_files.hpp"
#include "node/router/kept_daemon.hpp"
#include "node/router/route_follower.hpp"

#include <mutex>

namespace glocal::node {

/// Whether the daemons are installed, and BIRD takes its file. Changes nothing. @error for the operator.
[[nodiscard]] expected<void, std::string> check_routers(const cluster_config& config, const node_config& self);

struct router_health {
  /// Of its daemons together, by this process.
  std::uint64_t restarts = 0;
  /// Empty: all run, with the right files.
  std::string problem;
  /// 0 if it does not run.
  int bird_pid = 0;
  /// What they were told last.
  bgp_mode mode{};
};

class tenant_router {
public:
  /// Makes or adopts the namespace. The daemons start with the first step(). @error for the operator.
  [[nodiscard]] static expected<std::unique_ptr<tenant_router>, std::string>
  open(router_plan plan, const std::filesystem::path& directory);
  tenant_router(router_plan plan, std::filesystem::path directory, kernel_routes kernel);

  /// Call it several times within a BFD or VRRP time-out. @param mode `announces` also lets VRRP be master;
  /// `missing` is taken from `offers`, and `nat_pools` from set_nat_pools().
  void step(bgp_mode mode, actors::edge_offers& offers);
  /// They stay, also for the next process, until they are set again.
  void set_nat_pools(std::vector<ip_prefix> pools);
  /// Whether the last step, of this process or the one before, attracted traffic.
  [[nodiscard]] bool was_attracting() const;
  /// The switch is about to pause: BFD sessions are to outlast that. @return whether there is any to tell.
  bool prepare_pause();

  [[nodiscard]] const std::vector<route_follower>& followers() const noexcept { return followers_; }
  [[nodiscard]] std::vector<route_follower>& followers() noexcept { return followers_; }
  [[nodiscard]] const router_plan& plan() const noexcept { return plan_; }
  [[nodiscard]] const std::filesystem::path& directory() const noexcept { return directory_; }
  [[nodiscard]] router_health health() const;

private:
  /// Gives the daemons the files for `mode`.
  [[nodiscard]] expected<void, std::string> configure(const bgp_mode& mode);
  void keep_daemons(std::string problem);
  void follow_sessions(actors::edge_offers& offers);

  const router_plan plan_;
  const std::filesystem::path directory_;
  kernel_routes kernel_;
  std::vector<route_follower> followers_;
  kept_daemon bird_, keepalived_, dnsmasq_;
  std::vector<kept_daemon*> needed_;
  std::vector<ip_prefix> nat_pools_;
  /// What the daemons have; nothing before the first step.
  std::optional<bgp_mode> mode_;
  std::chrono::steady_clock::time_point sessions_due_;
  bool bird_has_answered_ = false;
  mutable std::mutex health_mutex_;
  router_health health_;
};

} // namespace glocal::node
