#include "node/router/delegation_book.hpp"

#include "actors/model/delegated_prefix.hpp"
#include "base/log.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

namespace glocal::node {

using std::chrono::milliseconds;

std::string delegation_book::binding::text() const {
  return fmt::format("{} {} {} {}", to_string(next_hop), client, since.time_since_epoch().count(),
                     until.time_since_epoch().count());
}

std::optional<delegation_book::binding> delegation_book::binding::parse(const std::string& text) {
  constexpr std::uint64_t latest_ms = std::uint64_t{1} << 50;
  std::istringstream words{text};
  std::string address;
  std::uint64_t client = 0, since = 0, until = 0;
  words >> address >> client >> since >> until;
  const auto next_hop = parse_ip(address);
  if (!words || !next_hop || next_hop->is_v4() || since > until || until > latest_ms)
    return std::nullopt;
  return binding{*next_hop, client, time_point{milliseconds{since}}, time_point{milliseconds{until}}};
}

delegation_book::time_point delegation_book::binding::forgotten_at() const {
  return since == until ? until + std::chrono::hours{1} : until;
}

delegation_book::delegation_book(model::tenant_id tenant, const std::vector<ip_prefix>& pools) {
  for (const auto& pool : pools)
    if (!pool.address.is_v4())
      pools_.emplace(pool, model::delegated_prefix::all_in(tenant, pool));
}

std::vector<std::string> delegation_book::key_prefixes() const {
  std::vector<std::string> out;
  out.reserve(pools_.size());
  for (const auto& [pool, keys] : pools_)
    out.push_back(keys);
  return out;
}

std::optional<std::string> delegation_book::key_of(const ip_prefix& prefix) const {
  for (const auto& [pool, keys] : pools_)
    if (pool.contains(prefix))
      return keys + to_string(prefix);
  return std::nullopt;
}

std::optional<ip_prefix> delegation_book::prefix_of(const std::string& key) const {
  for (const auto& [pool, keys] : pools_)
    if (key.starts_with(keys))
      if (const auto prefix = parse_prefix(key.substr(keys.size())); prefix && key_of(*prefix) == key)
        return *prefix;
  return std::nullopt;
}

void delegation_book::replace(const ip_prefix& prefix, const binding& now) {
  if (const auto former = bindings_.find(prefix); former != bindings_.end())
    ends_.erase({former->second.forgotten_at(), prefix});
  unrouted_[prefix] = bindings_[prefix] = now;
  ends_.emplace(now.forgotten_at(), prefix);
}

void delegation_book::note(const delegation& seen, time_point now) {
  const auto& prefix = seen.route.prefix;
  const auto known = bindings_.find(prefix);
  const bool is_anothers = known != bindings_.end() ? known->second.client != seen.client : true;
  // A server answers the Release of another client's prefix too.
  if (!key_of(prefix) || (seen.lifetime.count() == 0 && is_anothers))
    return;
  if (known != bindings_.end()) // another edge's clock may be ahead
    now = std::max(now, known->second.since + milliseconds{1});
  replace(prefix, {seen.route.next_hop, seen.client, now, now + seen.lifetime});
  unpublished_.insert(prefix);
}

void delegation_book::follow(const store::watch_event& event, time_point now) {
  using enum store::watch_event::kind;
  const auto prefix = event.what == put || event.what == erase ? prefix_of(event.entry.key) : std::nullopt;
  if (!prefix)
    return;
  if (event.what == put)
    versions_[*prefix] = event.entry.version;
  else
    versions_.erase(*prefix);
  const auto stored = event.what == put ? binding::parse(event.entry.value) : std::nullopt;
  const auto known = bindings_.find(*prefix);
  if (stored && (known == bindings_.end() || stored->since >= known->second.since)) {
    replace(*prefix, *stored);
    unpublished_.erase(*prefix);
  } else if (known == bindings_.end())
    unpublished_.erase(*prefix);
  else if (now < known->second.forgotten_at())
    unpublished_.insert(*prefix);
}

std::vector<delegation> delegation_book::take_routes(time_point now) {
  while (!ends_.empty() && ends_.begin()->first <= now) {
    const auto prefix = ends_.extract(ends_.begin()).value().second;
    unrouted_[prefix] = bindings_.extract(prefix).mapped();
    if (versions_.contains(prefix))
      unpublished_.insert(prefix);
    else
      unpublished_.erase(prefix);
  }
  std::vector<delegation> out;
  for (const auto& [prefix, its] : std::exchange(unrouted_, {})) {
    const auto left = std::chrono::ceil<std::chrono::seconds>(its.until - std::max(now, its.since));
    out.push_back({{prefix, its.next_hop},
                   std::clamp(left, std::chrono::seconds{0}, std::chrono::seconds{UINT32_MAX}),
                   its.client});
  }
  return out;
}

store::batch delegation_book::due_writes() const {
  constexpr std::size_t rows_together = 128;
  store::batch out;
  for (auto prefix = unpublished_.begin(); prefix != unpublished_.end() && out.size() < rows_together; ++prefix) {
    auto key = key_of(*prefix).value_or("");
    if (const auto known = bindings_.find(*prefix); known != bindings_.end())
      out.emplace_back(store::put_op{store::table::sets, std::move(key), known->second.text(), 0});
    else // unless another edge has renewed it meanwhile
      out.emplace_back(store::erase_op{store::table::sets, std::move(key), versions_.at(*prefix)});
  }
  return out;
}

void delegation_book::confirm(const store::batch& written) {
  for (const auto& operation : written) {
    const auto prefix = prefix_of(std::string{store::key_of(operation)});
    if (!prefix)
      continue;
    const auto known = bindings_.find(*prefix);
    const auto* row = std::get_if<store::put_op>(&operation);
    if (known == bindings_.end() ? row == nullptr : row != nullptr && row->value == known->second.text())
      unpublished_.erase(*prefix);
  }
}

} // namespace glocal::node
