#include "actors/edge/steering/path_keeper.hpp"

#include "actors/edge/shared/edge_states.hpp"
#include "actors/edge/shared/session_messages.hpp"
#include "actors/edge/vnf/vnf_host.hpp"
#include "actors/model/catalogue_keys.hpp"
#include "actors/model/chain_text.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "actors/model/reload_notice.hpp"
#include "base/events.hpp"
#include "base/log.hpp"
#include "runtime/actor/atoms.hpp"
#include "runtime/actor/declared_state.hpp"
#include "runtime/actor/errors.hpp"
#include "store/api/batches.hpp"

#include <algorithm>
#include <charconv>
#include <functional>
#include <ranges>
#include <utility>

namespace glocal::actors {

using store::watch_event;

namespace {

/// Pause before what the store did not take is tried again.
constexpr std::chrono::milliseconds retry_pause{100};
/// When instances at two edges fail together, each edge gives its paths to the other's until the next digest. As fast
/// as the store lets them, that keeps all switches sweeping their flows; a few tries find a third instance.
constexpr int most_changes_of_a_path = 3;
constexpr std::chrono::milliseconds changes_period{500};
/// Long enough for the store to keep two waves in order. Each is twice as large, so 65,536 paths take 0.16 s.
constexpr std::chrono::milliseconds between_waves{10};
/// The switch agent answers between two bursts of events.
constexpr std::chrono::milliseconds agent_timeout{1000};
/// A monitor has spoken by then, or a MANO has had the instance made again, as a rule.
constexpr std::chrono::seconds missing_after{1};
/// As often as digests change.
constexpr std::chrono::seconds sweep_period{1};
/// Rates of shorter ones say little.
constexpr std::chrono::milliseconds least_span{800};

void note_steering(const model::service_path& path, std::size_t other_paths, bool is_for_balance) {
  auto instances = path.instances;
  for (const auto& each : path.handovers)
    instances[each.position] = each.heir;
  const auto chain = model::chain_text(instances);
  process_events().add(
      event_kind::steering, false,
      fmt::format("re-steered path {} of service {} to {}{}{}", model::keys::path(path.id), path.service, chain,
                  other_paths == 0 ? "" : fmt::format(", and {} more path{}", other_paths, other_paths == 1 ? "" : "s"),
                  is_for_balance ? ", to balance the load" : ""));
}

} // namespace

path_keeper::path_keeper(caf::actor_config& config, path_keeper_settings settings, const dataplane::counters& counters,
                         caf::actor store_client, std::shared_ptr<runtime::directory> directory)
    : runtime::observed_actor{config, path_keeper_state::kind, edge_names::path_keeper(settings.node)},
      settings_{std::move(settings)}, counters_{counters}, directory_{std::move(directory)},
      store_{*this, std::move(store_client)}, steering_{settings_.seed}, requests_{settings_.node} {}

caf::behavior path_keeper::make_behavior() {
  subscribe();
  delayed_send(this, sweep_period, runtime::sweep_atom_v);
  const auto monitors = edge_names::vnf_monitor(settings_.node, "");
  for (const auto& [name, actor] : directory_->entries())
    if (name.starts_with(monitors))
      send(actor, keeper_started{});
  return caf::message_handler{
      [this](const instance_turned& news) {
        steering_.turned(news.instance, news.healthy);
        apply(steering_.repairs(), repaired_);
      },
      [this](const sessions_stored& news) {
        steering_.note_stored(news.instance);
        mark_stale();
      },
      [this](const edges_unreachable& news) {
        unreachable_ = news.edges;
        stand_in();
      },
      [this](const tags_exhausted& news) {
        if (auto change = steering_.give_up(news.path, news.instance, news.tags))
          apply({std::move(*change)}, given_up_);
      },
      [this](runtime::tick_atom) {
        stale_ = false;
        apply(steering_.repairs(), repaired_);
      },
      [this](caf::update_atom) { send_wave(); },
      [this](changes_due) {
        const auto has_waited = [](const auto& each) { return each.second > most_changes_of_a_path; };
        if (std::ranges::any_of(std::exchange(changed_lately_, {}), has_waited))
          apply(steering_.repairs(), repaired_);
      },
      [this](runtime::wire_request_atom, const std::string&, const runtime::wire_message& message) {
        return on_request(message);
      },
      [this](caf::leave_atom) { announce_reload(); },
      [this](which_instances) { look_for_missing(); },
      [this](runtime::sweep_atom) { sweep(); },
  }
      .or_else(state_.handler())
      .or_else(store_.handler());
}

void path_keeper::subscribe() {
  steering_.ask_before_repairs([this](const std::string& vnf_class) { return needs_.knows(vnf_class); });
  state_.follow_catalogue([this](const catalogue_view& before) { follow_catalogue(before); });
  state_.subscribe(topic::prefix(store::table::catalogue, std::string{model::keys::all_wanted}),
                   [this](const state_event& event) { follow_wanted(event); });
  state_.subscribe(topic::held(store::table::instances), [this](const state_event& event) { follow_instance(event); });
  state_.hold(topic::instances_at(settings_.node));
  state_.subscribe(topic::held(store::table::paths), [this](const state_event& event) { follow_path(event); });
  state_.subscribe(topic::prefix(store::table::placement, std::string{model::reload_notice::all}),
                   [this](const state_event& event) { follow_reload(event); });
}

void path_keeper::follow_instance(const state_event& event) {
  if (!event.is_change())
    return;
  const auto* instance = event.now<model::vnf_instance>();
  const bool is_own = instance != nullptr && instance->node == settings_.node;
  if (is_own)
    look_for_missing_later();
  needs_.follow_instance(event.entry.key, is_own ? instance : nullptr);
  if (instance == nullptr && !state_.mode().is_whole)
    steering_.drop(event.entry.key);
  else
    steering_.update(event.entry.key, event.copy<model::vnf_instance>());
  mark_stale(); // one that takes no more flows gives away its paths
}

void path_keeper::announce_reload() {
  announcing_ = make_response_promise();
  // Watchers are not told of a row that stays the same.
  const auto now = std::to_string(clock().now().time_since_epoch().count());
  store_.put(store::table::placement, model::reload_notice::key(settings_.node), now, 0,
             [this](const expected<store::op_result, store::store_error>& done) {
               if (!(done && done->ok()) && announcing_.pending())
                 announcing_.deliver(false);
             });
}

/// The rows of the snapshot are of reloads that are over.
void path_keeper::follow_reload(const state_event& event) {
  reloads_live_ |= event.what == watch_event::kind::live;
  if (!reloads_live_ || event.what != watch_event::kind::put)
    return;
  const auto edge = event.entry.key.substr(model::reload_notice::all.size());
  reloading_.announced(edge, clock().now());
  // Not at the write's answer: this node may be the store node that has yet to tell the watchers.
  if (edge == settings_.node && announcing_.pending())
    announcing_.deliver(true);
}

void path_keeper::follow_catalogue(const catalogue_view& before) {
  for_each_change(before.classes, state_.catalogue().classes, std::bind_front(&path_keeper::follow_class, this));
  for_each_change(
      before.services, state_.catalogue().services,
      [this](const std::string& name, std::optional<model::service> now) { steering_.update(name, std::move(now)); });
}

void path_keeper::follow_wanted(const state_event& event) {
  if (!event.is_change())
    return;
  std::uint32_t instances = 0;
  const auto& text = event.entry.value;
  std::from_chars(text.data(), text.data() + text.size(), instances);
  requests_.asked(event.entry.key.substr(model::keys::all_wanted.size()), instances,
                  event.what == watch_event::kind::put ? event.entry.version : 0);
}

void path_keeper::follow_class(const std::string& name, std::optional<model::vnf_class> vnf_class) {
  requests_.update(name, vnf_class);
  steering_.update(name, std::move(vnf_class));
}

void path_keeper::follow_path(const state_event& event) {
  paths_live_ |= event.what == watch_event::kind::live;
  const auto id = model::keys::parse_path(event.entry.key);
  if (!id || !event.is_change())
    return;
  auto path = event.copy<model::service_path>();
  if (path && steering_.is_amiss(*path))
    mark_stale();
  steering_.update(*id, std::move(path), event.at);
}

void path_keeper::follow_digest(const std::string& vnf_class, const state_event& event) {
  if (event.what == watch_event::kind::live) // a repair may have waited for it
    mark_stale();
  const auto digest = digests_.read(vnf_class, event);
  if (!digest)
    return;
  if (steering_.update(*digest))
    mark_stale();
  requests_.update(*digest);
  measure_paths();
  apply(steering_.balance(vnf_class, [this](model::path_id id) { return load_of(id); }), balanced_);
}

void path_keeper::mark_stale() {
  if (!std::exchange(stale_, true))
    send(this, runtime::tick_atom_v);
}

/// Paths come into use while their edge is away, classes get other rules, and a repair may have met a change that was
/// under way.
void path_keeper::sweep() {
  delayed_send(this, sweep_period, runtime::sweep_atom_v);
  steering_.age_handovers();
  for (const auto& [id, change] : changing_)
    if (!overdue_.insert(id).second && !provisional_.contains(id))
      use_provisionally(change);
  std::vector<path_steering::change> unwritten;
  unwritten.reserve(provisional_.size());
  for (const auto& [id, change] : provisional_)
    unwritten.push_back(change);
  apply(std::move(unwritten), repaired_);
  unreachable_.empty() ? mark_stale() : stand_in();
  ask_for_instances();
  if (const auto agent = directory_->find(edge_names::switch_agent(settings_.node)))
    request(agent, agent_timeout, which_services{})
        .then([this](const services_in_use& used) { needs_.use(used.names); }, [](const caf::error&) {});
}

void path_keeper::stand_in() {
  const auto agent = directory_->find(edge_names::switch_agent(settings_.node));
  if (unreachable_.empty() || !agent)
    return steering_.unreachable(unreachable_, {}, reloading_.among(unreachable_, clock().now()));
  request(agent, agent_timeout, which_paths{})
      .then(
          [this](paths_in_use& used) {
            steering_.unreachable(unreachable_, std::move(used.paths), reloading_.among(unreachable_, clock().now()));
            apply(steering_.repairs(), repaired_);
          },
          [this](const caf::error& error) {
            note_error("cannot ask the switch agent which paths are in use: " + runtime::describe(error));
          });
}

void path_keeper::look_for_missing_later() {
  if (!std::exchange(looks_for_missing_, true))
    delayed_send(this, missing_after, which_instances{});
}

void path_keeper::look_for_missing() {
  looks_for_missing_ = false;
  if (steering_.unheard_of(settings_.node).empty())
    return;
  look_for_missing_later();
  if (const auto host = directory_->find(edge_names::vnf_host(settings_.node)))
    request(host, missing_after, which_instances{})
        .then(
            [this](const instances_here& there) {
              for (const auto& instance : steering_.unheard_of(settings_.node))
                if (!there.names.contains(instance.name)) {
                  steering_.turned(instance, false);
                  mark_stale();
                }
            },
            [](const caf::error&) {});
}

/// Whoever is first: the others come to the same number, and lose.
void path_keeper::ask_for_instances() {
  for (const auto& [vnf_class, instances, version] : requests_.due(clock().now(), settings_.scaling)) {
    log_event(event_kind::scaling, spdlog::level::info,
              fmt::format("requesting that class {} be scaled to {} instances", vnf_class, instances));
    store_.compare_and_set(store::table::catalogue, model::keys::wanted(vnf_class), std::to_string(instances), version,
                           0, [this, name = vnf_class](const expected<store::op_result, store::store_error>& done) {
                             if (!done)
                               note_error("cannot write the scaling request for class " + name +
                                          " to the store: " + std::string{store::name(done.error())});
                           });
  }
}

caf::result<runtime::wire_message> path_keeper::on_request(const runtime::wire_message& message) {
  if (message.kind == mano_kind::provisional_path) {
    const auto path = model::decode<model::service_path>(message.text());
    if (!path)
      return runtime::transport_errc::malformed;
    tell_agent(*path);
    return runtime::make_message(mano_kind::provisional_path, std::string_view{});
  }
  auto asked = message.kind == mano_kind::instances_in_use ? model::decode<model::instances_in_use>(message.text())
                                                           : std::nullopt;
  if (!asked)
    return runtime::transport_errc::malformed;
  std::erase_if(asked->instances, [this](const auto& name) { return !may_have_flows_across(name); });
  return runtime::make_message(mano_kind::instances_in_use, std::string_view{model::encode(*asked)});
}

/// Of a path that is counted with others nothing is known, and it is taken for one without.
bool path_keeper::may_have_flows_across(const std::string& instance) const {
  return !paths_live_ || counters_.flows_waiting_on_paths.value() > 0 ||
         std::ranges::any_of(steering_.crossings().of(instance), [this](model::path_id id) {
           const auto account = settings_.accounts->find(id);
           return account && counters_.paths[*account].flows_now.value() > 0;
         });
}

/// Each class has a digest a second; all of them are decided by the same rates.
void path_keeper::measure_paths() {
  const auto now = clock().now();
  const std::chrono::duration<double> span = now - measured_;
  if (span < least_span)
    return;
  measured_ = now;
  for (std::size_t i = 0; i < packets_.size(); ++i) {
    const auto& counted = counters_.paths[i];
    const auto packets = counted.packets[0].value() + counted.packets[1].value() + counted.passing.value();
    rates_[i] = static_cast<double>(packets - std::exchange(packets_[i], packets)) / span.count();
  }
}

double path_keeper::rate_of(model::path_id id) const {
  const auto account = settings_.accounts->find(id);
  return account ? rates_[*account] : 0;
}

double path_keeper::load_of(model::path_id id) const {
  const auto account = settings_.accounts->find(id);
  return account ? path_steering::load_of(
                       std::max(0.0, static_cast<double>(counters_.paths[*account].flows_here.value()) -
                                         static_cast<double>(counters_.paths[*account].idle_here.value())),
                       rates_[*account])
                 : 0;
}

void path_keeper::apply(std::vector<path_steering::change> changes, std::uint64_t& counted) {
  if (changed_lately_.empty() && !changes.empty())
    delayed_send(this, changes_period, changes_due{});
  std::erase_if(changes, [this](const auto& change) {
    const auto id = change.path.id;
    return changing_.contains(id) || ++changed_lately_[id] > most_changes_of_a_path ||
           !changing_.try_emplace(id, change).second;
  });
  if (&counted == &repaired_) {
    const auto with_heir =
        std::ranges::stable_partition(changes, [](const auto& each) { return each.path.handovers.empty(); });
    const bool is_wave_due = !handing_over_.empty();
    handing_over_.append_range(with_heir | std::views::as_rvalue);
    changes.erase(with_heir.begin(), with_heir.end());
    if (!is_wave_due)
      send_wave();
  }
  write(std::move(changes), counted);
}

void path_keeper::send_wave() {
  std::ranges::stable_sort(handing_over_, {}, [this](const auto& each) { return rate_of(each.path.id); });
  std::vector<path_steering::change> changes;
  for (; !handing_over_.empty() && changes.size() < wave_; handing_over_.pop_back())
    changes.push_back(std::move(handing_over_.back()));
  write(std::move(changes), repaired_);
  wave_ = handing_over_.empty() ? 1 : 2 * wave_;
  if (!handing_over_.empty())
    delayed_send(this, between_waves, caf::update_atom_v);
}

void path_keeper::write(std::vector<path_steering::change> changes, std::uint64_t& counted) {
  const auto operation_of = [](const path_steering::change& change) {
    return store::compare_and_set_op{store::table::paths, model::keys::path(change.path.id), model::encode(change.path),
                                     change.expected};
  };
  store::send_in_batches(std::move(changes), operation_of, [this, &counted](auto operations, auto some) {
    store_.execute(std::move(operations), [this, &counted, some = std::move(some)](
                                              const expected<std::vector<store::op_result>, store::store_error>& done) {
      for (const auto& change : some) {
        changing_.erase(change.path.id);
        overdue_.erase(change.path.id);
      }
      if (!done || done->size() != some.size()) {
        for (const auto& change : some)
          use_provisionally(change);
        ++failures_;
        note_error("cannot write path changes to the store, will retry: " +
                   std::string{done ? "incomplete reply" : store::name(done.error())});
        if (!std::exchange(stale_, true))
          delayed_send(this, retry_pause, runtime::tick_atom_v);
        return;
      }
      std::vector<const model::service_path*> changed;
      for (std::size_t i = 0; i < some.size(); ++i) {
        if ((*done)[i].ok())
          changed.push_back(&some[i].path);
        settle(some[i], (*done)[i]);
      }
      counted += changed.size();
      if (!changed.empty())
        note_steering(*changed.front(), changed.size() - 1, &counted == &balanced_);
    });
  });
}

void path_keeper::use_provisionally(const path_steering::change& wanted) {
  if (!steering_.may_be_provisional(wanted))
    return;
  provisional_[wanted.path.id] = wanted;
  steering_.update(wanted.path.id, wanted.path, wanted.expected);
  tell_agent(wanted.path);
  for (const auto& edge : steering_.edges_of(wanted.path))
    if (edge != settings_.node && settings_.transport.out)
      runtime::request(this, settings_.transport, {edge, edge_names::path_keeper(edge)},
                       runtime::make_message(mano_kind::provisional_path, model::encode(wanted.path)), agent_timeout)
          .then([](runtime::wire_message&) {},
                [this, edge](const caf::error& error) {
                  note_error("cannot tell edge " + edge + " of a repaired path: " + runtime::describe(error));
                });
}

void path_keeper::tell_agent(const model::service_path& path) {
  if (const auto agent = directory_->find(edge_names::switch_agent(settings_.node)))
    send(agent, program_flows{.paths = {path}, .installs = {}, .refusals = {}, .disowned = {}, .replaces_paths = true});
}

/// The winner is the truth, also before the watch tells it.
void path_keeper::settle(const path_steering::change& wanted, const store::op_result& result) {
  if (const auto used = provisional_.find(wanted.path.id);
      used != provisional_.end() && used->second.expected == wanted.expected) {
    // A later repair has taken the place of the one that was written.
    if (result.ok() && result.found && used->second.path != wanted.path)
      used->second.expected = result.found->version;
    else
      provisional_.erase(used);
  }
  if (!result.ok())
    ++adopted_;
  if (!result.found || !steering_.has_path(wanted.path.id)) // the edge may have dropped it meanwhile
    return;
  steering_.update(wanted.path.id, model::decode<model::service_path>(result.found->value), result.found->version);
  if (!result.ok())
    mark_stale();
}

runtime::state_entries path_keeper::state_summary() const {
  return runtime::entries_of(path_keeper_state{.paths = steering_.paths(),
                                               .changing = changing_.size(),
                                               .repaired = repaired_,
                                               .balanced = balanced_,
                                               .adopted = adopted_,
                                               .failures = failures_,
                                               .given_up = given_up_,
                                               .malformed_digests = digests_.malformed(),
                                               .reloading_edges = reloading_.awaited(clock().now())});
}

} // namespace glocal::actors
