#include "node/telemetry/status.hpp"

#include "actors/lisp/map_server_state.hpp"
#include "actors/mano/mano_state.hpp"
#include "actors/radius/radius_states.hpp"
#include "actors/store/shared/names.hpp"
#include "base/cluster_clock.hpp"
#include "base/escape.hpp"
#include "base/fields/json.hpp"
#include "base/os/state_file.hpp"
#include "base/os/thread_watch.hpp"
#include "base/program_output.hpp"
#include "dataplane/wire/drop_reason.hpp"
#include "node/roles/version_state.hpp"
#include "node/telemetry/kind_names.hpp"
#include "node/telemetry/lasting_drops.hpp"
#include "store/api/types.hpp"

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <array>
#include <unordered_map>

#include <unistd.h>

namespace glocal::node {

using runtime::actor_record;
using runtime::states_of;

bool names_a_secret(std::string_view key) {
  // Without a copy: it is asked of each entry of ten thousand actors.
  const auto same = [](char a, char b) { return (a >= 'A' && a <= 'Z' ? a - 'A' + 'a' : a) == b; };
  return std::ranges::any_of(
      std::array<std::string_view, 6>{"token", "secret", "password", "passphrase", "private", "credential"},
      [&](std::string_view word) {
        return std::search(key.begin(), key.end(), word.begin(), word.end(), same) != key.end();
      });
}

namespace {

/// What it has last said of itself may be out of date then.
bool is_stalled(const actor_record& actor) {
  return actor.oldest_wait >= std::chrono::seconds{2};
}

/// An actor's state in a word, or the beginning of its own words; empty when it has none.
std::string brief_state(const actor_record& actor) {
  // Some actors name their entries after nodes or instances, which may be called "ready" too.
  const auto is = [&](std::string_view name, bool wanted) {
    const auto* value = actor.state.find(name);
    return value != nullptr && *value == wanted;
  };
  if (is("ready", true) || is("ready", false))
    return is("ready", true) ? "ready" : "not ready";
  if (is("healthy", true) || is("healthy", false))
    return is("healthy", true) ? "healthy" : "unhealthy";
  if (actor.state.empty())
    return {};
  const auto& [key, value] = *actor.state.begin();
  return key + ' ' + (names_a_secret(key) ? std::string{not_shown} : to_string(value));
}

/// As a JSON object.
void append_state(std::string& to, const runtime::state_entries& state, const auto& is_secret) {
  to += '{';
  for (const auto& [key, value] : state) {
    append_json_string(to, key);
    to += ':';
    if (is_secret(key))
      append_json_string(to, not_shown);
    else
      std::visit([&]<class T>(const T& typed) { fields::append_json(to, fields::type_of<T>(), &typed); }, value.get());
    to += ',';
  }
  if (!state.empty())
    to.pop_back();
  to += '}';
}

double in_microseconds(std::uint64_t nanoseconds) {
  return static_cast<double>(nanoseconds) / ns_per_us;
}

double in_seconds(std::chrono::steady_clock::duration span) {
  return std::chrono::duration<double>(span).count();
}

api::offload_status offload_of(const status_sources& sources) {
  const auto state = sources.offload();
  api::offload_status out{.on = state.is_on,
                          .whole_frames = state.carries_whole_frames,
                          .entries = sources.counters->offloaded_now.value(),
                          .packets = sources.counters->offloaded_packets.value(),
                          .problem = state.problem};
  if (const auto& of = state.of_switch) {
    out.entries = of->entries;
    out.switch_ = api::openflow_switch_status{.session = of->session,
                                              .connected = of->is_connected,
                                              .overlay = of->offloads_overlay,
                                              .datapath_id = fmt::format("{:016x}", of->datapath_id),
                                              .waiting = of->waiting,
                                              .sessions = of->sessions,
                                              .changes = of->changes};
  }
  return out;
}

api::switch_counters switch_counters_of(const status_sources& sources) {
  const auto& counted = *sources.counters;
  api::switch_counters out{.flows = counted.flows_now.value(),
                           .flows_dormant = counted.flows_dormant.value(),
                           .flows_installed = counted.flows_installed.value(),
                           .flows_restored = counted.flows_restored.value(),
                           .flows_forgotten = counted.flows_forgotten.value(),
                           .packet_ins = counted.packet_ins.value(),
                           .icmp_errors_sent = counted.errors_sent.value(),
                           .exact_hits = counted.exact_hits.value(),
                           .exact_misses = counted.exact_misses.value(),
                           .classifier_lookups = counted.classifier_lookups.value(),
                           .offload = offload_of(sources),
                           .held = counted.held_now.value(),
                           .held_peak = counted.held_peak.value(),
                           .setup_p50_us = in_microseconds(counted.setup_latency.quantile(0.5)),
                           .setup_p99_us = in_microseconds(counted.setup_latency.quantile(0.99)),
                           .first_packet_p50_us = in_microseconds(counted.first_packet_delay.quantile(0.5)),
                           .first_packet_p99_us = in_microseconds(counted.first_packet_delay.quantile(0.99))};
  for (std::size_t i = 0; i < dataplane::drop_reason_count; ++i)
    if (const auto count = counted.drops[i].value(); count != 0)
      out.drops.emplace(dataplane::to_string(static_cast<dataplane::drop_reason>(i)), count);
  for (const auto& port : sources.ports) {
    const auto& its = counted.ports[port.id];
    out.ports.push_back({.name = port.name,
                         .kind = port.kind,
                         .rx_packets = its.rx_packets.value(),
                         .rx_bytes = its.rx_bytes.value(),
                         .tx_packets = its.tx_packets.value(),
                         .tx_bytes = its.tx_bytes.value()});
    if (const auto is_up = port.has_link())
      out.ports.back().link = *is_up ? api::up_or_down::up : api::up_or_down::down;
  }
  return out;
}

api::cache_status cache_status_of(const actors::store_cache_state& cache) {
  api::cache_status out{.on_demand = cache.mode == actors::cache_holding::on_demand,
                        .resolver = cache.resolver,
                        .entries = cache.entries,
                        .bytes = cache.bytes,
                        .evictions = cache.evictions};
  for (const auto& [name, table] : cache.tables) {
    out.hits += table.hits + table.suspect;
    out.misses += table.misses;
  }
  return out;
}

api::edge_role_status edge_status(const status_sources& sources, const std::vector<actor_record>& records) {
  const auto agents = states_of<actors::switch_agent_state>(records);
  const auto controllers = states_of<actors::edge_controller_state>(records);
  api::edge_role_status out{.ready = !agents.empty() && !controllers.empty(), .counters = switch_counters_of(sources)};
  out.flow_capacity = sources.flow_capacity;
  std::map<std::string, std::uint64_t> without_tag;
  for (const actors::switch_agent_state& agent : agents) {
    out.ready &= agent.ready;
    without_tag = agent.paths_without_tag;
    out.missing_ports = agent.missing_ports;
    out.ways = agent.ways;
    out.paths_resolved = agent.paths_resolved;
    out.flows_looked_up = agent.flows_looked_up;
  }
  for (const actors::edge_controller_state& controller : controllers) {
    out.ready &= controller.ready;
    out.services = controller.services;
    out.lost_services = controller.lost_services;
  }
  out.cache = edge_cache_of(records).transform(cache_status_of);
  for (const actors::set_watcher_state& watcher : states_of<actors::set_watcher_state>(records))
    out.sets = watcher.problems;
  for (const actors::subscriber_tracker_state& tracker : states_of<actors::subscriber_tracker_state>(records)) {
    out.sets.failing_sets.insert_range(tracker.failing_sets);
    if (tracker.has_too_many)
      out.sets.out_of_meters.push_back(sources.self.name);
  }
  for (const actors::secret_keeper_state& keeper : states_of<actors::secret_keeper_state>(records))
    out.ready &= keeper.ready;
  for (const actors::locator_keeper_state& keeper : states_of<actors::locator_keeper_state>(records)) {
    out.ready &= keeper.ready;
    out.standing = keeper.standing;
  }
  if (sources.drops)
    out.lasting_drops = sources.drops->reasons();
  for (const actors::path_keeper_state& keeper : states_of<actors::path_keeper_state>(records))
    out.reloading_edges = keeper.reloading_edges;
  for (const actors::session_keeper_state& keeper : states_of<actors::session_keeper_state>(records))
    out.nats = keeper.nats;
  for (const actors::service_module_state& module : states_of<actors::service_module_state>(records)) {
    out.ready &= module.ready;
    if (!module.removed && !module.has_instances)
      out.services_without_instances.push_back(module.service);
    if (module.refuses)
      out.services_refusing.push_back(module.service);
    out.decided += module.decided;
    out.adopted += module.adopted;
    out.cached += module.cached;
    out.refused += module.no_candidate + module.store_failures + module.no_mano;
  }
  for (const actors::vnf_monitor_state& monitor : states_of<actors::vnf_monitor_state>(records))
    out.instances.push_back({.name = monitor.instance,
                             .class_ = monitor.class_,
                             .healthy = monitor.healthy,
                             .problem = monitor.problem.value_or(""),
                             .flows = monitor.flows,
                             .packets = monitor.packets,
                             .paths_without_tag = without_tag[monitor.instance],
                             .conntrack = monitor.conntrack});
  return out;
}

api::register_status register_status_of(const actors::store_register_state& way, const std::string& etcd) {
  const auto& members = way.etcd_members;
  return {.what = {.is_embedded = !way.host.empty(),
                   .where = !way.host.empty()    ? way.host
                            : !members.empty()   ? fmt::format("managed etcd at {}", fmt::join(members, ", "))
                            : !etcd.empty()      ? etcd
                            : !way.store.empty() ? "in etcd"
                                                 : "not begun"},
          .answers = way.answers,
          .members = members,
          .member_serves = members.empty() ? std::nullopt : std::optional{way.etcd_serves}};
}

api::store_role_status store_status(const actors::store_node_state& node, const std::string& etcd,
                                    const std::vector<actor_record>& records) {
  // Without its register everything goes on but fail-over.
  const auto ways = states_of<actors::store_register_state>(records);
  return {.ready = node.ready,
          .share = api::store_share{.slots = node.slots,
                                    .copies = node.copies,
                                    .keys = node.keys,
                                    .watchers = node.watchers,
                                    .operations = node.operations},
          .register_ = ways.empty() ? register_status_of({.answers = true}, etcd) : register_status_of(ways[0], etcd)};
}

/// Of a store node whose cluster's store is on etcd: it has nothing but its way there.
api::store_role_status etcd_status(const actors::etcd_contact& etcd, const std::string& where) {
  return {.ready = etcd.answers && !etcd.full,
          .backend = etcd.backend,
          .register_ = {.what = {.where = where}, .answers = etcd.answers, .full = etcd.full}};
}

api::mano_role_status mano_status(const actors::mano_state& mano) {
  using enum api::mano_duty;
  return {.ready = mano.ready,
          .state = !mano.is_active ? standby
                   : mano.ready    ? active
                                   : at_work,
          .active = mano.active,
          .services = mano.services,
          .instances = mano.instances,
          .problems = mano.problems,
          .starting = mano.starting,
          .outdated = mano.outdated,
          .rotation_problem = mano.rotation_problem};
}

} // namespace

std::vector<actor_record> fresh_records(const runtime::observatory& actors, std::chrono::milliseconds patience) {
  actors.refresh(patience);
  return actors.snapshot();
}

std::optional<actors::store_cache_state> edge_cache_of(const std::vector<actor_record>& records) {
  // By its name, as a MANO has another cache for its decisions.
  const auto cache = std::ranges::find(records, actors::store_cache_name, &actor_record::name);
  if (cache == records.end())
    return std::nullopt;
  auto out = cache->state.as<actors::store_cache_state>();
  for (const actors::switch_agent_state& agent : states_of<actors::switch_agent_state>(records)) {
    auto& mappings = out.tables[std::string{store::name(store::table::mappings)}];
    mappings.hits += agent.mapping_hits;
    mappings.misses += agent.mapping_misses;
    out.evictions += agent.mappings_evicted;
  }
  return out;
}

api::node_status status_of_node(const status_sources& sources, const std::vector<actor_record>& records,
                                const runtime::transport_stats& peers) {
  api::node_status out{.node = sources.self.name,
                       .pid = ::getpid(),
                       .uptime_s = in_seconds(std::chrono::steady_clock::now() - sources.started),
                       .version = GLOCAL_VERSION};
  for (const auto role : sources.self.roles)
    out.roles.emplace_back(to_string(role));
  for (const auto& [name, peer] : peers.peers)
    out.peers.push_back({.node = name,
                         .state = peer.connected ? api::up_or_down::up : api::up_or_down::down,
                         .reason = peer.last_reason,
                         .suspicion = peer.suspicion,
                         .encryption = peer.encryption,
                         .queued_bytes = peer.queued_bytes,
                         .under_way_bytes = peer.under_way_bytes});
  for (const auto& each : records)
    if (is_stalled(each))
      out.stalled.push_back({each.name, std::chrono::floor<std::chrono::seconds>(each.oldest_wait).count()});
  for (const auto& thread : stuck_threads(std::chrono::steady_clock::now()))
    (out.stuck_threads ? *out.stuck_threads : out.stuck_threads.emplace())
        .push_back({thread.name, thread.without_progress.count()});
  for (const auto& [peer, ahead] : cluster_clock::differences())
    (out.clock_ahead_s ? *out.clock_ahead_s : out.clock_ahead_s.emplace()).emplace(peer, ahead.count());
  if (auto files = damaged_files(); !files.empty())
    out.damaged_files = std::move(files);
  for (const version_state& versions : states_of<version_state>(records))
    if (!versions.problems.empty())
      out.version_problems = versions.problems;
  for (const actors::radius::accountant_state& its : states_of<actors::radius::accountant_state>(records)) {
    if (its.unusable_rates != 0)
      out.unusable_rates = {its.unusable_rates, its.rate_examples};
    if (its.backlog != 0 || !its.disk_problem.empty())
      out.accounting_backlog = {its.backlog, its.backlog_age_s, its.store_problem, its.disk_problem, its.untold_edges};
  }
  if (sources.counters != nullptr)
    out.edge = edge_status(sources, records);
  for (const actors::store_node_state& node : states_of<actors::store_node_state>(records))
    out.store = store_status(node, sources.store_register, records);
  if (sources.store_is_etcd && sources.self.has(role::store))
    for (const actors::store_client_state& client : states_of<actors::store_client_state>(records))
      out.store = etcd_status(client.etcd.value_or(actors::etcd_contact{}), sources.store_register);
  for (const actors::mano_state& mano : states_of<actors::mano_state>(records))
    out.mano = mano_status(mano);
  for (const actors::map_server_state& server : states_of<actors::map_server_state>(records))
    out.lisp = api::lisp_role_status{.ready = server.ready,
                                     .mappings = server.mappings,
                                     .subscriptions = server.subscriptions,
                                     .map_requests = server.counted.map_requests,
                                     .map_registers = server.counted.map_registers};
  const auto is_ready = [](const auto& role) { return !role || role->ready; };
  out.ready = is_ready(out.edge) && is_ready(out.store) && is_ready(out.mano) && is_ready(out.lisp);
  return out;
}

std::string actors_text(const std::vector<actor_record>& records, const actors_wanted& which) {
  std::unordered_map<std::uint64_t, std::string_view> names;
  for (const auto& record : records)
    names.emplace(record.id, record.name);
  // All actors of a kind have the same keys.
  std::unordered_map<std::string_view, bool> secret_keys;
  const auto is_secret = [&](std::string_view key) {
    const auto [found, is_new] = secret_keys.try_emplace(key);
    if (is_new)
      found->second = names_a_secret(key);
    return found->second;
  };
  const auto& form =
      which.with_state ? fields::type_of<api::full_actor_description>() : fields::type_of<api::actor_description>();
  std::string out = "{\"actors\":[";
  out.reserve((which.with_state ? 900 : 500) * (which.name ? 1 : records.size()));
  api::full_actor_description one; // for all, so that its texts are allocated once
  for (const auto& record : records) {
    if (which.name && record.name != *which.name)
      continue;
    one.id = record.id;
    one.node = record.node;
    one.kind = record.kind;
    one.name = record.name;
    one.parent = record.parent;
    if (const auto parent = names.find(record.parent); parent != names.end())
      one.parent_name = parent->second;
    else
      one.parent_name.reset();
    one.mailbox = record.mailbox_depth;
    one.mailbox_peak = record.mailbox_peak;
    one.messages_in = record.messages_in;
    one.messages_out = record.messages_out;
    one.messages_in_per_s = record.in_rate;
    one.messages_out_per_s = record.out_rate;
    one.oldest_wait_s = in_seconds(record.oldest_wait);
    one.unhandled = record.unhandled;
    one.handling_p50_us = in_microseconds(record.handling_p50);
    one.handling_p99_us = in_microseconds(record.handling_p99);
    one.handling_max_us = in_microseconds(record.handling_max);
    one.age_s = in_seconds(record.age);
    one.restarts = record.restarts;
    one.last_error = record.last_error;
    one.stalled = is_stalled(record);
    const bool answered = record.state_age.count() >= 0;
    one.state_brief = one.stalled ? fmt::format("stalled for {:.0f} s", one.oldest_wait_s)
                      : answered  ? brief_state(record)
                                  : "no answer";
    if (which.with_state) {
      one.state_age_s = answered ? std::optional{in_seconds(record.state_age)} : std::nullopt;
      one.state.text.clear();
      append_state(one.state.text, record.state, is_secret);
    }
    fields::append_json(out, form, &one);
    out += ',';
  }
  if (out.back() == ',')
    out.pop_back();
  out += "]}";
  return out;
}

api::dead_letter_list dead_letters_of(const runtime::letter_counts& letters) {
  api::dead_letter_list out;
  for (const auto& [letter, count] : letters)
    out.dead_letters.push_back({.from = letter.from,
                                .to = letter.to,
                                .kind = kind_of(letter),
                                .returned = letter.returned,
                                .messages = count});
  return out;
}

api::node_counters counters_of(const status_sources& sources) {
  return sources.counters == nullptr ? api::node_counters{} : api::node_counters{switch_counters_of(sources)};
}

} // namespace glocal::node
