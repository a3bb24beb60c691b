#include "node/daemon/mano_role.hpp"

#include "actors/mano/central_decider.hpp"
#include "base/log.hpp"
#include "node/catalogue/class_trial.hpp"
#include "node/roles/mano_node.hpp"
#include "store/api/own_lease.hpp"

namespace glocal::node {

mano_role::mano_role(const node_context& node)
    : node_{node}, lease_{store::node_lease(node.self.name, store::lease_use::mano, node.incarnation)},
      classes_{node.config.vnf_classes} {
  for (auto& each : classes_)
    for (const auto& problem : try_class(each, node.config, /*runs_here=*/false))
      spdlog::warn("class {} of the cluster file: {}", each.name, problem.message);
}

child_list mano_role::children() const {
  auto mano = named_child("mano", [this](caf::local_actor& parent) {
    auto settings = mano_settings_of(node_.config);
    settings.classes = classes_;
    settings.lease = lease_;
    settings.seed_origin = [this] {
      return actors::origin_now(std::string{actors::author_of_seed} + " on " + node_.self.name);
    };
    return parent.spawn<actors::mano_actor>(std::move(settings), node_.transport, node_.client());
  });
  auto decider = named_child(model::central_decider_name, [this](caf::local_actor& parent) {
    return parent.spawn<actors::central_decider>(node_.transport, node_.client());
  });
  return {std::move(mano), std::move(decider)};
}

} // namespace glocal::node
