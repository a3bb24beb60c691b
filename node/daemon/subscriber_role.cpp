#include "node/daemon/subscriber_role.hpp"

#include "actors/radius/accountant.hpp"
#include "actors/sets/chore_actor.hpp"
#include "actors/sets/set_collector.hpp"
#include "actors/subscribers/flow_endings.hpp"
#include "actors/subscribers/lease_book.hpp"
#include "actors/subscribers/record_keeper.hpp"
#include "actors/subscribers/retention_clock.hpp"
#include "actors/subscribers/usage_rows.hpp"
#include "base/os/secret_file.hpp"
#include "node/api/nat_api.hpp"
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
  const auto& radius = node_.self.radius;
  if (!radius)
    return {};
  auto secret = radius->secret_file.empty() ? radius->secret : read_secret_line(radius->secret_file);
  if (!secret)
    return unexpected{to_string(secret.error())};
  auto socket = actors::radius::radius_socket::open(radius->listen.address, radius->listen.port, std::move(*secret));
  if (!socket)
    return unexpected{"RADIUS can't listen at " + to_string(radius->listen) + ": " + socket.error()};
  radius_socket_ = std::move(*socket);
  radius_backlog_ = std::make_shared<actors::radius::backlog>(node_.options.data_dir / (node_.self.name + ".radius"),
                                                              std::uint64_t{radius->backlog_mib} << 20);
  spdlog::info("RADIUS accounting listens at {}", to_string(radius->listen));
  return {};
}

child_list subscriber_role::children() const {
  child_list out{set_upkeep(), history_upkeep()};
  out.push_back(named_child(actors::record_keeper::usual_name, [claims = tools_.claims](caf::local_actor& parent) {
    return parent.spawn<actors::record_keeper>(claims);
  }));
  const auto has_relay = [](const node_config& node) {
    return std::ranges::any_of(node.attachments, [](const auto& each) { return !each.dhcp_servers.empty(); });
  };
  if (std::ranges::any_of(node_.config.nodes, has_relay))
    out.push_back(lease_keeper());
  if (radius_socket_)
    out.append_range(accounting());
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
  return chores_child("subscribers/history", [claims = tools_.claims, caller = caller_, kept, file, calendar] {
    const auto retention_time = [clock = std::make_shared<actors::retention_clock>(file)] {
      return clock->follow(floor<std::chrono::seconds>(cluster_clock::passed()), std::chrono::steady_clock::now());
    };
    const auto forget = [claims, kept, calendar, retention_time] {
      const auto now = retention_time();
      actors::forget_history(claims->rows(), std::chrono::milliseconds{(now - kept).time_since_epoch()}.count());
      actors::forget_usage(claims->rows(), calendar.day_of(now));
    };
    const auto forget_hours = [claims, retention_time] { actors::forget_hours(claims->rows(), retention_time()); };
    const auto reconcile = [claims] { claims->reconcile(actors::unix_now()); };
    const auto name_forwards = [claims, caller, reconcile] {
      give_forwards_their_holders(caller, claims->rules().names, reconcile);
    };
    return std::vector<actors::chore>{{"clock", 2s, retention_time},
                                      {"labels", 1min, reconcile, 2s},
                                      {"NAT forwards", 10s, name_forwards, 2s},
                                      {"retention", days{1}, forget},
                                      {"old hours", 6h, forget_hours}};
  });
}

child_list subscriber_role::accounting() const {
  namespace radius = actors::radius;
  const auto& keys = node_.self.radius.value();
  const radius::accounting_rules rules{.sets = keys.sets,
                                       .default_set = keys.default_set,
                                       .set_attribute = keys.set_attribute,
                                       .label_attribute = keys.label_attribute,
                                       .tenant = keys.tenant,
                                       .interim_interval = keys.interim_interval,
                                       .names = node_.config.subscribers.names};
  std::vector<std::string> edges;
  for (const auto& node : node_.config.nodes)
    if (node.has(role::edge))
      edges.push_back(node.name);
  const auto accountant = [this, rules, edges](caf::local_actor& parent) {
    auto holders = std::make_shared<actors::holder_ledger>(tools_.editor, tools_.claims->rules());
    return parent.spawn<radius::accountant, caf::detached>(
        radius::accountant::parts{rules, radius_socket_, radius_backlog_, std::move(holders), node_.transport, edges});
  };
  const auto listener = [this, rules](caf::local_actor& parent) {
    return parent.spawn<radius::listener>(radius_socket_, rules, node_.directory);
  };
  return {named_child(radius::accountant_name, accountant), named_child(radius::listener_name, listener)};
}

runtime::child_spec subscriber_role::lease_keeper() const {
  return chores_child(
      "subscribers/leases", [tools = tools_, are_unique = node_.config.subscribers.has_unique_circuit_ids] {
        const auto holders = std::make_shared<actors::holder_ledger>(tools.editor, tools.claims->rules());
        return std::vector<actors::chore>{
            {"new leases", 1s, [holders, are_unique] { actors::take_leases(*holders, are_unique); }},
            {"expired leases", 30s, [holders] { actors::expire_leases(*holders, actors::unix_passed()); }}};
      });
}

} // namespace glocal::node
