#include "node/api/nat_history.hpp"

#include "actors/edge/shared/nat_class.hpp"
#include "actors/model/catalogue_keys.hpp"
#include "actors/model/keys.hpp"
#include "node/api/catalogue_store.hpp"
#include "node/api/set_api.hpp"

#include <spdlog/fmt/fmt.h>

#include <algorithm>

namespace glocal::node {
namespace {

namespace nat_keys = model::nat_keys;

/// @param key `PREFIX CLASS/…`.
std::string class_in_key(std::string_view key, std::string_view prefix) {
  key.remove_prefix(prefix.size());
  return std::string{key.substr(0, key.find('/'))};
}

std::map<std::string, std::vector<model::nat_heartbeat>> read_heartbeats(const actors::set_rows& rows) {
  std::map<std::string, std::vector<model::nat_heartbeat>> out;
  for (const auto& row : rows.scan(nat_keys::all_heartbeats))
    if (auto heartbeat = model::decode<model::nat_heartbeat>(row.value))
      out[class_in_key(row.key, nat_keys::all_heartbeats)].push_back(std::move(*heartbeat));
  return out;
}

/// Those from `after` on, and the last one in any case.
actors::pool_history versions_of_class(const store_caller& caller, const catalogue& now, const std::string& name,
                                       actors::unix_ms after) {
  const auto key = model::keys::vnf_class(name);
  const auto* events = now.stored.history(key);
  actors::pool_history out;
  if (events == nullptr)
    return out;
  for (const auto& event : *events) {
    actors::pool_period period{.version = event.version,
                               .since = static_cast<actors::unix_ms>(event.origin.unix_seconds) * 1000};
    if (period.since < after && &event != &events->back())
      continue;
    const auto bytes = event.is_removal ? std::string{} : read_version(caller, now, key, event.version);
    if (const auto of = model::decode<model::vnf_class>(bytes);
        const auto nat = of ? actors::as_nat(*of) : std::nullopt) {
      period.pool = nat->pool;
      period.tenant = nat->tenant;
    }
    out.push_back(std::move(period));
  }
  return out;
}

struct read_histories {
  std::map<std::string, actors::pool_history> by_class;
  /// What makes the rows equal to them.
  store::batch writes;
  store::revision head_version = 0;
};

read_histories read_and_update(const store_caller& caller) {
  const auto rows = set_rows_of(caller);
  auto stored = rows.scan(nat_keys::all_history);
  std::ranges::sort(stored, {}, &store::entry::key);
  const auto now = read_catalogue(caller, actors::catalogue_extent::classes);
  read_histories out{{}, {}, now.stored.head_version};
  for (const auto& row : stored) {
    auto period = actors::pool_period_in(row.value);
    if (!period)
      throw actors::set_error{actors::set_error::kind::damaged,
                              "row '" + row.key + "' of table sets is damaged; restore it from a backup"};
    out.by_class[class_in_key(row.key, nat_keys::all_history)].push_back(std::move(*period));
  }
  for (const auto& each : now.classes)
    if (each.nat)
      out.by_class.try_emplace(each.name);
  auto heartbeats = out.by_class.empty() ? decltype(read_heartbeats(rows)){} : read_heartbeats(rows);
  for (auto& [name, history] : out.by_class) {
    const auto before = history;
    if (out.head_version != 0) // a store that is being restored has its catalogue last
      actors::add_versions(history, versions_of_class(caller, now, name, history.empty() ? 0 : history.back().since),
                           actors::unix_now());
    actors::follow_heartbeats(history, heartbeats[name], actors::unix_now());
    for (std::size_t i = 0; i < history.size(); ++i) {
      if (i < before.size() && before[i] == history[i])
        continue;
      auto key = fmt::format("{}{}/{:08}", nat_keys::all_history, name, i);
      const auto row = std::ranges::lower_bound(stored, key, {}, &store::entry::key);
      const auto version = row != stored.end() && row->key == key ? row->version : 0;
      out.writes.emplace_back(
          store::compare_and_set_op{store::table::sets, std::move(key), row_of(history[i]), version});
    }
  }
  return out;
}

} // namespace

std::map<std::string, actors::pool_history> read_pool_histories(const store_caller& caller) {
  return read_and_update(caller).by_class;
}

void pool_historian::keep_up() {
  const auto rows = set_rows_of(caller_);
  const auto head =
      rows.execute({store::get_op{store::table::catalogue, std::string{model::keys::catalogue_head}}}).front().found;
  const auto has_lingering = [&] {
    for (const auto& [name, heartbeats] : read_heartbeats(rows))
      if (std::ranges::any_of(heartbeats,
                              [](const auto& each) { return each.has_more_lingering || !each.lingering.empty(); }))
        return true;
    return false;
  };
  if (!head || (settled_at_ == head->version && !(has_former_pools_ && has_lingering())))
    return;
  settled_at_.reset();
  auto read = read_and_update(caller_);
  bool is_settled = true;
  for (auto& write : read.writes) // in their order, so that no row is missing before another
    if (is_settled)
      is_settled = rows.execute({std::move(write)}).front().ok();
  has_former_pools_ = false;
  for (const auto& [name, history] : read.by_class)
    for (std::size_t i = 0; i + 1 < history.size(); ++i) {
      has_former_pools_ = true;
      is_settled &= history[i].is_over();
    }
  if (is_settled)
    settled_at_ = read.head_version;
}

} // namespace glocal::node
