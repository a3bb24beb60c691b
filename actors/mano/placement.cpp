#include "actors/mano/placement.hpp"

#include <algorithm>
#include <tuple>

namespace glocal::mano {
namespace {

const model::vnf_class* find_class(class_list classes, const std::string& name) {
  const auto found = std::find_if(classes.begin(), classes.end(), [&](const auto& each) { return each.name == name; });
  return found == classes.end() ? nullptr : &*found;
}

/// What is taken of `node`. One that moves here counts already, one that has left no more.
model::vnf_resources taken(const host_node& node, std::span<const model::vnf_instance> instances, class_list classes) {
  model::vnf_resources out;
  for (const auto& instance : instances)
    if (instance.node == node.name || instance.next_node == node.name)
      if (const auto* known = find_class(classes, instance.vnf_class)) {
        out.cpu_millis += known->resources.cpu_millis;
        out.memory_mib += known->resources.memory_mib;
      }
  return out;
}

/// Share of `there` that `wanted` is; 0 when there is no bound.
double share(std::uint32_t wanted, std::uint32_t there) {
  return there == 0 ? 0 : static_cast<double>(wanted) / there;
}

/// Of the fullest resource, with one more instance.
double fullness(const host_node& node, const model::vnf_class& vnf_class,
                std::span<const model::vnf_instance> instances, class_list classes) {
  const auto used = taken(node, instances, classes);
  return std::max(share(used.cpu_millis + vnf_class.resources.cpu_millis, node.resources.cpu_millis),
                  share(used.memory_mib + vnf_class.resources.memory_mib, node.resources.memory_mib));
}

} // namespace

bool has_ports_for(const model::vnf_class& vnf_class, const host_node& node,
                   std::span<const model::vnf_instance> instances, class_list classes) {
  const auto is_memif = [](const model::vnf_class* of) { return of != nullptr && of->driver == "memif"; };
  std::size_t all = 0, on_memif = 0;
  for (const auto& each : instances)
    if (each.node == node.name || each.next_node == node.name || std::ranges::count(each.former_nodes, node.name) > 0) {
      ++all;
      on_memif += is_memif(find_class(classes, each.vnf_class)) ? 1 : 0;
    }
  return all < node.most_instances && (!is_memif(&vnf_class) || on_memif < node.most_memif_instances);
}

const host_node* place(const model::vnf_class& vnf_class, std::span<const host_node> nodes,
                       std::span<const model::vnf_instance> instances, class_list classes) {
  const host_node* best = nullptr;
  std::tuple<std::ptrdiff_t, double, std::string_view> least;
  for (const auto& node : nodes) {
    const auto full = fullness(node, vnf_class, instances, classes);
    if (!node.is_up || full > 1 || !has_ports_for(vnf_class, node, instances, classes))
      continue;
    const auto alike = std::count_if(instances.begin(), instances.end(), [&](const auto& each) {
      return each.vnf_class == vnf_class.name && (each.node == node.name || each.next_node == node.name);
    });
    const std::tuple price{alike, full, std::string_view{node.name}};
    if (best == nullptr || price < least) {
      best = &node;
      least = price;
    }
  }
  return best;
}

} // namespace glocal::mano
