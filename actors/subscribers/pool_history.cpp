#include "actors/subscribers/pool_history.hpp"

#include "actors/sets/declared_row.hpp"

#include <algorithm>
#include <ranges>
#include <set>

namespace glocal::actors {
namespace {

struct stored_pool {
  std::vector<ip_prefix> subscribers, pool;
  std::uint16_t ports = 0, groups = 0;
};

/// A pool_period. The first four are in every row that is whole.
struct stored_pool_period {
  std::optional<model::tenant_id> tenant;
  std::optional<std::uint32_t> version;
  std::optional<unix_ms> since, until;
  std::optional<stored_pool> nat{};
  std::map<std::string, unix_ms> lingering{};
  std::optional<unix_ms> all_lingering{};

  static constexpr fields::key json_keys[] = {{"lingering", fields::shown::if_set}};
};

bool lasts_at(unix_ms until, unix_ms when) {
  return until == 0 || when < until;
}

void follow_lingering(pool_period& former, const model::nat_pool& pool, const std::optional<model::nat_pool>& present,
                      const std::vector<model::nat_heartbeat>& heartbeats, unix_ms now) {
  std::set<ip_address> lingering;
  for (const auto& heartbeat : heartbeats)
    for (const auto& [inner, outer] : heartbeat.lingering)
      if (const auto block = pool.block_of(inner.address);
          block && block->address == outer.address && (!present || present->block_of(inner.address) != block))
        lingering.insert(inner.address);
  for (auto& [subscriber, until] : former.lingering)
    if (until == 0)
      until = now;
  for (const auto& subscriber : lingering)
    former.lingering[subscriber] = 0;
  if (std::ranges::any_of(heartbeats, &model::nat_heartbeat::has_more_lingering))
    former.all_lingering = 0;
  else if (former.all_lingering == 0)
    former.all_lingering = now;
}

} // namespace

bool pool_period::is_over() const {
  return until != 0 && all_lingering != 0 && !std::ranges::contains(lingering | std::views::values, 0);
}

std::string row_of(const pool_period& period) {
  stored_pool_period out{period.tenant, period.version, period.since, period.until};
  if (const auto& pool = period.pool)
    out.nat = stored_pool{pool->subscribers, pool->addresses, pool->ports, pool->groups};
  for (const auto& [subscriber, until] : period.lingering)
    out.lingering[to_string(subscriber)] = until;
  out.all_lingering = period.all_lingering;
  return fields::to_json(out);
}

std::optional<pool_period> pool_period_in(std::string_view row) {
  const auto in = row_in<stored_pool_period>(row);
  if (!in || !in->tenant || !in->version || !in->since || !in->until)
    return std::nullopt;
  pool_period out{{}, *in->tenant, *in->version, *in->since, *in->until, {}, in->all_lingering};
  if (const auto& nat = in->nat) {
    out.pool = model::nat_pool{nat->subscribers, nat->pool, nat->ports, nat->groups};
    if (!out.pool->is_valid())
      return std::nullopt;
  }
  for (const auto& [subscriber, until] : in->lingering)
    if (const auto address = parse_ip(subscriber))
      out.lingering.emplace(*address, until);
  return out;
}

void add_versions(pool_history& to, const pool_history& versions, unix_ms now) {
  const auto differs = [&](const pool_period& next) {
    return to.empty() ? next.pool.has_value() : !next.is_same_pool(to.back());
  };
  for (const auto& each : versions) {
    // A removal has the number of the version that it removes.
    const bool is_later =
        to.empty() || (each.since >= to.back().since &&
                       (each.version > to.back().version || (each.version == to.back().version && !each.pool)));
    if (is_later && differs(each))
      to.push_back(each);
  }
  // As after a restore: nothing says when it came back into force.
  if (auto present = versions.empty() ? pool_period{} : versions.back(); !to.empty() && differs(present)) {
    present.since = to.back().since;
    to.back().until = now;
    to.push_back(std::move(present));
  }
}

void follow_heartbeats(pool_history& history, const std::vector<model::nat_heartbeat>& heartbeats, unix_ms now) {
  constexpr unix_ms second = 1000;
  for (std::size_t i = 0; i + 1 < history.size(); ++i) {
    auto& former = history[i];
    const bool is_in_force = former.pool && !former.is_same_pool(history.back()) &&
                             std::ranges::contains(heartbeats, former.pool->fingerprint(), &model::nat_heartbeat::pool);
    if (former.until == 0 && !is_in_force) {
      former.until = history[i + 1].since + (heartbeats.empty() ? second : 1);
      for (const auto& each : heartbeats)
        former.until = std::max(former.until, each.pool_since);
    }
    if (former.pool)
      follow_lingering(former, *former.pool, history.back().pool, heartbeats, now);
  }
}

std::vector<port_user> users_of_port(const pool_history& history, const ip_address& address, std::uint16_t port,
                                     unix_ms when) {
  std::vector<port_user> out;
  for (const auto& period : history | std::views::reverse) {
    const auto inner = period.pool && period.since <= when ? period.pool->subscriber_at(address, port) : std::nullopt;
    if (!period.pool || !inner || std::ranges::contains(out, *inner, &port_user::inner))
      continue;
    const auto own = period.lingering.find(*inner);
    const bool is_in_force = lasts_at(period.until, when);
    if (is_in_force || (own != period.lingering.end() && lasts_at(own->second, when)) ||
        (period.all_lingering && lasts_at(*period.all_lingering, when)))
      out.push_back({*inner, period.tenant, period.pool->block_of(*inner).value_or(model::port_block{}), !is_in_force});
  }
  return out;
}

} // namespace glocal::actors
