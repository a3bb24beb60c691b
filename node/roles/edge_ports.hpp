#pragma once
// The ports an edge has from its cluster file: underlay and attachments. Arms of VNF instances come at run time.

#include "actors/edge/shared/edge_view.hpp"
#include "dataplane/southbound/port_config.hpp"
#include "dataplane/switch/tables/flow_file.hpp"
#include "node/config/config.hpp"

#include <set>
#include <string>
#include <vector>

namespace glocal::node {

struct edge_ports {
  std::vector<dataplane::port_config> ports;
  std::vector<actors::attachment_view> attachments;
  /// Ids from here on are the VNF host's to give.
  dataplane::port_id first_free = 0;
  /// Those of `ports` into the underlay, the preferred one first.
  std::vector<dataplane::port_id> underlays;
  /// The device that leads to the edge's OpenFlow switch; empty: it has none.
  std::string switch_link{};
};

/// REQUIRES: `self` is an edge of `config`.
[[nodiscard]] edge_ports edge_ports_of(const cluster_config& config, const node_config& self);

/// The PCI devices among them, as eal_config::cards.
[[nodiscard]] std::vector<std::string> cards_of(const edge_ports& ports);

/// Of all that the numbers of an EID file refer to (dataplane/switch/tables/eid_file.hpp): equal for equal ports.
[[nodiscard]] std::uint64_t fingerprint_of(const edge_ports& ports);

[[nodiscard]] dataplane::flow_file_config flow_file_of(const cluster_config& config, const edge_ports& ports,
                                                       std::string path);

/// The other edges that can take the traffic of an attachment of `self`: those with one of its prefixes, and for a
/// border the other borders of its tenant.
[[nodiscard]] std::set<std::string> alternatives_to(const cluster_config& config, const node_config& self,
                                                    const attachment_config& attachment);

} // namespace glocal::node
