#pragma once
// One edge's view of the global state, translated into what its switch is told: rules and path programs
// (EIDs: eid_view.hpp).
//
// Pure functions over values; the switch agent keeps the values current from its watches and submits the results.

#include "actors/model/model.hpp"
#include "dataplane/switch/path_program.hpp"
#include "dataplane/switch/southbound.hpp"

#include <map>
#include <string>
#include <vector>

namespace glocal::actors {

/// A service and the cookie of its rules. Their action is dataplane::rule_action.
struct service_rules {
  std::uint64_t cookie = 0;
  model::service service;
};

/// Every match of every service and, after all of them at equal priority, its mirror marked *reply*: a packet that
/// begins a flow of one service may look like a reply of another, and then the beginning wins. A match of a VLAN has no
/// mirror: replies come by another link, and nothing in them says in which VLAN their flow began.
/// @return by tenant, of those that have a service.
[[nodiscard]] std::map<model::tenant_id, std::vector<dataplane::rule>>
compile_rules(const std::vector<service_rules>& services);

/// An attachment as the compiler needs it.
struct attachment_view {
  dataplane::port_id port = dataplane::no_port;
  model::tenant_id tenant = 0;
  std::vector<ip_prefix> prefixes;
};

struct arm_ports {
  dataplane::port_id in = dataplane::no_port, out = dataplane::no_port;
  /// As of model::vnf_instance when it was made here.
  std::uint32_t generation = 0;
  /// It rewrites: `tags` says which VLAN each path has at its arms.
  bool rewrites = false;
  std::map<model::path_id, std::uint16_t> tags{};

  /// Gives `path` a tag, if it needs one and has none. False when all are taken.
  [[nodiscard]] bool admit(model::path_id path);
};

/// The instance of a path that can't be placed.
struct unresolved_instance {
  std::string name;
};

/// @param instances known locations by instance name. @param local this node's running instances: one that moves is
/// where it has the higher generation, so that its new edge knows it before the store's word comes, and its old one
/// sends on.
[[nodiscard]] expected<dataplane::path_program, unresolved_instance>
compile_path(const model::service_path& path, const std::map<std::string, model::vnf_instance>& instances,
             const std::map<std::string, arm_ports>& local, const std::string& node);

} // namespace glocal::actors
