#include "node/daemon/edge_role.hpp"

#include "actors/edge/agent/secret_keeper.hpp"
#include "actors/edge/records/flow_exporter.hpp"
#include "actors/edge/xtr/xtr_actor.hpp"
#include "actors/subscribers/subscriber_tracker.hpp"
#include "actors/subscribers/usage_writer.hpp"
#include "base/hash.hpp"
#include "base/log.hpp"
#include "base/os/state_file.hpp"
#include "base/random.hpp"
#include "dataplane/dpdk/pci_device.hpp"
#include "dataplane/dpdk/port.hpp"
#include "node/answers/instances.hpp"
#include "node/api/hindsight_api.hpp"
#include "node/api/lisp_api.hpp"
#include "node/api/router_api.hpp"
#include "node/api/set_api.hpp"
#include "node/api/subscriber_api.hpp"
#include "node/config/interface_names.hpp"
#include "node/config/thread_sizing.hpp"
#include "node/daemon/accounting_follower.hpp"
#include "node/daemon/ending_watcher.hpp"
#include "node/daemon/lisp_role.hpp"
#include "node/daemon/nat_report.hpp"
#include "node/daemon/router_actor.hpp"
#include "node/daemon/set_watcher.hpp"
#include "node/drivers/host_filter.hpp"
#include "node/drivers/kernel_links.hpp"
#include "node/drivers/vnf_drivers.hpp"
#include "store/api/own_lease.hpp"

#include <cerrno>
#include <chrono>
#include <cstring>
#include <thread>

#include <fcntl.h>

namespace glocal::node {

using namespace std::chrono_literals;

namespace {

/// Flows are kept in the run directory, for a daemon that crashed or is upgraded.
dataplane::lcore_config lcore_config_of(const cluster_config& config, const node_config& self,
                                        const std::filesystem::path& run_dir) {
  const auto ports = edge_ports_of(config, self);
  dataplane::lcore_config out;
  out.poll = config.poll == poll_mode::busy ? dataplane::polling::busy : dataplane::polling::adaptive;
  out.lcores = self.lcores;
  out.cards = cards_of(ports);
  out.switch_link = ports.switch_link;
  out.greatest_mtu = config.underlay.mtu; // it is above that of attachments and arms
  out.tables = switch_tables_of(config);
  out.tables.takes_memory_at_start = config.flow.states_capacity;
  out.tables.awaits_rules = true;
  if (!config.flow_records.collectors.empty())
    out.tables.record_interval = config.flow_records.interval;
  out.tables.file = flow_file_of(config, ports, run_dir / (self.name + ".flows"));
  out.ports_fingerprint = fingerprint_of(ports);
  return out;
}

runtime::child_spec tracker_child(const node_context& node, const std::shared_ptr<actors::edge_sets>& sets,
                                  const std::shared_ptr<actors::edge_meters>& meters) {
  const auto tell = [directory = node.directory,
                     name = actors::edge_names::switch_agent(node.self.name)](dataplane::set_meters order) {
    if (const auto agent = directory->find(name))
      caf::anon_send(agent, std::move(order));
  };
  return named_child(actors::subscriber_tracker::name_at(node.self.name),
                     [&node, sets, meters, tell](caf::local_actor& edge) {
                       return edge.spawn<actors::subscriber_tracker>(
                           node.self.name, sets, meters, node.directory->find(actors::store_cache_name), tell);
                     });
}

runtime::child_spec usage_child(const node_context& node, const std::shared_ptr<actors::edge_usage>& usage) {
  const auto name = "edge/" + node.self.name + "/usage";
  return named_child(name, [&node, name, usage](caf::local_actor& edge) {
    return edge.spawn<actors::usage_writer>(name, usage, set_rows_of({edge.home_system(), node.transport}));
  });
}

runtime::child_spec exporter_child(const node_context& node, const std::shared_ptr<actors::edge_sets>& sets) {
  actors::flow_exporter_settings settings{node.self.name};
  settings.subscriber_of = std::bind_front(&actors::edge_sets::label_at, sets);
  settings.is_biflow = node.config.flow_records.is_biflow;
  settings.has_translations = node.config.flow_records.has_translations;
  for (const auto& collector : node.config.flow_records.collectors)
    settings.collectors.emplace_back(collector.address, collector.port);
  return named_child(actors::edge_names::flow_exporter(node.self.name),
                     [settings](caf::local_actor& edge) { return edge.spawn<actors::flow_exporter>(settings); });
}

/// Not in the run directory, which a reboot empties.
std::filesystem::path secret_file_of(const node_context& node) {
  return node.options.data_dir / (node.self.name + ".secret");
}

/// The health names a damaged file until the operator removes it, however often the edge restarts.
void find_former_damage(const node_context& node) {
  std::error_code absent;
  for (const auto& directory : {node.options.run_dir, node.options.data_dir})
    for (const auto& each : std::filesystem::directory_iterator{directory, absent})
      if (each.path().filename().string().starts_with(node.self.name + '.') && each.path().extension() != ".images")
        find_damaged_files(each);
}

/// Names for the counters of the edge's own ports.
std::vector<named_port> named_ports(const cluster_config& config, const node_config& self) {
  std::vector<named_port> out;
  for (const auto& port : edge_ports_of(config, self).ports)
    out.push_back({port.id, port.name,
                   port.kind == dataplane::port_kind::underlay  ? "underlay"
                   : port.kind == dataplane::port_kind::control ? "control"
                                                                : "attachment"});
  return out;
}

/// A second process of an edge would adopt the first one's instances, and end them when its own start fails.
expected<descriptor, std::string> lock_edge(const std::filesystem::path& run_dir, const std::string& node) {
  const auto path = run_dir / (node + ".lock");
  descriptor file{::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)};
  if (!file)
    return unexpected{path.string() + ": " + std::strerror(errno)};
  const auto until = std::chrono::steady_clock::now() + 3s; // one that was just killed takes a moment
  for (; ::lockf(file.get(), F_TLOCK, 0) != 0; std::this_thread::sleep_for(10ms)) // which no child inherits
    if (std::chrono::steady_clock::now() > until)
      return unexpected{"node " + node + " runs already; stop it first, or reload it"};
  return file;
}

} // namespace

std::set<device_vlan> links_to_filter(const node_config& self) {
  std::set<device_vlan> out;
  const auto add = [&](const auto& port) {
    if (!port.interface.empty() && !is_driven_by_dpdk(port.interface))
      out.insert({port.interface, port.vlan});
  };
  if (self.openflow) { // the other ports are the switch's, and their frames have tags that the kernel has no device for
    if (!is_driven_by_dpdk(self.openflow->interface))
      out.insert({self.openflow->interface});
    return out;
  }
  for (const auto* port : self.underlay_ports())
    add(*port);
  for (const auto& shared : links_leading_to(self.control.address, out))
    out.erase(shared);
  for (auto port : self.attachments) {
    port.vlan = port.outer_vlan != 0 ? port.outer_vlan : port.vlan; // the rules look at the outer tag
    add(port);
  }
  return out;
}

void edge_role::reserve_processors() {
  const auto& self = node_.self;
  if (self.cpus.empty())
    return;
  const auto cards = cards_of(edge_ports_of(node_.config, self));
  const auto socket = cards.empty() ? -1 : dataplane::socket_of_pci_device(cards.front());
  const auto [lcores, others] = place_lcores(self.lcores, read_cpu_topology(self.cpus), socket);
  lcore_cpus_ = lcores;
  (void)run_on(others); // they are among those that the process has
  if (lcores.empty())
    spdlog::warn("the {} lcores are not pinned, because cpu_set has only {} CPUs", self.lcores, self.cpus.size());
  else
    spdlog::info("lcores are pinned to CPUs {}; other threads and VNFs run on {}",
                 cpu_list({lcores.begin(), lcores.end()}), cpu_list(others));
}

expected<void, std::string> edge_role::take_over() {
  reserve_processors();
  auto locked = lock_edge(node_.options.run_dir, node_.self.name);
  if (!locked)
    return unexpected{locked.error()};
  lock_ = std::move(*locked);
  find_former_damage(node_);
  const auto records = node_.options.run_dir / (node_.self.name + ".vnfs");
  filter_ =
      std::make_shared<host_filter>("glocal." + node_.config.name + "." + node_.self.name, node_.self.control.address);
  const auto& options = node_.options;
  drivers_ = std::make_shared<vnf_drivers>(node_.config, records, filter_,
                                           hosting_node{node_.self.name,
                                                        {options.run_dir, options.data_dir, options.certificates},
                                                        options.data_dir / (node_.self.name + ".images")});
  kept_.emplace(node_.config.flow.states_capacity ? node_.config.flow.capacity : 0, records / "tags");
  auto taken = drivers_->take_over(kept_->tags->damaged());
  stops_instances_ = drivers_->surviving_devices().empty(); // a start that fails leaves them to the next one
  return taken;
}

expected<void, std::string> edge_role::open(std::shared_ptr<realtime_threads> realtime,
                                            std::shared_ptr<const runtime::tls_context> certificate) {
  const auto& config = node_.config;
  const auto& self = node_.self;
  auto routers = edge_routers::open(config, self, node_.options.run_dir);
  if (!routers)
    return unexpected{routers.error()};
  routers_ = std::move(*routers);
  const auto ports = edge_ports_of(config, self);
  auto devices = drivers_->surviving_devices();
  for (const auto& port : ports.ports)
    devices.insert(port.device);
  if (self.openflow)
    devices.insert(ports.switch_link);
  dataplane::port::prepare(devices);
  auto wanted = lcore_config_of(config, self, node_.options.run_dir);
  wanted.tables.notes_drops_in = drops_ = std::make_shared<dataplane::drop_log>();
  wanted.tables.secrets = actors::kept_secrets(secret_file_of(node_));
  wanted.realtime = std::move(realtime);
  wanted.cpus = lcore_cpus_;
  if (auto opened = offload_.open(node_, devices, std::move(certificate)); !opened)
    return opened;
  offload_.hand_to(wanted);
  if (const auto whole_frames = offload_.carries_whole_frames())
    drivers_->note_offload(*whole_frames);
  const auto& cards = wanted.cards;
  const auto huge_pages = cards.empty()
                              ? ""
                              : ". This edge's NICs need " + std::to_string(wanted.memory_mb()) +
                                    " MiB of free huge pages on each of their NUMA nodes (sysctl vm.nr_hugepages)";
  auto eal = dataplane::eal::start(
      {.name = "glocal-" + self.name, .memory_mb = wanted.memory_mb(), .huge_pages = !cards.empty(), .cards = cards});
  if (!eal)
    return unexpected{"DPDK could not be started; see its EAL messages above" + huge_pages};
  for (const auto& card : cards)
    if (!(*eal)->drives(card))
      return unexpected{"DPDK can't use the NIC " + card + ": " + dataplane::advice_for_unusable_card(card)};
  environment_ = std::move(*eal);
  auto wake = [actors = node_.directory, agent = actors::edge_names::switch_agent(self.name)] {
    if (const auto actor = actors->find(agent))
      caf::anon_send(actor, runtime::wake_atom_v);
  };
  auto running = dataplane::lcores::start(*environment_, wanted, wake);
  if (!running)
    return unexpected{running.error() == dataplane::lcore_error::no_buffers
                          ? "no memory for packet buffers" + huge_pages
                          : "the lcore's thread could not be started: out of file descriptors or threads"};
  lcores_ = std::move(*running);
  if (offload_.meters().size() > 1) {
    meters_ = std::make_shared<actors::edge_meters>(subscriber_prefixes(self), offload_.meters(),
                                                    node_.config.subscribers.names);
    usage_ = std::make_shared<actors::edge_usage>(self.name, actors::usage_calendar{node_.config.subscribers.time_zone},
                                                  meters_, node_.options.data_dir / (self.name + ".meters"));
    (void)lcores_->submit(meters_->with_book(std::mem_fn(&actors::meter_book::order))); // before any port is open
  }
  if (lcores_->has_mappings())
    routers_->note_warm_start();
  if (const auto why = lcores_->cold(); why == dataplane::cold_start::no)
    spdlog::info("warm start: {} flows restored from the previous process, {} discarded",
                 lcores_->statistics().flows_restored.value(), lcores_->statistics().flows_forgotten.value());
  else if (why != dataplane::cold_start::new_file)
    spdlog::warn("cold start: the previous process's flows were not restored: {}", to_string(why));
  return {};
}

expected<void, std::string> edge_role::protect_host() {
  const auto* owner = "cluster file"; // no instance has this name
  if (auto added = filter_->add(owner, links_to_filter(node_.self)); !added)
    return added;
  return filter_->start();
}

void edge_role::open_sets(caf::actor_system& system) {
  kept_->sets->names = node_.config.subscribers.names;
  kept_->sets->keeps_former_labels = !node_.config.flow_records.collectors.empty();
  sets_ = std::make_shared<set_followers>(set_rows_of({system, node_.transport}), kept_->sets, node_.config, node_.self,
                                          node_.options.data_dir / (node_.self.name + ".sets"));
}

void edge_role::close() {
  sets_.reset();
  if (routers_ && stops_instances_)
    routers_->stop();
  else if (routers_)
    routers_->leave();
  lisp_port_.reset();
  lcores_.reset();
  if (stops_instances_)
    offload_.end_entries();
  if (const auto usage = std::exchange(usage_, nullptr))
    usage->close();
  if (drivers_ && stops_instances_)
    if (const auto stopped = drivers_->stop_all(); !stopped)
      spdlog::error("some VNF instances could not be stopped: {}", stopped.error());
}

/// All that this edge publishes hangs on it; another incarnation has another.
store::lease_id edge_role::lease() const {
  return store::node_lease(node_.self.name, store::lease_use::edge, node_.incarnation);
}

child_list edge_role::children() {
  child_list out;
  out.push_back(named_child(actors::store_cache_name, [this](caf::local_actor& parent) {
    return parent.spawn<actors::state_cache>(cache_settings_of(node_.config, node_.transport), node_.client());
  }));
  const auto name = "edge/" + node_.self.name;
  out.push_back(named_child(name, [this, name](caf::local_actor& parent) {
    auto all =
        edge_children({.config = node_.config,
                       .self = node_.self,
                       .fast_path = *lcores_,
                       .ports = edge_ports_of(node_.config, node_.self),
                       .driver = drivers_,
                       .lease = lease(),
                       .client = [this] { return node_.client(); },
                       .directory = node_.directory,
                       .kept = *kept_,
                       .secret_file = secret_file_of(node_),
                       .services_file = node_.options.data_dir / (node_.self.name + ".services"),
                       .leases_file = node_.options.data_dir / (node_.self.name + ".leases"),
                       .transport = node_.transport,
                       .has_carrier =
                           [this](const dataplane::port_config& port) {
                             const auto of_card = lcores_->has_link(port.id);
                             return of_card ? *of_card : !lacks_carrier(port.device.substr(port.device.find(':') + 1));
                           }});
    if (!node_.config.flow_records.collectors.empty()) // first, so that it is there for the agent's first records
      all.insert(all.begin(), exporter_child(node_, kept_->sets));
    all.push_back(named_child(actors::edge_names::xtr(node_.self.name),
                              [this](caf::local_actor& edge) { return start_xtr(edge); }));
    all.push_back(named_child(set_watcher::name_at(node_.self.name), [this](caf::local_actor& edge) {
      return edge.spawn<set_watcher>(node_.self.name, lease(), std::weak_ptr{sets_}, node_.client(),
                                     node_.directory->find(actors::store_cache_name));
    }));
    all.push_back(tracker_child(node_, kept_->sets, meters_));
    if (usage_)
      all.push_back(usage_child(node_, usage_));
    all.push_back(named_child(actors::edge_names::ending_watcher(node_.self.name), [this](caf::local_actor& edge) {
      return edge.spawn<ending_watcher>(node_.self.name, node_.config.flow.key, node_.client(), node_.directory);
    }));
    all.push_back(named_child(actors::radius::follower_name(node_.self.name), [this](caf::local_actor& edge) {
      return edge.spawn<accounting_follower>(node_.self.name, std::weak_ptr<const set_followers>{sets_}, kept_->sets,
                                             node_.directory);
    }));
    if (!routers_->all().empty())
      all.push_back(named_child(router_actor::name_at(node_.self.name), [this](caf::local_actor& edge) {
        return edge.spawn<router_actor, caf::detached>(node_.self.name, routers_, kept_->offers, node_.client(),
                                                       node_.directory);
      }));
    return parent.spawn<runtime::supervisor>(name, runtime::supervisor_options{}, std::move(all), node_.directory);
  }));
  return out;
}

/// The edge towards mapping systems that are not ours.
caf::actor edge_role::start_xtr(caf::local_actor& parent) {
  const auto& config = node_.config;
  const auto& self = node_.self;
  const auto now_ms =
      std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch());
  actors::xtr_settings settings;
  settings.node = self.name;
  settings.lease = lease();
  auto& cache = settings.cache;
  cache.itr_rloc = self.lisp_listen.empty() ? self.control.address : self.lisp_listen.front();
  store_be64(reinterpret_cast<std::byte*>(cache.xtr_id.data()), hash_text(config.name));
  store_be64(reinterpret_cast<std::byte*>(cache.xtr_id.data()) + sizeof(std::uint64_t), hash_text(self.name));
  cache.first_nonce = static_cast<std::uint64_t>(now_ms.count()) << 23;
  cache.seed = random_bits();
  if (auto sites = lisp_settings_of(config, self.name, 0))
    cache.sites = std::move(sites->sites);
  else
    spdlog::info("the xTR will not subscribe to mapping changes in other mapping systems: {}", sites.error());
  settings.open_port = [this]() -> expected<std::shared_ptr<lisp::datagram_port>, std::string> {
    if (!lisp_port_) {
      auto opened = open_lisp_port({node_.self.control.address});
      if (!opened)
        return unexpected{opened.error()};
      lisp_port_ = std::move(*opened);
    }
    return lisp_port_->itr;
  };
  return parent.spawn<actors::xtr_actor>(std::move(settings), node_.client(), node_.directory);
}

void edge_role::sample() const {
  lasting_drops_->sample(lcores_->statistics());
}

void edge_role::add_status(status_sources& to) const {
  to.counters = &lcores_->statistics();
  to.ports = named_ports(node_.config, node_.self);
  for (auto& port : to.ports)
    port.has_link = [&lcores = *lcores_, id = port.id] { return lcores.has_link(id); };
  to.offload = [this] { return offload_.state(); };
  to.flow_capacity = node_.config.flow.capacity;
  to.paths = kept_->accounts;
  to.talkers = kept_->talkers;
  to.drops = lasting_drops_;
  to.sets = kept_->sets;
}

void edge_role::add_api(api_handlers& to) const {
  to.serve(api::instance_routes.logs, [drivers = drivers_, node = node_.self.name](const api_call& call) {
    const auto named = call.query.find("instance");
    if (named == call.query.end())
      throw api_refusal{400, "name an instance: vnf/logs?instance=NAME"};
    const auto log = drivers->log(named->second);
    if (!log)
      throw api_refusal{404, "edge '" + node + "' has no log of that instance: it has not started it"};
    return api::instance_log{named->second, node, *log};
  });
  add_hindsight_api(to, drops_, kept_->decisions);
  add_router_api(to, node_.self, routers_);
  add_nat_report(to, node_.self.name, drivers_);
  add_edge_set_api(to, sets_);
  add_edge_subscriber_api(to, meters_);
}

void edge_role::add_trace(packet_trace_sources& to) const {
  to.book = kept_->traces;
  to.pause_switch = offload_.pause();
  to.counters = &lcores_->statistics();
}

} // namespace glocal::node
