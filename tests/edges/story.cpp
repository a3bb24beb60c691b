#include "tests/edges/story.hpp"

#include "actors/mano/lifecycle.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "actors/store/shared/names.hpp"
#include "dataplane/switch/lcores/rss.hpp"

#include <caf/send.hpp>

namespace glocal::edges {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

namespace {

constexpr milliseconds between_questions = 250ms;

} // namespace

story::story(std::uint64_t seed, size of)
    : dice_{seed}, size_{of}, cluster{draw_cluster(dice_, of), draw_tuning(dice_, of), seed, users} {
  users.cluster = &cluster;
  cluster.wait = [this](milliseconds span) { pass(span); };
  users.is_lost = [this](const std::string& instance) {
    return is_out(instance) || std::ranges::any_of(all_edges, [&](const auto& edge) {
             return is_out(edge) && cluster.machines.at(edge).functions->running.contains(instance);
           });
  };
  users.hosts = hosts_of(cluster.config);
  for (const auto& service : cluster.config.services)
    users.services[service.name] = {service};
  const auto share = any<double>(dice_, {0.15, 0.3, 0.6});
  for (const auto mishap : {&story::roam,
                            &story::kill_actor,
                            &story::cut_off,
                            &story::slow_down,
                            &story::be_late,
                            &story::restart_edge,
                            &story::stop_edge,
                            &story::stop_store,
                            &story::unplug,
                            &story::break_function,
                            &story::move_function,
                            &story::end_or_start_function,
                            &story::change_class,
                            &story::change_service,
                            &story::add_or_remove_service,
                            &story::begin_many,
                            &story::lengthen_wire,
                            &story::hold_actor,
                            &story::hold_driver,
                            &story::cut_link,
                            &story::wipe_store,
                            &story::unplug_one_way,
                            &story::break_driver,
                            &story::drain_function,
                            &story::remove_service,
                            &story::reboot_edge,
                            &story::attach_or_detach,
                            &story::renumber_edge,
                            &story::resize_edge,
                            &story::slow_functions,
                            &story::give_twins_service_away})
    if (dice_.chance(share))
      mishaps_.push_back(mishap);
  sim::dice geography{~seed};
  distance_ = any<milliseconds>(geography, {0ms, 0ms, 0ms, 10ms, 40ms, 80ms});
  tell("nodes are {} ms apart, one way", distance_.count());
  lay_network();
  pass(7s);
  if (!has_three_tuples() && dice_.chance(0.4))
    add_site();
  pass(1s);
}

void story::add_site() {
  const auto site = site_of(cluster.config);
  tell("{} is in a LISP site", to_string(site.eid));
  const auto key = model::keys::mapping(site.tenant, site.eid);
  while (!cluster.execute(store::put_op{store::table::mappings, key, model::encode(site), 0}))
    pass(between_questions);
  users.site_rloc = site.rloc;
  users.hosts.push_back({to_string(site.eid.address), in_site, "hosts", site.tenant});
}

void story::lay_network() {
  cluster.simulation.network().set_faults(
      [delay = distance_](const runtime::frame_event&) { return runtime::frame_verdict{.delay = delay}; });
}

void story::step() {
  for (auto count = dice_.below(3); count > 0; --count)
    change_traffic();
  if (size_ == size::large)
    begin_crowd();
  if (dice_.chance(0.2))
    mend();
  else if (!mishaps_.empty() && dice_.chance(0.8))
    (this->*any(dice_, mishaps_))();
  pass(any<milliseconds>(dice_, {0ms, 10ms, 50ms, 300ms, 300ms, 1s, 3s, 7s}));
}

void story::mend() {
  tell("all is mended");
  cluster.simulation.network().heal();
  lay_network();
  cluster.simulation.release_all();
  users.stuck.clear();
  for (auto& [name, machine] : cluster.machines) {
    machine.functions->is_broken = machine.is_agent_late = false;
    machine.late_lcores = 0;
    machine.unplugged.clear();
    machine.delay = machine.delay_in_functions = nullptr;
    cluster.start(name);
  }
  for (const auto& name : std::exchange(removed_, {})) {
    const auto row = model::encode(users.services.at(name).front());
    while (!cluster.edit_catalogue({{model::keys::service(name), row}}))
      pass(between_questions);
  }
  for (auto& [what, until] : out_until_) // it takes a while until all know
    until = std::min(until, cluster.now() + (what == rows ? cluster.config.store.lease_ttl : 15s));
}

void story::pass(milliseconds span) {
  for (const auto end = cluster.now() + span; cluster.now() < end;) {
    if (cluster.now() >= next_question_) {
      next_question_ = cluster.now() + between_questions;
      excuse();
      users.talk();
      for (const auto& host : users.hosts)
        if (has_chatter && may_roam(host))
          users.announce(host);
    }
    cluster.pass(std::min(end, next_question_) - cluster.now());
  }
}

const model::service& story::any_service() {
  return cluster.config.services[dice_.below(2)];
}

bool story::has_three_tuples() const {
  return cluster.config.flow.key == dataplane::flow_projection::three_tuple;
}

void story::begin_connection(bool is_brief) {
  const auto& service = any_service();
  connection made{.client = dice_.below(roamers), .server = roamers, .service = service.name};
  if (dice_.chance(0.3))
    made.server = (made.client + 1) % roamers;
  const bool is_with_site = users.hosts.back().edge == in_site && dice_.chance(0.4);
  if (is_with_site)
    (dice_.chance(0.6) ? made.client : made.server) = users.hosts.size() - 1;
  made.tuple.protocol = service.matches.front().protocol.value();
  made.tuple.source = parse_ip(users.hosts[made.client].address).value();
  made.tuple.destination = parse_ip(users.hosts[made.server].address).value();
  made.tuple.source_port = static_cast<std::uint16_t>(1000 + users.connections.size());
  made.tuple.destination_port = 80;
  made.is_in_pieces = made.tuple.protocol == ip_protocol::udp && dice_.chance(0.3);
  made.has_errors = dice_.chance(0.2);
  made.is_brief = is_brief;
  made.may_pass = has_three_tuples() && std::ranges::any_of(users.connections, [&](const connection& other) {
                    return other.may_pass && other.client == made.client && other.server == made.server &&
                           other.service == made.service;
                  });
  tell("{} begins{}{}", to_string(made.tuple), made.is_in_pieces ? ", in fragments" : "",
       made.has_errors ? ", with errors" : "");
  users.connections.push_back(made);
  if (is_with_site || !users.services.contains(twin_service) || !dice_.chance(0.3))
    return;
  tell("so does its twin");
  made.client += twins;
  made.server += twins;
  made.service = twin_service;
  users.connections.push_back(std::move(made));
}

bool story::forgets_flows() const {
  return cluster.config.flow.capacity < enough_flows || cluster.config.flow.hard_timeout.count() > 0;
}

void story::change_traffic() {
  if (users.connections.empty() || dice_.chance(0.5))
    return begin_connection();
  auto& it = users.connections[dice_.below(users.connections.size())];
  if (it.is == connection::phase::over && !it.is_brief) {
    tell("{} begins again", to_string(it.tuple));
    it = {.client = it.client,
          .server = it.server,
          .tuple = it.tuple,
          .service = it.service,
          .is_in_pieces = it.is_in_pieces,
          .has_errors = it.has_errors,
          .may_pass = it.may_pass}; // the entries of a tuple that passes see no end of a connection
  }
  if (it.is != connection::phase::open)
    return;
  if (it.tuple.protocol != ip_protocol::tcp || dice_.chance(0.5)) {
    tell("{} closes", to_string(it.tuple));
    it.is = connection::phase::closing;
  } else if (cluster.now() >= it.silent_until) {
    it.silent_until = cluster.now() + any<milliseconds>(dice_, {3s, 15s, 30s});
    it.server_asks = dice_.chance(0.5);
    tell("{} is silent until {} ms, then the {} asks", to_string(it.tuple), it.silent_until.count(),
         it.server_asks ? "server" : "client");
  }
}

void story::begin_crowd() {
  for (int i = 0; i < 200; ++i)
    begin_connection(dice_.chance(0.98));
}

/// Connections may get other instances only for the reasons that the documents name.
void story::excuse() {
  for (auto& it : users.connections) {
    if (it.is_brief && it.is == connection::phase::over)
      continue;
    const auto& flow = cluster.config.flow;
    const auto timeout =
        it.tuple.protocol == ip_protocol::tcp && !has_three_tuples() ? flow.established_timeout : flow.idle_timeout;
    const bool fails_open = users.services.at(it.service).front().on_store_loss == model::fallback::pass;
    it.may_pass |= is_out(rules_of(it.service)) || (fails_open && is_out(rows));
    it.changes_service = is_out(handover_of(it.service));
    it.has_changed_service |= it.changes_service;
    it.is_unknown_in_store |= it.is_unknown_at_server && is_out(rows);
    if (it.roamed && it.answered > *it.roamed + 1s && !is_out(rows))
      it.roamed.reset();
    if (forgets_flows() || cluster.now() - it.answered > timeout - 1s ||
        ((it.roamed || it.is_carried) && is_out(rows)) || is_out(flows_of(users.edge_of(it))) ||
        std::ranges::any_of(it.instances, users.is_lost))
      it.is_excused_until = cluster.now() + between_questions;
  }
}

void story::put_out(const std::string& what) {
  out_until_[what] = milliseconds::max();
  excuse();
}

bool story::is_out(const std::string& what) const {
  return out_until_.contains(what) && cluster.now() < out_until_.at(what);
}

// What may befall a story's cluster. Each says what is out until all is mended: that alone excuses connections.

using namespace std::chrono_literals;
using std::chrono::milliseconds;

namespace {
/// The last of each class: another one stays.
const std::vector<std::string> spare_instances{"fw-3", "nat-2", "opt-2"};
} // namespace

void story::roam() {
  const auto who = dice_.below(roamers) + (users.services.contains(twin_service) && dice_.chance(0.3) ? twins : 0);
  auto& host = users.hosts[who];
  host.edge = host.edge == "a" ? "b" : "a";
  host.site_errs_until = cluster.now() + any<milliseconds>(dice_, {0ms, 500ms, 3s});
  tell("{} of tenant {} roams to {}; a site knows at {} ms", host.address, host.tenant, host.edge,
       host.site_errs_until.count());
  for (auto& it : users.connections)
    if (it.client == who || it.server == who)
      it.roamed = cluster.now();
  excuse();
}

const std::string& story::any_store() {
  return any(dice_, cluster.config.nodes_with(node::role::store))->name;
}

std::pair<std::string, caf::actor> story::any_actor(const std::string& node) {
  const auto& machine = cluster.machines.at(node);
  cluster.simulation.run(); // it may have been started just now
  if (!machine.top)
    return {};
  const auto all = machine.transport.directory->entries();
  return *std::next(all.begin(), static_cast<std::ptrdiff_t>(dice_.below(all.size())));
}

void story::kill_actor() {
  const bool is_at_store = dice_.chance(0.2);
  const auto& node = is_at_store ? any_store() : any(dice_, all_edges);
  const auto [name, actor] = any_actor(node);
  if (!actor || cluster.now() < next_kill_)
    return;
  tell("{} of {} is killed", name, node);
  caf::anon_send_exit(actor, caf::exit_reason::kill);
  next_kill_ = cluster.now() + 3s; // else a supervisor might give up
  if (name == actors::store_node_name)
    put_out(rows);
}

void story::hold_actor() {
  const auto& node = dice_.chance(0.2) ? any_store() : any(dice_, all_edges);
  if (const auto [name, actor] = any_actor(node); actor) {
    tell("{} of {} stands still", name, node);
    cluster.simulation.hold_back(actor.id());
    put_out(rows);
  }
}

void story::hold_driver() {
  const auto name = "edge/" + any(dice_, all_edges) + "/driver";
  tell("{} takes its time", name);
  for (const auto& record : cluster.simulation.observatory().snapshot())
    if (record.name.starts_with(name))
      cluster.simulation.hold_back(record.id);
}

void story::cut_link() {
  const auto& store = any_store();
  const auto& other = dice_.chance(0.3) ? any_store() : any(dice_, all_edges);
  if (other == store)
    return;
  tell("{} and {} do not reach each other", store, other);
  cluster.simulation.network().partition({{store}, {other}});
  put_out(rows);
}

void story::cut_off() {
  const auto& edge = any(dice_, all_edges);
  tell("{} is cut off from the store", edge);
  cluster.simulation.network().partition({{edge}, {"s1", "s2", "s3"}});
  put_out(rows);
}

void story::slow_down() {
  const auto edge = any(dice_, all_edges);
  const auto longest = any<std::size_t>(dice_, {50, 700, 2500});
  const auto loss = any<double>(dice_, {0, 0.05, 0.3});
  tell("messages of {} take up to {} ms, and {} are lost", edge, longest, loss);
  put_out(rows);
  cluster.simulation.network().set_faults([=, this](const runtime::frame_event& frame) {
    return frame.from == edge || frame.to == edge
               ? runtime::frame_verdict{dice_.chance(loss), milliseconds{dice_.below(longest)}}
               : runtime::frame_verdict{.delay = distance_};
  });
}

void story::lengthen_wire() {
  const auto& edge = any(dice_, all_edges);
  tell("frames of {} take up to 50 ms", edge);
  cluster.machines.at(edge).delay = [this] { return milliseconds{dice_.below(50)}; };
}

void story::slow_functions() {
  const auto& edge = any(dice_, all_edges);
  tell("functions at {} keep frames for up to 30 ms", edge);
  cluster.machines.at(edge).delay_in_functions = [this] { return milliseconds{dice_.below(30)}; };
}

void story::be_late() {
  const auto& edge = any(dice_, all_edges);
  auto& machine = cluster.machines.at(edge);
  if (dice_.chance(0.5)) {
    tell("the agent of {} is late", edge);
    machine.is_agent_late = true;
    return;
  }
  machine.late_lcores = any<std::size_t>(dice_, {1, dataplane::max_lcores});
  tell("{} of {} is late", machine.late_lcores == 1 ? "an lcore" : "the switch", edge);
  put_out(edge); // checks are orders, too
}

void story::restart_edge() {
  const auto& edge = any(dice_, all_edges);
  tell("{} starts again", edge);
  cluster.kill(edge);
  cluster.start(edge);
}

/// In front of the others, so that all ports behind it get other numbers.
void story::attach_or_detach() {
  const auto& edge = any(dice_, all_edges);
  auto file = *cluster.machines.at(edge).file;
  auto& attachments = std::ranges::find(file.nodes, edge, &node::node_config::name)->attachments;
  const bool had_it = std::erase_if(attachments, [](const auto& each) { return each.name == "spare"; }) > 0;
  tell("{} starts again {} a spare attachment", edge, had_it ? "without" : "with");
  if (!had_it) {
    auto& spare = *attachments.emplace(attachments.begin());
    const auto own = ip_address::v4(0x0a63'0001 + (static_cast<std::uint32_t>(edge.front()) << 8));
    spare.name = "spare";
    spare.interface = "eth9";
    spare.gateways = {{own, 24}};
    spare.prefixes = {ip_prefix::make(own, 24)};
  }
  cluster.reload(edge, std::move(file));
}

/// Never to less room than the cluster began with, so this excuses nothing.
void story::resize_edge() {
  const auto& edge = any(dice_, all_edges);
  auto file = *cluster.machines.at(edge).file;
  auto& lcores = std::ranges::find(file.nodes, edge, &node::node_config::name)->lcores;
  lcores = any<unsigned>(dice_, {1, 2, 3});
  file.flow.capacity = cluster.config.flow.capacity * any<unsigned>(dice_, {1, 2, 3});
  file.flow.paths = cluster.config.flow.paths * any<unsigned>(dice_, {1, 2});
  tell("{} starts again with {} lcores, and room for {} flows and {} paths", edge, lcores, file.flow.capacity,
       file.flow.paths);
  cluster.reload(edge, std::move(file));
}

/// Only its own file says so. Until the store does, nobody reaches it.
void story::renumber_edge() {
  const auto& edge = any(dice_, all_edges);
  if (is_out(edge))
    return;
  auto file = *cluster.machines.at(edge).file;
  auto& rloc = std::ranges::find(file.nodes, edge, &node::node_config::name)->underlay->rloc.address;
  auto text = to_string(rloc);
  text.back() = text.back() == '2' ? '3' : '2';
  rloc = parse_ip(text).value();
  tell("{} starts again at {}", edge, text);
  cluster.reload(edge, std::move(file));
  put_out(edge);
}

void story::stop_edge() {
  const auto& edge = any(dice_, all_edges);
  const bool is_cold = dice_.chance(0.5);
  tell("{} is down{}", edge, is_cold ? ", and has lost its flows" : "");
  cluster.kill(edge);
  put_out(edge);
  put_out(rows);
  if (is_cold)
    lose_flows(edge);
}

void story::lose_flows(const std::string& edge) {
  cluster.lose_flow_file(edge);
  for (auto& it : users.connections)
    it.is_unknown_at_server |= users.hosts[it.server].edge == edge;
  put_out(flows_of(edge));
}

void story::reboot_edge() {
  const auto& edge = any(dice_, all_edges);
  tell("{} is down, and has lost its flows and functions", edge);
  cluster.kill(edge);
  lose_flows(edge);
  auto& running = cluster.machines.at(edge).functions->running;
  for (const auto& what : {edge, rows})
    put_out(what);
  for (const auto& [name, function] : std::exchange(running, {}))
    put_out(name);
}

void story::stop_store() {
  const auto& name = any_store();
  tell("{} is down", name);
  cluster.kill(name);
  put_out(rows);
}

/// One of three, while the others are well.
void story::wipe_store() {
  if (cluster.config.replica_count() < 3 || is_out(rows))
    return;
  const auto& name = any_store();
  tell("{} is down, and has lost its disks", name);
  cluster.kill(name);
  cluster.machines.at(name).disks.wipe();
  put_out(rows);
}

void story::unplug() {
  const auto& edge = any(dice_, all_edges);
  tell("the underlay of {} carries nothing", edge);
  auto& machine = cluster.machines.at(edge);
  for (const auto* way : machine.config->underlay_ports())
    machine.unplugged.insert(way->rloc.address);
  put_out(edge);
}

/// Of an edge that has two, which is no excuse.
void story::unplug_one_way() {
  auto& machine = cluster.machines.at(any(dice_, all_edges));
  const auto ways = machine.config->underlay_ports();
  if (ways.size() < 2 || !machine.unplugged.empty())
    return;
  const auto& rloc = any(dice_, ways)->rloc.address;
  tell("{} of {} carries nothing", to_string(rloc), machine.config->name);
  machine.unplugged.insert(rloc);
}

void story::break_driver() {
  const auto& edge = any(dice_, all_edges);
  tell("no function starts at {}, nor gives its state", edge);
  cluster.machines.at(edge).functions->is_broken = true;
}

void story::break_function() {
  const auto& name = any(dice_, cluster.config.instances).name;
  const bool dies = dice_.chance(0.5);
  tell("{} {}", name, dies ? "dies" : "is stuck");
  if (!dies)
    users.stuck.insert(name);
  else
    for (auto& [node, machine] : cluster.machines)
      if (machine.functions->running.contains(name))
        machine.functions->running.at(name).is_dead = true;
  put_out(name);
}

template <class Value, class Edit>
void story::edit(store::table table, const std::string& key, Edit change) {
  const auto got = cluster.execute(store::get_op{table, key});
  if (!got || !got->found)
    return;
  auto row = model::decode<Value>(got->found->value).value();
  change(row);
  (void)cluster.execute(store::compare_and_set_op{table, key, model::encode(row), got->found->version, 0});
}

template <class Value, class Edit>
void story::edit_descriptor(const std::string& name, Edit change) {
  if (auto row = model::decode<Value>(cluster.descriptor(name))) {
    change(*row);
    (void)cluster.edit_catalogue({{name, model::encode(*row)}});
  }
}

bool story::is_spare(const std::string& instance) {
  const auto vnf_class = instance.substr(0, instance.find('-'));
  if (!mano::is_drained_to_move(*std::ranges::find(cluster.config.vnf_classes, vnf_class, &model::vnf_class::name)))
    return true;
  const auto rows = cluster.scan(store::table::instances);
  return rows && std::ranges::any_of(*rows, [&](const store::entry& row) {
           const auto other = model::decode<model::vnf_instance>(row.value).value();
           return other.name != instance && other.vnf_class == vnf_class && other.takes_flows() &&
                  other.next_node.empty();
         });
}

/// Or its move is called off. As `glocal vnf move` does, it leaves no class without an instance that takes flows.
void story::move_function() {
  const auto& instance = any(dice_, cluster.config.instances);
  if (!is_spare(instance.name))
    return;
  edit<model::vnf_instance>(store::table::instances, instance.name, [&](auto& row) {
    const auto& to = any(dice_, all_edges);
    const bool took_flows = row.takes_flows();
    if (row.phase == model::instance_phase::draining && !row.next_node.empty())
      row.phase = model::instance_phase::running;
    row.next_node = to != row.node && took_flows ? to : "";
    tell("{} is to move to '{}'", row.name, row.next_node);
  });
}

void story::drain_function() {
  const auto& name = any(dice_, spare_instances);
  const bool may_go = is_spare(name);
  edit<model::vnf_instance>(store::table::instances, name, [&](auto& row) {
    using enum model::instance_phase;
    if (row.phase == starting || row.phase == ending || (row.takes_flows() && !may_go))
      return;
    row.phase = row.takes_flows() ? draining : running;
    row.next_node.clear();
    tell("{} is {}", row.name, to_string(row.phase));
  });
}

void story::end_or_start_function() {
  const auto name = any(dice_, spare_instances);
  const auto& at = *cluster.config.find_node(any(dice_, all_edges));
  model::vnf_instance fresh{name, name.substr(0, name.find('-')), at.name, at.underlay->rloc.address};
  fresh.phase = model::instance_phase::starting;
  const auto put = cluster.execute(store::put_if_absent_op{store::table::instances, name, model::encode(fresh), 0});
  if (put && put->ok())
    return tell("{} is to start at {}", name, at.name);
  if (!is_spare(name))
    return;
  edit<model::vnf_instance>(store::table::instances, name, [&](auto& row) {
    tell("{} is to end", name);
    row.phase = model::instance_phase::ending;
    row.next_node.clear();
  });
}

void story::change_class() {
  const auto& name = any(dice_, cluster.config.vnf_classes).name;
  const bool takes_new_instances = dice_.chance(0.6);
  tell("class {} gets {}", name, takes_new_instances ? "another set-up" : "other checks");
  edit_descriptor<model::vnf_class>(model::keys::vnf_class(name), [&](auto& row) {
    if (takes_new_instances)
      row.setup.emplace_back("true");
    else
      ++row.health.port;
  });
}

void story::begin_many() {
  for (int i = 0; i < 20 && users.connections.size() < 100; ++i)
    begin_connection();
}

void story::give_chain(model::service& to) {
  to.chain = draw_chain(dice_);
  to.branches.clear();
  to.affinity = to.chain == std::vector<std::string>{"opt"} ? model::affinity::provisional : model::affinity::strict;
  users.services[to.name].push_back(to);
  tell("the flows of {} get the chain {}", to.name, fmt::join(to.chain, " "));
}

void story::change_service() {
  edit_descriptor<model::service>(model::keys::service(any_service().name), [&](auto& row) { give_chain(row); });
}

/// It takes the flows of another one, for as long as it is there.
void story::add_or_remove_service() {
  auto more = any_service();
  const auto key = model::keys::service("more-" + more.name);
  put_out(handover_of(more.name));
  if (dice_.chance(0.5)) {
    tell("{} goes", key);
    (void)cluster.edit_catalogue({{key, ""}});
    return;
  }
  give_chain(more);
  more.name = "more-" + more.name;
  ++more.priority;
  tell("that is {}", key);
  (void)cluster.edit_catalogue({{key, model::encode(more)}});
}

/// Its flows go on, and new ones pass.
void story::remove_service() {
  const auto& name = any_service().name;
  tell("service {} goes", name);
  removed_.insert(name);
  put_out(rules_of(name));
  (void)cluster.edit_catalogue({{model::keys::service(name), ""}});
}

/// To the first tenant, for a port that nobody uses. The twins' flows go on, and new ones pass.
void story::give_twins_service_away() {
  if (!users.services.contains(twin_service))
    return;
  tell("service {} is another tenant's", twin_service);
  removed_.insert(twin_service);
  put_out(rules_of(twin_service));
  edit_descriptor<model::service>(model::keys::service(twin_service), [&](auto& row) {
    row.tenant = users.hosts.front().tenant;
    for (auto& match : row.matches)
      match.destination_ports = {81, 81};
  });
}

} // namespace glocal::edges
