#include "actors/edge/agent/module_table.hpp"

#include <ranges>
#include <utility>

namespace glocal::actors {
namespace {

constexpr std::chrono::milliseconds module_look_period{250};

} // namespace

caf::actor module_table::ready_for(const service_binding& service) {
  const auto known = modules_.find(service.service.name);
  if (known == modules_.end() || known->second.cookie != service.cookie || !known->second.waiting.empty())
    return {};
  known->second.last_used = context_.now();
  return known->second.actor;
}

void module_table::await(const service_binding& service, bool holds_packets, errand what) {
  if (const auto module = ready_for(service))
    return what(module);
  auto& waiting = modules_[service.service.name].waiting;
  if (waiting.empty())
    tell_controller({service.service.name});
  waiting.push_back({holds_packets ? context_.now() + context_.settings.decision_deadline
                                   : std::chrono::steady_clock::time_point::max(),
                     std::move(what)});
  look_later();
}

void module_table::follow(const module_ready& news, const caf::actor& module) {
  auto& its = modules_[news.service];
  if (std::exchange(its.actor, module) != module) {
    context_.self.monitor(module);
    its.is_fresh = are_on_demand_ && !its.waiting.empty() && !its.has_run;
  }
  its.has_run = true;
  its.cookie = news.cookie;
  run_waiting(news.service, its);
}

void module_table::run_waiting(const std::string& service, known_module& its) {
  const auto* binding = rules_.binding_named(service);
  if (its.waiting.empty() || (binding != nullptr && (!its.actor || its.cookie != binding->cookie)))
    return;
  its.last_used = context_.now();
  for (const auto& each : std::exchange(its.waiting, {}))
    each.run(binding != nullptr ? its.actor : caf::actor{});
}

/// What it was sent just now may have been behind its word.
void module_table::follow(const module_idle& news) {
  const auto known = modules_.find(news.service);
  if (!are_on_demand_ || known == modules_.end() || !known->second.waiting.empty() ||
      context_.now() - known->second.last_used < module_idle_time / 2)
    return;
  modules_.erase(known);
  tell_controller({news.service, false});
}

void module_table::follow_end(const caf::actor_addr& module) {
  for (auto& its : modules_ | std::views::values)
    if (its.actor == module)
      its.actor = nullptr;
}

void module_table::follow_services(bool are_on_demand) {
  are_on_demand_ = are_on_demand;
  for (auto& [service, its] : modules_)
    run_waiting(service, its);
  std::erase_if(modules_,
                [this](const auto& each) { return !each.second.actor && rules_.binding_named(each.first) == nullptr; });
}

void module_table::look() {
  is_look_due_ = false;
  for (auto& [service, its] : modules_) {
    for (auto& each : std::exchange(its.waiting, {}))
      if (each.due <= context_.now())
        each.run({});
      else
        its.waiting.push_back(std::move(each));
    if (its.waiting.empty())
      continue;
    tell_controller({service}); // it may have been restarted
    look_later();
  }
}

bool module_table::take_fresh_start(const caf::actor_addr& module) {
  for (auto& its : modules_ | std::views::values)
    if (its.actor == module)
      return std::exchange(its.is_fresh, false);
  return false;
}

void module_table::tell_controller(module_needed news) const {
  if (const auto controller = context_.directory.find(edge_names::controller(context_.settings.node)))
    context_.self.send(controller, std::move(news));
}

void module_table::look_later() {
  if (!std::exchange(is_look_due_, true))
    context_.send_later(module_look_period, modules_due_atom::value);
}

} // namespace glocal::actors
