#include "actors/edge/assembly/edge_assembly.hpp"

#include "actors/edge/agent/secret_keeper.hpp"
#include "actors/store/shared/names.hpp"

namespace glocal::actors {
namespace {

template <class Settings>
Settings at_node(const edge_assembly& edge, Settings settings) {
  settings.node = edge.node;
  return settings;
}

caf::actor start_agent(const edge_assembly& edge, caf::local_actor& parent) {
  auto settings = at_node(edge, edge.agent);
  settings.traces = edge.kept.traces;
  settings.accounts = edge.kept.accounts;
  settings.tags = edge.kept.tags;
  settings.talkers = edge.kept.talkers;
  settings.offers = edge.kept.offers;
  settings.sets = edge.kept.sets;
  settings.detached_compiler = edge.has_threads;
  return parent.spawn<switch_agent>(settings, edge.fast_path, edge.client(), edge.directory);
}

caf::actor start_secret_keeper(const edge_assembly& edge, caf::local_actor& parent) {
  const auto client = edge.client();
  return edge.has_threads
             ? parent.spawn<secret_keeper, caf::detached>(edge.node, edge.secret_file, client, edge.directory)
             : parent.spawn<secret_keeper>(edge.node, edge.secret_file, client, edge.directory);
}

caf::actor start_controller(const edge_assembly& edge, caf::local_actor& parent) {
  auto settings = at_node(edge, edge.controller);
  settings.traces = edge.kept.traces;
  settings.sets = edge.kept.sets;
  settings.decisions = edge.kept.decisions;
  settings.left_rows = edge.kept.left_rows;
  settings.reserve = edge.kept.reserve;
  return parent.spawn<edge_controller>(settings, caf::actor_cast<caf::actor>(&parent), edge.client(), edge.directory);
}

caf::actor start_locator_keeper(const edge_assembly& edge, caf::local_actor& parent) {
  auto settings = at_node(edge, *edge.locators);
  settings.offers = edge.kept.offers;
  return parent.spawn<locator_keeper>(settings, edge.fast_path.statistics(), edge.client(),
                                      edge.directory->find(store_cache_name));
}

caf::actor start_path_keeper(const edge_assembly& edge, caf::local_actor& parent) {
  auto settings = at_node(edge, *edge.paths);
  settings.accounts = edge.kept.accounts;
  return parent.spawn<path_keeper>(settings, edge.fast_path.statistics(), edge.client(), edge.directory);
}

caf::actor start_instance_mover(const edge_assembly& edge, caf::local_actor& parent) {
  return parent.spawn<instance_mover>(at_node(edge, *edge.moves), edge.client(),
                                      edge.directory->find(store_cache_name));
}

caf::actor start_link_prober(const edge_assembly& edge, caf::local_actor& parent) {
  auto settings = at_node(edge, *edge.links);
  settings.offers = edge.kept.offers;
  return parent.spawn<link_prober>(settings, edge.fast_path.statistics(), edge.client(), edge.directory);
}

caf::actor start_translation_keeper(const edge_assembly& edge, caf::local_actor& parent) {
  auto settings = at_node(edge, *edge.translations);
  settings.detached_driver = edge.has_threads;
  return parent.spawn<translation_keeper>(settings, edge.driver, edge.client(), edge.directory);
}

caf::actor start_session_keeper(const edge_assembly& edge, caf::local_actor& parent) {
  auto settings = at_node(edge, *edge.sessions);
  settings.tags = edge.kept.tags;
  settings.sets = edge.kept.sets;
  return parent.spawn<session_keeper>(settings, edge.driver, edge.client(), edge.directory);
}

caf::actor start_vnf_host(const edge_assembly& edge, caf::local_actor& parent) {
  auto settings = at_node(edge, *edge.host);
  settings.hosted = edge.kept.hosted;
  settings.tags = edge.kept.tags;
  settings.detached_driver = edge.has_threads;
  return parent.spawn<vnf_host>(settings, edge.driver, edge.fast_path.statistics(),
                                caf::actor_cast<caf::actor>(&parent), edge.client(), edge.directory);
}

} // namespace

std::vector<runtime::child_spec> children_of(const std::shared_ptr<const edge_assembly>& edge) {
  std::vector<runtime::child_spec> children;
  const auto add = [&](const std::string& name, caf::actor (*start)(const edge_assembly&, caf::local_actor&)) {
    auto& spec = children.emplace_back();
    spec.name = spec.registered_as = name;
    spec.start = [edge, start](caf::local_actor& parent) { return start(*edge, parent); };
  };
  const auto& node = edge->node;
  add(edge_names::switch_agent(node), start_agent);
  if (!edge->secret_file.empty())
    add(edge_names::secret_keeper(node), start_secret_keeper);
  add(edge_names::controller(node), start_controller);
  if (edge->locators)
    add(locator_keeper_name(node), start_locator_keeper);
  if (edge->paths)
    add(edge_names::path_keeper(node), start_path_keeper);
  if (edge->moves)
    add(edge_names::instance_mover(node), start_instance_mover);
  if (edge->links)
    add(edge_names::link_prober(node), start_link_prober);
  if (edge->translations)
    add(edge_names::translation_keeper(node), start_translation_keeper);
  if (edge->sessions)
    add(edge_names::session_keeper(node), start_session_keeper);
  if (edge->host)
    add(edge_names::vnf_host(node), start_vnf_host);
  return children;
}

} // namespace glocal::actors
