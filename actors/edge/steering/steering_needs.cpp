#include "actors/edge/steering/steering_needs.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace glocal::actors {

void steering_needs::follow_instance(const std::string& name, const model::vnf_instance* own) {
  if (own == nullptr) {
    if (const auto gone = own_.extract(name))
      state_.unsubscribe(gone.mapped().paths);
  } else {
    auto& its = own_[name];
    its.vnf_class = own->vnf_class;
    if (its.paths == 0)
      its.paths = state_.hold(topic::paths_across(name));
    follow(own->vnf_class);
  }
  if (own_.empty())
    state_.unsubscribe(std::exchange(bypassing_, 0));
  else if (bypassing_ == 0)
    bypassing_ = state_.hold(topic::paths_across(std::string{model::bypassed}));
}

void steering_needs::use(const std::set<std::string>& services) {
  constexpr unsigned most_idle = 30;
  for (const auto& own : own_ | std::views::values)
    follow(own.vnf_class);
  const auto& known = state_.catalogue().services;
  for (const auto& name : services)
    if (const auto service = known.find(name); service != known.end())
      for (const auto& vnf_class : service->second.chain)
        follow(vnf_class);

  for (auto at = classes_.begin(); at != classes_.end();) {
    if (++at->second.idle <= most_idle || !state_.mode().is_current) {
      ++at;
      continue;
    }
    const auto gone = classes_.extract(at++);
    state_.unsubscribe(gone.mapped().digest);
    state_.unsubscribe(gone.mapped().instances);
    tell_(gone.key(), state_event::of(store::watch_event::kind::erase));
  }
}

steering_needs::followed_class& steering_needs::follow(const std::string& vnf_class) {
  auto& its = classes_[vnf_class];
  its.idle = 0;
  if (its.digest == 0)
    its.digest = state_.subscribe(topic::key(store::table::digests, model::keys::digest(vnf_class)),
                                  [this, &its, vnf_class](const state_event& event) {
                                    its.has_digest = true;
                                    tell_(vnf_class, event);
                                  });
  return its;
}

bool steering_needs::is_own(const std::string& vnf_class) const {
  return std::ranges::contains(own_ | std::views::values, vnf_class, &own_instance::vnf_class);
}

/// An own instance that drains is not bypassed while another of its class is about to take flows: that takes all rows.
bool steering_needs::knows(const std::string& vnf_class) {
  auto& its = follow(vnf_class);
  const auto& classes = state_.catalogue().classes;
  const auto rule = classes.find(vnf_class);
  if (state_.mode().is_whole || rule == classes.end() || rule->second.when_down != model::fallback::pass ||
      rule->second.stateful || !is_own(vnf_class))
    return its.has_digest;
  if (its.instances == 0)
    its.instances = state_.hold(topic::instances_of(vnf_class), [this, &its, vnf_class](const state_event& live) {
      its.has_instances = true;
      tell_(vnf_class, live);
    });
  return its.has_digest && its.has_instances;
}

} // namespace glocal::actors
