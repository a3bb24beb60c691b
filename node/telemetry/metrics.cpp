#include "node/telemetry/metrics.hpp"

#include "actors/lisp/map_server_state.hpp"
#include "actors/radius/radius_states.hpp"
#include "dataplane/southbound/southbound.hpp"
#include "dataplane/wire/drop_reason.hpp"
#include "node/refusals.hpp"
#include "node/telemetry/exposition.hpp"
#include "node/telemetry/kind_names.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace glocal::node {
namespace {

using api::metric_family;
using runtime::states_of;
using records = std::vector<runtime::actor_record>;

constexpr const auto& family = api::metric_families;

/// Families, each with the member of a struct that has its number.
template <class Of, class Member = std::uint64_t>
using members = std::initializer_list<std::pair<const metric_family&, Member Of::*>>;
/// Numbers, each with the value of a label.
using labelled = std::initializer_list<std::pair<std::string_view, std::uint64_t>>;

double seconds(std::uint64_t nanoseconds) {
  return static_cast<double>(nanoseconds) / 1e9;
}

void add_labelled(exposition& out, const metric_family& to, labelled values) {
  for (const auto& [label, value] : values)
    out.add(to, {label}, value);
}

void add_summary(exposition& out, const metric_family& to, const histogram& of) {
  for (const auto& [text, q] : {std::pair{"0.5", 0.5}, std::pair{"0.9", 0.9}, std::pair{"0.99", 0.99}})
    out.add(to, {text}, seconds(of.quantile(q)));
  out.add_count(to, of.count());
}

void add_node(exposition& out, const status_sources& node) {
  std::string roles;
  for (const auto role : node.self.roles)
    roles += (roles.empty() ? "" : ",") + std::string{to_string(role)};
  out.add(family.node_info, {GLOCAL_VERSION, roles}, true);
  out.add(family.node_uptime_seconds, {},
          std::chrono::duration<double>(std::chrono::steady_clock::now() - node.started).count());
  for (std::size_t kind = 0; kind < refusals::names.size(); ++kind)
    out.add(family.node_access_denied, {refusals::names[kind]},
            node.refused ? node.refused->count(static_cast<refusals::kind>(kind)) : 0);
  if (node.certified_until)
    out.add(family.node_certificate_expiry_timestamp_seconds, {},
            static_cast<std::uint64_t>(std::chrono::system_clock::to_time_t(*node.certified_until)));
}

void add_ports(exposition& out, const status_sources& node) {
  for (const auto& port : node.ports)
    if (const auto is_up = port.has_link())
      out.add(family.edge_port_link_up, {port.name, port.kind}, *is_up);
  using counted = dataplane::port_counters;
  for (const auto& [to, which] :
       members<counted, dataplane::counter>{{family.edge_port_receive_packets, &counted::rx_packets},
                                            {family.edge_port_receive_bytes, &counted::rx_bytes},
                                            {family.edge_port_transmit_packets, &counted::tx_packets},
                                            {family.edge_port_transmit_bytes, &counted::tx_bytes}})
    for (const auto& port : node.ports)
      out.add(to, {port.name, port.kind}, (node.counters->ports[port.id].*which).value());
}

/// At most max_path_accounts, and nothing of one that nothing has passed.
void add_paths(exposition& out, const dataplane::counters& counted, const actors::path_accounts& accounts) {
  using actors::path_totals;
  struct used_path {
    const actors::path_accounts::account& account;
    path_totals sums;
    std::uint64_t flows_now;
  };
  const auto all = accounts.all();
  std::vector<used_path> used;
  for (std::size_t i = 0; i < all.size(); ++i)
    if (const auto sums = all[i].totals(counted.paths[i]);
        !all[i].path.empty() && (sums.flows > 0 || sums.packets[0] > 0 || sums.packets[1] > 0))
      used.push_back({all[i], sums, counted.paths[i].flows_now.value()});
  for (const auto& [to, which] : members<path_totals, decltype(path_totals::packets)>{
           {family.path_packets, &path_totals::packets}, {family.path_bytes, &path_totals::bytes}})
    for (const auto& [path, sums, flows_now] : used) {
      out.add(to, {path.service, path.path, path.chain, "forward"}, (sums.*which)[0]);
      out.add(to, {path.service, path.path, path.chain, "reverse"}, (sums.*which)[1]);
    }
  for (const auto& [path, sums, flows_now] : used)
    out.add(family.path_flows, {path.service, path.path, path.chain}, flows_now);
  for (const auto& [path, sums, flows_now] : used)
    out.add(family.path_flows_total, {path.service, path.path, path.chain}, sums.flows);
  out.add(family.path_folded, {}, accounts.folded());
}

void add_edge(exposition& out, const status_sources& node) {
  const auto& counted = *node.counters;
  add_ports(out, node);
  // All reasons, also at 0: a rate needs a value from before the first drop.
  for (std::size_t i = 0; i < dataplane::drop_reason_count; ++i)
    out.add(family.edge_drops, {to_string(static_cast<dataplane::drop_reason>(i))}, counted.drops[i].value());
  const auto one = [&](const metric_family& to, const dataplane::counter& of) { out.add(to, {}, of.value()); };
  one(family.edge_exact_match_hits, counted.exact_hits);
  one(family.edge_exact_match_misses, counted.exact_misses);
  one(family.edge_offloaded_packets, counted.offloaded_packets);
  add_labelled(out, family.edge_bypassed_bytes,
               {{"some", counted.bypassed_bytes[0].value()}, {"all", counted.bypassed_bytes[1].value()}});
  const auto of_switch = node.offload().of_switch;
  out.add(family.edge_offload_entries, {}, of_switch ? of_switch->entries : counted.offloaded_now.value());
  if (of_switch) {
    out.add(family.edge_switch_connected, {}, of_switch->is_connected);
    out.add(family.edge_switch_changes, {}, of_switch->changes);
  }
  one(family.edge_classifier_lookups, counted.classifier_lookups);
  one(family.edge_icmp_errors_sent, counted.errors_sent);
  one(family.edge_fragments_made, counted.fragments_made);
  one(family.edge_packet_ins, counted.packet_ins);
  one(family.edge_events_lost, counted.events_lost);
  one(family.edge_packets_held, counted.held_now);
  one(family.edge_packets_held_peak, counted.held_peak);
  one(family.edge_flows, counted.flows_now);
  one(family.edge_flows_dormant, counted.flows_dormant);
  out.add(family.edge_flows_capacity, {}, node.flow_capacity);
  one(family.edge_flows_installed, counted.flows_installed);
  one(family.edge_flows_resteered, counted.flows_resteered);
  one(family.edge_flows_restored, counted.flows_restored);
  one(family.edge_flows_forgotten, counted.flows_forgotten);
  for (std::size_t i = 0; i < dataplane::removal_count; ++i)
    out.add(family.edge_flows_removed, {to_string(static_cast<dataplane::removal>(i))},
            counted.flows_removed[i].value());
  one(family.edge_commands_refused, counted.commands_refused);
  one(family.edge_traces_begun, counted.traces_begun);
  one(family.edge_trace_records_lost, counted.trace_records_lost);
  one(family.edge_trace_ids_refused, counted.trace_ids_refused);
  add_summary(out, family.edge_setup_latency_seconds, counted.setup_latency);
  add_summary(out, family.edge_first_packet_delay_seconds, counted.first_packet_delay);
  out.add(family.edge_setup_duration_seconds, {}, counted.setup_latency.coarse());
  out.add(family.edge_first_packet_duration_seconds, {}, counted.first_packet_delay.coarse());
  one(family.edge_flow_records_dropped, counted.flow_records_dropped);
  if (node.paths)
    add_paths(out, counted, *node.paths);
}

void add_lost_state(exposition& out, const records& all) {
  const auto controllers = states_of<actors::edge_controller_state>(all);
  if (controllers.empty())
    return;
  auto lost = controllers.front().get().lost_services.size();
  for (const actors::set_watcher_state& watcher : states_of<actors::set_watcher_state>(all))
    lost += watcher.problems.lost_sets.size();
  out.add(family.edge_lost_by_store, {}, lost);
}

void add_services(exposition& out, const records& all) {
  using state = actors::service_module_state;
  const auto modules = states_of<state>(all);
  for (const auto& [to, which] : members<state>{{family.service_packet_ins, &state::packet_ins},
                                                {family.service_decided, &state::decided},
                                                {family.service_adopted, &state::adopted},
                                                {family.service_cached, &state::cached},
                                                {family.service_provisional, &state::provisional},
                                                {family.service_script_failures, &state::script_failures},
                                                {family.service_yielded, &state::yielded},
                                                {family.service_unpublished_flows, &state::unpublished},
                                                {family.service_flows, &state::flows_remembered}})
    for (const state& module : modules)
      out.add(to, {module.service}, module.*which);
  for (const state& module : modules)
    for (const auto& [reason, count] : labelled{{"no_candidate", module.no_candidate},
                                                {"store_failures", module.store_failures},
                                                {"no_mano", module.no_mano}})
      out.add(family.service_refused, {module.service, reason}, count);
}

void add_instances(exposition& out, const records& all) {
  using state = actors::vnf_monitor_state;
  const auto monitors = states_of<state>(all);
  for (const auto& [to, which] : members<state>{{family.vnf_instance_flows, &state::flows},
                                                {family.vnf_instance_packets, &state::packets},
                                                {family.vnf_instance_bytes, &state::bytes}})
    for (const state& monitor : monitors)
      out.add(to, {monitor.instance, monitor.class_}, monitor.*which);
  for (const state& monitor : monitors)
    out.add(family.vnf_instance_healthy, {monitor.instance, monitor.class_}, monitor.healthy);
}

/// A node has at most one of each of these actors.
void add_keepers(exposition& out, const records& all) {
  for (const actors::translation_keeper_state& keeper : states_of<actors::translation_keeper_state>(all))
    out.add(family.vnf_conntrack_events_lost, {}, keeper.lost_conntrack_events);
  for (const actors::session_keeper_state& keeper : states_of<actors::session_keeper_state>(all)) {
    out.add(family.sessions, {}, keeper.sessions);
    out.add(family.sessions_waiting, {}, keeper.waiting);
    out.add(family.sessions_restored, {}, keeper.restored);
    out.add(family.sessions_lost, {}, keeper.lost);
    out.add(family.sessions_store_failures, {}, keeper.store_failures);
    for (const auto& [vnf_class, groups] : keeper.nats.nat_groups)
      out.add(family.nat_groups_needed, {vnf_class}, groups);
  }
  for (const actors::flow_exporter_state& exporter : states_of<actors::flow_exporter_state>(all)) {
    for (const auto& [collector, count] : exporter.sent)
      out.add(family.flow_records_sent, {collector}, count);
    for (const auto& [collector, count] : exporter.lost)
      out.add(family.flow_records_lost, {collector}, count);
  }
}

void add_store_node(exposition& out, const actors::store_node_state& node) {
  const auto& done = node.operations;
  add_labelled(out, family.store_operations,
               {{"get", done.gets},
                {"put", done.puts},
                {"put_if_absent", done.puts_if_absent},
                {"compare_and_set", done.compare_and_sets},
                {"erase", done.erases},
                {"scan", done.scans}});
  out.add(family.store_conflicts, {}, node.conflicts);
  out.add(family.store_leases_expired, {}, node.leases_expired);
  out.add(family.store_slots, {}, node.slots);
  out.add(family.store_copies, {}, node.copies);
  out.add(family.store_keys, {}, node.keys);
  out.add(family.store_watchers, {}, node.watchers);
  out.add(family.store_leases, {}, node.leases);
  out.add(family.store_disk_slow, {}, node.disk_is_slow);
}

void add_store_client(exposition& out, const actors::store_client_state& client) {
  out.add(family.store_client_operations, {}, client.operations);
  out.add(family.store_client_retries, {}, client.retries);
  out.add(family.store_client_shed, {}, client.shed);
  out.add(family.store_client_failures, {}, client.failures);
  out.add(family.store_client_watch_events, {}, client.watch_events);
  out.add(family.store_client_latency_seconds, {"0.5"}, static_cast<double>(client.latency_p50_us) / 1e6);
  out.add(family.store_client_latency_seconds, {"0.99"}, static_cast<double>(client.latency_p99_us) / 1e6);
  out.add(family.store_client_call_duration_seconds, {}, client.latency);
}

void add_store_cache(exposition& out, const actors::store_cache_state& cache) {
  for (const auto& [name, table] : cache.tables)
    for (const auto& [outcome, count] :
         labelled{{"hit", table.hits}, {"miss", table.misses}, {"suspect", table.suspect}})
      out.add(family.store_cache_reads, {name, outcome}, count);
  for (const auto& [name, table] : cache.tables)
    out.add(family.store_cache_live, {name}, table.is_live);
  out.add(family.store_cache_entries, {}, cache.entries);
  out.add(family.store_cache_bytes, {}, cache.bytes);
  out.add(family.store_cache_evictions, {}, cache.evictions);
  out.add(family.store_cache_on_demand, {}, cache.mode == actors::cache_holding::on_demand);
}

void add_store(exposition& out, const records& all) {
  for (const auto node : states_of<actors::store_node_state>(all))
    add_store_node(out, node);
  for (const auto* shard : of_kind(all, actors::store_shard_state::kind))
    out.add(family.store_shed, {shard->name}, shard->state.as<actors::store_shard_state>().shed);
  for (const auto client : states_of<actors::store_client_state>(all))
    add_store_client(out, client);
  if (const auto cache = edge_cache_of(all))
    add_store_cache(out, *cache);
  // 64 slots by default and at most one copy of each on a node, so a few families of them are bearable.
  const auto slots = of_kind(all, actors::store_slot_state::kind);
  using report = actors::replica_report;
  for (const auto& [to, which] : members<report>{{family.store_slot_revision, &report::revision},
                                                 {family.store_slot_keys, &report::keys},
                                                 {family.store_slot_leases, &report::leases},
                                                 {family.store_slot_subscriptions, &report::subscriptions}})
    for (const auto* slot : slots)
      if (const auto& replica = slot->state.as<actors::store_slot_state>().replica; !slot->state.empty())
        out.add(to, {std::to_string(replica.slot)}, replica.*which);
}

/// Of slots that were asked for something, 22 samples each; and of their log.
void add_slot_meters(exposition& out, const actors::slot_meters& meters) {
  const auto& slots = meters.by_slot();
  for (std::size_t slot = 0; slot < slots.size(); ++slot)
    if (slots[slot].is_used())
      for (std::size_t i = 0; i < slots[slot].operations.size(); ++i)
        out.add(family.store_slot_operations, {std::to_string(slot), actors::slot_meters::kind_names[i]},
                slots[slot].operations[i].load(std::memory_order_relaxed));
  for (std::size_t slot = 0; slot < slots.size(); ++slot)
    if (slots[slot].is_used())
      out.add(family.store_slot_operation_duration_seconds, {std::to_string(slot)}, slots[slot].duration.counts());
  out.add(family.store_log_sync_duration_seconds, {}, meters.log.durations().counts());
  out.add(family.store_log_sync_pending_seconds, {},
          std::chrono::duration<double>(meters.log.pending(std::chrono::steady_clock::now())).count());
}

/// @return the family that has no label `node`.
std::string add_accounting(exposition& out, const records& all) {
  exposition without_node{""};
  for (const actors::radius::accountant_state& accountant : states_of<actors::radius::accountant_state>(all)) {
    out.add(family.radius_backlog, {}, accountant.backlog);
    add_labelled(without_node, family.radius_requests,
                 {{"recorded", accountant.recorded}, {"deferred", accountant.deferred}, {"failed", accountant.failed}});
  }
  for (const actors::radius::listener_state& listener : states_of<actors::radius::listener_state>(all))
    add_labelled(without_node, family.radius_requests,
                 {{"wrong_secret", listener.unauthentic}, {"malformed", listener.malformed}});
  return without_node.take();
}

void add_map_server(exposition& out, const actors::map_server_state& server) {
  const auto& counted = server.counted;
  add_labelled(out, family.lisp_received,
               {{"map_request", counted.map_requests},
                {"map_register", counted.map_registers},
                {"map_notify_ack", counted.map_notify_acks}});
  add_labelled(out, family.lisp_sent,
               {{"map_reply", counted.map_replies},
                {"negative_map_reply", counted.negative_replies},
                {"probe_reply", counted.probe_replies},
                {"forwarded_map_request", counted.forwarded},
                {"map_notify", counted.map_notifies},
                {"retransmission", counted.retransmissions},
                {"smr", counted.smrs}});
  add_labelled(out, family.lisp_registrations,
               {{"refreshed", counted.refreshed},
                {"renewed", counted.renewed},
                {"written", counted.written},
                {"withdrawn", counted.withdrawn}});
  add_labelled(out, family.lisp_subscriptions,
               {{"subscribed", counted.subscribed},
                {"unsubscribed", counted.unsubscribed},
                {"adopted", counted.adopted},
                {"published", counted.publications},
                {"acknowledged", counted.acknowledged},
                {"given_up", counted.given_up}});
  for (std::size_t i = 0; i < lisp::refusal_count; ++i)
    out.add(family.lisp_refused, {lisp::name(static_cast<lisp::refusal>(i))}, counted.refusals[i]);
  out.add(family.lisp_unsent, {}, server.unsent);
  out.add(family.lisp_mappings, {}, server.mappings);
  out.add(family.lisp_subscribers, {}, server.subscriptions);
  out.add(family.lisp_requesters, {}, server.requesters);
  out.add(family.lisp_unacknowledged, {}, server.unacknowledged);
}

void add_transport(exposition& out, const runtime::transport_stats& stats) {
  const auto each = [&](const metric_family& to, auto value) {
    for (const auto& [peer, state] : stats.peers)
      out.add(to, {peer}, value(state));
  };
  each(family.transport_peer_up, [](const auto& peer) { return peer.connected; });
  each(family.transport_peer_encrypted, [](const auto& peer) { return !peer.encryption.empty(); });
  each(family.transport_connects, [](const auto& peer) { return peer.connects; });
  each(family.transport_queued_bytes, [](const auto& peer) { return peer.queued_bytes; });
  each(family.transport_under_way_bytes, [](const auto& peer) { return peer.under_way_bytes; });
  each(family.transport_peer_suspicion, [](const auto& peer) { return peer.suspicion; });
  each(family.transport_outstanding_requests, [](const auto& peer) { return peer.outstanding; });
  using traffic = runtime::transport_stats::traffic;
  const auto by_kind = [&](const metric_family& to, std::uint64_t traffic::* in, std::uint64_t traffic::* sent) {
    for (const auto& [peer, state] : stats.peers)
      for (const auto& [kind, passed] : state.kinds) {
        out.add(to, {peer, kind_name(kind), "in"}, passed.*in);
        out.add(to, {peer, kind_name(kind), "out"}, passed.*sent);
      }
  };
  by_kind(family.transport_messages, &traffic::messages_in, &traffic::messages_out);
  by_kind(family.transport_bytes, &traffic::bytes_in, &traffic::bytes_out);
  out.add(family.transport_invalid_frames, {}, stats.invalid_frames);
  out.add(family.transport_refusals, {}, stats.refusals);
  out.add(family.transport_lost_casts, {}, stats.lost_casts);
}

/// All actors of one kind.
struct kind_sum {
  runtime::observatory::traffic passed;
  std::uint64_t alive = 0, mailbox = 0, mailbox_peak = 0, handling_p99 = 0;
  double oldest_wait = 0;
};

void add_actors(exposition& out, const runtime::observatory& actors, const records& all) {
  std::map<std::string, kind_sum> kinds;
  for (const auto& [kind, passed] : actors.ended())
    kinds[kind].passed = passed;
  for (const auto& one : all) {
    auto& sum = kinds[one.kind];
    sum.passed.messages_in += one.messages_in;
    sum.passed.messages_out += one.messages_out;
    sum.passed.unhandled += one.unhandled;
    sum.passed.handling += one.handling;
    ++sum.alive;
    sum.mailbox += one.mailbox_depth;
    sum.mailbox_peak = std::max(sum.mailbox_peak, one.mailbox_peak);
    sum.handling_p99 = std::max(sum.handling_p99, one.handling_p99);
    sum.oldest_wait = std::max(sum.oldest_wait, std::chrono::duration<double>(one.oldest_wait).count());
  }
  const auto each = [&](const metric_family& to, auto value) {
    for (const auto& [kind, sum] : kinds)
      out.add(to, {kind}, value(sum));
  };
  each(family.actors, [](const kind_sum& sum) { return sum.alive; });
  each(family.actor_messages_in, [](const kind_sum& sum) { return sum.passed.messages_in; });
  each(family.actor_messages_out, [](const kind_sum& sum) { return sum.passed.messages_out; });
  each(family.actor_unhandled, [](const kind_sum& sum) { return sum.passed.unhandled; });
  each(family.actor_mailbox_messages, [](const kind_sum& sum) { return sum.mailbox; });
  each(family.actor_mailbox_peak_messages, [](const kind_sum& sum) { return sum.mailbox_peak; });
  each(family.actor_oldest_wait_seconds, [](const kind_sum& sum) { return sum.oldest_wait; });
  each(family.actor_handling_p99_seconds, [](const kind_sum& sum) { return seconds(sum.handling_p99); });
  each(family.actor_handling_duration_seconds, [](const kind_sum& sum) { return sum.passed.handling; });
  for (const auto& [name, count] : actors.restarts())
    out.add(family.actor_restarts, {name}, std::uint64_t{count});
}

} // namespace

std::string metrics_text(const metrics_sources& sources) {
  exposition out{sources.node.self.name};
  add_node(out, sources.node);
  if (sources.node.counters != nullptr)
    add_edge(out, sources.node);
  add_lost_state(out, sources.records);
  add_services(out, sources.records);
  add_instances(out, sources.records);
  add_keepers(out, sources.records);
  add_store(out, sources.records);
  if (sources.node.slots)
    add_slot_meters(out, *sources.node.slots);
  for (const auto server : states_of<actors::map_server_state>(sources.records))
    add_map_server(out, server);
  const auto of_accounting = add_accounting(out, sources.records);
  add_transport(out, sources.peers);
  add_actors(out, sources.node.actors, sources.records);
  for (const bool returned : {false, true})
    for (const auto& [letter, count] : sources.dead_letters)
      if (letter.returned == returned)
        out.add(returned ? family.dead_letters_returned : family.dead_letters,
                {letter.from, letter.to, kind_of(letter)}, count);
  return out.take() + of_accounting;
}

} // namespace glocal::node
