#include "node/daemon/daemon.hpp"

#include "actors/edge/shared/messages.hpp"
#include "actors/store/client/etcd_store_client.hpp"
#include "actors/store/client/store_client.hpp"
#include "base/events.hpp"
#include "base/log.hpp"
#include "base/os/directories.hpp"
#include "base/os/state_file.hpp"
#include "node/api/api.hpp"
#include "node/api/catalogue_api.hpp"
#include "node/api/edge_api.hpp"
#include "node/api/event_api.hpp"
#include "node/api/fault_api.hpp"
#include "node/api/health_exchange.hpp"
#include "node/api/instance_api.hpp"
#include "node/api/packet_api.hpp"
#include "node/api/packet_trace.hpp"
#include "node/api/secret_api.hpp"
#include "node/api/set_api.hpp"
#include "node/api/store_watches.hpp"
#include "node/daemon/edge_role.hpp"
#include "node/daemon/file_comparer.hpp"
#include "node/daemon/lisp_role.hpp"
#include "node/daemon/mano_role.hpp"
#include "node/daemon/start_checks.hpp"
#include "node/daemon/store_role.hpp"
#include "node/daemon/subscriber_role.hpp"
#include "node/daemon/version_keeper.hpp"
#include "node/http/http_api.hpp"
#include "node/telemetry/rate_sampler.hpp"
#include "runtime/actor/supervisor.hpp"
#include "runtime/tcp/tcp_transport.hpp"
#include "runtime/tls/tls_filter.hpp"

#include <caf/actor_system.hpp>
#include <caf/scoped_actor.hpp>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <functional>

namespace glocal::node {

using namespace std::chrono_literals;

namespace {

constexpr auto stop_patience = 10s;
/// A store on etcd hears by its heartbeats that a stream has gone silent; each new one begins with what it missed.
constexpr auto etcd_stream_time = 10min;

std::uint64_t wall_clock() {
  return static_cast<std::uint64_t>(std::chrono::system_clock::now().time_since_epoch().count());
}

expected<std::shared_ptr<const store::hash_ring>, std::string> ring_of(const cluster_config& config) {
  std::vector<store::ring_node> nodes;
  for (const auto* node : config.nodes_with(role::store))
    nodes.push_back({node->name, node->failure_domain});
  auto ring = store::hash_ring::make(std::move(nodes), static_cast<store::slot_id>(config.store.slots));
  if (!ring)
    return unexpected{std::string{"the store's slots can't be placed: the cluster file names no store node"}};
  return std::make_shared<const store::hash_ring>(std::move(*ring));
}

/// For people; empty where the register is embedded.
std::string register_text(const cluster_config& config) {
  std::string out;
  for (const auto& endpoint : config.etcd_endpoints())
    out += (out.empty() ? "etcd at " : ", ") + endpoint;
  return out;
}

caf::actor start_store_client(const node_context& node, caf::local_actor& parent) {
  if (node.is_on_etcd()) {
    store::etcd_store_settings settings;
    settings.cluster = node.config.name;
    settings.heartbeat_as = node.self.has(role::store) ? node.self.name : "";
    return parent.spawn<actors::etcd_store_client>(node.etcd, std::move(settings));
  }
  actors::store_client_settings settings;
  settings.ring = node.ring;
  settings.replicas = node.config.replica_count();
  return parent.spawn<actors::store_client>(settings, node.transport);
}

/// Of a supervisor above the roles. It does not multiply their restart limits: when one gives up, the node ends. Nor
/// does it kill one while ~parts still waits, as that would leave the role's actors running unseen.
runtime::supervisor_options above_roles(runtime::restart_strategy strategy) {
  return {.strategy = strategy, .stop_patience = 2 * stop_patience, .escalates = true};
}

} // namespace

/// Members in the order of their construction; ~parts ends them in the reverse order.
struct daemon::parts {
  parts(const cluster_config& cluster, const node_config& node, const daemon_options& how)
      : config{cluster}, self{node}, context{cluster, node, how, wall_clock()} {}
  ~parts();

  const cluster_config& config;
  const node_config& self;
  const std::chrono::steady_clock::time_point started = std::chrono::steady_clock::now();

  /// Outlives the actor system, whose end waits for calls of the VNF drivers.
  std::optional<edge_role> edge;
  std::unique_ptr<runtime::system_config> system_options;
  std::unique_ptr<caf::actor_system> system;
  node_context context;
  std::optional<store_role> storage;
  std::optional<lisp_role> map_server;
  std::optional<mano_role> mano;
  std::optional<subscriber_role> subscribers;
  std::shared_ptr<const runtime::tls_context> certificate;
  caf::actor top;
  /// Names of actors that are in the tree and may not run yet.
  std::vector<std::string> starting;
  std::unique_ptr<rate_sampler> rates;
  std::optional<health_exchange> health;
  std::unique_ptr<http_api> api;

  /// As those see it who read and watch: an etcd has one history.
  [[nodiscard]] store::slot_id slot_count() const {
    return context.is_on_etcd() ? store::slot_id{1} : context.ring->slot_count();
  }
  [[nodiscard]] expected<void, std::string> start();
  [[nodiscard]] expected<void, std::string> open_roles();
  [[nodiscard]] expected<void, std::string> start_transport();
  [[nodiscard]] expected<void, std::string> start_api(std::optional<tcp_access> over_tcp);
  void start_actors();
  [[nodiscard]] child_list role_supervisors();
  [[nodiscard]] runtime::child_spec supervised(const std::string& name, runtime::supervisor_options how,
                                               child_list children);
  void await_starting();
};

daemon::parts::~parts() {
  api.reset();
  health.reset();
  rates.reset();
  for (auto* actor : {&top, &context.transport.router}) {
    if (*actor && !runtime::stop_and_wait(*system, *actor, stop_patience)) {
      // The actor system's destructor would wait for it for ever.
      spdlog::critical("an actor did not stop within {} s; exiting without waiting for it", stop_patience.count());
      std::_Exit(EXIT_FAILURE);
    }
    *actor = nullptr;
  }
  map_server.reset();
  context.directory->clear();
  if (edge)
    edge->close();
  await_state_files();
}

expected<void, std::string> daemon::parts::start() {
  const auto& options = context.options;
  if (const auto failure = create_durable_directories(options.run_dir))
    return unexpected{options.run_dir.string() + ": " + failure.message()};
  auto secrets = read_secrets(config, self, options);
  if (!secrets)
    return unexpected{secrets.error()};
  certificate = secrets->certificate;
  auto placed = ring_of(config);
  if (!placed)
    return unexpected{placed.error()};
  context.ring = std::move(*placed);
  auto realtime = start_realtime_threads(self);
  if (!realtime)
    return unexpected{realtime.error()};
  if (self.has(role::edge))
    if (auto taken = edge.emplace(context).take_over(); !taken)
      return taken;

  system_options = std::make_unique<runtime::system_config>(
      runtime::system_options{.node = self.name, .worker_threads = options.threads.workers, .realtime = *realtime});
  system = std::make_unique<caf::actor_system>(*system_options);
  if (config.speaks_to_etcd(self)) {
    store::etcd_settings way;
    way.endpoints = config.etcd_endpoints();
    way.access = std::move(secrets->etcd);
    if (context.is_on_etcd())
      way.stream_time = etcd_stream_time;
    context.etcd = std::make_shared<store::etcd_client>(std::move(way));
  }
  if (auto opened = open_roles(); !opened)
    return opened;
  if (auto listening = start_transport(); !listening)
    return listening;
  if (edge)
    if (auto filtered = edge->protect_host(); !filtered)
      return filtered;
  if (edge)
    edge->open_sets(*system);
  if (self.has(role::store) || self.has(role::mano))
    if (auto opened = subscribers.emplace(context, *system).open(); !opened)
      return opened;
  start_actors();
  rates = std::make_unique<rate_sampler>([this] {
    system_options->observatory().sample();
    if (edge)
      edge->sample();
  });
  return start_api(std::move(secrets->api));
}

expected<void, std::string> daemon::parts::open_roles() {
  if (self.has(role::store))
    if (auto opened = storage.emplace(context).open(); !opened)
      return opened;
  if (edge)
    if (auto opened = edge->open(system_options->realtime(), certificate); !opened)
      return opened;
  if (self.has(role::lisp)) {
    if (auto opened = map_server.emplace(context).open(); !opened)
      return opened;
    if (edge)
      edge->share_lisp_port(map_server->port());
  }
  if (self.has(role::mano))
    mano.emplace(context);
  return {};
}

expected<void, std::string> daemon::parts::start_transport() {
  runtime::tcp_transport_options tcp;
  tcp.self = {self.name, config.name, context.incarnation};
  tcp.listen_host = to_string(self.control.address);
  tcp.listen_port = self.control.port;
  for (const auto& node : config.nodes)
    if (node.name != self.name)
      tcp.peers.push_back({node.name, to_string(node.control.address), node.control.port});
  tcp.directory = context.directory;
  tcp.gate = std::bind_front(&peer_guard::admits_message, context.guard);
  if (certificate)
    tcp.make_filter = runtime::tls_filters(certificate, self.name);
  else if (std::any_of(config.nodes.begin(), config.nodes.end(),
                       [](const auto& one) { return one.uses_real_devices(); }))
    spdlog::warn("TLS is off between machines: anyone who reaches the management network can pose as a node; "
                 "set 'security: {tls: on}' in the cluster file");
  auto listening = runtime::spawn_tcp_transport(*system, tcp);
  if (!listening)
    return unexpected{listening.error()};
  context.transport = listening->transport;
  return {};
}

expected<void, std::string> daemon::parts::start_api(std::optional<tcp_access> over_tcp) {
  status_sources sources{self, system_options->observatory(), started, nullptr, {}, 0};
  packet_trace_sources traced{config, self, context.directory, nullptr};
  if (edge) {
    edge->add_status(sources);
    edge->add_trace(traced);
  }
  if (storage)
    storage->add_status(sources);
  if (certificate)
    sources.certified_until = certificate->not_after();
  sources.store_register = register_text(config);
  sources.store_is_etcd = context.is_on_etcd();
  sources.refused = context.refused;
  if (over_tcp)
    over_tcp->refused = context.refused;
  const drain_guard drains{{*system, context.transport}, config, self, [this] { return health->reports(); }};
  const own_rights rights{context.rights, self.name};
  auto handlers = make_api(*system, context.transport, std::move(sources), slot_count(), config.flow.key, rights);
  add_catalogue_api(handlers, *system, context.transport, config);
  add_instance_api(handlers, *system, context.transport, config, drains);
  add_set_api(handlers, {*system, context.transport}, config, rights, subscribers ? &subscribers->tools() : nullptr);
  if (edge) {
    edge->add_api(handlers);
    add_packet_api(handlers, *system, config, self, context.directory);
  }
  add_secret_api(handlers, {*system, context.transport}, config, rights);
  add_fault_api(handlers, config, self.name, context.options.run_dir, system_options->observatory());
  add_edge_api(handlers, {*system, context.transport}, config, rights, drains);
  add_event_api(handlers);
  add_packet_trace(handlers, *system, std::move(traced));
  health.emplace(*system, context.transport, config, handlers);
  rights.restrict_management(handlers);
  api = std::make_unique<http_api>(context.options.run_dir / (self.name + ".sock"), std::move(handlers),
                                   std::move(over_tcp));
  if (auto answering = api->start(); !answering)
    return answering;
  if (self.api)
    spdlog::info("the API listens at http{}://{}{}", config.uses_tls(*self.api) ? "s" : "", to_string(self.api->listen),
                 self.api->has_token() ? "/ (token required)" : "/ (read-only, for this machine)");
  return {};
}

/// The store node runs before its first client, and ends after the last one.
void daemon::parts::start_actors() {
  using enum runtime::restart_strategy;
  child_list server;
  if (auto children = storage ? storage->server_children() : child_list{}; !children.empty())
    server.push_back(supervised("role/store", {.strategy = rest_for_one}, std::move(children)));
  top = system->spawn<runtime::supervisor>("node", above_roles(one_for_one), std::move(server), context.directory);
  await_starting();

  child_list clients{named_child(actors::store_client_name,
                                 [this](caf::local_actor& parent) { return start_store_client(context, parent); }),
                     supervised("roles", above_roles(one_for_one), role_supervisors())};
  caf::anon_send(top, runtime::start_child_atom_v,
                 supervised("store-clients", above_roles(rest_for_one), std::move(clients)));
  await_starting();
}

/// One for each role, with the actors that hold a handle of the store client.
child_list daemon::parts::role_supervisors() {
  child_list out;
  if (storage)
    out.push_back(supervised("role/store-tasks", {}, storage->task_children()));
  if (edge)
    out.push_back(supervised("role/edge", {.strategy = runtime::restart_strategy::rest_for_one}, edge->children()));
  if (map_server)
    out.push_back(supervised("role/lisp", {}, map_server->children()));
  if (mano)
    out.push_back(supervised("role/mano", {}, mano->children()));
  if (subscribers)
    out.push_back(supervised("role/subscribers", {}, subscribers->children()));
  const auto watches = [this](caf::local_actor& parent) {
    return parent.spawn<store_watches>(context.client(), slot_count());
  };
  const auto view = [this](caf::local_actor& parent) { return parent.spawn<store_view>(context.client()); };
  out.push_back(supervised("api", {}, {named_child(store_watches_name, watches), named_child(store_view_name, view)}));
  out.push_back(named_child(version_keeper::actor_name, [this](caf::local_actor& parent) {
    return parent.spawn<version_keeper>(&config, model::release::parse(GLOCAL_VERSION).value(), context.transport,
                                        context.client());
  }));
  if (!config.services.empty() || !config.vnf_classes.empty())
    out.push_back({std::string{file_comparer::actor_name},
                   [this](caf::local_actor& parent) { return parent.spawn<file_comparer>(&config, context.client()); },
                   runtime::restart_policy::temporary,
                   {}});
  return out;
}

runtime::child_spec daemon::parts::supervised(const std::string& name, runtime::supervisor_options how,
                                              child_list children) {
  for (const auto& child : children)
    if (!child.registered_as.empty())
      starting.push_back(child.name);
  return named_child(
      name, [name, how, children = std::move(children), directory = context.directory](caf::local_actor& parent) {
        return parent.spawn<runtime::supervisor>(name, how, children, directory);
      });
}

/// Supervisors start their children on the workers. The API must not answer before: it would call a node ready whose
/// actors are not there yet. Also returns when the tree has given up, which daemon::start then reports.
void daemon::parts::await_starting() {
  for (const auto& name : std::exchange(starting, {}))
    while (!context.directory->find(name))
      if (runtime::wait_for_end(*system, top, 1ms))
        return;
}

daemon::daemon(std::unique_ptr<parts> made) : parts_{std::move(made)} {}

daemon::~daemon() = default;

void daemon::leave_instances() noexcept {
  if (parts_->edge)
    parts_->edge->stop_instances_at_close(false);
}

void daemon::announce_reload() {
  const auto keeper = parts_->context.directory->find(actors::edge_names::path_keeper(parts_->self.name));
  if (!keeper)
    return;
  bool is_told = false;
  caf::scoped_actor asking{*parts_->system};
  asking->request(keeper, std::chrono::seconds{2}, caf::leave_atom::value)
      .receive([&](bool told) { is_told = told; }, [](const caf::error&) {});
  if (!is_told)
    spdlog::warn("the store has not confirmed this reload, so other edges may steer around this one's instances");
}

expected<std::unique_ptr<daemon>, std::string> daemon::start(const cluster_config& config, const std::string& name,
                                                             const daemon_options& options,
                                                             std::function<void(std::string)> on_failure) {
  auto made = std::make_unique<parts>(config, *config.find_node(name), options);
  if (auto started = made->start(); !started)
    return unexpected{started.error()};
  if (made->edge)
    made->edge->stop_instances_at_close(true);
  made->top->attach_functor([on_failure = std::move(on_failure)](const caf::error& reason) {
    // Asked to end by ~parts: no failure.
    if (reason != caf::exit_reason::user_shutdown)
      on_failure(runtime::describe(reason));
  });
  log_event(event_kind::health, spdlog::level::info, fmt::format("node {} is up", name), node_subject(name));
  return std::unique_ptr<daemon>{new daemon{std::move(made)}};
}

} // namespace glocal::node
