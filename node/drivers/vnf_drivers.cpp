#include "node/drivers/vnf_drivers.hpp"

#include "actors/model/codec.hpp"
#include "actors/model/driver_traits.hpp"
#include "base/log.hpp"
#include "base/os/net_device.hpp"
#include "base/os/state_file.hpp"
#include "dataplane/southbound/path_program.hpp"
#include "node/config/config_names.hpp"
#include "node/config/interface_names.hpp"
#include "node/drivers/conntrack_gauge.hpp"
#include "node/drivers/function_log.hpp"
#include "node/drivers/image_driver.hpp"
#include "node/drivers/instance_conntrack.hpp"
#include "node/drivers/memif_driver.hpp"
#include "node/drivers/mirror_wire.hpp"
#include "node/drivers/nat_tags.hpp"
#include "node/drivers/netns_driver.hpp"
#include "node/drivers/static_driver.hpp"
#include "node/drivers/translations_command.hpp"

#include <algorithm>
#include <chrono>
#include <spanstream>
#include <utility>

namespace glocal::node {
namespace {

/// Of a command that takes or gives an instance's state.
constexpr std::chrono::seconds transfer_time{20};
/// Of one that prints translations. Their rows wait for it.
constexpr std::chrono::seconds translations_time{2};

/// The devices of the node's underlay ports, but for its cards.
std::vector<std::string> kernel_underlay_of(const cluster_config& config, const std::string& node) {
  std::vector<std::string> out;
  const auto* found = config.find_node(node);
  for (std::size_t i = 0; found != nullptr && i < found->underlay_ports().size(); ++i)
    if (auto device = underlay_interface(config, node, i); !is_driven_by_dpdk(device))
      out.push_back(std::move(device));
  return out;
}

bool is_to_carry_sessions(const instance_spec& spec, const vnf_backend& backend) {
  const auto& of = spec.vnf_class;
  return model::traits_of_driver(of.driver).has_conntrack && of.stateful &&
         (of.nat || of.bypass != model::bypass_mode::never ||
          of.sessions.value_or(of.driver == "netns" && of.mode != model::vnf_mode::mirror && of.transfer.take.empty() &&
                               backend.is_kernel_alone(spec.name)));
}

bool gets_conntrack_timers(const model::vnf_class& of) {
  return model::traits_of_driver(of.driver).has_conntrack && of.stateful && of.mode != model::vnf_mode::mirror;
}

flow_timeouts timeouts_of(const flow_settings& flow) {
  const auto whole = [](auto time) { return std::chrono::ceil<std::chrono::seconds>(time); };
  return {whole(flow.idle_timeout), whole(std::max(flow.idle_timeout, flow.established_timeout)),
          whole(flow.closed_linger)};
}

/// A carrier-grade NAT has its own rules for that.
void spare_table_from_dns(const model::vnf_instance& instance, const model::vnf_class& vnf_class) {
  if (gets_conntrack_timers(vnf_class) && !vnf_class.nat)
    if (const auto done = keep_dns_timers_short(vnf_namespace(instance.name, instance.generation)); !done)
      spdlog::warn("instance {} keeps DNS queries in conntrack for as long as other UDP flows: {}", instance.name,
                   done.error());
}

/// Through a function without addresses the edge's next hop is its own port on the other side, which answers ARP.
vnf_arm as_the_edge_sees(const instance_spec& spec, const started_instance& arms, bool out) {
  const auto& made = out ? arms.out : arms.in;
  if (spec.mode == model::vnf_mode::routed)
    return made;
  auto arm = arm_addresses(spec.prefixes.ipv4, spec.index, out);
  arm.vnf_address = arm_addresses(spec.prefixes.ipv4, spec.index, !out).edge_address;
  const auto wire = mirror_wire_interfaces(spec.name);
  const bool is_mirror = spec.mode == model::vnf_mode::mirror;
  arm.interface = !is_mirror ? made.interface : out ? wire.out : wire.in;
  arm.edge_mac = is_mirror ? mac_address{} : made.edge_mac;
  return arm;
}

dataplane::port_config arm_port(const instance_spec& spec, const started_instance& arms, bool out) {
  const auto arm = as_the_edge_sees(spec, arms, out);
  dataplane::port_config port;
  port.name = spec.name + (out ? ".out" : ".in");
  port.kind = out ? dataplane::port_kind::vnf_out : dataplane::port_kind::vnf_in;
  port.device = port_device_of(arm.interface);
  port.mac = arm.edge_mac;
  port.addresses = {{arm.edge_address, arm.prefix_length}};
  // The source of the edge's ICMPv6 errors about what leaves the VNF. From a link-local one they could not be
  // forwarded.
  if (spec.forwards_ipv6 && arm.edge_address.is_v4())
    port.addresses.push_back({spec.prefixes.ipv6_of(arm.edge_address), 128});
  port.addresses.push_back({parse_ip(edge_link_local).value(), 64});
  (arm.vnf_address.is_v4() ? port.peer_v4 : port.peer_v6) = arm.vnf_address;
  port.mtu = spec.mtu;
  port.rewrites = spec.path_vlans > 0;
  port.tags_in_macs = arms.tags_in_macs;
  return port;
}

actors::started_vnf ports_of(const started_instance& arms, const instance_spec& spec,
                             const model::vnf_class& vnf_class) {
  return actors::with_tenant_of(vnf_class, {arm_port(spec, arms, false), arm_port(spec, arms, true), spec.index});
}

std::map<std::string, std::shared_ptr<vnf_backend>>
make_backends(const std::filesystem::path& records, const std::shared_ptr<host_filter>& filter,
              const std::shared_ptr<const function_sandboxes>& sandboxes, const std::shared_ptr<image_store>& images) {
  const auto namespaces = std::make_shared<netns_driver>(records, sandboxes, records.parent_path() / "building.lock");
  return {{"netns", namespaces},
          {"process", namespaces},
          {"container", std::make_shared<image_driver>(namespaces, images, launch_container)},
          {"vm", std::make_shared<image_driver>(namespaces, images, launch_vm)},
          {"memif", std::make_shared<memif_driver>(records / "memif", sandboxes)},
          {"static", std::make_shared<static_driver>(filter)}};
}

bool has_ipv6_hosts(const cluster_config& config) {
  const auto has_some = [](const auto& place) {
    return std::ranges::any_of(place.prefixes, [](const auto& prefix) { return !prefix.address.is_v4(); });
  };
  return std::ranges::any_of(config.lisp.sites, has_some) || std::ranges::any_of(config.nodes, [&](const auto& node) {
           return std::ranges::any_of(node.attachments, has_some);
         });
}

std::shared_ptr<const function_sandboxes> sandboxes_of(const cluster_config& config, const hosting_node& host,
                                                       const std::filesystem::path& records) {
  cgroup_settings cgroups;
  if (const auto* self = config.find_node(host.name))
    cgroups = {self->name, records.parent_path(), std::uint64_t{self->resources.memory_mib} << 20, !self->realtime};
  auto out = std::make_shared<const function_sandboxes>(file_rules_of(config, host.directories), cgroups);
  if (!out->limits_memory())
    spdlog::info("the memory of functions is not limited: this node may write no cgroup with the memory controller");
  return out;
}

} // namespace

/// Of one thread at one instance.
class vnf_drivers::turn {
public:
  turn(vnf_drivers& of, const std::string& instance) : of_{of}, instance_{instance} {
    std::unique_lock lock{of_.mutex_};
    of_.handed_back_.wait(lock, [this] { return of_.in_hand_.insert(instance_).second; });
  }
  turn(const turn&) = delete;
  turn& operator=(const turn&) = delete;
  ~turn() {
    const std::lock_guard lock{of_.mutex_};
    of_.in_hand_.erase(instance_);
    of_.handed_back_.notify_all();
  }

private:
  vnf_drivers& of_;
  const std::string& instance_;
};

vnf_drivers::vnf_drivers(const cluster_config& config, const std::filesystem::path& records,
                         const std::shared_ptr<host_filter>& filter, const hosting_node& host)
    : mtu_{config.largest_attachment_mtu()}, has_ipv6_{mtu_ >= least_ipv6_mtu && has_ipv6_hosts(config)},
      prefixes_{config.arms}, timeouts_{timeouts_of(config.flow)}, on_switch_{config.find_node(host.name)},
      underlay_{kernel_underlay_of(config, host.name)}, hosted_{records / "hosted"}, logs_{records / "logs"},
      images_{std::make_shared<image_store>(host.images.empty() ? records / "images" : host.images,
                                            file_rules_of(config, host.directories))},
      backends_{make_backends(records, filter, sandboxes_of(config, host, records), images_)} {}

vnf_drivers::~vnf_drivers() {
  for (const auto& [instance, conntrack] : conntracks_) // the keeper of its sessions may hold it for longer
    conntrack->close();
}

std::string vnf_drivers::arm_settings() const {
  return "mtu " + std::to_string(mtu_) + " ipv4 " + to_string(prefixes_.ipv4) +
         (has_ipv6_ ? " ipv6 " + to_string(prefixes_.ipv6) : "");
}

expected<void, std::string> vnf_drivers::take_over(const std::set<std::string>& unfit) {
  std::error_code absent;
  std::set<std::string> names;
  for (const auto& record : std::filesystem::directory_iterator{hosted_, absent}) {
    if (record.path().has_extension()) // half written, or set aside
      continue;
    if (auto survivor = unfit.contains(record.path().filename()) ? std::nullopt : survivor_in(record)) {
      names.insert(survivor->instance.name);
      survivors_.push_back(std::move(*survivor));
    } else
      spdlog::warn("cannot take over instance {} from the previous glocald: it is down, its record is unreadable, or "
                   "the addresses, MTU or IP versions of arms have changed; it will be created again",
                   record.path().filename().string());
  }
  renew_timers();
  return stop_all(names);
}

void vnf_drivers::renew_timers() {
  const auto record = hosted_.parent_path() / "timeouts";
  std::optional<flow_timeouts> former;
  if (!read_state_lines(record, "running instances keep their conntrack time-outs", [&](std::istream& line) {
        std::int64_t idle = 0, established = 0, closed = 0;
        line >> idle >> established >> closed;
        former = {std::chrono::seconds{idle}, std::chrono::seconds{established}, std::chrono::seconds{closed}};
        return !line.fail();
      }))
    former.reset();
  if (former == timeouts_)
    return;
  for (const auto& [instance, vnf_class, arms] : survivors_) {
    if (!gets_conntrack_timers(vnf_class))
      continue;
    const bool is_nat = vnf_class.nat.has_value();
    if (const auto done =
            set_conntrack_timers(vnf_namespace(instance.name, instance.generation),
                                 conntrack_timers_for(timeouts_, is_nat), conntrack_timers_for(former, is_nat));
        !done)
      spdlog::warn("instance {} keeps its former conntrack time-outs: {}", instance.name, done.error());
    if (!former)
      spare_table_from_dns(instance, vnf_class);
  }
  std::error_code seen_below;
  std::filesystem::create_directories(record.parent_path(), seen_below);
  const auto& [idle, established, closed] = timeouts_;
  if (write_state_file(record, fmt::format("{} {} {}\n", idle.count(), established.count(), closed.count()),
                       {.is_synced = false}))
    spdlog::warn("cannot write {}: running instances will not follow a change of the flows' time-outs",
                 record.string());
}

std::optional<actors::surviving_vnf> vnf_drivers::survivor_in(const std::filesystem::path& record) {
  const auto name = record.filename().string();
  std::string settings;
  std::uint32_t index = 0;
  std::optional<model::instantiate_request> wanted;
  const auto parse = [&](std::string_view text) {
    std::ispanstream in{text};
    if (!(std::getline(in, settings) >> index).ignore().good() || index >= arm_prefixes::most_instances)
      return false;
    if (auto request = model::decode<model::instantiate_request>(text.substr(static_cast<std::size_t>(in.tellg()))))
      wanted = std::move(*request);
    return wanted && wanted->instance.name == name;
  };
  if (!read_state_file(record, "the instance is created again", parse) || settings != arm_settings())
    return std::nullopt;
  const auto& [instance, vnf_class, state, tags] = *wanted;
  const auto backend = backends_.find(vnf_class.driver);
  const auto spec = spec_of(instance, vnf_class, index);
  if (backend == backends_.end() || !backend->second->adopt(spec) ||
      (spec.mode == model::vnf_mode::mirror && !has_mirror_wire(name)))
    return std::nullopt;
  slots_[name] = {index, backend->second.get()};
  note_started(spec, backend->second->arms_of(spec), instance.carries_sessions);
  auto arms = ports_of(backend->second->arms_of(spec), spec, vnf_class);
  if (const auto plugged = on_switch_.plug(name, arms, spec.ports.has_value()); !plugged) // they may be there already
    spdlog::warn("instance {}: {}", name, plugged.error());
  return actors::surviving_vnf{instance, vnf_class, std::move(arms)};
}

std::vector<actors::surviving_vnf> vnf_drivers::take_survivors() {
  return std::exchange(survivors_, {});
}

std::set<std::string> vnf_drivers::surviving_devices() const {
  std::set<std::string> out;
  for (const auto& each : survivors_)
    out.insert({each.arms.in.device, each.arms.out.device});
  return out;
}

vnf_drivers::slot vnf_drivers::take_slot(const std::string& instance, const vnf_backend& backend) {
  const std::lock_guard lock{mutex_};
  const auto is_taken = [&](std::uint32_t index) {
    return std::any_of(slots_.begin(), slots_.end(),
                       [&](const auto& each) { return each.first != instance && each.second.index == index; });
  };
  std::uint32_t out = 0;
  while (is_taken(out))
    ++out;
  return slots_[instance] = {.index = out, .backend = &backend, .start = std::stop_source{}};
}

void vnf_drivers::release_slot(const std::string& instance) {
  const std::lock_guard lock{mutex_};
  slots_.erase(instance);
}

void vnf_drivers::note_started(const instance_spec& spec, const started_instance& started, bool carries_sessions) {
  const bool has_namespace = !started.network_namespace.empty();
  const bool translates = has_namespace && spec.vnf_class.rewrites && spec.translations.empty();
  std::shared_ptr<instance_conntrack> conntrack;
  if (has_namespace && carries_sessions) {
    if (auto opened = instance_conntrack::open(started.network_namespace, prefixes_, lost_conntrack_events_,
                                               {true, translates, spec.vnf_class.nat.has_value()}))
      conntrack = std::move(*opened);
    else
      spdlog::warn("the connections of instance {} will not outlive it: {}", spec.name, opened.error());
  }
  auto gauge = has_namespace && model::traits_of_driver(spec.vnf_class.driver).has_conntrack
                   ? std::make_shared<conntrack_gauge>(started.network_namespace)
                   : nullptr;
  std::unique_lock lock{mutex_};
  if (conntrack)
    conntracks_[spec.name].swap(conntrack);
  auto& its = slots_[spec.name];
  its.translations = has_namespace ? spec.translations : "";
  its.translates_in = translates ? started.network_namespace : "";
  its.is_mirror = spec.mode == model::vnf_mode::mirror;
  its.vnf_class = spec.vnf_class.name;
  its.gauge = std::move(gauge);
  its.tags = spec.path_vlans;
  lock.unlock();
  if (translates)
    (void)follow_translations(spec.name); // each question tries again, and says why it fails
}

std::shared_ptr<instance_conntrack> vnf_drivers::conntrack_of(const std::string& instance) const {
  const std::lock_guard lock{mutex_};
  const auto found = conntracks_.find(instance);
  return found == conntracks_.end() ? nullptr : found->second;
}

expected<std::shared_ptr<instance_conntrack>, std::string>
vnf_drivers::follow_translations(const std::string& instance) {
  if (auto known = conntrack_of(instance))
    return known;
  const auto network_namespace = slot_of(instance).translates_in;
  auto opened = instance_conntrack::open(network_namespace, prefixes_, lost_conntrack_events_, {.translations = true});
  const std::lock_guard lock{mutex_};
  if (const auto its = slots_.find(instance);
      opened && its != slots_.end() && its->second.translates_in == network_namespace) // not stopped meanwhile
    conntracks_.try_emplace(instance, *opened);
  return opened;
}

std::shared_ptr<actors::session_table> vnf_drivers::sessions_of(const std::string& instance) const {
  auto conntrack = conntrack_of(instance);
  return conntrack && conntrack->uses().sessions ? std::move(conntrack) : nullptr;
}

void vnf_drivers::each_nat(
    const std::function<void(const std::string&, const std::string&, const nat_use&)>& take) const {
  std::unique_lock lock{mutex_};
  const auto all = conntracks_;
  lock.unlock();
  for (const auto& [instance, conntrack] : all)
    if (const auto use = conntrack->use_of_nat())
      take(instance, slot_of(instance).vnf_class, *use);
}

void vnf_drivers::stop_following(const std::string& instance) {
  std::unique_lock lock{mutex_};
  if (const auto its = slots_.find(instance); its != slots_.end()) {
    its->second.translates_in.clear();
    its->second.gauge.reset();
  }
  const auto conntrack = conntracks_.extract(instance);
  lock.unlock();
  if (conntrack)
    conntrack.mapped()->close();
}

vnf_drivers::slot vnf_drivers::slot_of(const std::string& instance) const {
  const std::lock_guard lock{mutex_};
  const auto found = slots_.find(instance);
  return found == slots_.end() ? slot{} : found->second;
}

const vnf_backend* vnf_drivers::backend_of(const std::string& instance) const {
  return slot_of(instance).backend;
}

expected<actors::started_vnf, std::string> vnf_drivers::start(const model::vnf_instance& instance,
                                                              const model::vnf_class& vnf_class) {
  if (!is_name(instance.name)) // it names files, and has come by the network
    return unexpected{"'" + instance.name + "' is not a valid instance name"};
  const auto backend = backends_.find(vnf_class.driver);
  if (backend == backends_.end())
    return unexpected{"VNF class " + vnf_class.name + " names the driver '" + vnf_class.driver +
                      "', which this node does not have"};
  const turn mine{*this, instance.name};
  const auto record = hosted_ / instance.name;
  std::error_code seen_below;
  std::filesystem::remove(record, seen_below); // one that is half made has none
  stop_following(instance.name);
  // Under another driver it had a namespace and cgroups of the same names.
  for (const auto& [driver, other] : backends_)
    if (other != backend->second && other.get() == backend_of(instance.name))
      (void)other->stop(instance.name);
  const auto taken = take_slot(instance.name, *backend->second);
  auto spec = spec_of(instance, vnf_class, taken.index);
  spec.stop = taken.start.get_token();
  if (spec.index >= arm_prefixes::most_instances) {
    release_slot(instance.name);
    return unexpected{"this edge has no arm addresses left for instance " + instance.name +
                      "; start it at another edge"};
  }
  std::filesystem::create_directories(logs_, seen_below);
  std::filesystem::permissions(logs_, std::filesystem::perms::owner_all, seen_below);
  trim_log(spec.log);
  note_in_log(spec.log, "starting " + instance.name + " of class " + vnf_class.name);
  on_switch_.unplug(instance.name); // the switch would keep its socket on a former device of that name
  const auto started = backend->second->start(spec);
  if (!started) {
    note_in_log(spec.log, "failed: " + started.error().message);
    release_slot(instance.name);
    return unexpected{started.error().message};
  }
  spare_table_from_dns(instance, vnf_class);
  auto arms = ports_of(*started, spec, vnf_class);
  auto wired = spec.mode == model::vnf_mode::mirror
                   ? make_mirror_wire(spec.name, spec.index, spec.mtu, started->in.interface)
                   : expected<void, std::string>{};
  if (wired)
    wired = on_switch_.plug(instance.name, arms, spec.ports.has_value());
  if (wired)
    note_started(spec, *started, is_to_carry_sessions(spec, *backend->second));
  if (wired && vnf_class.nat && !sessions_of(instance.name))
    wired = unexpected{std::string{"the edge cannot follow the NAT's conntrack; its log says why"}};
  if (!wired) {
    stop_following(instance.name);
    remove_mirror_wire(instance.name);
    (void)backend->second->stop(instance.name);
    release_slot(instance.name);
    return unexpected{wired.error()};
  }
  std::filesystem::create_directories(hosted_, seen_below);
  auto made = instance;
  made.carries_sessions = sessions_of(instance.name) != nullptr; // whatever runs in its namespace later
  const auto request = model::encode(model::instantiate_request{made, vnf_class, {}});
  if (write_state_file(record, fmt::format("{}\n{}\n{}", arm_settings(), spec.index, request), {.is_synced = false}))
    spdlog::warn("cannot write {}: instance {} will be created again, without its state, when glocald restarts",
                 record.string(), instance.name);
  return arms;
}

instance_spec vnf_drivers::spec_of(const model::vnf_instance& instance, const model::vnf_class& vnf_class,
                                   std::uint32_t index) const {
  const auto interfaces = vnf_arm_interfaces(instance.name);
  instance_spec spec;
  spec.name = instance.name;
  spec.generation = instance.generation;
  spec.setup = vnf_class.setup;
  spec.program = vnf_class.command;
  spec.transfer = vnf_class.transfer;
  spec.setup_timeout = vnf_class.startup_timeout;
  spec.log = log_of(instance.name);
  spec.vnf_class = vnf_class;
  spec.memory_bytes = std::uint64_t{vnf_class.resources.memory_mib} << 20;
  spec.in_interface = interfaces.in;
  spec.out_interface = interfaces.out;
  spec.index = index;
  spec.prefixes = prefixes_;
  spec.forwards_ipv6 = has_ipv6_;
  spec.mtu = mtu_;
  spec.path_vlans = vnf_class.rewrites ? dataplane::max_path_vlan : 0;
  if (gets_conntrack_timers(vnf_class))
    spec.prepare_network = [timers = conntrack_timers_for(timeouts_, vnf_class.nat.has_value())](
                               const std::string& name) { return set_conntrack_timers(name, timers); };
  if (vnf_class.nat)
    spec.prepare = [name = vnf_namespace(instance.name, instance.generation),
                    pool = *vnf_class.nat](const sandbox_step&) { return load_nat_rules(name, pool); };
  spec.mode = vnf_class.mode;
  spec.translations = vnf_class.translations;
  spec.ports = vnf_class.ports;
  spec.ports_are_on_switch = on_switch_.has_switch();
  // Merging arms cut the frames that are whole already, so arms merge only where the overlay brings none.
  spec.overlay_is_segmented =
      edge_offloads_ && spec.mode != model::vnf_mode::mirror && std::ranges::any_of(underlay_, [&](const auto& device) {
        return !carries_whole_frames_ || !passes_tunnels_whole(device);
      });
  spec.whole_frames = on_switch_.has_switch() ? false : vnf_class.whole_frames; // a switch can't segment them
  return spec;
}

void vnf_drivers::interrupt(const std::string& instance) {
  const std::lock_guard lock{mutex_};
  if (const auto found = slots_.find(instance); found != slots_.end())
    found->second.start.request_stop();
}

void vnf_drivers::forget(const std::string& instance) {
  if (!is_name(instance))
    return;
  const turn mine{*this, instance};
  std::error_code absent;
  std::filesystem::remove(log_of(instance), absent);
  images_->release(instance);
}

std::string vnf_drivers::last_output(const std::string& instance) const {
  return last_output_in(log_of(instance));
}

std::optional<std::string> vnf_drivers::log(const std::string& instance) const {
  std::error_code absent;
  if (!is_name(instance) || !std::filesystem::exists(log_of(instance), absent))
    return std::nullopt;
  return read_log(log_of(instance));
}

expected<void, std::string> vnf_drivers::stop(const std::string& instance) {
  if (instance.find('/') != std::string::npos) // start() refuses it
    return {};
  const turn mine{*this, instance};
  std::error_code absent;
  std::filesystem::remove(hosted_ / instance, absent);
  stop_following(instance);
  on_switch_.unplug(instance);
  remove_mirror_wire(instance);
  // Every backend is asked: the instance may have been started again under another driver.
  for (const auto& [driver, backend] : backends_)
    if (const auto stopped = backend->stop(instance); !stopped)
      return unexpected{stopped.error().message};
  release_slot(instance);
  return {};
}

expected<std::string, std::string> vnf_drivers::run(const std::string& instance, const std::string& command,
                                                    const std::string& input) {
  const auto* backend = backend_of(instance);
  if (backend == nullptr)
    return unexpected{"instance " + instance + " is not running on this node"};
  auto done = backend->run_inside(instance, command, input, transfer_time);
  if (!done)
    return unexpected{done.error().message};
  return std::move(*done);
}

expected<void, std::string> vnf_drivers::make_tags(const std::string& instance, std::uint16_t count) {
  const turn mine{*this, instance};
  const auto its = slot_of(instance);
  if (its.translates_in.empty())
    return unexpected{"instance " + instance + " is not running on this node"};
  if (count <= its.tags)
    return {};
  if (auto made = make_nat_tags(its.translates_in, its.tags, count, has_ipv6_); !made)
    return made;
  const std::lock_guard lock{mutex_};
  slots_[instance].tags = count;
  return {};
}

expected<actors::translation_report, std::string> vnf_drivers::translations(const std::string& instance,
                                                                            const std::vector<five_tuple>& translated) {
  const auto its = slot_of(instance);
  if (!its.translates_in.empty())
    return follow_translations(instance).and_then(
        [&](const auto& conntrack) { return conntrack->translations(translated); });
  if (its.translations.empty())
    return actors::translation_report{};
  const auto said =
      its.backend->run_inside(instance, its.translations, translation_questions(translated), translations_time);
  if (!said)
    return unexpected{said.error().message};
  return read_translations(*said);
}

bool vnf_drivers::alive(const std::string& instance) const {
  const auto its = slot_of(instance);
  return its.backend != nullptr && its.backend->alive(instance) && (!its.is_mirror || has_mirror_wire(instance));
}

actors::vnf_usage vnf_drivers::usage(const std::string& instance) const {
  const auto its = slot_of(instance);
  trim_log(log_of(instance));
  const auto used = its.backend != nullptr ? its.backend->usage(instance) : process_usage{};
  return {used.cpu_time, used.memory_bytes, its.gauge ? its.gauge->read() : actors::conntrack_use{}};
}

expected<void, std::string> vnf_drivers::stop_all(const std::set<std::string>& spared) {
  std::error_code absent;
  for (const auto& record : std::filesystem::directory_iterator{hosted_, absent})
    if (const std::string name = record.path().stem(); !spared.contains(name)) {
      stop_following(name);
      on_switch_.unplug(name);
      remove_mirror_wire(name);
      std::filesystem::remove(hosted_ / name, absent); // not one that was set aside
    }
  expected<void, std::string> out;
  for (const auto& [driver, backend] : backends_)
    if (const auto stopped = backend->stop_all(spared); !stopped && out)
      out = unexpected{stopped.error().message};
  for (const auto& file : std::filesystem::directory_iterator{logs_, absent})
    if (!spared.contains(file.path().stem()))
      std::filesystem::remove(file, absent);
  images_->release_all(spared);
  return out;
}

} // namespace glocal::node
