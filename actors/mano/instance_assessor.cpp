#include "actors/mano/instance_assessor.hpp"

#include "actors/edge/steering/scaler.hpp"

#include <algorithm>

namespace glocal::mano {

using model::instance_phase;

namespace {

/// Monitors publish once a second, and only what changed.
constexpr std::chrono::milliseconds quiet_report_time{2500};
/// Times the patience with one that stays dead is doubled.
constexpr unsigned most_patience = 5;

} // namespace

std::vector<known_instance*> instance_assessor::begin_look(instance_table& instances, bool scales) {
  by_class_.clear();
  for (const auto& [name, vnf_class] : classes_.all())
    if (scales && (vnf_class.scale || vnf_class.rewrites))
      by_class_.try_emplace(name);
  std::vector<known_instance*> restless;
  for (auto& [name, known] : instances.all())
    if (!is_at_rest(known)) {
      restless.push_back(&known);
      by_class_.try_emplace(known.row.vnf_class);
    }
  if (by_class_.empty())
    return restless;
  for (auto& [name, known] : instances.all())
    if (const auto found = by_class_.find(known.row.vnf_class); found != by_class_.end()) {
      auto& members = found->second;
      members.all.push_back(&known);
      if (known.row.is_successor)
        members.successors.push_back(&known);
      members.changing += known.is_changing() ? 1 : 0;
      members.steady += is_steady(known) ? 1 : 0;
    }
  return restless;
}

void instance_assessor::note_changing(const known_instance& instance) {
  auto& members = by_class_.at(instance.row.vnf_class);
  ++members.changing;
  if (serves(instance) && is_settled(instance) && members.steady > 0) // it may have settled since it was counted
    --members.steady;
}

std::set<std::string> instance_assessor::rewriting() const {
  std::set<std::string> names;
  for (const auto& [vnf_class, members] : by_class_)
    if (const auto* of = classes_.find(vnf_class); of != nullptr && of->rewrites)
      for (const auto* each : members.all)
        names.insert(each->row.name);
  return names;
}

/// Nothing is to be done for it, whatever the time and the rest of its class. True of nearly all, so it is to be cheap.
bool instance_assessor::is_at_rest(const known_instance& of) const {
  const auto& row = of.row;
  const auto* vnf_class = classes_.find(row.vnf_class);
  return vnf_class != nullptr && is_as_wished(row, *vnf_class, vnf_class->recipe) && of.is_confirmed && of.heals == 0 &&
         !edges_.is_away(row.node) && !reports_.is_unwell(row.name);
}

bool instance_assessor::serves(const known_instance& instance) const {
  const auto* known = reports_.find(instance.row.name);
  return instance.row.takes_flows() && (known == nullptr || !known->unwell_since) && !edges_.is_away(instance.row.node);
}

/// Nothing crosses it, and nothing will: by what monitors and paths say, which the node itself makes sure of in the
/// end.
bool instance_assessor::is_quiet(const known_instance& of) const {
  const auto* known = reports_.find(of.row.name);
  const auto last = std::max(of.changed_at, known == nullptr ? time_point{} : known->used_at);
  if (now_() - last < quiet_report_time)
    return false;
  const bool has_never_run = of.row.recipe == 0 || (of.row.is_successor && crossings_.of(of.row.name).empty());
  const bool has_no_flows = known != nullptr ? known->status.flows == 0
                                             : has_never_run || now_() - of.report_due >= settings_.report_patience;
  if (const auto* vnf_class = classes_.find(of.row.vnf_class);
      vnf_class == nullptr || (vnf_class->stateful && !of.row.carries_sessions))
    return has_no_flows;
  // Paths can't go round the last of its class.
  return crossings_.of(of.row.name).empty() || (has_no_flows && !has_successor(of, of.row.carries_sessions));
}

const known_instance* instance_assessor::successor_of(const known_instance& of) const {
  const auto* vnf_class = classes_.find(of.row.vnf_class);
  for (const auto* each : by_class_.at(of.row.vnf_class).successors)
    if (each->row.heir == of.row.name && each->row.recipe == vnf_class->recipe && !edges_.is_given_up(each->row.node) &&
        (each->row.takes_flows() || each->row.phase == instance_phase::starting))
      return each;
  return nullptr;
}

bool instance_assessor::is_superfluous(const known_instance& successor) const {
  const auto* vnf_class = classes_.find(successor.row.vnf_class);
  const auto& members = by_class_.at(successor.row.vnf_class).all;
  const auto heir =
      std::ranges::find_if(members, [&](const known_instance* each) { return each->row.name == successor.row.heir; });
  if (vnf_class == nullptr || heir == members.end())
    return true;
  const auto& row = (*heir)->row;
  const bool has_started = successor.row.phase != instance_phase::starting;
  if (!has_started && successor.row.recipe != vnf_class->recipe) // its error is not that of the class as it is now
    return true;
  if (row.phase == instance_phase::running)
    return needs_successor(row, *vnf_class, vnf_class->recipe)
               ? successor_of(**heir) != &successor
               : !has_started || (serves(**heir) && is_settled(**heir) && reports_.find(row.name) != nullptr);
  return row.phase == instance_phase::ending ||
         (!row.takes_flows() && !is_leaving(row) && row.phase != instance_phase::starting && row.next_node.empty());
}

bool instance_assessor::has_successor(const known_instance& of, bool with_sessions) const {
  return std::ranges::any_of(by_class_.at(of.row.vnf_class).all, [&](const auto* each) {
    const auto& other = each->row;
    return !edges_.is_given_up(other.node) &&
           (with_sessions ? other.takes_flows() && other.carries_sessions
                          : other.takes_flows() || other.phase == instance_phase::starting);
  });
}

bool instance_assessor::is_replaceable(const known_instance& of) const {
  const auto& members = by_class_.at(of.row.vnf_class);
  return members.changing < actors::spared_at_once(static_cast<std::uint32_t>(members.all.size())) &&
         members.steady > (is_steady(of) ? 1 : 0);
}

bool instance_assessor::is_steady(const known_instance& of) const {
  return !of.is_changing() && serves(of) && is_settled(of);
}

bool instance_assessor::serves_alone(const known_instance& of) const {
  return serves(of) && std::ranges::none_of(by_class_.at(of.row.vnf_class).all, [&](const auto* other) {
           return other != &of && other->row.next_node.empty() && serves(*other) && is_settled(*other);
         });
}

bool instance_assessor::is_settled(const known_instance& of) const {
  return now_() - of.changed_at >= quiet_report_time;
}

/// Of one that was just made, its monitor's former word says nothing.
bool instance_assessor::is_dead(const known_instance& of) const {
  const auto* known = reports_.find(of.row.name);
  return known != nullptr && known->unwell_since && !edges_.is_away(of.row.node) &&
         now_() - std::max(*known->unwell_since, of.changed_at) >=
             settings_.heal_after * (1u << std::min(of.heals, most_patience));
}

bool instance_assessor::is_lost(const known_instance& of) const {
  return edges_.is_given_up(of.row.node) && reports_.find(of.row.name) == nullptr &&
         now_() - of.report_due >= settings_.report_patience;
}

bool instance_assessor::is_overdue(const known_instance& of) const {
  const auto* vnf_class = of.row.takes_flows() ? nullptr : classes_.find(of.row.vnf_class);
  return vnf_class != nullptr && vnf_class->drain_timeout.count() > 0 &&
         now_() - of.changed_at >= vnf_class->drain_timeout;
}

/// Only what the instance's phase asks about: the rest costs a look at everything.
instance_view instance_assessor::view_of(const known_instance& of) const {
  instance_view out;
  out.is_dead = is_dead(of);
  out.is_overdue = is_overdue(of);
  out.is_needed = of.row.phase == instance_phase::replacing &&
                  (reports_.flows_of(of.row.name) > 0 || (of.is_in_use && of.counted_version == of.version)) &&
                  !has_successor(of);
  out.is_superfluous = of.row.is_successor && is_superfluous(of);
  const auto* vnf_class = classes_.find(of.row.vnf_class);
  if (!of.row.takes_flows())
    out.is_quiet = is_quiet(of);
  if (!of.row.takes_flows() || vnf_class == nullptr)
    return out;
  const bool is_outdated = of.row.recipe != vnf_class->recipe;
  if (!of.row.next_node.empty())
    out.serves_alone = serves_alone(of);
  else if (is_outdated) // others that are just being made anew will serve soon
    out.serves_alone = serves(of) && std::ranges::none_of(by_class_.at(of.row.vnf_class).all, [&](const auto* other) {
                         return other != &of && (serves(*other) || other->is_changing());
                       });
  out.is_replaceable = is_outdated && is_replaceable(of);
  if (!needs_successor(of.row, *vnf_class, vnf_class->recipe) || !serves(of))
    return out;
  const auto* successor = successor_of(of);
  out.awaits_successor = successor != nullptr || !of.lacks_successor;
  if (successor != nullptr && serves(*successor) && is_settled(*successor) &&
      reports_.find(successor->row.name) != nullptr)
    out.successor = successor->row.name;
  return out;
}

} // namespace glocal::mano
