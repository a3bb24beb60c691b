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

/// When the subscriber may last have used its block of that pool.
unix_ms last_use(const pool_period& period, const ip_address& subscriber) {
  const auto last_of = [](unix_ms until) { return until == 0 ? INT64_MAX - 1 : until - 1; };
  auto out = last_of(period.until);
  if (const auto own = period.lingering.find(subscriber); own != period.lingering.end())
    out = std::max(out, last_of(own->second));
  return period.all_lingering ? std::max(out, last_of(*period.all_lingering)) : out;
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

std::vector<port_user> users_of_port(const pool_history& history, const ip_address& address,
                                     std::optional<std::uint16_t> port, time_span when) {
  std::vector<port_user> out;
  // By inner address, where in `out` the last that was found of it is.
  std::map<ip_address, std::size_t> latest;
  const auto add = [&](const port_user& user) {
    const auto [place, is_new] = latest.try_emplace(user.inner, out.size());
    if (auto* later = is_new ? nullptr : &out[place->second];
        later != nullptr && (port || later->block == user.block) && later->during.from <= user.during.to + 1) {
      later->during = {std::min(later->during.from, user.during.from), std::max(later->during.to, user.during.to)};
      return;
    }
    place->second = out.size();
    out.push_back(user);
  };
  for (const auto& period : history | std::views::reverse) {
    if (!period.pool || period.since > when.to)
      continue;
    const auto& pool = *period.pool;
    for (std::uint32_t at = port.value_or(model::nat_pool::first_port); at <= port.value_or(UINT16_MAX);
         at += pool.ports)
      if (const auto inner = pool.subscriber_at(address, static_cast<std::uint16_t>(at))) {
        const time_span during{std::max(when.from, period.since), std::min(when.to, last_use(period, *inner))};
        if (during.from <= during.to)
          add({*inner, period.tenant, pool.block_of(*inner).value_or(model::port_block{}),
               !lasts_at(period.until, during.from), during});
      }
  }
  return out;
}

std::vector<held_address> holders_during(const std::vector<held_address>& history, time_span when) {
  constexpr unix_ms latest_report = 300'000;
  std::set<unix_ms> changes{when.from};
  for (const auto& each : history)
    for (const auto time : {each.held.since, each.held.until})
      if (when.from < time && time <= when.to)
        changes.insert(time);
  std::vector<held_address> out, lasting;
  std::set<std::tuple<unix_ms, ip_prefix, std::string>> seen;
  auto next = history.begin();
  for (const auto time : changes) {
    for (; next != history.end() && next->held.since <= time; ++next)
      lasting.push_back(*next);
    std::erase_if(lasting, [&](const held_address& each) { return !each.held.covers(time); });
    for (auto& each : held_around(lasting, time))
      if (seen.emplace(each.held.since, each.address, each.held.label).second)
        out.push_back(std::move(each));
  }
  if (!out.empty())
    return out;
  out = held_around(history, when.from);
  std::erase_if(out, [&, is_in_gap = out.size() > 1](const held_address& each) {
    const bool is_reported = each.from == members::claim_source::session || each.from == members::claim_source::lease;
    return each.held.since > when.from && !(is_in_gap && is_reported && each.held.since - when.to <= latest_report);
  });
  return out;
}

} // namespace glocal::actors
