#pragma once
// Where a new instance goes: a pure function over what nodes have and what is there.
//
// Of the nodes with room for it, one with the fewest instances of its class (anti-affinity: a node that dies takes few
// of them), then the one whose fullest resource stays emptiest, then the first by name.

#include "actors/model/model.hpp"

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace glocal::mano {

struct host_node {
  std::string name;
  ip_address rloc;
  /// What there is; 0 is not bounded.
  model::vnf_resources resources{};
  /// Reached now.
  bool is_up = true;
  /// That its switch has ports for; and of those, that DPDK has devices for.
  std::size_t most_instances = SIZE_MAX, most_memif_instances = SIZE_MAX;
};

/// What instances of each class take, by the class's name.
using class_list = std::span<const model::vnf_class>;

/// Whether its switch can open the arms of one more instance of `vnf_class`. One that moves there counts already, one
/// that has left until it is retired.
[[nodiscard]] bool has_ports_for(const model::vnf_class& vnf_class, const host_node& node,
                                 std::span<const model::vnf_instance> instances, class_list classes);

/// The node for one more instance of `vnf_class`; null when none has room. Instances of unknown classes take nothing.
/// Cost: O(nodes * instances).
[[nodiscard]] const host_node* place(const model::vnf_class& vnf_class, std::span<const host_node> nodes,
                                     std::span<const model::vnf_instance> instances, class_list classes);

} // namespace glocal::mano
