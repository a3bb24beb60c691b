#pragma once
// Watches one VNF instance of this node and publishes what it sees (table `status`): health and load.
//
// Health: several times a second the switch sends a packet through the function (dataplane/wire/health_check.hpp), and
// the driver is asked whether the instance is there; instance_health.hpp draws the conclusion. A change is published at
// once, and the edge's path keeper hears of it first. An idle one among many is checked less often
// (check_schedule.hpp). Load: what the switch counted on the instance's arms since it is watched, without those
// packets, and what the kernel says of its processes; published when it changed, at most once a second, under the
// edge's lease: when the edge dies its instances are candidates no more as soon as the lease ends.
//
// An instance that moves has two monitors for a while, and for long if its former edge was away. The one at the edge
// that the instance's row names is in charge, the other says nothing. Each reads that row and the report from time to
// time, so that the one in charge has the last word also if it has no news.

#include "actors/edge/shared/instance_crossing.hpp"
#include "actors/edge/shared/messages.hpp"
#include "actors/edge/shared/vnf_driver.hpp"
#include "actors/edge/vnf/check_schedule.hpp"
#include "actors/edge/vnf/instance_health.hpp"
#include "actors/store/client/actor_store.hpp"
#include "dataplane/southbound/counters.hpp"
#include "runtime/actor/directory.hpp"
#include "runtime/actor/observed.hpp"

#include <chrono>
#include <memory>
#include <optional>

namespace glocal::actors {

struct vnf_monitor_settings {
  model::vnf_instance instance;
  model::health_check health;
  dataplane::port_id in_arm = dataplane::no_port, out_arm = dataplane::no_port;
  store::lease_id lease = 0;
  /// Between two measurements of the load.
  std::chrono::milliseconds period{1000};
  /// Between two readings of the instance's row and of its report.
  std::chrono::milliseconds review_period{5000};
};

/// VNF monitor → VNF host: it has just started. Answered with edge_crowding.
struct monitor_started {};
/// VNF host → VNF monitors: whether the edge has more than check_schedule::few_instances. Also said when that changes.
struct edge_crowding {
  bool has_many_instances = false;
};

/// The order for one packet through the function between these arms; its fate is counted in `counters::checks[in]`.
[[nodiscard]] dataplane::send_check check_of(const model::health_check& rule, dataplane::port_id in,
                                             dataplane::port_id out, std::uint32_t sequence);

class vnf_monitor : public runtime::observed_actor {
public:
  /// @param counters and @param driver outlive the actor.
  vnf_monitor(caf::actor_config& config, vnf_monitor_settings settings, const dataplane::counters& counters,
              std::shared_ptr<const vnf_driver> driver, caf::actor store_client,
              std::shared_ptr<runtime::directory> directory);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  void look();
  /// In place of the look that was planned.
  void look_at(check_schedule::time_point when);
  void follow(const instance_crossing& news);
  [[nodiscard]] bool is_check_due();
  /// Judges the checks so far, and orders the next. @return whether the instance's health is another now.
  [[nodiscard]] bool check();
  [[nodiscard]] std::uint64_t last_check() const noexcept;
  void send_check();
  void tell_keeper();
  void measure();
  [[nodiscard]] std::uint64_t flows() const noexcept;
  /// What went into the function by either arm, without the checks.
  [[nodiscard]] std::uint64_t carried_packets() const noexcept;
  [[nodiscard]] std::uint64_t carried_bytes() const noexcept;
  void publish();
  void review();
  [[nodiscard]] const dataplane::check_counters& checks() const noexcept { return counters_.checks[settings_.in_arm]; }

  const vnf_monitor_settings settings_;
  const dataplane::counters& counters_;
  const std::shared_ptr<const vnf_driver> driver_;
  const std::shared_ptr<runtime::directory> directory_;
  actor_store store_;
  instance_health health_;
  check_schedule schedule_;
  /// Sequence numbers: of the latest check before this actor, and the next one's.
  std::uint64_t checked_before_ = 0;
  std::uint32_t next_check_ = 1;
  std::chrono::steady_clock::time_point measured_, reviewed_;
  /// What ports of these numbers carried for others before.
  std::uint64_t packets_before_ = 0, bytes_before_ = 0;
  /// carried_packets() at the last look.
  std::uint64_t packets_seen_ = 0;
  /// The number of the look that is planned: a timer can't be called off.
  std::uint64_t next_look_ = 0;
  vnf_usage usage_;
  model::instance_status status_;
  /// As the store last acknowledged or had it; nothing when that is not known.
  std::optional<model::instance_status> published_;
  bool publishing_ = false, is_reviewing_ = false, is_one_of_many_ = false;
  bool is_crossed_ = true, is_asleep_ = false;
  /// The instance's row named this edge when it was read last.
  bool is_in_charge_ = false;
};

} // namespace glocal::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::monitor_started)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::edge_crowding)
