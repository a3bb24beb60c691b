// Second pass over services and VNF classes: what they mean to each other.
#include "actors/model/codec.hpp"
#include "node/config/config_catalogue.hpp"
#include "node/config/config_names.hpp"
#include "node/config/config_nat.hpp"
#include "node/config/config_senses.hpp"
#include "store/api/types.hpp"

#include <algorithm>
#include <set>

namespace glocal::node {
namespace {

/// A class or a service is one row. A change writes it together with its former version, in one batch.
constexpr std::size_t max_descriptor_bytes = std::size_t{250} << 10;
static_assert(max_descriptor_bytes <= store::limits::value_bytes &&
              2 * max_descriptor_bytes + 3 * store::limits::key_bytes <= store::limits::batch_bytes);

class catalogue_checker : name_checker {
public:
  catalogue_checker(const cluster_config& config, config_report& report, std::size_t own_classes,
                    std::size_t own_services)
      : name_checker{report}, config_{config}, own_classes_{own_classes}, own_services_{own_services} {}

  void check() {
    collect_names();
    for (std::size_t i = 0; i < own_classes_; ++i) {
      check_ports(i);
      check_size(model::encode(config_.vnf_classes[i]), {"vnf_classes", i},
                 "keep long scripts and rule sets in files on the edges, and name these in its commands");
    }
    for (std::size_t i = 0; i < own_services_; ++i) {
      check_service(i);
      check_size(model::encode(config_.services[i]), {"services", i}, "divide its matches among several services");
    }
    for (std::size_t i = own_services_; i < config_.services.size(); ++i)
      check_still_fits(config_.services[i]);
    if (config_.flow.key == dataplane::flow_projection::three_tuple)
      check_three_tuple();
  }

private:
  void collect_names() {
    std::map<std::string_view, std::string> classes, services;
    for (std::size_t i = 0; i < config_.vnf_classes.size(); ++i) {
      const auto& vnf_class = config_.vnf_classes[i];
      take(classes, vnf_class.name, "a VNF class", {"vnf_classes", i, "name"}, "class");
      classes_.emplace(vnf_class.name, i);
      for (const auto tenant : vnf_class.tenants)
        served_.emplace(i, tenant);
      if (vnf_class.scale)
        populated_.insert(vnf_class.name);
    }
    for (std::size_t i = 0; i < config_.services.size(); ++i)
      take(services, config_.services[i].name, "a service", {"services", i, "name"}, "service");
    for (const auto& instance : config_.instances) {
      populated_.insert(instance.vnf_class);
      instances_of_[instance.vnf_class].insert(instance.name);
    }
    for (const auto& node : config_.nodes)
      for (const auto& attachment : node.attachments)
        tenants_.insert(attachment.tenant);
    classes_.erase("");
  }

  /// As vnf_class::serves, without a scan of the class's tenants.
  [[nodiscard]] bool serves(std::size_t i, model::tenant_id tenant) const {
    const auto& vnf_class = config_.vnf_classes[i];
    return vnf_class.tenants.empty() ? vnf_class.serves(tenant) : served_.contains({i, tenant});
  }

  void check_size(const std::string& row, const yaml_path& where, const std::string& remedy) {
    if (row.size() > max_descriptor_bytes)
      report_.error(where,
                    "this descriptor takes " + std::to_string((row.size() + 1023) >> 10) +
                        " KiB in the store, and the limit is " + std::to_string(max_descriptor_bytes >> 10),
                    remedy);
  }

  void check_ports(std::size_t i) {
    const auto& vnf_class = config_.vnf_classes[i];
    const auto count = instances_of_[vnf_class.name].size();
    if (vnf_class.ports && count > 1)
      report_.error({"vnf_classes", i, "ports"},
                    std::to_string(count) + " instances of this class would share its 'ports'",
                    "give each a class of its own");
  }

  void check_service(std::size_t i) {
    const auto& service = config_.services[i];
    const bool has_chain = service.action == model::service_action::chain;
    if (has_chain && service.chain.empty())
      report_.error({"services", i, "chain"}, "an empty chain",
                    "name the VNF classes in the order packets cross them, or write 'action: pass'");
    if (!has_chain && (!service.chain.empty() || service.decide == model::decider::central ||
                       service.inbound == model::inbound::chain))
      report_.error({"services", i, "action"}, "a service that passes or blocks its flows has no chain",
                    "remove 'chain', 'decide' and 'inbound', or 'action'");
    if (service.chain.size() > max_chain_classes)
      report_.error({"services", i, "chain"}, "a chain of " + std::to_string(service.chain.size()) + " classes",
                    "at most " + std::to_string(max_chain_classes) + " are possible");
    if (service.matches.empty())
      report_.error({"services", i, "match"}, "a service that matches nothing",
                    "add a match; '- {}' matches everything");
    for (std::size_t j = 0; j < service.chain.size() && j <= max_chain_classes; ++j) {
      const auto& link = service.chain[j];
      const auto here = place_of(service, i, j);
      if (!refers(classes_, link, here, "VNF class"))
        continue;
      if (!populated_.contains(link))
        report_.error(here, "VNF class " + quoted(link) + " has no instance",
                      "add one to 'instances', or 'scale' to the class");
      if (std::find(service.chain.begin(), service.chain.begin() + static_cast<std::ptrdiff_t>(j), link) !=
          service.chain.begin() + static_cast<std::ptrdiff_t>(j))
        report_.error(here, "class " + quoted(link) + " twice in one chain", "a chain crosses each class once");
      if (!serves(classes_.at(link), service.tenant))
        report_.error(here, "class " + quoted(link) + " is not for tenant " + std::to_string(service.tenant),
                      "make a class for it, with 'tenants: [" + std::to_string(service.tenant) + "]'");
    }
    check_weights(i);
    if (service.decide == model::decider::central &&
        std::ranges::any_of(service.branches, [](const auto& each) { return !each.sets.empty(); }))
      report_.error({"services", i, "decide"},
                    "only edges have sets, so 'decide: central' can't choose a branch by one",
                    "decide locally, or give the set a service of its own");
    if (service.inbound == model::inbound::chain &&
        std::ranges::any_of(service.matches, [](const auto& each) { return each.vlan || each.dscp; }))
      report_.error({"services", i, "inbound"},
                    "a connection from outside has neither the subscriber's VLAN nor its DSCP",
                    "with 'inbound: chain', match the subscribers by addresses or by a set");
    if (service.decide == model::decider::central && service.on_store_loss == model::fallback::pass)
      report_.error({"services", i, "decide"},
                    "'decide: central' drops the flows that no MANO decides, so it can't have 'on_store_loss: pass'",
                    "remove one of the two");
    if (!tenants_.empty() && !tenants_.contains(service.tenant))
      report_.error({"services", i, "tenant"}, "no attachment has tenant " + std::to_string(service.tenant),
                    "set 'tenant' of an attachment, or of this service");
  }

  /// The first packet between two hosts speaks for all others of its protocol.
  void check_three_tuple() {
    const std::string remedy = ", or write 'key: 5-tuple' under 'flow' in the cluster file";
    const auto tells_apart = [](const std::vector<dataplane::rule_match>& matches) {
      return std::ranges::any_of(matches, &dataplane::rule_match::is_finer_than_three_tuple);
    };
    for (std::size_t i = 0; i < own_services_; ++i) {
      const auto& service = config_.services[i];
      if (tells_apart(service.matches))
        report_.error({"services", i, "match"}, "ports and ICMP types can't be matched where flows are 3-tuples",
                      "match by addresses and protocol" + remedy);
      if (std::ranges::any_of(service.branches, tells_apart, &model::chain_branch::when))
        report_.error({"services", i, "chain"}, "a branch can't match ports where flows are 3-tuples",
                      "branch by addresses and protocol" + remedy);
    }
    for (std::size_t i = 0; i < own_classes_; ++i)
      if (config_.vnf_classes[i].rewrites)
        report_.error(
            {"vnf_classes", i, "rewrites"},
            "a class with 'rewrites' can't be used where flows are 3-tuples: rewritten flows may look the same",
            "leave the class out" + remedy);
  }

  /// Where the file has a class of a chain: in its branch, if it is in one.
  static yaml_path place_of(const model::service& service, std::size_t i, std::size_t position) {
    auto item = position;
    for (const auto& branch : service.branches) {
      if (position < branch.first)
        break;
      if (position < branch.first + branch.count)
        return {"services", i, "chain", item - (position - branch.first), "classes", position - branch.first};
      item -= branch.count - 1;
    }
    return {"services", i, "chain", item};
  }

  void check_still_fits(const model::service& service) {
    for (const auto& link : service.chain) {
      const auto found = classes_.find(link);
      if (found != classes_.end() && found->second < own_classes_ && !serves(found->second, service.tenant))
        report_.error({"vnf_classes", found->second, "tenants"},
                      "service " + quoted(service.name) + " of tenant " + std::to_string(service.tenant) +
                          " has this class in its chain",
                      "add the tenant, or change the service first");
    }
  }

  /// Weights name instances of the chain, and leave each of its classes one that may be chosen.
  void check_weights(std::size_t i) {
    const auto& service = config_.services[i];
    const auto& weights = service.policy.weights;
    if (weights.empty() || service.chain.size() > max_chain_classes)
      return;
    // Of each class, the instances with weight 0.
    std::map<std::string_view, std::set<std::string_view>> drained;
    for (const auto& each : weights) {
      bool is_member = false;
      for (const auto& link : service.chain)
        if (instances_of_[link].contains(each.instance)) {
          is_member = true;
          if (each.weight == 0)
            drained[link].insert(each.instance);
        }
      if (!is_member && !each.instance.empty())
        report_.error({"services", i, "policy", "weights", each.instance},
                      "no instance " + quoted(each.instance) + " in the classes of this chain",
                      suggest_instance(each.instance, service));
    }
    for (const auto& [vnf_class, instances] : drained)
      if (instances.size() == instances_of_[vnf_class].size())
        report_.error({"services", i, "policy", "weights"},
                      "all instances of class " + quoted(vnf_class) + " have weight 0", "give one of them a weight");
  }

  std::string suggest_instance(std::string_view name, const model::service& service) {
    names members;
    for (const auto& link : service.chain) {
      if (!may_compare(instances_of_[link].size()))
        return "check its spelling";
      for (const auto instance : instances_of_[link])
        members.emplace(instance, 0);
    }
    return suggest(name, words(members), "instances");
  }

  const cluster_config& config_;
  const std::size_t own_classes_, own_services_;
  names classes_;
  std::set<std::string_view> populated_;
  std::set<model::tenant_id> tenants_;
  /// Names of instances by their class.
  std::map<std::string_view, std::set<std::string_view>> instances_of_;
  /// A class's place in the list, with each tenant that it names.
  std::set<std::pair<std::size_t, model::tenant_id>> served_;
};

} // namespace

void check_catalogue(const cluster_config& config, config_report& report, std::size_t own_classes,
                     std::size_t own_services) {
  catalogue_checker{config, report, own_classes, own_services}.check();
  check_senses(config, report, own_classes, own_services);
  check_nats(config, report, own_classes, own_services);
}

} // namespace glocal::node
