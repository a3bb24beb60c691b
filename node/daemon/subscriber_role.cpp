#include "node/daemon/subscriber_role.hpp"

#include "actors/sets/chore_actor.hpp"
#include "actors/sets/set_collector.hpp"
#include "actors/subscribers/flow_endings.hpp"
#include "actors/subscribers/lease_book.hpp"
#include "actors/subscribers/retention_clock.hpp"
#include "actors/subscribers/usage_rows.hpp"
#include "node/api/nat_history.hpp"

namespace glocal::node {

using namespace std::chrono_literals;

namespace {

/// @param make is called for each start, so that a restart begins with fresh state.
runtime::child_spec chores_child(const std::string& name, std::function<std::vector<actors::chore>()> make) {
  return named_child(name, [name, make = std::move(make)](caf::local_actor& parent) {
    return parent.spawn<actors::chore_actor>(name, make());
  });
}

} // namespace

subscriber_role::subscriber_role(const node_context& node, caf::actor_system& system)
    : node_{node}, caller_{system, node.transport}, tools_{make_set_tools(caller_, node.config)} {}

expected<void, std::string> subscriber_role::open() {
  return {};
}

child_list subscriber_role::children() const {
  child_list out{set_upkeep(), history_upkeep()};
  const auto has_relay = [](const node_config& node) {
    return std::ranges::any_of(node.attachments, [](const auto& each) { return !each.dhcp_servers.empty(); });
  };
  if (std::ranges::any_of(node_.config.nodes, has_relay))
    out.push_back(lease_keeper());
  return out;
}

runtime::child_spec subscriber_role::set_upkeep() const {
  return chores_child("sets/upkeep", [tools = tools_, caller = caller_] {
    const auto collector = std::make_shared<actors::set_collector>();
    const auto historian = std::make_shared<pool_historian>(caller);
    return std::vector<actors::chore>{
        {"compaction", 1s,
         [tools] {
           tools.uploads->expire();
           tools.editor->fold_long_logs();
         }},
        {"unused rows", 1min,
         [tools, collector] { (void)collector->collect(tools.editor->rows(), std::chrono::steady_clock::now()); }},
        {"old orders", model::flow_ending::lifetime, [tools] { actors::erase_old_endings(tools.editor->rows()); }},
        {"NAT pools", 2s, [historian] { historian->keep_up(); }}};
  });
}

runtime::child_spec subscriber_role::history_upkeep() const {
  using std::chrono::days;
  std::optional<days> history;
  for (const auto& node : node_.config.nodes)
    if (node.radius)
      history = std::max(history.value_or(days{0}), days{node.radius->history_days});
  const auto kept = history.value_or(days{radius_config{}.history_days});
  const auto file = node_.options.data_dir / (node_.self.name + ".retention");
  const actors::usage_calendar calendar{node_.config.subscribers.time_zone};
  return chores_child("subscribers/history", [claims = tools_.claims, kept, file, calendar] {
    const auto retention_time = [clock = std::make_shared<actors::retention_clock>(file)] {
      return clock->follow(floor<std::chrono::seconds>(cluster_clock::passed()), std::chrono::steady_clock::now());
    };
    const auto forget = [claims, kept, calendar, retention_time] {
      const auto now = retention_time();
      actors::forget_history(claims->rows(), std::chrono::milliseconds{(now - kept).time_since_epoch()}.count());
      actors::forget_usage(claims->rows(), calendar.day_of(now));
    };
    const auto forget_hours = [claims, retention_time] { actors::forget_hours(claims->rows(), retention_time()); };
    return std::vector<actors::chore>{{"clock", 2s, retention_time},
                                      {"labels", 1min, [claims] { claims->reconcile(actors::unix_now()); }, 2s},
                                      {"retention", days{1}, forget},
                                      {"old hours", 6h, forget_hours}};
  });
}

runtime::child_spec subscriber_role::lease_keeper() const {
  return chores_child("subscribers/leases", [tools = tools_] {
    const auto holders = std::make_shared<actors::holder_ledger>(tools.editor, tools.claims->rules());
    return std::vector<actors::chore>{
        {"new leases", 1s, [holders] { actors::take_leases(*holders); }},
        {"expired leases", 30s, [holders] { actors::expire_leases(*holders, actors::unix_passed()); }}};
  });
}

} // namespace glocal::node
