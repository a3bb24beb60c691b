#include "dataplane/switch/pipeline/plan_policer.hpp"

namespace glocal::dataplane {

meter_pair plan_policer::meters_of(place from, port_id to, const five_tuple& tuple) const noexcept {
  const auto meter_at = [&](port_id port, const ip_address& address) -> subscriber_meter* {
    if (!is_on() || !tables_.ports().has(port) || tables_.ports().v4(port).kind != port_kind::attachment)
      return nullptr;
    const auto* found = now_.addresses->lookup(from.tenant(), address);
    return found != nullptr ? &now_.meters[found->mark] : nullptr;
  };
  return {meter_at(from.is_port() ? from.port() : no_port, tuple.source), meter_at(to, tuple.destination)};
}

meter_pair plan_policer::meters_of(const forwarding_query& query, const five_tuple& tuple) const noexcept {
  return meters_of(query.where, query.hop() == nullptr ? resolve(tables_, query).port : no_port, tuple);
}

std::array<std::uint32_t, 2> plan_policer::indices_of(const meter_pair& meters) const noexcept {
  const auto index_of = [&](const subscriber_meter* one) {
    return one != nullptr ? static_cast<std::uint32_t>(one - now_.meters.data()) : 0;
  };
  return {index_of(meters[meter_up]), index_of(meters[meter_down])};
}

bool plan_policer::has_plan(const meter_pair& meters) noexcept {
  const auto is_limited = [&](int way) {
    return meters[way] != nullptr && meter_time_of(meters[way], way, meter_burst_bytes) != 0;
  };
  return is_limited(meter_up) || is_limited(meter_down);
}

} // namespace glocal::dataplane
