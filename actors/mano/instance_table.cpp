#include "actors/mano/instance_table.hpp"

#include <algorithm>

namespace glocal::mano {
namespace {

/// After a failure: doubled each time, up to the last.
constexpr std::chrono::milliseconds first_pause{250}, longest_pause{5000};
/// After a start that has failed, which costs an edge more than a question does.
constexpr std::chrono::milliseconds longest_pause_of_starts{30'000};

std::chrono::milliseconds doubled_pause(unsigned failures, std::chrono::milliseconds longest) {
  return std::min(first_pause * (1U << std::min(failures, 8U)), longest);
}

} // namespace

std::optional<std::vector<instance_table::stray_copy>>
instance_table::follow(const std::string& name, model::vnf_instance row, store::revision version) {
  using model::instance_phase;
  auto& known = instances_[name];
  // What this actor wrote itself may be ahead of the watch.
  if (version <= known.version)
    return std::nullopt;
  if (known.version == 0)
    known.report_due = now_();
  if (known.row.phase != row.phase)
    known.changed_at = now_();
  if (row.phase == instance_phase::ending && known.row.phase != row.phase) {
    known.next_try = {};
    known.failures = 0;
  }
  std::vector<stray_copy> strays;
  // The order to start it may not be answered for minutes.
  if (row.phase == instance_phase::ending && known.row.phase == instance_phase::starting && known.is_busy)
    strays.push_back({row.node, {name, row.generation, true}});
  // A restore puts it elsewhere without a move.
  if (known.version != 0 && (known.row.node != row.node || known.row.generation != row.generation)) {
    known.is_confirmed = false;
    const bool when_quiet = row.generation >= known.row.generation; // an edge goes on feeding a newer copy
    if (known.row.node != row.node && std::ranges::count(row.former_nodes, known.row.node) == 0)
      strays.push_back({known.row.node, {name, known.row.generation, when_quiet}});
  }
  known.row = std::move(row);
  known.version = version;
  return strays;
}

known_instance& instance_table::add(const model::vnf_instance& row) {
  auto& known = instances_[row.name];
  known.row = row;
  known.is_busy = true;
  return known;
}

known_instance* instance_table::find(const std::string& name) {
  const auto found = instances_.find(name);
  return found == instances_.end() ? nullptr : &found->second;
}

void instance_table::confirm(const std::string& name) {
  if (auto* known = find(name))
    known->is_confirmed = true;
}

void instance_table::doubt_all() {
  for (auto& [name, known] : instances_)
    known.is_confirmed = false;
}

void instance_table::doubt_node(const std::string& node) {
  for (auto& [name, known] : instances_)
    if (known.row.node == node) {
      known.is_confirmed = false;
      known.report_due = known.next_try = now_();
    }
}

void instance_table::await_report(const std::string& name) {
  if (auto* known = find(name))
    known->report_due = now_();
}

void instance_table::settle(const std::string& name, const std::string& problem) {
  const auto found = instances_.find(name);
  if (found == instances_.end())
    return;
  auto& known = found->second;
  known.is_busy = false;
  known.problem = problem;
  if (problem.empty()) {
    known.failures = 0;
    return;
  }
  note_error_(name + ": " + problem);
  known.next_try = now_() + doubled_pause(known.failures++, longest_pause);
}

void instance_table::put_off_start(known_instance& instance) {
  instance.next_try = now_() + doubled_pause(instance.failed_starts++, longest_pause_of_starts);
}

void instance_table::retry_starts(const std::set<std::string>& classes) {
  for (auto& [name, known] : instances_)
    if (known.failed_starts > 0 && classes.contains(known.row.vnf_class)) {
      known.failed_starts = 0;
      known.next_try = {};
    }
}

} // namespace glocal::mano
