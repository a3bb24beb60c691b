#pragma once
// One edge's view of the global state, translated into what its switch is told: rules and path programs
// (EIDs: eid_view.hpp).
//
// Pure functions over values; the switch agent keeps the values current from its watches and submits the results.

#include "actors/model/model.hpp"
#include "dataplane/switch/path_program.hpp"
#include "dataplane/switch/southbound.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace glocal::actors {

/// A service as an edge has it.
struct service_binding {
  /// Of the service's rules; names the service in packet-ins and flow_removed.
  std::uint64_t cookie = 0;
  model::service service;
  /// A reply that nobody knows is dropped when a class of the chain keeps state, and passed otherwise.
  bool stateful = true;

  bool operator==(const service_binding&) const = default;
};

/// Of its name and tenant, and whether it has been removed: so rules that are still in the switch while the next are
/// compiled lead to the service's present module, also after a restart.
[[nodiscard]] std::uint64_t cookie_of(const model::service& service);

/// Of those that have a service.
using rules_by_tenant = std::map<model::tenant_id, std::vector<dataplane::rule>>;

/// Every match of every service, and its mirror marked *reply*; their action is dataplane::rule_action. A mirror only
/// says what a packet looks like, which its sender chooses. So whatever their services' priorities, it wins neither
/// against a match nor against a mirror that would let less pass: nobody gets around a firewall by a source port. A
/// match of a VLAN has no mirror: replies come by another link, and nothing in them says in which VLAN their flow
/// began.
[[nodiscard]] rules_by_tenant compile_rules(const std::vector<service_binding>& services);

/// Of the service that one of these rules is of.
[[nodiscard]] constexpr std::uint16_t service_priority(std::uint32_t of_rule) noexcept {
  return static_cast<std::uint16_t>(of_rule);
}

/// Of a tenant's rules, those for set_classifier::tenant_rules::by_packet.
[[nodiscard]] std::vector<dataplane::rule> rules_by_packet(const std::vector<dataplane::rule>& rules);

/// An attachment as the compiler needs it.
struct attachment_view {
  dataplane::port_id port = dataplane::no_port;
  model::tenant_id tenant = 0;
  std::vector<ip_prefix> prefixes;
  std::string name{};
};

struct arm_ports {
  dataplane::port_id in = dataplane::no_port, out = dataplane::no_port;
  /// As of model::vnf_instance when it was made here.
  std::uint32_t generation = 0;
  /// It rewrites: `tags` says which VLAN each path has at its arms.
  bool rewrites = false;
  model::tags_by_path tags{};
  /// Paths that have no more use for theirs, each with the barrier behind the order that took it away from here.
  std::map<model::path_id, std::uint64_t> resting{};

  /// Gives `path` a tag, if it needs one and has none; false when there is none for it. Its id says which is tried
  /// first, so that the two edges of an instance that moves mostly agree. When all are taken it gets that of the path
  /// that has rested longest.
  /// @param cooled the last barrier before which no packet that is still in the function can have been sent there.
  [[nodiscard]] bool admit(model::path_id path, std::uint64_t cooled);
};

/// The instance of a path that can't be placed.
struct unresolved_instance {
  std::string name;
};

/// @param instances known locations by instance name. @param local this node's running instances: one that moves is
/// where it has the higher generation, so that its new edge knows it before the store's word comes, and its old one
/// sends on. @param rewriting classes that do.
[[nodiscard]] expected<dataplane::path_program, unresolved_instance>
compile_path(const model::service_path& path, const std::map<std::string, model::vnf_instance>& instances,
             const std::map<std::string, arm_ports>& local, const std::string& node,
             const std::set<std::string>& rewriting = {});

} // namespace glocal::actors
