#include "actors/edge/vnf/vnf_host.hpp"

#include "actors/edge/shared/session_messages.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "actors/model/recipe.hpp"
#include "base/events.hpp"
#include "base/log.hpp"
#include "runtime/actor/errors.hpp"
#include "runtime/actor/supervisor.hpp"
#include "runtime/transport/transport.hpp"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

namespace glocal::actors {
namespace {

/// Opening a port takes milliseconds; the agent may have a burst of events to handle first.
constexpr std::chrono::milliseconds open_timeout{10'000};
/// Between two looks at what is waited for: quiet, a row, the switch.
constexpr std::chrono::milliseconds look_pause{100};

runtime::wire_message reply_message(const model::lifecycle_reply& reply) {
  return runtime::make_message(mano_kind::lifecycle_reply, std::string_view{model::encode(reply)});
}

/// If anybody has asked.
void tell(caf::typed_response_promise<runtime::wire_message>& promise, const model::lifecycle_reply& reply) {
  if (promise.pending())
    promise.deliver(reply_message(reply));
}

/// Whether a MANO may yet make `made` the instance of `row`, or has it ended.
bool is_looked_after(const model::vnf_instance& made, const model::vnf_instance& row) {
  const bool stays = row.phase != model::instance_phase::ending && row.phase != model::instance_phase::replacing;
  return std::ranges::count(row.former_nodes, made.node) > 0 ||
         (stays && row.next_node == made.node && row.generation < made.generation);
}

} // namespace

vnf_host::vnf_host(caf::actor_config& config, vnf_host_settings settings, std::shared_ptr<vnf_driver> driver,
                   const dataplane::counters& counters, caf::actor supervisor, caf::actor store_client,
                   std::shared_ptr<runtime::directory> directory)
    : runtime::observed_actor{config, "vnf host", edge_names::vnf_host(settings.node)}, settings_{std::move(settings)},
      driver_{std::move(driver)}, counters_{counters}, supervisor_{std::move(supervisor)},
      store_client_{std::move(store_client)}, directory_{std::move(directory)}, kept_{settings_.hosted},
      store_{*this, store_client_} {}

caf::behavior vnf_host::make_behavior() {
  // Who asked for these has heard that nobody answers, and asks again.
  std::erase_if(hosted_, [](const auto& each) { return each.second.in.id == dataplane::no_port; });
  // The whole edge may have been restarted, and the agent have looked for this actor before it was there.
  open_again();
  catalogue_.start();
  for (auto& [name, entry] : hosted_)
    entry.running ? watch_instance(entry) : end(name, {}, /*for_good=*/false);
  for (auto& [instance, vnf_class, arms] : driver_->take_survivors()) {
    spdlog::info("taking over instance {}, which kept running while this node restarted", instance.name);
    enter(instance, vnf_class);
    open_arms(instance.name, std::move(arms), {});
  }
  const auto keep_all_sessions = [this] {
    for (const auto& [name, entry] : hosted_)
      if (entry.in.id != dataplane::no_port || restoring_.contains(name))
        keep_sessions(name);
  };
  keep_all_sessions();
  return caf::message_handler{
      [this](runtime::wire_request_atom, const std::string&, const runtime::wire_message& message) {
        return on_request(message);
      },
      [this](const agent_started&) { open_again(); },
      [keep_all_sessions](session_keeper_started) { keep_all_sessions(); },
      [this](const sessions_restored& news) {
        if (auto done = restoring_.extract(news.instance))
          open_arms(news.instance, std::move(done.mapped().arms), done.mapped().promise);
      },
      [this](monitor_started) { return crowding_; },
      [this](which_instances) {
        instances_here out;
        for (const auto& [name, entry] : hosted_)
          if (entry.in.id != dataplane::no_port)
            out.names.insert(name);
        return out;
      },
      [this](runtime::tick_atom) { look(); },
  }
      .or_else(catalogue_.handler())
      .or_else(store_.handler());
}

caf::result<runtime::wire_message> vnf_host::on_request(const runtime::wire_message& message) {
  if (message.kind == mano_kind::instantiate) {
    const auto wanted = model::decode<model::instantiate_request>(message.text());
    if (!wanted)
      return runtime::transport_errc::malformed;
    auto promise = make_response_promise<reply_promise>();
    instantiate(*wanted, promise);
    return promise;
  }
  if (message.kind == mano_kind::terminate) {
    const auto order = model::decode<model::terminate_request>(message.text());
    if (!order)
      return runtime::transport_errc::malformed;
    auto promise = make_response_promise<reply_promise>();
    terminate(*order, promise);
    return promise;
  }
  if (message.kind == mano_kind::run_command) {
    const auto order = model::decode<model::state_request>(message.text());
    if (!order)
      return runtime::transport_errc::malformed;
    auto promise = make_response_promise<reply_promise>();
    run_inside(*order, promise);
    return promise;
  }
  return runtime::transport_errc::malformed;
}

void vnf_host::instantiate(const model::instantiate_request& wanted, reply_promise promise) {
  const auto& name = wanted.instance.name;
  if (wanted.instance.node != settings_.node)
    return tell(promise, {std::nullopt,
                          "the request is for node " + wanted.instance.node + ", but reached node " + settings_.node});
  if (name.find('/') != std::string::npos)
    return tell(promise, {std::nullopt, "'" + name + "' is not a valid instance name: it contains '/'"});
  if (ending_.contains(name) || leaving_.contains(name))
    return tell(promise, {std::nullopt, name + " is still being stopped on this node"});
  if (const auto reading = judged_.find(name); reading != judged_.end())
    reading->second = false;
  const auto known = hosted_.find(name);
  if (known != hosted_.end()) {
    // It may be of an earlier instance of that name, or the store was restored: then no order will end it.
    if (known->second.instance.generation != wanted.instance.generation) {
      known->second.is_on_trial = true;
      look_later();
      const bool is_former = known->second.instance.generation < wanted.instance.generation;
      return tell(promise, {std::nullopt, is_former ? name + " has moved, and its old copy is still on this node"
                                                    : "another instance named " + name + " is still on this node"});
    }
    if (const auto attempt = starting_.find(name); attempt != starting_.end())
      attempt->second.is_asked_again = true;
    if (!known->second.running)
      return tell(promise, {std::nullopt, name + " is being started"});
    // Who asks again may have lost what the monitor published, as when the instance came here from another edge.
    if (const auto monitor = directory_->find(edge_names::vnf_monitor(settings_.node, name)))
      send(monitor, lease_regained{});
    promise.deliver(reply_message({known->second.instance, {}}));
    return;
  }
  if (const auto late = late_failures_.extract(name);
      late && late.mapped().recipe == model::recipe_of(wanted.vnf_class))
    return tell(promise, {.done = std::nullopt, .failure = late.mapped().why, .has_failed_to_start = true});
  enter(wanted.instance, wanted.vnf_class);
  starting_[name] = {clock().now(), wanted.vnf_class.startup_timeout};
  settings_.tags->keep(name, wanted.tags); // before it runs: the next process would adopt it as it is
  calls_.start(wanted, [this, name, promise](driver_answer& answer) {
    if (!answer.failure.empty())
      return fail(name, answer.failure, promise, /*is_its_fault=*/true);
    answer.started.in.is_new_function = true;
    if (!keep_sessions(name))
      return open_arms(name, std::move(answer.started), promise);
    restoring_[name] = {promise, std::move(answer.started)};
    look_later();
  });
}

bool vnf_host::keep_sessions(const std::string& name) {
  auto& instance = hosted_.at(name).instance;
  instance.carries_sessions = driver_->sessions_of(name) != nullptr;
  if (const auto keeper = directory_->find(edge_names::session_keeper(settings_.node));
      keeper && instance.carries_sessions)
    send(keeper, actors::keep_sessions{instance});
  return instance.carries_sessions;
}

void vnf_host::look_at_restoring() {
  for (auto next = restoring_.begin(); next != restoring_.end(); look_later()) {
    const auto at = next++;
    if (const auto& attempt = starting_.at(at->first);
        !attempt.called_off.empty() || clock().now() - attempt.began >= attempt.timeout + instantiate_timeout) {
      const auto over = restoring_.extract(at);
      fail(over.key(), "this edge can't read its sessions from the store", over.mapped().promise);
    }
  }
}

void vnf_host::enter(const model::vnf_instance& instance, const model::vnf_class& vnf_class) {
  auto& entry = hosted_[instance.name];
  entry.instance = instance;
  entry.instance.rloc = settings_.rloc;
  entry.in.id = entry.out.id = dataplane::no_port;
  entry.recipe = model::recipe_of(vnf_class);
  entry.health = vnf_class.health;
  entry.rewrites = vnf_class.rewrites;
  entry.is_on_trial = !instance.former_nodes.empty();
  if (!settings_.checks_functions)
    entry.health.protocol = 0;
}

void vnf_host::open_arms(const std::string& name, started_vnf started, const reply_promise& promise) {
  const auto offset = std::size_t{2} * started.number.value_or(0);
  auto& entry = hosted_[name];
  entry.in = std::move(started.in);
  entry.in.id = free_port(offset);
  entry.out = std::move(started.out);
  entry.out.id = free_port(offset);
  if (entry.in.id == dataplane::no_port || entry.out.id == dataplane::no_port)
    return fail(name, "the switch has no free port number", promise);
  const bool moves_here = entry.is_on_trial && promise.pending();
  tell_agent(name, !moves_here || entry.health.protocol == 0, promise);
}

void vnf_host::tell_agent(const std::string& name, bool serves, reply_promise promise, int attempts) {
  const auto& entry = hosted_.at(name);
  const auto agent = directory_->find(edge_names::switch_agent(settings_.node));
  if (!agent)
    return not_opened(name, make_error(runtime::transport_errc::no_such_actor, "the switch agent"), promise);
  const auto generation = serves ? entry.instance.generation : 0;
  request(agent, open_timeout, open_instance{name, entry.in, entry.out, generation, entry.rewrites})
      .then(
          [this, name, serves, promise]() mutable {
            const auto attempt = starting_.find(name);
            if (attempt == starting_.end() || !settings_.checks_functions)
              return declare_running(name, promise);
            warming_[name] = {promise, counters_.checks[hosted_.at(name).in.id].sent.value(), clock().now(), serves};
            look_at_warming();
          },
          [this, name, serves, promise, attempts](const caf::error& error) mutable {
            // Functions are started when there is much to do.
            const bool is_busy = runtime::as_transport_error(error) == runtime::transport_errc::overloaded;
            if (!is_busy || !promise.pending() || attempts >= open_timeout / look_pause)
              return not_opened(name, error, promise);
            opening_[name] = {promise, serves, attempts + 1};
            look_later();
          });
}

void vnf_host::declare_running(const std::string& name, reply_promise promise) {
  starting_.erase(name);
  auto& entry = hosted_.at(name);
  entry.running = true;
  spdlog::info("instance {} runs on ports {} and {}", name, entry.in.id, entry.out.id);
  watch_instance(entry);
  tell(promise, {entry.instance, {}});
}

void vnf_host::call_off(const std::string& name, const std::string& why) {
  if (const auto attempt = starting_.find(name); attempt != starting_.end()) {
    attempt->second.called_off = why;
    look_later();
  }
}

/// Nobody has ordered one that goes on from before the start, and it knows its connections: it is kept unless its
/// devices are refused.
void vnf_host::not_opened(const std::string& name, const caf::error& why, const reply_promise& promise) {
  if (promise.pending() || runtime::as_transport_error(why) == runtime::transport_errc::refused)
    return fail(name, runtime::describe(why), promise);
  auto& entry = hosted_.at(name);
  entry.running = true;
  watch_instance(entry);
  open_again(name);
}

void vnf_host::open_again() {
  for (const auto& [name, entry] : hosted_)
    open_again(name);
}

void vnf_host::open_again(const std::string& name) {
  const auto agent = directory_->find(edge_names::switch_agent(settings_.node));
  const auto known = hosted_.find(name);
  if (!agent || known == hosted_.end() || !known->second.running || ending_.contains(name))
    return;
  const auto& entry = known->second;
  request(agent, open_timeout, open_instance{name, entry.in, entry.out, entry.instance.generation, entry.rewrites})
      .then([] {},
            [this, name](const caf::error& error) {
              note_error("cannot open the ports of instance " + name + ", will retry: " + runtime::describe(error));
              unopened_.insert(name);
              look_later();
            });
}

void vnf_host::close_arms(const std::string& name) {
  const auto agent = directory_->find(edge_names::switch_agent(settings_.node));
  const auto known = hosted_.find(name);
  if (agent && known != hosted_.end() && known->second.in.id != dataplane::no_port &&
      known->second.out.id != dataplane::no_port)
    send(agent, close_instance{name, known->second.in.id, known->second.out.id});
}

void vnf_host::follow_classes(const catalogue_view& before) {
  // Only when the change is seen: the MANO may know a newer class than this edge does.
  for (const auto& [name, attempt] : starting_) {
    const auto& entry = hosted_.at(name);
    const auto is_in = [&](const catalogue_view& view) {
      const auto found = view.classes.find(entry.instance.vnf_class);
      return found != view.classes.end() && model::recipe_of(found->second) == entry.recipe;
    };
    if (is_in(before) && !is_in(catalogue_.now()))
      call_off(name, "its class has changed");
  }
  for (auto& [name, entry] : hosted_)
    if (entry.running && !leaving_.contains(name) && !ending_.contains(name) && take_health(entry))
      watch_instance(entry);
}

bool vnf_host::take_health(hosted_instance& entry) const {
  const auto& classes = catalogue_.now().classes;
  const auto now = classes.find(entry.instance.vnf_class);
  if (!settings_.checks_functions || now == classes.end() || now->second.health == entry.health ||
      model::recipe_of(now->second) != entry.recipe)
    return false;
  entry.health = now->second.health;
  return true;
}

void vnf_host::watch_instance(hosted_instance& entry) {
  take_health(entry);
  follow_crowding();
  if (entry.is_on_trial) // its status would take the place of that of the instance which the row names
    return look_later();
  vnf_monitor_settings settings;
  settings.instance = entry.instance;
  settings.health = entry.health;
  settings.in_arm = entry.in.id;
  settings.out_arm = entry.out.id;
  settings.lease = settings_.lease;
  const auto name = edge_names::vnf_monitor(settings_.node, entry.instance.name);
  runtime::child_spec spec;
  spec.name = name;
  spec.registered_as = name;
  spec.start = [settings, driver = driver_, client = store_client_, directory = directory_,
                &counters = counters_](caf::local_actor& parent) {
    return parent.spawn<vnf_monitor>(settings, counters, driver, client, directory);
  };
  request(supervisor_, runtime::default_timeout, runtime::start_child_atom_v, std::move(spec))
      .then([](const caf::actor&) {},
            [this, name](const caf::error& error) {
              note_error("cannot start the monitor of instance " + name + ": " + runtime::describe(error));
            });
}

void vnf_host::follow_crowding() {
  const bool has_many = hosted_.size() > check_schedule::few_instances;
  if (std::exchange(crowding_.has_many_instances, has_many) == has_many)
    return;
  for (const auto& [name, entry] : hosted_)
    if (const auto monitor = directory_->find(edge_names::vnf_monitor(settings_.node, name)))
      send(monitor, crowding_);
}

void vnf_host::stop_watching(const std::string& name) {
  request(supervisor_, runtime::default_timeout, runtime::stop_child_atom_v,
          edge_names::vnf_monitor(settings_.node, name))
      .then([](caf::unit_t) {}, [](const caf::error&) {});
}

void vnf_host::run_inside(const model::state_request& order, reply_promise promise) {
  calls_.run(order, [this, name = order.instance, promise](driver_answer& answer) mutable {
    if (answer.failure.empty() && answer.output.size() > max_state_bytes)
      answer.failure = "more than " + std::to_string(max_state_bytes) + " bytes of state";
    promise.deliver(answer.failure.empty()
                        ? reply_message({std::nullopt, {}, std::move(answer.output), settings_.tags->of(name)})
                        : reply_message({std::nullopt, answer.failure}));
  });
}

void vnf_host::terminate(const model::terminate_request& order, reply_promise promise) {
  const auto& name = order.instance;
  const auto known = hosted_.find(name);
  if (known != hosted_.end() && known->second.instance.generation > order.generation)
    return tell(promise, {known->second.instance, {}});
  if (known != hosted_.end() && !known->second.running) {
    if (!order.is_made_anew)
      call_off(name, "it is to end");
    return tell(promise, {std::nullopt, name + " is being started"});
  }
  late_failures_.erase(name);
  if (!order.when_quiet || known == hosted_.end() || ending_.contains(name))
    return end(name, std::move(promise), !order.is_made_anew);
  const auto [at, is_new] = leaving_.try_emplace(name);
  auto& its = at->second;
  if (!is_new)
    its.promise.deliver(reply_message({std::nullopt, "superseded by a newer request to stop the instance"}));
  its.promise = std::move(promise);
  its.for_good = !order.is_made_anew;
  if (!is_new)
    return;
  stop_watching(name); // its checks are packets, too
  its.passed = passed(known->second);
  its.quiet_since = clock().now();
  look_later();
}

std::uint64_t vnf_host::passed(const hosted_instance& entry) const {
  std::uint64_t packets = 0;
  for (const auto arm : {entry.in.id, entry.out.id})
    packets += counters_.ports[arm].tx_packets.value() + counters_.ports[arm].rx_packets.value();
  return packets;
}

void vnf_host::look_later() {
  // Most functions answer their first checks.
  const bool is_answer_due = std::ranges::any_of(
      warming_, [this](const auto& each) { return clock().now() - each.second.since < 2 * look_pause; });
  if (!std::exchange(will_look_, true))
    delayed_send(this, is_answer_due ? look_pause / 5 : look_pause, runtime::tick_atom_v);
}

void vnf_host::look() {
  will_look_ = false;
  for (const auto& [name, its] : std::exchange(opening_, {}))
    tell_agent(name, its.serves, its.promise, its.attempts);
  // Again and again, as the driver may not have begun yet.
  for (const auto& [name, attempt] : std::map{starting_})
    if (!attempt.called_off.empty()) {
      look_later();
      calls_.call_off_start(name);
    }
  look_at_restoring();
  look_at_warming();
  look_at_leaving();
  for (const auto& name : std::exchange(unopened_, {}))
    open_again(name);
  for (const auto& [name, entry] : hosted_)
    if (entry.is_on_trial && (entry.running || warming_.contains(name))) {
      look_later();
      if (judged_.try_emplace(name, true).second)
        judge(name);
    }
}

void vnf_host::judge(const std::string& name) {
  store_.execute({store::get_op{store::table::instances, model::keys::instance(name)}}, [this, name](const auto& done) {
    const bool counts = judged_.extract(name).mapped();
    const auto known = hosted_.find(name);
    if (!done || !counts || known == hosted_.end() || ending_.contains(name) || leaving_.contains(name))
      return;
    auto& entry = known->second;
    const auto& found = done->front().found;
    const auto row = found ? model::decode<model::vnf_instance>(found->value) : std::nullopt;
    if (row && row->node == settings_.node && row->generation == entry.instance.generation) {
      entry.is_on_trial = false;
      if (entry.running)
        watch_instance(entry);
    } else if (!found || (row && !is_looked_after(entry.instance, *row))) {
      spdlog::info("stopping instance {}: the store no longer places it on this node", name);
      entry.running ? end(name, {}) : call_off(name, "its move is off");
    } else if (entry.running && !driver_->alive(name)) {
      spdlog::warn("instance {} died while moving to this node; the next attempt of the move starts it again", name);
      end(name, {});
    }
  });
}

std::optional<std::string> vnf_host::verdict_on(const std::string& name, const warm_up& its) const {
  /// For one whose commands took all its time, or that had to wait for its turn.
  constexpr std::chrono::seconds least_time{1};
  const auto& entry = hosted_.at(name);
  const auto& attempt = starting_.at(name);
  const auto now = clock().now();
  if (!attempt.called_off.empty())
    return attempt.called_off;
  if (!driver_->alive(name))
    return with_last_output("it ended before it was healthy", *driver_, name);
  if (entry.health.protocol == 0 ? now - its.since >= unchecked_warm_up
                                 : counters_.checks[entry.in.id].answered.value() > its.checked_before)
    return "";
  if (now - attempt.began < attempt.timeout || now - its.since < least_time)
    return std::nullopt;
  return with_last_output("no health check came through it within " + std::to_string(attempt.timeout.count() / 1000) +
                              " s ('startup_timeout')",
                          *driver_, name);
}

void vnf_host::look_at_warming() {
  for (auto next = warming_.begin(); next != warming_.end();) {
    const auto at = next++;
    if (const auto problem = verdict_on(at->first, at->second)) {
      const auto over = warming_.extract(at);
      const auto& [name, its] = std::tie(over.key(), over.mapped());
      if (!problem->empty())
        fail(name, *problem, its.promise, /*is_its_fault=*/true);
      else if (its.serves)
        declare_running(name, its.promise);
      else {
        starting_.erase(name);
        tell_agent(name, true, its.promise);
      }
      continue;
    }
    const auto& entry = hosted_.at(at->first);
    const auto sequence = static_cast<std::uint32_t>(counters_.checks[entry.in.id].sent.value() + 1);
    if (const auto agent = directory_->find(edge_names::switch_agent(settings_.node));
        agent && entry.health.protocol != 0)
      send(agent, check_of(entry.health, entry.in.id, entry.out.id, sequence));
    look_later();
  }
}

void vnf_host::look_at_leaving() {
  std::vector<std::string> quiet;
  for (auto& [name, its] : leaving_) {
    const auto known = hosted_.find(name);
    const auto now = known == hosted_.end() ? its.passed : passed(known->second);
    if (std::exchange(its.passed, now) != now)
      its.quiet_since = clock().now();
    else if (clock().now() - its.quiet_since >= quiet_time)
      quiet.push_back(name);
  }
  for (const auto& name : quiet) {
    const auto over = leaving_.extract(name);
    end(name, std::move(over.mapped().promise), over.mapped().for_good);
  }
  if (!leaving_.empty())
    look_later();
}

void vnf_host::end(const std::string& name, reply_promise promise, bool for_good) {
  if (auto waiting = leaving_.extract(name))
    waiting.mapped().promise.deliver(
        reply_message({std::nullopt, "the instance was stopped before its traffic had drained"}));
  close_arms(name);
  stop_watching(name);
  const auto under_way = ending_.insert(name);
  auto done = [this, name, under_way, promise](const driver_answer& answer) mutable {
    ending_.erase(under_way);
    if (!answer.failure.empty())
      return tell(promise, {std::nullopt, answer.failure});
    settings_.tags->keep(name, {});
    auto ended = hosted_.extract(name);
    follow_crowding();
    model::vnf_instance instance;
    if (ended)
      instance = ended.mapped().instance;
    instance.name = name;
    tell(promise, {instance, {}});
  };
  calls_.stop(name, std::move(done), for_good);
}

void vnf_host::fail(const std::string& name, std::string why, reply_promise promise, bool is_its_fault) {
  const auto& entry = hosted_.at(name);
  // Nobody would order what a move has left here to go.
  const bool for_good = entry.is_on_trial;
  if (const auto attempt = starting_.extract(name); attempt && !attempt.mapped().called_off.empty()) {
    why = attempt.mapped().called_off;
    is_its_fault = false;
  } else if (attempt && is_its_fault && attempt.mapped().is_asked_again)
    late_failures_[name] = {entry.recipe, why};
  note_error("instance " + name + " could not be started: " + why);
  log_event(event_kind::health, spdlog::level::err, fmt::format("instance {} could not be started: {}", name, why));
  close_arms(name);
  hosted_.erase(name);
  follow_crowding();
  settings_.tags->keep(name, {});
  calls_.stop(name, [](const driver_answer&) {}, for_good);
  tell(promise, {.done = std::nullopt, .failure = why, .has_failed_to_start = is_its_fault});
}

dataplane::port_id vnf_host::free_port(std::size_t offset) const {
  for (auto id = settings_.first_port + offset; id < dataplane::max_ports; ++id)
    if (std::none_of(hosted_.begin(), hosted_.end(),
                     [&](const auto& entry) { return entry.second.in.id == id || entry.second.out.id == id; }))
      return static_cast<dataplane::port_id>(id);
  return dataplane::no_port;
}

void vnf_host::on_exit() {
  calls_.forget_waiting();
  for (const auto& [name, attempt] : starting_) // or the node would wait for it
    driver_->interrupt(name);
  const model::lifecycle_reply gone{std::nullopt, "the node's VNF host actor has stopped"};
  for (auto& [name, its] : std::exchange(restoring_, {}))
    tell(its.promise, gone);
  for (auto& [name, its] : std::exchange(opening_, {}))
    tell(its.promise, gone);
  for (auto& [name, its] : std::exchange(warming_, {}))
    tell(its.promise, gone);
  for (auto& [name, its] : std::exchange(leaving_, {}))
    tell(its.promise, gone);
}

runtime::state_entries vnf_host::state_summary() const {
  runtime::state_entries out;
  for (const auto& [name, entry] : hosted_)
    out.add(name, leaving_.contains(name) ? "leaving"
                  : !entry.running        ? "starting"
                  : entry.is_on_trial     ? "on trial"
                                          : "running");
  return out;
}

} // namespace glocal::actors
