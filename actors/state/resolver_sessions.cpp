#include "actors/state/resolver_sessions.hpp"

#include <ranges>

namespace glocal::actors {
namespace {

constexpr std::uint64_t named_by_paths = 0;
/// Of an item on the wire, beside its key and value.
constexpr std::size_t item_bytes = 80;

} // namespace

bool resolver_sessions::apply(const std::string& edge, const resolver_request& request) {
  auto& its = sessions_.try_emplace(edge, edge).first->second;
  for (auto [number, wanted] : request.subscribe) {
    if (wanted.what == topic::kind::hosts && wanted.eids.length == wanted.eids.address.bits())
      wanted.eids = rows_.cover_of(wanted.tenant, wanted.eids.address);
    if (its.numbered.size() >= most_subscriptions || its.items.size() > most_waiting_items ||
        !its.numbered.emplace(number, wanted).second)
      return false;
    subscribe(its, wanted, number);
    its.items.push_back({resolver_item::kind::answer, nullptr, number, wanted.eids});
  }
  for (const auto number : request.unsubscribe)
    if (const auto gone = its.numbered.extract(number))
      unsubscribe(its, gone.mapped(), number);
  return true;
}

void resolver_sessions::end(const std::string& edge) {
  if (const auto gone = sessions_.extract(edge))
    for (const auto& wanted : gone.mapped().wanted.all() | std::views::keys)
      edges_.remove(wanted, edge);
}

// NOLINTNEXTLINE(misc-no-recursion): once, from a path to its instances.
void resolver_sessions::subscribe(session& to, const topic& wanted, std::uint64_t number) {
  if (!to.wanted.all().contains(wanted))
    for (auto& row : rows_.rows_of(wanted)) {
      if (row->table == store::table::paths) {
        const auto path = decode_row(*row);
        if (!to.wanted.concerned_by(topics_of(*row, *path)).empty())
          continue;
        add_instances(to, *path);
      }
      to.items.push_back({resolver_item::kind::put, std::move(row)});
    }
  if (to.wanted.add(wanted, number))
    edges_.add(wanted, to.edge);
}

// NOLINTNEXTLINE(misc-no-recursion): the same.
void resolver_sessions::unsubscribe(session& from, const topic& wanted, std::uint64_t number) {
  if (!from.wanted.remove(wanted, number))
    return;
  edges_.remove(wanted, from.edge);
  for (auto& row : rows_.rows_of(wanted))
    if (const auto value = decode_row(*row); from.wanted.concerned_by(topics_of(*row, *value)).empty()) {
      from.items.push_back({resolver_item::kind::erase, std::move(row)});
      remove_instances(from, *value);
    }
}

// NOLINTNEXTLINE(misc-no-recursion): the same.
void resolver_sessions::add_instances(session& to, const row_value& path) {
  if (const auto* chain = std::get_if<model::service_path>(&path))
    for (const auto& name : chain->names())
      if (model::is_instance(name) && ++to.instances[name] == 1)
        subscribe(to, topic::instance(name), named_by_paths);
}

// NOLINTNEXTLINE(misc-no-recursion): the same.
void resolver_sessions::remove_instances(session& from, const row_value& path) {
  if (const auto* chain = std::get_if<model::service_path>(&path))
    for (const auto& name : chain->names())
      if (model::is_instance(name) && --from.instances.at(name) == 0) {
        from.instances.erase(name);
        unsubscribe(from, topic::instance(name), named_by_paths);
      }
}

std::set<std::string> resolver_sessions::concerned_by(const shared_row& row, const shared_value& value) const {
  return row ? edges_.concerned_by(topics_of(*row, *value)) : std::set<std::string>{};
}

std::set<std::string> resolver_sessions::follow(const row_change& change) {
  auto before = concerned_by(change.former, change.former_value), after = concerned_by(change.now, change.value);
  for (const auto& edge : after) {
    auto& its = sessions_.at(edge);
    add_instances(its, *change.value);
    its.items.push_back({resolver_item::kind::put, change.now});
  }
  for (const auto& edge : before) {
    auto& its = sessions_.at(edge);
    if (!after.contains(edge))
      its.items.push_back({resolver_item::kind::erase, change.former});
    remove_instances(its, *change.former_value);
  }
  after.merge(before);
  return after;
}

std::vector<resolver_item> resolver_sessions::take(const std::string& edge, std::size_t bytes) {
  auto& items = sessions_.at(edge).items;
  std::vector<resolver_item> out;
  for (std::size_t taken = 0; taken < bytes && !items.empty(); items.pop_front()) {
    taken += item_bytes + (items.front().row ? payload_bytes(*items.front().row) : 0);
    out.push_back(std::move(items.front()));
  }
  return out;
}

} // namespace glocal::actors
