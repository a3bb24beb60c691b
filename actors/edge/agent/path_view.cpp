#include "actors/edge/agent/path_view.hpp"

#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "base/log.hpp"

#include <algorithm>

namespace glocal::actors {

using store::watch_event;

namespace {

/// Applies one watch event to a map of decoded values. True when the map changed.
template <class Value, class Key>
bool follow(std::map<Key, Value>& copy, const Key& key, const watch_event& event) {
  if (event.what == watch_event::kind::erase)
    return copy.erase(key) > 0;
  if (event.what != watch_event::kind::put)
    return false;
  auto value = model::decode<Value>(event.entry.value);
  if (!value) {
    spdlog::error("table {}: ignoring the malformed value of key '{}'", store::name(event.entry.table),
                  event.entry.key);
    return false;
  }
  const auto known = copy.find(key);
  if (known != copy.end() && known->second == *value)
    return false;
  copy.insert_or_assign(key, std::move(*value));
  return true;
}

} // namespace

bool path_view::follow_paths(const watch_event& event) {
  is_live_ |= event.what == watch_event::kind::live;
  const auto id = model::keys::parse_path(event.entry.key);
  return id && follow(paths_, *id, event);
}

bool path_view::follow_instances(const watch_event& event) {
  const auto rloc = [&] {
    const auto* known = instance(event.entry.key);
    return known == nullptr ? std::nullopt : std::optional{known->rloc};
  };
  const auto former_rloc = rloc();
  const bool has_changed = follow(instances_, event.entry.key, event);
  have_rlocs_changed_ |= rloc() != former_rloc; // not for each phase: that is a look at all instances
  return has_changed;
}

bool path_view::add(const model::service_path& path) {
  return paths_.try_emplace(path.id, path).second;
}

bool path_view::replace(const model::service_path& path) {
  const auto known = paths_.find(path.id);
  return known != paths_.end() && std::exchange(known->second, path) != path;
}

bool path_view::add(const model::vnf_instance& instance) {
  const bool is_new = instances_.try_emplace(instance.name, instance).second;
  have_rlocs_changed_ |= is_new; // the watch will bring nothing new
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
  return path == paths_.end() || std::ranges::any_of(path->second.instances, [this](const auto& name) {
           return model::is_instance(name) && !instances_.contains(name);
         });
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

std::set<ip_address> path_view::rlocs() const {
  std::set<ip_address> out;
  for (const auto& [name, instance] : instances_)
    out.insert(instance.rloc);
  return out;
}

} // namespace glocal::actors
