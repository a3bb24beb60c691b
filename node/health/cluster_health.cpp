#include "node/health/cluster_health.hpp"

#include "node/config/shared_attachments.hpp"
#include "node/health/json_fields.hpp"

#include <format>
#include <ranges>

namespace glocal::node {
namespace {

using nlohmann::json;
using enum health_level;

std::string with_commas(const auto& words) {
  std::string out;
  for (const auto& word : words)
    out.append(out.empty() ? "" : ", ").append(word);
  return out;
}

/// Not one that was never needed.
bool is_lost(const json& peer) {
  const auto* reason = at(peer, {"reason"}).get_ptr<const std::string*>();
  return is_suspected(peer) || (reason != nullptr && !reason->empty());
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
      report.status.is_null() ? judge_silent(name, report.error) : judge_answering(name, report.status);
    for (const auto& edge : config_.nodes)
      for (const auto& attachment : edge.attachments)
        judge_attachment(edge, attachment);
    judge_functions();
    judge_nats();
    std::ranges::stable_sort(out_.concerns, std::greater{}, &health_concern::level);
    out_.level = out_.concerns.empty() ? healthy : out_.concerns.front().level;
    return std::move(out_);
  }

private:
  void add(health_concern concern) {
    if (titles_.insert(concern.title).second)
      out_.concerns.push_back(std::move(concern));
  }

  void note(const std::string& node, health_level level, std::string word, std::string title, std::string detail = {}) {
    if (auto& known = out_.nodes[node]; level > known.level)
      known = {level, std::move(word)};
    add({level, "node", node, std::move(title), std::move(detail)});
  }

  [[nodiscard]] const json& status_of(const std::string& node) const {
    static const json none;
    const auto found = reports_.find(node);
    return found != reports_.end() ? found->second.status : none;
  }

  void read_peers() {
    for (const auto& report : reports_ | std::views::values) {
      const bool knows_all = at(report.status, {"store", "slots"}).is_number(); // every node connects to these
      for (const auto& peer : list(at(report.status, {"peers"})))
        if (at(peer, {"state"}) == "up" && !is_suspected(peer))
          heard_.insert(cell(at(peer, {"node"})));
        else if (knows_all || is_lost(peer))
          missed_.insert(cell(at(peer, {"node"})));
      for (const auto& edge : list(at(report.status, {"edge", "silent_edges"})))
        missed_.insert(cell(edge));
    }
  }

  void judge_store() {
    std::map<std::string, json> statuses, of_stores;
    for (const auto& [name, report] : reports_) {
      if (!report.status.is_null())
        statuses[name] = {{"peers", at(report.status, {"peers"})},
                          {"store", at(report.status, {"store"})},
                          {"mano", at(report.status, {"mano"})},
                          {"lisp", at(report.status, {"lisp"})}};
      const auto* in_file = config_.find_node(name);
      if (in_file != nullptr ? in_file->has(role::store) : report.status.is_null() || report.status.contains("store"))
        of_stores[name] = report.store;
    }
    const auto& store = out_.store = join_reports(of_stores);
    out_.tolerance = judge_tolerance(store, statuses);
    if (statuses.empty())
      add({unknown, "cluster", "", "No node answers"});
    else if (!out_.tolerance.can_serve)
      add({failing, "store", "", "New flows are refused: the store can't serve", out_.tolerance.summary});
    else if (store.state() == "unknown" || store.state() == "unavailable")
      add({unknown, "store", "", "The state of the store is not known", store.headline()});
    else if (store.lacks_redundancy())
      add({degraded, "store", "", "The store has lost redundancy", store.headline()});
    for (const auto& node : store.nodes)
      if (node.has_failed())
        note(node.name, degraded, "disk failed", std::format("The disk of {} has failed", node.name), node.disk);
  }

  void judge_silent(const std::string& name, const std::string& error) {
    const auto title = std::format("Node {} does not answer", name);
    if (heard_.contains(name))
      note(name, unknown, "no answer", title, std::format("Other nodes hear it, so it may still serve: {}", error));
    else if (missed_.contains(name) && config_.find_node(name) != nullptr)
      note(name, degraded, "down", std::format("Node {} is down", name), error);
    else
      note(name, unknown, "no answer", title, error);
  }

  /// An edge that has lost all store nodes sets up no flow.
  [[nodiscard]] bool has_lost_the_store(const json& status) const {
    bool has_lost_one = false;
    for (const auto& peer : list(at(status, {"peers"})))
      if (at(status_of(cell(at(peer, {"node"}))), {"store", "slots"}).is_number()) {
        if (at(peer, {"state"}) == "up" && !is_suspected(peer))
          return false;
        has_lost_one |= is_lost(peer);
      }
    return has_lost_one;
  }

  void judge_answering(const std::string& name, const json& status) {
    out_.nodes.try_emplace(name);
    for (const auto& actor : list(at(status, {"stalled"})))
      note(name, unknown, "stalled", std::format("Actor {} at {} is stalled", cell(at(actor, {"name"})), name),
           std::format("It has handled no message for {} s.", cell(at(actor, {"for_s"}))));
    const auto& edge = at(status, {"edge"});
    const auto is_out = [&](std::string word, std::string_view what) {
      out_of_service_.try_emplace(name, std::format("{} {}", name, what));
      note(name, degraded, std::move(word), std::format("Edge {} {}", name, what));
    };
    if (edge.is_object() && at(edge, {"ready"}) != true)
      is_out("not ready", "is not ready");
    else if (at(status, {"ready"}) != true)
      note(name, degraded, "not ready", std::format("Node {} is not ready", name));
    if (!edge.is_object())
      return;
    if (!status.contains("store") && has_lost_the_store(status))
      is_out("cut off", "reaches no store node");
    if (at(edge, {"draining"}) == true)
      note(name, degraded, "drained", std::format("Edge {} is drained", name));
    if (at(edge, {"cut_off"}) == true)
      note(name, degraded, "cut off", std::format("Edge {} reaches no other edge", name));
    for (const auto& port : list(at(edge, {"ports"})))
      if (at(port, {"link"}) == "down")
        note(name, degraded, "no link", std::format("Edge {} has no link on {}", name, cell(at(port, {"name"}))));
    if (const auto& missing = at(edge, {"missing_ports"}); missing.is_number() && missing > 0)
      note(name, degraded, "lacks ports", std::format("Edge {} lacks ports", name));
    for (const auto* key : {"lost_services", "lost_sets"})
      if (!list(at(edge, {key})).empty())
        add({degraded, "store", "", "The store has lost services or sets",
             "Restore a backup, apply them again, or run 'glocal store accept'."});
    if (!list(at(edge, {"out_of_meters"})).empty())
      add({degraded, "node", name, std::format("Edge {} has more subscribers than flow.capacity", name)});
  }

  [[nodiscard]] attachment_duty duty_of(const std::string& edge, const std::string& attachment, ip_family family,
                                        bool is_shared) const {
    using enum attachment_duty::kind;
    const auto& status = at(status_of(edge), {"edge"});
    if (!status.is_object()) {
      const auto known = out_.nodes.find(edge);
      const bool is_down = known != out_.nodes.end() && known->second.level == degraded;
      return {is_down ? is_out : is_unknown, edge + " is down"};
    }
    if (const auto known = out_of_service_.find(edge); known != out_of_service_.end())
      return {is_out, known->second};
    if (is_shared && at(status, {"cut_off"}) == true)
      return {is_out, edge + " reaches no other edge"};
    attachment_duty out;
    for (const auto& each : list(at(status, {"unusable"}))) {
      auto cause = cell(each);
      if (!cause.starts_with(attachment + ": ") || cause.ends_with(family == ip_family::v4 ? "(IPv6)" : "(IPv4)"))
        continue;
      cause = std::format("{}: {}", edge, cause.substr(attachment.size() + 2));
      if (!cause.contains("VRRP backup"))
        return {is_out, cause};
      out = {stands_by, cause};
    }
    // It announces nothing, and forwards what still comes.
    if (is_shared && at(status, {"draining"}) == true)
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
        if (node == &edge && duty.is == is_out && !status_of(edge.name).is_null() &&
            !out_of_service_.contains(edge.name))
          note(edge.name, degraded, attachment.name + " is down",
               std::format("Attachment {} of {} is not usable", attachment.name, edge.name), duty.why);
      }
      if (!may_be_served) {
        versions.emplace_back(family == ip_family::v4 ? "IPv4" : "IPv6");
        reasons.merge(why);
      }
    }
    if (versions.empty())
      return;
    const auto only = versions.size() == 1 ? " by " + versions.front() : "";
    const auto tenant = attachment.tenant != 0 ? std::format(" of tenant {}", attachment.tenant) : "";
    add({failing, "node", edge.name,
         attachment.is_border() ? std::format("No border{} reaches the Internet{}", tenant, only)
                                : std::format("No edge serves attachment {}{}{}", attachment.name, tenant, only),
         with_commas(reasons)});
  }

  void judge_functions() {
    bool has_mano = false, has_active_mano = false;
    std::set<std::string> starting;
    for (const auto& report : reports_ | std::views::values) {
      const auto& mano = at(report.status, {"mano"});
      has_mano |= mano.is_object();
      has_active_mano |= cell(at(mano, {"state"})).starts_with("active");
      for (const auto& name : list(at(mano, {"starting"})))
        starting.insert(cell(name));
      for (const auto& name : list(at(mano, {"outdated"})))
        add({degraded, "instance", cell(name), std::format("Instance {} is outdated", cell(name)),
             "It runs a former version of its class."});
    }
    if ((has_mano || !config_.nodes_with(role::mano).empty()) && !has_active_mano &&
        !(heard_.empty() && missed_.empty()))
      add({degraded, "cluster", "", "No MANO is active", "Instances can't be started, moved or replaced."});
    for (const auto& [name, report] : reports_) {
      const auto& edge = at(report.status, {"edge"});
      for (const auto& instance : list(at(edge, {"instances"})))
        if (const auto its = cell(at(instance, {"name"})); at(instance, {"healthy"}) != true && !starting.contains(its))
          add({degraded, "instance", its, std::format("Instance {} is down", its), cell(at(instance, {"problem"}))});
      if (!serving_.contains(name) && config_.find_node(name) != nullptr)
        continue;
      for (const auto& service : list(at(edge, {"services_refusing"})))
        add({failing, "service", cell(service), std::format("Service {} lacks a healthy instance", cell(service)),
             std::format("Its new flows are refused at {}.", name)});
    }
  }

  /// An edge that is not known to be down may have the missing groups.
  void judge_nats() {
    std::map<std::string, std::int64_t> groups, served;
    for (const auto& [name, report] : reports_) {
      if (report.status.is_null() && out_.nodes.at(name).level == unknown)
        return;
      if (const auto& all = at(report.status, {"edge", "nat_groups"}); all.is_object())
        for (const auto& [vnf_class, count] : all.items())
          if (const auto& here = at(report.status, {"edge", "nat_groups_served", vnf_class.c_str()});
              count.is_number_integer() && here.is_number_integer()) {
            groups[vnf_class] = count.get<std::uint16_t>();
            served[vnf_class] += here.get<std::uint16_t>();
          }
    }
    for (const auto& [vnf_class, count] : groups)
      if (served[vnf_class] < count)
        add({failing, "cluster", "", std::format("NAT {} gives some subscribers no ports", vnf_class),
             std::format("{} of its {} groups of addresses have no owner.", count - served[vnf_class], count)});
  }

  const cluster_config& config_;
  const node_reports& reports_;
  cluster_health out_;
  std::set<std::string> titles_;
  /// Nodes that an answering one hears, and that one misses.
  std::set<std::string> heard_, missed_;
  /// Edges that answer and can't set up flows, with the reason.
  std::map<std::string, std::string> out_of_service_;
  /// Edges with an attachment that carries traffic.
  std::set<std::string> serving_;
};

} // namespace

std::string cluster_health::summary() const {
  switch (level) {
  case healthy: return "All subscribers are served.";
  case degraded: return "All subscribers are served, but something needs attention.";
  case unknown: return "It can't be told whether all subscribers are served.";
  case failing: break;
  }
  return "Some subscribers are not served.";
}

cluster_health judge_health(const cluster_config& config, const node_reports& reports) {
  return health_judge{config, reports}.judge();
}

json to_json(const cluster_health& health) {
  json out{{"state", to_string(health.level)},
           {"summary", health.summary()},
           {"concerns", json::array()},
           {"nodes", json::object()}};
  for (const auto& each : health.concerns)
    out["concerns"].push_back({{"state", to_string(each.level)},
                               {"about", each.about},
                               {"name", each.name},
                               {"title", each.title},
                               {"detail", each.detail}});
  for (const auto& [name, its] : health.nodes)
    out["nodes"][name] = {{"state", to_string(its.level)}, {"word", its.word}};
  return out;
}

} // namespace glocal::node
