#include "actors/edge/agent/path_view.hpp"

#include "actors/model/keys.hpp"

#include <algorithm>

namespace glocal::actors {

using store::watch_event;

namespace {

/// Applies one event to a map of decoded values. True when the map changed.
template <class Value, class Key>
bool follow(std::map<Key, Value>& copy, const Key& key, const state_event& event) {
  const auto* value = event.now<Value>();
  if (value == nullptr)
    return event.is_change() && copy.erase(key) > 0;
  const auto known = copy.find(key);
  if (known != copy.end() && known->second == *value)
    return false;
  copy.insert_or_assign(key, *value);
  return true;
}

template <class Value, class Key>
std::vector<Key> erase_overdue(std::map<Key, unsigned>& unconfirmed, std::map<Key, Value>& copy) {
  constexpr unsigned most_calls = 5;
  std::vector<Key> out;
  for (auto& [key, calls] : unconfirmed)
    if (++calls > most_calls)
      out.push_back(key);
  for (const auto& key : out) {
    unconfirmed.erase(key);
    copy.erase(key);
  }
  return out;
}

} // namespace

bool path_view::follow_paths(const state_event& event) {
  is_live_ |= event.what == watch_event::kind::live;
  const auto id = model::keys::parse_path(event.entry.key);
  if (id)
    unconfirmed_paths_.erase(*id);
  return id && follow(paths_, *id, event);
}

bool path_view::follow_instances(const state_event& event) {
  unconfirmed_instances_.erase(event.entry.key);
  return follow(instances_, event.entry.key, event);
}

bool path_view::add(const model::service_path& path) {
  const bool is_new = paths_.try_emplace(path.id, path).second;
  if (is_new)
    unconfirmed_paths_.emplace(path.id, 0);
  return is_new;
}

bool path_view::replace(const model::service_path& path) {
  const auto known = paths_.find(path.id);
  return known != paths_.end() && std::exchange(known->second, path) != path;
}

bool path_view::add(const model::vnf_instance& instance) {
  const bool is_new = instances_.try_emplace(instance.name, instance).second;
  if (is_new)
    unconfirmed_instances_.emplace(instance.name, 0);
  return is_new;
}

const model::service_path* path_view::path(model::path_id id) const {
  const auto known = paths_.find(id);
  return known == paths_.end() ? nullptr : &known->second;
}

const model::vnf_instance* path_view::instance(const std::string& name) const {
  const auto known = instances_.find(name);
  return known == instances_.end() ? nullptr : &known->second;
}

bool path_view::is_lost(model::path_id id) const {
  const auto path = paths_.find(id);
  return path == paths_.end() || !unknown_instances(path->second).empty();
}

std::vector<std::string> path_view::unknown_instances(const model::service_path& path) const {
  std::vector<std::string> out;
  for (const auto& name : path.instances)
    if (model::is_instance(name) && !instances_.contains(name))
      out.push_back(name);
  return out;
}

std::string path_view::where_of(const model::service_path& path) const {
  std::string out;
  for (const auto& name : path.instances) {
    if (!model::is_instance(name))
      continue;
    const auto known = instances_.find(name);
    out += (out.empty() ? "" : ", ") + name + " at " + (known == instances_.end() ? "?" : known->second.node);
  }
  return out;
}

std::pair<std::vector<model::path_id>, std::vector<std::string>> path_view::take_unconfirmed() {
  return {erase_overdue(unconfirmed_paths_, paths_), erase_overdue(unconfirmed_instances_, instances_)};
}

} // namespace glocal::actors
