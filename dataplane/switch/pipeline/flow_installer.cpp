#include "dataplane/switch/pipeline/flow_installer.hpp"

#include "base/prefetch.hpp"

namespace glocal::dataplane {

std::size_t flow_installer::install_together(std::size_t most) noexcept {
  std::array<const install_flow*, max_orders> orders;
  std::array<std::uint32_t, max_orders> slots;
  const auto& flows = cache_.table();
  std::size_t count = 0;
  for (; count < most && (orders[count] = std::get_if<install_flow>(context_.agent.peek(count))) != nullptr; ++count) {
    prefetch_line(punts_.holds().line_of(orders[count]->hold));
    prefetch_line(paths_.line_of(orders[count]->path));
  }
  for (std::size_t i = 0; i < count; ++i) {
    slots[i] = paths_.find(orders[i]->path);
    if (slots[i] != none && paths_[slots[i]].what == path_table::state::known) {
      prefetch_line(paths_[slots[i]].program.hops.data());
      prefetch_line(&context_.counted.paths[paths_[slots[i]].account]);
    } else
      slots[i] = none;
  }
  // The first entry is there already: the packet that asked has it.
  const auto new_keys = [&](std::size_t i) {
    const auto all = std::span{plans_[i].keys}.first(slots[i] != none ? plans_[i].program->entries().size() : 0);
    return all.subspan(orders[i]->hold != no_hold && !all.empty() ? 1 : 0);
  };
  lines_ahead lines;
  for (std::size_t i = 0; i < count; ++i) {
    if (slots[i] == none)
      continue;
    cache_.plan(orders[i]->tenant, orders[i]->forward, paths_[slots[i]].program, plans_[i]);
    lines.add(flows.line_of_name(plans_[i].name));
    for (const auto& key : new_keys(i))
      lines.add(flows.line_of(key));
  }
  lines.send_for_all();
  // The rest only just before its turn: of so many lines at once, most were not there when they were read.
  constexpr std::size_t ahead = 2;
  for (std::size_t i = 0; i < count + ahead; ++i) {
    if (i < count) {
      punts_.prefetch_held(orders[i]->hold);
      prefetch_line(flows.line_of_name(plans_[i].name));
      for (const auto& key : new_keys(i))
        flows.send_for_room(key);
    }
    if (i >= ahead) {
      execute(*orders[i - ahead], slots[i - ahead], plans_[i - ahead]);
      context_.agent.retire();
    }
  }
  return count;
}

/// @param slot of its path; `none` when that is not known, and there is no plan.
void flow_installer::execute(const install_flow& order, std::uint32_t slot, const flow_plan& planned) noexcept {
  const auto hold = punts_.holds().find(order.hold);
  if (hold != none && punts_.holds().subject(hold).reason == packet_in_reason::hairpin) [[unlikely]]
    return slow_.turn_hairpin(order);
  const bool waits_for_path = hold != none && punts_.holds().subject(hold).reason == packet_in_reason::path_miss;
  const auto asked = hold != none && !waits_for_path ? punts_.holds().subject(hold).index : none;
  const bool has_path = slot != none;
  const auto flow = has_path ? cache_.install(order, slot, planned, asked) : none;
  if (!has_path) {
    context_.counted.commands_refused.add();
    if (asked != none)
      cache_.table().remove(asked);
    cache_.lifetimes().tell_not_begun(order);
  }
  if (hold != none && !waits_for_path) {
    if (flow != none) {
      context_.counted.setup_latency.record(context_.now_ns - punts_.holds().opened_ns(hold));
      slow_.release(hold, flow);
    } else
      punts_.drop_held(hold, has_path ? drop_reason::table_full : drop_reason::unknown_path);
  }
  slow_.release_displaced();
}

} // namespace glocal::dataplane
