#include "actors/state/edge_list.hpp"

#include <algorithm>
#include <ranges>

namespace glocal::actors {
namespace {

state_event event_of(store::watch_event::kind what, shared_value edge) {
  store::entry row{store::table::mappings, key_of(std::get<known_edge>(*edge)), {}};
  return {{.what = what, .entry = std::move(row)}, std::move(edge)};
}

} // namespace

edge_list::edge_list(const std::vector<known_edge>& of_file) {
  for (const auto& edge : of_file)
    of_file_.emplace(edge.name, std::make_shared<const row_value>(edge));
  listed_ = of_file_;
}

state_event edge_list::follow(const row_change& change) {
  auto now = change.value;
  const auto& name = std::get<known_edge>(now ? *now : *change.former_value).name;
  const auto configured = of_file_.find(name);
  if (configured == of_file_.end() && !now) {
    listed_.erase(name);
    return event_of(store::watch_event::kind::erase, change.former_value);
  }
  if (!now) {
    now = configured->second;
  } else if (configured != of_file_.end()) {
    const auto& in_file = std::get<known_edge>(*configured->second);
    auto both = std::get<known_edge>(*now);
    for (const auto& rloc : in_file.rlocs)
      if (!std::ranges::contains(both.rlocs, rloc))
        both.rlocs.push_back(rloc);
    both.further_rlocs = in_file.further_rlocs;
    both.takes_vxlan = in_file.takes_vxlan;
    now = std::make_shared<const row_value>(std::move(both));
  }
  listed_.insert_or_assign(name, now);
  return event_of(store::watch_event::kind::put, now);
}

std::vector<state_event> edge_list::all() const {
  std::vector<state_event> out;
  out.reserve(listed_.size());
  for (const auto& edge : listed_ | std::views::values)
    out.push_back(event_of(store::watch_event::kind::put, edge));
  return out;
}

} // namespace glocal::actors
