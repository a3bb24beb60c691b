#include "tests/edges/story.hpp"

#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"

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
    while (!cluster.execute(store::put_op{store::table::catalogue, model::keys::service(name), row, 0}))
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
    if (it.roamed && it.answered > *it.roamed + 1s && !is_out(rows))
      it.roamed.reset();
    if (forgets_flows() || cluster.now() - it.answered > timeout - 1s || (it.roamed && is_out(rows)) ||
        is_out(flows_of(users.edge_of(it))) || std::ranges::any_of(it.instances, users.is_lost))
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

} // namespace glocal::edges
