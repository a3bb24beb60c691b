#include "actors/edge/sessions/nat_paths.hpp"

#include <algorithm>

namespace glocal::actors {

nat_paths::~nat_paths() {
  for (const auto& [service, id] : subscriptions_)
    state_.unsubscribe(id);
}

/// A subscription stays when its service goes, as the flows of that one go on.
void nat_paths::follow_services() {
  for (const auto& [name, service] : state_.catalogue().services)
    if (std::ranges::contains(service.chain, vnf_class_) && !subscriptions_.contains(name))
      subscriptions_[name] =
          state_.subscribe(topic::paths_of(name), [this, was_live = false](const state_event& event) mutable {
            if (event.what == store::watch_event::kind::live && !std::exchange(was_live, true))
              ++live_;
            follow(event);
            context_.look_soon();
          });
}

void nat_paths::follow(const state_event& event) {
  const auto id = model::keys::parse_path(event.entry.key);
  if (!id || !event.is_change())
    return;
  if (const auto* path = event.now<model::service_path>();
      path != nullptr && path->nat && path->nat->vnf_class == vnf_class_)
    paths_.insert_or_assign(*id, known_path{{*path, event.entry.version}, *path->nat});
  else
    paths_.erase(*id);
}

std::vector<std::set<std::string>> nat_paths::crossed(std::uint16_t groups) const {
  std::vector<std::set<std::string>> out(groups);
  for (const auto& [id, known] : paths_) {
    if (known.nat.group >= groups)
      continue;
    out[known.nat.group].insert(known.path.instances[known.nat.position]);
    for (const auto& each : known.path.handovers)
      if (each.position == known.nat.position)
        out[known.nat.group].insert(each.heir);
  }
  return out;
}

std::map<model::path_id, std::string> nat_paths::of_group(std::uint16_t group) const {
  std::map<model::path_id, std::string> out;
  for (const auto& [id, known] : paths_)
    if (known.nat.group == group)
      out.emplace(id, known.path.instances[known.nat.position]);
  return out;
}

/// It can't wait for a tag, as no new connection gets through where it is.
void nat_paths::ask_for(model::path_id id) {
  constexpr std::chrono::seconds between_tries{1};
  auto& known = paths_.at(id);
  if (context_.now() < known.next_try ||
      std::ranges::contains(known.path.handovers, known.nat.position, &model::path_handover::position))
    return;
  known.next_try = context_.now() + between_tries;
  auto path = known.path;
  path.handovers.push_back({known.nat.position, instance_, false});
  context_.store.compare_and_set(store::table::paths, model::keys::path(id), model::encode(path), known.version, 0,
                                 [](const auto&) {});
}

} // namespace glocal::actors
