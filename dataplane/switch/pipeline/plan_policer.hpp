#pragma once
// Counts the packets of subscribers, and holds them to their plans, where they come by or leave by an attachment.
//
// A packet finds its meters by its addresses, so traffic without an entry is covered too. The edge's own packets, such
// as errors and resets, do not come here.
// Threading: one thread, the lcore; the meters are shared (subscriber_meter.h). Nothing allocates.

#include "dataplane/switch/pipeline/resolve.hpp"
#include "dataplane/switch/pipeline/switch_context.hpp"
#include "dataplane/switch/tables/offload_table.hpp"

namespace glocal::dataplane {

class plan_policer {
public:
  plan_policer(switch_context& context, const forwarding_tables& tables) : context_{context}, tables_{tables} {}

  void execute(set_meters& order) noexcept {
    generation_ += order.addresses != now_.addresses ? 1 : 0;
    std::swap(now_, order);
  }
  [[nodiscard]] bool is_on() const noexcept { return now_.addresses != nullptr; }
  /// Rises when addresses or plans have changed.
  [[nodiscard]] std::uint32_t generation() const noexcept { return generation_; }

  /// Of a packet that has come in at `from`, and leaves by `to`, which may be `no_port`.
  [[nodiscard]] meter_pair meters_of(place from, port_id to, const five_tuple& tuple) const noexcept;
  [[nodiscard]] meter_pair meters_of(const forwarding_query& query, const five_tuple& tuple) const noexcept;
  /// As offload_action::meters.
  [[nodiscard]] std::array<std::uint32_t, 2> indices_of(const meter_pair& meters) const noexcept;
  [[nodiscard]] static bool has_plan(const meter_pair& meters) noexcept;

  [[nodiscard]] bool has_room(const meter_pair& meters) const noexcept {
    return meter_has_room(meters[meter_up], meter_up, context_.now_ns) &&
           meter_has_room(meters[meter_down], meter_down, context_.now_ns);
  }
  void charge(const meter_pair& meters, std::uint32_t ip_bytes) const noexcept {
    for (const auto way : {meter_up, meter_down})
      meter_charge(meters[way], way, ip_bytes, context_.now_ns);
  }

private:
  switch_context& context_;
  const forwarding_tables& tables_;
  set_meters now_;
  std::uint32_t generation_ = 0;
};

} // namespace glocal::dataplane
