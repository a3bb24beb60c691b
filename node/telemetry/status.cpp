#include "node/telemetry/status.hpp"

#include "dataplane/wire/drop_reason.hpp"
#include "node/telemetry/cache_figures.hpp"
#include "node/telemetry/kind_names.hpp"
#include "node/telemetry/object_writer.hpp"

#include <nlohmann/json.hpp>

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <array>
#include <unordered_map>

#include <unistd.h>

namespace glocal::node {

using nlohmann::json;
using runtime::actor_record;

bool names_a_secret(std::string_view key) {
  // Without a copy: it is asked of each entry of ten thousand actors.
  const auto same = [](char a, char b) { return (a >= 'A' && a <= 'Z' ? a - 'A' + 'a' : a) == b; };
  return std::ranges::any_of(
      std::array<std::string_view, 6>{"token", "secret", "password", "passphrase", "private", "credential"},
      [&](std::string_view word) {
        return std::search(key.begin(), key.end(), word.begin(), word.end(), same) != key.end();
      });
}

std::vector<const actor_record*> of_kind(const std::vector<actor_record>& records, std::string_view kind) {
  std::vector<const actor_record*> out;
  for (const auto& record : records)
    if (record.kind == kind)
      out.push_back(&record);
  return out;
}

namespace {

constexpr std::string_view hidden = "(not shown)";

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
  return key + ' ' + (names_a_secret(key) ? std::string{hidden} : to_string(value));
}

bool is_ready(const actor_record& actor) {
  return actor.state.flag("ready");
}

json drops_json(const dataplane::counters& counters) {
  json drops = json::object();
  for (std::size_t i = 0; i < dataplane::drop_reason_count; ++i)
    if (const auto count = counters.drops[i].value(); count != 0)
      drops[std::string{dataplane::to_string(static_cast<dataplane::drop_reason>(i))}] = count;
  return drops;
}

json ports_json(const status_sources& sources) {
  json ports = json::array();
  for (const auto& port : sources.ports) {
    const auto& counted = sources.counters->ports[port.id];
    ports.push_back({{"name", port.name},
                     {"kind", port.kind},
                     {"rx_packets", counted.rx_packets.value()},
                     {"rx_bytes", counted.rx_bytes.value()},
                     {"tx_packets", counted.tx_packets.value()},
                     {"tx_bytes", counted.tx_bytes.value()}});
    if (const auto is_up = port.has_link())
      ports.back()["link"] = *is_up ? "up" : "down";
  }
  return ports;
}

json cache_json(const cache_figures& cache) {
  std::uint64_t hits = 0, misses = 0;
  for (const auto& [name, table] : cache.tables) {
    hits += table.hits + table.suspect;
    misses += table.misses;
  }
  return {{"on_demand", cache.is_on_demand},
          {"resolver", cache.resolver},
          {"entries", cache.entries},
          {"bytes", cache.bytes},
          {"hits", hits},
          {"misses", misses},
          {"evictions", cache.evictions}};
}

json edge_status(const status_sources& sources, const std::vector<actor_record>& records) {
  auto out = counters_json(sources);
  bool ready = true;
  const auto all_ready = [&](std::string_view kind, bool at_least_one) {
    auto actors = of_kind(records, kind);
    ready &= !(at_least_one && actors.empty()) &&
             std::all_of(actors.begin(), actors.end(), [](const auto* actor) { return is_ready(*actor); });
    return actors;
  };
  for (const auto* agent : all_ready("switch agent", true)) {
    out["missing_ports"] = agent->state.number("missing_ports");
    out["paths_resolved"] = agent->state.number("paths_resolved");
    out["flows_looked_up"] = agent->state.number("flows_looked_up");
  }
  out["services"] = json::array();
  for (const auto* controller : all_ready("edge controller", true))
    for (const auto* key : {"services", "lost_services"})
      out[key] = controller->state.get<runtime::state_list>(key);
  if (const auto cache = cache_figures_of(records))
    out["cache"] = cache_json(*cache);
  for (const auto* watcher : of_kind(records, "set watcher"))
    for (const auto* key : {"lost_sets", "missing_sets", "out_of_meters"})
      out[key] = watcher->state.get<runtime::state_list>(key);
  all_ready("secret keeper", false);
  for (const auto* keeper : all_ready("locator keeper", false)) {
    for (const auto* key : {"draining", "cut_off"})
      out[key] = keeper->state.flag(key);
    for (const auto* key : {"unusable", "silent_edges"})
      out[key] = keeper->state.get<runtime::state_list>(key);
  }
  for (const auto* keeper : of_kind(records, "session keeper"))
    for (const auto* key : {"nat_groups", "nat_groups_served"})
      out[key] = keeper->state.get<runtime::state_counts>(key);
  out["services_refusing"] = json::array();
  json unserved = json::array();
  std::uint64_t decided = 0, adopted = 0, cached = 0, refused = 0;
  for (const auto* module : all_ready("service module", false)) {
    if (!module->state.flag("removed") && !module->state.flag("has_instances"))
      unserved.push_back(module->state.text("service"));
    if (module->state.flag("refuses"))
      out["services_refusing"].push_back(module->state.text("service"));
    decided += module->state.number("decided");
    adopted += module->state.number("adopted");
    cached += module->state.number("cached");
    refused +=
        module->state.number("no_candidate") + module->state.number("store_failures") + module->state.number("no_mano");
  }
  out["services_without_instances"] = unserved;
  out["decided"] = decided;
  out["adopted"] = adopted;
  out["cached"] = cached;
  out["refused"] = refused;
  out["instances"] = json::array();
  for (const auto* monitor : of_kind(records, "vnf monitor")) {
    const auto* problem = monitor->state.find("problem");
    out["instances"].push_back({{"name", monitor->state.text("instance")},
                                {"class", monitor->state.text("class")},
                                {"healthy", monitor->state.flag("healthy")},
                                {"problem", problem != nullptr ? to_string(*problem) : ""},
                                {"flows", monitor->state.number("flows")},
                                {"packets", monitor->state.number("packets")}});
  }
  out["ready"] = ready;
  return out;
}

json store_status(const actor_record& node, const std::string& etcd, const std::vector<actor_record>& records) {
  json operations = json::object();
  for (const auto* kind : {"gets", "puts", "puts_if_absent", "compare_and_sets", "erases", "scans"})
    operations[kind] = node.state.number(kind);
  // Without it everything goes on but fail-over.
  const auto ways = of_kind(records, "store register");
  const bool answers = std::ranges::all_of(ways, [](const auto* way) { return way->state.flag("answers"); });
  const auto host = ways.empty() ? std::string{} : std::string{ways.front()->state.text("host")};
  const bool is_begun = !ways.empty() && !ways.front()->state.text("store").empty();
  const auto members =
      ways.empty() ? runtime::state_list{} : ways.front()->state.get<runtime::state_list>("etcd_members");
  const auto what = !host.empty()      ? "embedded at " + host
                    : !members.empty() ? fmt::format("managed etcd at {}", fmt::join(members, ", "))
                    : !etcd.empty()    ? etcd
                    : is_begun         ? "in etcd"
                                       : "not begun";
  json way{{"what", what}, {"answers", answers}};
  if (!members.empty()) {
    way["members"] = members;
    way["member_serves"] = ways.front()->state.flag("etcd_serves");
  }
  return {{"slots", node.state.number("slots")},
          {"copies", node.state.number("copies")},
          {"keys", node.state.number("keys")},
          {"watchers", node.state.number("watchers")},
          {"operations", operations},
          {"register", way},
          {"ready", is_ready(node)}};
}

/// Of a store node whose cluster's store is on etcd: it has nothing but its way there.
json etcd_status(const actor_record& client, const std::string& where) {
  const bool answers = client.state.flag("answers"), full = client.state.flag("full");
  return {{"backend", "etcd"},
          {"register", {{"what", where}, {"answers", answers}, {"full", full}}},
          {"ready", answers && !full}};
}

json mano_status(const actor_record& mano) {
  json problems = json::object(), starting = json::array();
  for (const auto& [key, value] : mano.state)
    if (const auto text = to_string(value); key.starts_with("instance ") && text.find(": ") != std::string::npos)
      problems[key.substr(9)] = text;
    else if (key.starts_with("instance ") && text == "starting")
      starting.push_back(key.substr(9));
  const bool is_active = mano.state.flag("is_active");
  return {{"state", !is_active       ? "standby"
                    : is_ready(mano) ? "active"
                                     : "active, at work"},
          {"active", mano.state.text("active")},
          {"services", mano.state.number("services")},
          {"instances", mano.state.text("instances")},
          {"problems", problems},
          {"starting", starting},
          {"outdated", mano.state.get<runtime::state_list>("outdated")},
          {"ready", is_ready(mano)}};
}

json offload_json(const status_sources& sources) {
  const auto state = sources.offload();
  json out{{"on", state.is_on},
           {"whole_frames", state.carries_whole_frames},
           {"entries", sources.counters->offloaded_now.value()},
           {"packets", sources.counters->offloaded_packets.value()}};
  if (!state.problem.empty())
    out["problem"] = state.problem;
  if (const auto& of = state.of_switch) {
    out["entries"] = of->entries;
    out["switch"] = {{"session", of->session},          {"connected", of->is_connected},
                     {"overlay", of->offloads_overlay}, {"datapath_id", fmt::format("{:016x}", of->datapath_id)},
                     {"waiting", of->waiting},          {"sessions", of->sessions},
                     {"changes", of->changes}};
  }
  return out;
}

} // namespace

std::vector<actor_record> fresh_records(const runtime::observatory& actors, std::chrono::milliseconds patience) {
  actors.refresh(patience);
  return actors.snapshot();
}

json node_status(const status_sources& sources, const std::vector<actor_record>& records,
                 const runtime::transport_stats& peers) {
  json roles = json::array();
  for (const auto role : sources.self.roles)
    roles.push_back(std::string{to_string(role)});
  json peer_list = json::array();
  for (const auto& [name, peer] : peers.peers)
    peer_list.push_back({{"node", name},
                         {"state", peer.connected ? "up" : "down"},
                         {"reason", peer.last_reason},
                         {"suspicion", peer.suspicion},
                         {"encryption", peer.encryption},
                         {"queued_bytes", peer.queued_bytes},
                         {"under_way_bytes", peer.under_way_bytes}});
  const auto uptime = std::chrono::duration<double>(std::chrono::steady_clock::now() - sources.started).count();
  json out{{"node", sources.self.name}, {"roles", roles},    {"pid", ::getpid()}, {"uptime_s", uptime},
           {"version", GLOCAL_VERSION}, {"peers", peer_list}};
  out["stalled"] = json::array();
  for (const auto& each : records)
    if (is_stalled(each))
      out["stalled"].push_back(
          {{"name", each.name}, {"for_s", std::chrono::floor<std::chrono::seconds>(each.oldest_wait).count()}});
  bool ready = true;
  if (sources.counters != nullptr) {
    out["edge"] = edge_status(sources, records);
    ready &= out["edge"]["ready"].get<bool>();
  }
  for (const auto* node : of_kind(records, "store node")) {
    out["store"] = store_status(*node, sources.store_register, records);
    ready &= is_ready(*node);
  }
  if (sources.store_is_etcd && sources.self.has(role::store))
    for (const auto* client : of_kind(records, "store client")) {
      out["store"] = etcd_status(*client, sources.store_register);
      ready &= out["store"]["ready"].get<bool>();
    }
  for (const auto* mano : of_kind(records, "mano")) {
    out["mano"] = mano_status(*mano);
    ready &= is_ready(*mano);
  }
  for (const auto* server : of_kind(records, "map server")) {
    out["lisp"] = {{"mappings", server->state.number("mappings")},
                   {"subscriptions", server->state.number("subscriptions")},
                   {"map_requests", server->state.number("map_requests")},
                   {"map_registers", server->state.number("map_registers")},
                   {"ready", is_ready(*server)}};
    ready &= is_ready(*server);
  }
  out["ready"] = ready;
  return out;
}

std::string actors_text(const std::vector<actor_record>& records, const actors_wanted& which) {
  const auto seconds = [](std::chrono::steady_clock::duration span) {
    return std::chrono::duration<double>(span).count();
  };
  std::unordered_map<std::uint64_t, std::string_view> names;
  for (const auto& record : records)
    names.emplace(record.id, record.name);
  // All actors of a kind have the same keys.
  auto is_secret = [known = std::unordered_map<std::string_view, bool>{}](std::string_view key) mutable {
    const auto [found, is_new] = known.try_emplace(key);
    if (is_new)
      found->second = names_a_secret(key);
    return found->second;
  };
  std::string out = "{\"actors\":[";
  out.reserve((which.with_state ? 900 : 500) * (which.name ? 1 : records.size()));
  for (const auto& record : records) {
    if (which.name && record.name != *which.name)
      continue;
    object_writer one{out};
    const auto add = [&](std::string_view key, const auto& value) {
      if (which.with_state || value != std::decay_t<decltype(value)>{})
        one.add(key, value);
    };
    one.add("id", record.id);
    one.add("node", record.node);
    one.add("kind", record.kind);
    one.add("name", record.name);
    add("parent", record.parent);
    if (const auto parent = names.find(record.parent); parent != names.end())
      one.add("parent_name", parent->second);
    else if (which.with_state)
      one.add_null("parent_name");
    add("mailbox", std::uint64_t{record.mailbox_depth});
    add("mailbox_peak", std::uint64_t{record.mailbox_peak});
    add("messages_in", record.messages_in);
    add("messages_out", record.messages_out);
    one.add("messages_in_per_s", record.in_rate);
    one.add("messages_out_per_s", record.out_rate);
    add("oldest_wait_s", seconds(record.oldest_wait));
    add("unhandled", record.unhandled);
    add("handling_p50_us", static_cast<double>(record.handling_p50) / ns_per_us);
    add("handling_p99_us", static_cast<double>(record.handling_p99) / ns_per_us);
    add("handling_max_us", static_cast<double>(record.handling_max) / ns_per_us);
    one.add("age_s", seconds(record.age));
    add("restarts", std::uint64_t{record.restarts});
    add("last_error", record.last_error);
    const bool answered = record.state_age.count() >= 0;
    if (which.with_state)
      one.add("state_age_s", answered ? std::optional<double>{seconds(record.state_age)} : std::nullopt);
    if (is_stalled(record))
      one.add("stalled", true);
    one.add("state_brief", is_stalled(record) ? fmt::format("stalled for {:.0f} s", seconds(record.oldest_wait))
                           : answered         ? brief_state(record)
                                              : "no answer");
    if (which.with_state) {
      object_writer state = one.object("state");
      for (const auto& [key, value] : record.state)
        if (is_secret(key))
          state.add(key, hidden);
        else
          std::visit([&state, &key = key](const auto& typed) { state.add(key, typed); }, value.get());
    }
    one.close();
    out += ',';
  }
  if (out.back() == ',')
    out.pop_back();
  return out + "]}";
}

json dead_letters_json(const runtime::letter_counts& letters) {
  json out = json::array();
  for (const auto& [letter, count] : letters)
    out.push_back({{"from", letter.from},
                   {"to", letter.to},
                   {"kind", kind_of(letter)},
                   {"returned", letter.returned},
                   {"messages", count}});
  return {{"dead_letters", out}};
}

json counters_json(const status_sources& sources) {
  if (sources.counters == nullptr)
    return json::object();
  const auto& counted = *sources.counters;
  const auto microseconds = [](const histogram& of, double q) {
    return static_cast<double>(of.quantile(q)) / ns_per_us;
  };
  return {{"flows", counted.flows_now.value()},
          {"flows_dormant", counted.flows_dormant.value()},
          {"flows_installed", counted.flows_installed.value()},
          {"flows_restored", counted.flows_restored.value()},
          {"flows_forgotten", counted.flows_forgotten.value()},
          {"packet_ins", counted.packet_ins.value()},
          {"icmp_errors_sent", counted.errors_sent.value()},
          {"exact_hits", counted.exact_hits.value()},
          {"exact_misses", counted.exact_misses.value()},
          {"classifier_lookups", counted.classifier_lookups.value()},
          {"offload", offload_json(sources)},
          {"held", counted.held_now.value()},
          {"held_peak", counted.held_peak.value()},
          {"drops", drops_json(counted)},
          {"ports", ports_json(sources)},
          {"setup_p50_us", microseconds(counted.setup_latency, 0.5)},
          {"setup_p99_us", microseconds(counted.setup_latency, 0.99)},
          {"first_packet_p50_us", microseconds(counted.first_packet_delay, 0.5)},
          {"first_packet_p99_us", microseconds(counted.first_packet_delay, 0.99)}};
}

} // namespace glocal::node
