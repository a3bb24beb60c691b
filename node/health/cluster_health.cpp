#include "node/health/cluster_health.hpp"

#include "base/os/conntrack_sizes.hpp"
#include "node/config/shared_attachments.hpp"

#include <spdlog/fmt/fmt.h>

#include <ranges>

namespace glocal::node {
namespace {

using api::health_concern, api::health_level;
using enum api::health_level;

std::string with_commas(const auto& words) {
  std::string out;
  for (const auto& word : words)
    out.append(out.empty() ? "" : ", ").append(word);
  return out;
}

/// Without its sign.
std::string span_text(std::int64_t seconds) {
  constexpr double minute = 60, hour = 60 * minute, day = 24 * hour;
  const auto span = std::abs(static_cast<double>(seconds));
  return span >= 2 * day    ? fmt::format("{:.0f} days", span / day)
         : span >= 2 * hour ? fmt::format("{:.0f} h", span / hour)
                            : fmt::format("{:.0f} min", span / minute);
}

/// Not one that was never needed.
bool is_lost(const api::peer_status& peer) {
  return peer.is_suspected() || !peer.reason.empty();
}

bool is_heard(const api::peer_status& peer) {
  return peer.is_up() && !peer.is_suspected();
}

const char* summary_of(health_level level) {
  switch (level) {
  case healthy: return "All subscribers are served.";
  case degraded: return "All subscribers are served, but something needs attention.";
  case unknown: return "It can't be told whether all subscribers are served.";
  case failing: break;
  }
  return "Some subscribers are not served.";
}

/// Whether an attachment carries its traffic of one IP version.
struct attachment_duty {
  enum class kind : std::uint8_t { serves, stands_by, is_unknown, is_out } is = kind::serves;
  std::string why{};
};

class health_judge {
public:
  health_judge(const cluster_config& config, const node_reports& reports) : config_{config}, reports_{reports} {}

  [[nodiscard]] cluster_health judge() && {
    read_peers();
    judge_store();
    for (const auto& [name, report] : reports_)
      report.status ? judge_answering(name, *report.status) : judge_silent(name, report.error);
    for (const auto& edge : config_.nodes)
      for (const auto& attachment : edge.attachments)
        judge_attachment(edge, attachment);
    judge_direct_ways();
    judge_functions();
    judge_nats();
    std::ranges::stable_sort(out_.concerns, std::greater{}, &health_concern::state);
    out_.state = out_.concerns.empty() ? healthy : out_.concerns.front().state;
    out_.summary = summary_of(out_.state);
    out_.out_of_service = std::move(out_of_service_);
    return std::move(out_);
  }

private:
  void add(health_concern concern) {
    if (titles_.insert(concern.title).second)
      out_.concerns.push_back(std::move(concern));
  }

  void note(const std::string& node, health_level level, std::string word, std::string title, std::string detail = {}) {
    if (auto& known = out_.nodes[node]; level > known.state)
      known = {level, std::move(word)};
    add({level, "node", node, std::move(title), std::move(detail)});
  }

  /// Null without an answer.
  [[nodiscard]] const api::node_status* status_of(const std::string& node) const {
    const auto found = reports_.find(node);
    if (found == reports_.end())
      return nullptr;
    const auto& status = found->second.status;
    return status ? &*status : nullptr;
  }

  /// Every node connects to these.
  [[nodiscard]] bool holds_slots(const std::string& node) const {
    const auto* status = status_of(node);
    return status != nullptr && status->store && status->store->share;
  }

  void read_peers() {
    for (const auto& [name, report] : reports_) {
      if (!report.status)
        continue;
      const bool knows_all = holds_slots(name);
      for (const auto& peer : report.status->peers)
        if (is_heard(peer))
          heard_.insert(peer.node);
        else if (knows_all || is_lost(peer))
          missed_.insert(peer.node);
      if (const auto& edge = report.status->edge) {
        missed_.insert_range(edge->standing.silent_edges);
        reloading_.insert_range(edge->reloading_edges);
      }
    }
  }

  void judge_store() {
    store_reports of_stores;
    bool has_answers = false;
    for (const auto& [name, report] : reports_) {
      has_answers |= report.status.has_value();
      const auto* in_file = config_.find_node(name);
      if (in_file != nullptr ? in_file->has(role::store) : !report.status || report.status->store)
        of_stores[name] = report.store;
    }
    const auto& store = out_.store = join_reports(of_stores);
    out_.tolerance = judge_tolerance(store, reports_);
    if (!has_answers)
      add({unknown, "cluster", "", "No node answers"});
    else if (!out_.tolerance.can_serve)
      add({failing, "store", "", "New flows are refused: the store can't serve", out_.tolerance.summary});
    else if (store.state == api::store_condition::unknown || store.state == api::store_condition::unavailable)
      add({unknown, "store", "", "The state of the store is not known", store.summary});
    else if (store.lacks_redundancy())
      add({degraded, "store", "", "The store has lost redundancy", store.summary});
    for (const auto& node : store.nodes)
      if (node.has_failed())
        note(node.node, degraded, "disk failed", fmt::format("The disk of {} has failed", node.node), node.disk);
  }

  void judge_silent(const std::string& name, const std::string& error) {
    const auto title = fmt::format("Node {} does not answer", name);
    if (reloading_.contains(name))
      note(name, unknown, "reloading", fmt::format("Edge {} is reloading", name),
           "Its BGP routes and stateful instances are not failed over, so their traffic waits for it.");
    else if (heard_.contains(name))
      note(name, unknown, "no answer", title, fmt::format("Other nodes hear it, so it may still serve: {}", error));
    else if (is_down(name))
      note(name, degraded, "down", fmt::format("Node {} is down", name), error);
    else
      note(name, unknown, "no answer", title, error);
  }

  /// Of a node that does not answer: whether it is known not to serve.
  [[nodiscard]] bool is_down(const std::string& name) const {
    return !heard_.contains(name) && missed_.contains(name) && config_.find_node(name) != nullptr;
  }

  /// An edge that has lost all store nodes sets up no flow.
  [[nodiscard]] bool has_lost_the_store(const api::node_status& status) const {
    bool has_lost_one = false;
    for (const auto& peer : status.peers)
      if (holds_slots(peer.node)) {
        if (is_heard(peer))
          return false;
        has_lost_one |= is_lost(peer);
      }
    return has_lost_one;
  }

  [[nodiscard]] std::map<std::string, std::int64_t> clock_differences(const std::string& node) const {
    const auto* status = status_of(node);
    return status != nullptr && status->clock_ahead_s ? *status->clock_ahead_s : std::map<std::string, std::int64_t>{};
  }

  /// Of two clocks that differ, that is named which differs from more others.
  void judge_clock(const std::string& name) {
    const auto own = clock_differences(name);
    for (const auto& [peer, ahead_s] : own)
      if (status_of(peer) != nullptr && clock_differences(peer).size() <= own.size())
        return note(name, degraded, "wrong clock", fmt::format("The clock of {} differs from other nodes'", name),
                    fmt::format("It is {} {} that of {}. Check NTP on both.", span_text(ahead_s),
                                ahead_s > 0 ? "ahead of" : "behind", peer));
  }

  /// After a reload or a crash, an edge keeps its routes and its VRRP priority for a while, and so may get traffic
  /// although another edge would serve it.
  void judge_start(const std::string& name, double uptime_s, const actors::locator_standing& standing) {
    constexpr double attracts_for_s = 15;
    if (standing.starting && uptime_s < attracts_for_s)
      note(name, unknown, "starting", fmt::format("Edge {} is starting", name),
           "It drops the new flows that come to it, until it has read the services and sets.");
  }

  void judge_backlog(const std::string& name, const api::radius_backlog& backlog) {
    if (!backlog.disk_problem.empty())
      add({failing, "node", name, fmt::format("Node {} does not answer RADIUS accounting", name),
           fmt::format("The store does not take the requests, and {}. Gateways may end their sessions.",
                       backlog.disk_problem)});
    if (backlog.requests == 0)
      return;
    auto detail = fmt::format("Requests on its disk: {}, the oldest for {} s.", backlog.requests, backlog.age_s);
    if (!backlog.store_problem.empty())
      detail += fmt::format(" The last attempt: {}.", backlog.store_problem);
    if (!backlog.untold_edges.empty())
      detail += fmt::format(" These edges may serve a new holder as the former one: {}.",
                            fmt::join(backlog.untold_edges, ", "));
    add({degraded, "node", name, fmt::format("Holders are stale: RADIUS accounting at {} waits for the store", name),
         std::move(detail)});
  }

  void judge_answering(const std::string& name, const api::node_status& status) {
    out_.nodes.try_emplace(name);
    for (const auto& actor : status.stalled)
      note(name, unknown, "stalled", fmt::format("Actor {} at {} is stalled", actor.name, name),
           fmt::format("It has handled no message for {} s.", actor.for_s));
    for (const auto& thread : status.stuck_threads.value_or(std::vector<api::stalled_actor>{}))
      note(name, unknown, "stalled", fmt::format("Thread '{}' at {} is stuck", thread.name, name),
           fmt::format(
               "It has made no progress for {} s. Check the node's disk and load; if that lasts, restart the node.",
               thread.for_s));
    judge_clock(name);
    for (const auto& file : status.damaged_files.value_or(std::vector<std::string>{}))
      add({degraded, "node", name, fmt::format("Node {} has found a damaged file: {}", name, file),
           "Its log says what was lost. Check the disk, and then remove the file."});
    for (const auto& problem : status.version_problems.value_or(std::vector<std::string>{}))
      add({degraded, "cluster", "", problem});
    if (const auto& rates = status.unusable_rates)
      add({degraded, "node", name, fmt::format("Node {} gets rates from RADIUS that it can't use", name),
           fmt::format("Sessions with such a rate: {}. {}.", rates->sessions, fmt::join(rates->examples, "; "))});
    if (status.accounting_backlog)
      judge_backlog(name, *status.accounting_backlog);
    const auto& edge = status.edge;
    const auto is_out = [&](std::string word, std::string_view what) {
      out_of_service_.try_emplace(name, fmt::format("{} {}", name, what));
      note(name, degraded, std::move(word), fmt::format("Edge {} {}", name, what));
    };
    if (edge && !edge->ready)
      is_out("not ready", "is not ready");
    else if (!status.ready)
      note(name, degraded, "not ready", fmt::format("Node {} is not ready", name));
    if (!edge)
      return;
    if (!status.store && has_lost_the_store(status))
      is_out("cut off", "reaches no store node");
    judge_start(name, status.uptime_s, edge->standing);
    if (!edge->lasting_drops.empty())
      note(name, failing, "drops flows", fmt::format("Edge {} drops traffic that it should serve", name),
           fmt::format("It has done so for seconds, as {}.", with_commas(edge->lasting_drops)));
    for (const auto& [set, why] : edge->sets.failing_sets)
      note(name, degraded, "set is behind", fmt::format("Edge {} can't take the changes of set {}", name, set), why);
    if (edge->standing.draining)
      note(name, degraded, "drained", fmt::format("Edge {} is drained", name));
    if (edge->standing.cut_off)
      note(name, degraded, "cut off", fmt::format("Edge {} reaches no other edge", name));
    for (const auto& port : edge->counters.ports)
      if (port.link == api::up_or_down::down)
        note(name, degraded, "no link", fmt::format("Edge {} has no link on {}", name, port.name));
    if (edge->missing_ports > 0)
      note(name, degraded, "lacks ports", fmt::format("Edge {} lacks ports", name));
    if (!edge->lost_services.empty() || !edge->sets.lost_sets.empty())
      add({degraded, "store", "", "The store has lost services or sets",
           "Restore a backup, apply them again, or run 'glocal store accept'."});
    if (!edge->sets.out_of_meters.empty())
      add({degraded, "node", name, fmt::format("Edge {} has more subscribers than flow.capacity", name)});
  }

  [[nodiscard]] attachment_duty duty_of(const std::string& edge, const std::string& attachment, ip_family family,
                                        bool is_shared) const {
    using enum attachment_duty::kind;
    const auto* status = status_of(edge);
    if (status == nullptr || !status->edge) {
      return {is_down(edge) ? is_out : is_unknown, edge + " is down"};
    }
    if (const auto known = out_of_service_.find(edge); known != out_of_service_.end())
      return {is_out, known->second};
    const auto& standing = status->edge->standing;
    if (is_shared && standing.cut_off)
      return {is_out, edge + " reaches no other edge"};
    attachment_duty out;
    for (const auto& cause : standing.unusable) {
      if (cause.attachment != attachment || cause.only.value_or(family) != family)
        continue;
      out = {cause.stands_by() ? stands_by : is_out, fmt::format("{}: {}", edge, cause.why())};
      if (out.is == is_out)
        return out;
    }
    // It announces nothing, and forwards what still comes.
    if (is_shared && standing.draining)
      return {stands_by, edge + " is drained"};
    return out;
  }

  void judge_attachment(const node_config& edge, const attachment_config& attachment) {
    using enum attachment_duty::kind;
    const auto is_well = [&](bool is_shared) {
      return std::ranges::all_of(std::array{ip_family::v4, ip_family::v6}, [&](auto family) {
        return duty_of(edge.name, attachment.name, family, is_shared).is == serves;
      });
    };
    if (is_well(true)) {
      serving_.insert(edge.name);
      return;
    }
    auto group = attachments_beside(config_, edge, attachment);
    group.emplace(&edge, &attachment);
    std::vector<std::string> versions;
    std::set<std::string> reasons;
    for (const auto family : {ip_family::v4, ip_family::v6}) {
      std::set<std::string> why;
      bool may_be_served = false;
      for (const auto& [node, there] : group) {
        const auto duty = duty_of(node->name, there->name, family, group.size() > 1);
        may_be_served |= duty.is == serves || duty.is == is_unknown;
        why.insert(duty.why);
        if (node == &edge && duty.is == serves)
          serving_.insert(edge.name);
        if (node == &edge && duty.is == is_out && status_of(edge.name) != nullptr &&
            !out_of_service_.contains(edge.name))
          note(edge.name, degraded, attachment.name + " is down",
               fmt::format("Attachment {} of {} is not usable", attachment.name, edge.name), duty.why);
      }
      if (!may_be_served) {
        versions.emplace_back(family == ip_family::v4 ? "IPv4" : "IPv6");
        reasons.merge(why);
      }
    }
    if (versions.empty())
      return;
    const auto only = versions.size() == 1 ? " by " + versions.front() : "";
    const auto tenant = attachment.tenant != 0 ? fmt::format(" of tenant {}", attachment.tenant) : "";
    add({failing, "node", edge.name,
         attachment.is_border() ? fmt::format("No border{} reaches the Internet{}", tenant, only)
                                : fmt::format("No edge serves attachment {}{}{}", attachment.name, tenant, only),
         with_commas(reasons)});
  }

  /// An edge that is down, cut off or reloading explains itself. One of another version may not know bypass's probes.
  void judge_direct_ways() {
    const auto is_there = [this](const std::string& edge) {
      const auto* status = status_of(edge);
      return status != nullptr && status->edge && status->edge->ready && !status->edge->standing.cut_off &&
             !reloading_.contains(edge);
    };
    for (const auto& name : reports_ | std::views::keys | std::views::filter(is_there)) {
      const auto& status = *status_of(name);
      const auto is_peer = [&](const std::string& edge) {
        return is_there(edge) && status_of(edge)->version == status.version;
      };
      const auto note_way = [&](const std::string& edge, std::string_view what, std::string detail) {
        note(name, degraded, "no way to " + edge, fmt::format("The direct way from {} to {} {}", name, edge, what),
             std::move(detail));
      };
      const auto& its = status.edge.value();
      for (const auto& edge : its.ways.broken_ways | std::views::filter(is_peer))
        note_way(edge, "is broken",
                 "Connections cross the functions that they would bypass. Check the underlay, in both directions.");
      for (const auto& edge : its.ways.narrow_ways | std::views::filter(is_peer))
        note_way(edge, "loses large packets",
                 "Connections cross the functions that they would bypass. Check the underlay's MTU.");
      for (const auto& edge : its.standing.silent_edges | std::views::filter(is_there))
        note_way(edge, "is broken",
                 "Its prefixes' other edges get the traffic. Check the underlay, in both directions.");
    }
  }

  void judge_functions() {
    bool has_mano = false, has_active_mano = false;
    std::set<std::string> starting;
    for (const auto& report : reports_ | std::views::values) {
      if (!report.status || !report.status->mano)
        continue;
      const auto& mano = *report.status->mano;
      has_mano = true;
      has_active_mano |= mano.is_active();
      starting.insert_range(mano.starting);
      if (!mano.rotation_problem.empty())
        add({degraded, "cluster", "", "The cluster secret can't be replaced", mano.rotation_problem});
      for (const auto& name : mano.outdated)
        add({degraded, "instance", name, fmt::format("Instance {} is outdated", name),
             "It runs a former version of its class."});
    }
    if ((has_mano || !config_.nodes_with(role::mano).empty()) && !has_active_mano &&
        !(heard_.empty() && missed_.empty()))
      add({degraded, "cluster", "", "No MANO is active", "Instances can't be started, moved or replaced."});
    for (const auto& [name, report] : reports_) {
      if (!report.status || !report.status->edge)
        continue;
      const auto& edge = *report.status->edge;
      for (const auto& each : edge.instances)
        if (!each.healthy && !starting.contains(each.name))
          add({degraded, "instance", each.name, fmt::format("Instance {} is down", each.name), each.problem});
      for (const auto& each : edge.instances)
        judge_room(each);
      note_conntrack_sizes(name, edge);
      if (!serving_.contains(name) && config_.find_node(name) != nullptr)
        continue;
      for (const auto& service : edge.services_refusing)
        add({failing, "service", service, fmt::format("Service {} lacks a healthy instance", service),
             fmt::format("Its new flows are refused at {}.", name)});
    }
  }

  void judge_room(const api::hosted_instance_status& instance) {
    const auto& name = instance.name;
    if (instance.paths_without_tag > 0)
      add({failing, "instance", name, fmt::format("Instance {} has no tag for some paths", name),
           fmt::format("The flows of {} of its paths are dropped. Start another instance of class {}.",
                       instance.paths_without_tag, instance.class_)});
    const auto& [entries, max, buckets, drops, evicts] = instance.conntrack;
    const auto detail =
        fmt::format("It has {} entries. Raise net.netfilter.nf_conntrack_max ({}) and nf_conntrack_buckets ({}) on its "
                    "machine, or start another instance.",
                    entries, max, buckets);
    if (drops)
      add({failing, "instance", name, fmt::format("The conntrack of instance {} drops new connections", name), detail});
    else if (evicts)
      add({degraded, "instance", name, fmt::format("The conntrack of instance {} is full and evicts connections", name),
           detail});
    else if (max != 0 && entries >= max - (max / 10))
      add({degraded, "instance", name, fmt::format("The conntrack of instance {} is nearly full", name), detail});
  }

  /// Only a note: the default capacity follows the machine's memory, and most edges never come near it.
  void note_conntrack_sizes(const std::string& name, const api::edge_role_status& edge) {
    const auto tracking =
        std::ranges::find_if(edge.instances, [](const auto& each) { return each.conntrack.conntrack_entries > 0; });
    if (tracking == edge.instances.end())
      return;
    const auto& use = tracking->conntrack;
    if (const auto shortfall = conntrack_shortfall({use.conntrack_max, use.conntrack_buckets}, edge.flow_capacity))
      (out_.notes ? *out_.notes : out_.notes.emplace()).push_back(fmt::format("At {}, {}", name, *shortfall));
  }

  /// An edge that is not known to be down may have the missing groups.
  void judge_nats() {
    std::map<std::string, std::uint64_t> groups, served;
    for (const auto& [name, report] : reports_) {
      if (!report.status && !is_down(name))
        return;
      if (!report.status || !report.status->edge)
        continue;
      const auto& nats = report.status->edge->nats;
      for (const auto& [vnf_class, count] : nats.nat_groups)
        groups[vnf_class] = count;
      for (const auto& [vnf_class, count] : nats.nat_groups_served)
        served[vnf_class] += count;
    }
    for (const auto& [vnf_class, count] : groups)
      if (served[vnf_class] < count)
        add({failing, "cluster", "", fmt::format("NAT {} gives some subscribers no ports", vnf_class),
             fmt::format("{} of its {} groups of addresses have no instance that gives out their ports.",
                         count - served[vnf_class], count)});
  }

  const cluster_config& config_;
  const node_reports& reports_;
  cluster_health out_;
  std::set<std::string> titles_;
  /// Nodes that an answering one hears, and that one misses.
  std::set<std::string> heard_, missed_;
  /// Edges whose reload another edge has heard of.
  std::set<std::string> reloading_;
  /// Edges that answer and can't set up flows, with the reason.
  std::map<std::string, std::string> out_of_service_;
  /// Edges with an attachment that carries traffic.
  std::set<std::string> serving_;
};

} // namespace

cluster_health judge_health(const cluster_config& config, const node_reports& reports) {
  return health_judge{config, reports}.judge();
}

} // namespace glocal::node
