#pragma once
// Sends one edge's flow records and NAT events to the collectors (docs/flow-records.md).
//
// Nothing waits for it and it waits for nothing: a record leaves within a second, or is counted as lost. It keeps no
// record, so a restart loses those of the last second at most.

#include "actors/edge/records/collector.hpp"
#include "actors/edge/shared/record_messages.hpp"
#include "runtime/actor/observed.hpp"

#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace glocal::actors {

/// The label of the subscriber who had an address at a time, or an empty one. Called on the exporter's thread, for each
/// record.
using subscriber_lookup =
    std::function<std::string(model::tenant_id, const ip_address&, std::chrono::steady_clock::time_point)>;

struct flow_exporter_settings {
  std::string node;
  /// Addresses and UDP ports.
  std::vector<std::pair<ip_address, std::uint16_t>> collectors{};
  /// Unset: all labels are empty.
  subscriber_lookup subscriber_of{};
  /// False: each direction of a flow gets a record.
  bool is_biflow = true;
  /// False: a NAT's events are only those of its port blocks.
  bool has_translations = true;
};

class flow_exporter : public runtime::observed_actor {
public:
  flow_exporter(caf::actor_config& config, flow_exporter_settings settings);

  caf::behavior make_behavior() override;
  void on_exit() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  void take(const flows_recorded& news);
  void take(const translations_recorded& news);
  void take(const blocks_recorded& news);
  /// Of its initiator, or else of its responder.
  [[nodiscard]] std::string subscriber_of(model::tenant_id tenant, const five_tuple& tuple,
                                          std::chrono::steady_clock::time_point began) const;
  /// The wall clock's time when the actor's clock was at 0.
  [[nodiscard]] ipfix::time_point clock_origin();
  void send_messages(bool all);
  void tick_later();
  void tick();

  const flow_exporter_settings settings_;
  ipfix::writer writer_;
  std::vector<collector> collectors_;
  /// By collector, when a loss was last logged.
  std::vector<std::chrono::steady_clock::time_point> logged_at_;
  /// Ticks still to come after the last record, for refusals that take their time.
  int ticks_left_ = 0;
};

} // namespace glocal::actors
