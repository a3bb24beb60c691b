#include "actors/edge/sessions/session_keeper.hpp"

#include "actors/edge/shared/edge_states.hpp"
#include "actors/edge/shared/messages.hpp"
#include "actors/edge/shared/record_messages.hpp"
#include "runtime/actor/atoms.hpp"
#include "runtime/actor/declared_state.hpp"

#include <caf/send.hpp>

#include <ranges>
#include <utility>

namespace glocal::actors {
namespace {

constexpr std::chrono::milliseconds between_session_looks{100};
/// So soon a store that has lost the lease, and the rows with it, gets them again.
constexpr std::chrono::seconds between_session_renewals{60};
/// The switch agent answers between two bursts of events.
constexpr std::chrono::seconds admission_timeout{1};

} // namespace

session_keeper::session_keeper(caf::actor_config& config, session_keeper_settings settings,
                               std::shared_ptr<const vnf_driver> driver, caf::actor store_client,
                               std::shared_ptr<runtime::directory> directory)
    : runtime::observed_actor{config, session_keeper_state::kind, edge_names::session_keeper(settings.node)},
      settings_{std::move(settings)}, driver_{std::move(driver)}, directory_{std::move(directory)},
      store_client_{std::move(store_client)}, store_{*this, store_client_} {}

void session_keeper::on_exit() {
  instances_.clear();
  if (heartbeats_)
    caf::anon_send_exit(std::exchange(heartbeats_, nullptr), caf::exit_reason::user_shutdown);
}

session_context session_keeper::make_context() {
  return {.settings = settings_,
          .store = store_,
          .counts = counts_,
          .lately_ended = lately_ended_,
          .now = [this] { return clock().now(); },
          .note_error = [this](std::string what) { note_error(std::move(what)); },
          .post =
              [keeper = caf::weak_actor_ptr{ctrl()}](std::function<void()> errand) {
                if (const auto alive = keeper.lock())
                  caf::anon_send(caf::actor_cast<caf::actor>(alive), session_errand{std::move(errand)});
              },
          .look_soon = [this] { look_soon(); },
          .look_later = [this] { look_later(); },
          .grant_lease = [this] { keep_lease(true); },
          .tell_edge =
              [this](const std::string& edge, const model::bypass_news& news) {
                if (settings_.transport.out)
                  runtime::cast(this, settings_.transport, {edge, edge_names::switch_agent(edge)},
                                runtime::make_message(bypass_kind::news, model::encode(news)));
              },
          .keep_beating =
              [this](std::shared_ptr<nat_heart> heart) {
                if (!heartbeats_)
                  heartbeats_ = spawn<nat_heartbeats, caf::linked>(actor_name() + "/heartbeats", store_client_);
                send(heartbeats_, keep_beating{std::move(heart)});
              }};
}

template <class Message>
void session_keeper::tell(const std::string& actor, Message message) {
  if (const auto found = directory_->find(actor))
    send(found, std::move(message));
}

caf::behavior session_keeper::make_behavior() {
  state_.follow_catalogue([this](const catalogue_view&) { look_soon(); });
  state_.on_mode([this] { look_soon(); });
  tell(edge_names::vnf_host(settings_.node), session_keeper_started{});
  return caf::message_handler{
      [this](const keep_sessions& order) { keep(order.instance); },
      [](const session_errand& errand) { errand.run(); },
      [this](const edges_unreachable& news) { unreachable_ = news.edges; },
      [this](runtime::wire_cast_atom, const std::string& edge, const runtime::wire_message& message) {
        take_request(edge, message);
      },
      [this](const packets_forwarded& news) { take(news); },
      [this](const lease_regained&) { keep_lease(false); },
      [this](runtime::wake_atom) {
        looks_soon_ = false;
        look();
      },
      [this](runtime::tick_atom) {
        looks_later_ = false;
        look();
      },
      [this](const addresses_ended& news) { take(news); },
      [this](const dataplane::end_flows& order) {
        for (auto& [name, its] : instances_)
          its.holder->writer().forget_ended(*order.which);
        look_soon();
      },
      [this](runtime::sweep_atom) {
        delayed_send(this, between_session_renewals, runtime::sweep_atom_v);
        keep_lease(false);
        for (auto& its : instances_ | std::views::values)
          its.holder->granter().sweep();
      },
  }
      .or_else(state_.handler())
      .or_else(store_.handler());
}

void session_keeper::keep(const model::vnf_instance& instance) {
  const auto& name = instance.name;
  auto table = driver_->sessions_of(name);
  if (!table) // it has ended meanwhile
    return;
  auto& its = instances_[name];
  if (its.holder && its.holder->owner().table == table) {
    if (its.holder->is_restored())
      tell(edge_names::vnf_host(settings_.node), sessions_restored{name});
    return;
  }
  if (const auto former = std::exchange(its.nat, {}))
    former->resign();
  its.holder =
      std::make_unique<session_holder>(context_, session_owner{instance, std::move(table)}, listener_for(name));
  if (its.paths == 0) {
    its.paths = state_.subscribe(topic::paths_across(name),
                                 [this, name](const state_event& event) { follow_path(name, event); });
    its.row = state_.subscribe(topic::instance(name), [this, &its](const state_event& event) {
      its.has_row |= event.what == store::watch_event::kind::live;
      if (event.is_change())
        its.instance = event.copy<model::vnf_instance>();
      look_soon();
    });
  }
  if (!std::exchange(renews_, true))
    send(this, runtime::sweep_atom_v);
  look_soon();
}

session_holder::listener session_keeper::listener_for(const std::string& instance) {
  const auto admit = [this, instance](const std::set<model::path_id>& paths, const std::function<void()>& done) {
    const auto agent = directory_->find(edge_names::switch_agent(settings_.node));
    if (!agent) // sessions that need a tag are lost then
      return done();
    request(agent, admission_timeout, admit_paths{instance, paths})
        .then([done] { done(); }, [done](const caf::error&) { done(); });
  };
  const auto restored = [this, instance] {
    for (const auto& [tenant, which] : lately_ended_) // a function that has outlived its edge's process has missed them
      forget(instances_.at(instance), tenant, which, true);
    tell(edge_names::vnf_host(settings_.node), sessions_restored{instance});
  };
  return {restored, [this, instance] { tell(edge_names::path_keeper(settings_.node), sessions_stored{instance}); },
          admit};
}

void session_keeper::take(const addresses_ended& news) {
  if (const auto now = clock().now(); now >= next_pruning_) {
    next_pruning_ = now + model::flow_ending::lifetime;
    for (auto& each : lately_ended_ | std::views::values)
      each.keep_since(now - model::flow_ending::lifetime);
  }
  for (const auto& [tenant, which] : news.by_tenant) {
    lately_ended_[tenant].add(which);
    for (auto& its : instances_ | std::views::values)
      forget(its, tenant, which, news.includes_tcp);
  }
  look_soon();
}

/// Conntrack knows no tenants. A function that also serves another one forgets only the sessions whose flows' rows have
/// gone (session_writer::forget_ended).
void session_keeper::forget(held_instance& its, model::tenant_id tenant, const ended_addresses& which,
                            bool includes_tcp) {
  const auto& owner = its.holder->owner();
  const bool is_for_tenant =
      its.nat ? its.nat->vnf_class().tenant == tenant
              : std::ranges::all_of(owner.paths | std::views::values, [&](auto each) { return each == tenant; });
  if (!is_for_tenant || which.empty() || (owner.table->nat() != nullptr && !its.nat))
    return;
  owner.table->forget(which, includes_tcp);
  if (its.nat)
    its.nat->expect_other_holders(which);
}

void session_keeper::follow_path(const std::string& instance, const state_event& event) {
  instances_.at(instance).has_paths |= event.what == store::watch_event::kind::live;
  look_soon();
  const auto id = model::keys::parse_path(event.entry.key);
  if (!id || !event.is_change())
    return;
  if (const auto* path = event.now<model::service_path>();
      path != nullptr && std::ranges::contains(path->names(), instance))
    paths_[instance].insert_or_assign(*id, versioned_path{*path, event.entry.version, ++path_arrivals_});
  else
    paths_[instance].erase(*id);
}

void session_keeper::look() {
  for (auto& [name, its] : instances_) {
    const auto& classes = state_.catalogue().classes;
    const auto vnf_class = classes.find(its.holder->owner().instance.vnf_class);
    holder_view view{.row = its.instance ? &*its.instance : nullptr,
                     .vnf_class = vnf_class != classes.end() ? &vnf_class->second : nullptr,
                     .is_current = its.has_paths && its.has_row && state_.mode().is_current};
    for (const auto& [id, known] : paths_[name])
      view.paths.emplace_hint(view.paths.end(), id, &known);
    look_at_nat(its, view);
    its.holder->look(view);
  }
  std::erase_if(instances_, [this](const auto& each) {
    if (!each.second.holder->is_over())
      return false;
    state_.unsubscribe(each.second.paths);
    state_.unsubscribe(each.second.row);
    paths_.erase(each.first);
    return true;
  });
}

void session_keeper::look_at_nat(held_instance& its, holder_view& view) {
  const auto& owner = its.holder->owner();
  if (owner.table->nat() == nullptr)
    return;
  if (its.holder->is_closed()) {
    if (const auto former = std::exchange(its.nat, {}))
      former->resign();
    return;
  }
  if (const auto nat = !its.nat && view.vnf_class != nullptr ? as_nat(*view.vnf_class) : std::nullopt) {
    const auto record = [this, name = owner.instance.name, tenant = nat->tenant](std::vector<block_event> events) {
      tell(edge_names::flow_exporter(settings_.node), blocks_recorded{name, tenant, std::move(events)});
    };
    its.nat = std::make_unique<nat_holder>(context_, state_, *its.holder, *nat, record);
  }
  if (its.nat) {
    its.nat->look(view, unreachable_);
    view.awaits_pool = !its.nat->has_pool();
  }
}

void session_keeper::take_request(const std::string& edge, const runtime::wire_message& message) {
  const auto request =
      message.kind == bypass_kind::request ? model::decode<model::bypass_request>(message.text()) : std::nullopt;
  if (!request)
    return note_error("edge " + edge + " has sent a request for bypass that can't be read");
  const auto its = instances_.find(request->instance);
  if (its == instances_.end())
    return context_.tell_edge(edge, {request->instance, request->lease});
  its->second.holder->granter().take(edge, *request);
  its->second.holder->granter().flush();
}

void session_keeper::take(const packets_forwarded& news) {
  for (const auto& [instance, path, tuple, is_changed] : news.items)
    if (const auto its = instances_.find(instance); its != instances_.end())
      its->second.holder->granter().note_forwarded(path, tuple, is_changed);
  for (auto& its : instances_ | std::views::values)
    its.holder->granter().flush();
}

/// Behind what is in the mailbox already: a snapshot's many events make one look.
void session_keeper::look_soon() {
  if (!std::exchange(looks_soon_, true))
    send(this, runtime::wake_atom_v);
}

void session_keeper::look_later() {
  if (!std::exchange(looks_later_, true))
    delayed_send(this, between_session_looks, runtime::tick_atom_v);
}

/// @param is_lost a write has not found it.
void session_keeper::keep_lease(bool is_lost) {
  if (lease_ == lease::asked || !renews_)
    return;
  if (lease_ == lease::held && !is_lost)
    return store_.renew_lease(settings_.lease, [this](const expected<void, store::store_error>& renewed) {
      if (!renewed && renewed.error() == store::store_error::no_such_lease)
        keep_lease(true);
    });
  lease_ = lease::asked;
  store_.grant_lease(settings_.lease, settings_.lease_ttl, [this](const expected<void, store::store_error>& granted) {
    lease_ = granted ? lease::held : lease::none;
    if (!granted)
      return;
    for (auto& its : instances_ | std::views::values) {
      its.holder->writer().rows().put_all_again();
      if (its.nat)
        its.nat->put_all_again();
    }
    look_soon();
  });
}

runtime::state_entries session_keeper::state_summary() const {
  std::size_t sessions = 0, waiting = 0, reserved = 0, grants = 0;
  runtime::state_counts groups, served;
  // Every edge says which NATs are needed, so that one without any instance is missed too.
  const auto& catalogue = state_.catalogue();
  for (const auto& nat : nats_among(catalogue.classes))
    if (std::ranges::any_of(catalogue.services | std::views::values, [&](const model::service& each) {
          return !each.matches.empty() && std::ranges::contains(each.chain, nat.name);
        }))
      groups[nat.name] = nat.pool.groups;
  for (const auto& its : instances_ | std::views::values) {
    for (const auto count : its.holder->writer().paths() | std::views::values)
      sessions += count;
    waiting += its.holder->writer().waiting();
    reserved += its.holder->reservations();
    grants += its.holder->granter().grants();
    if (its.nat) {
      groups[its.nat->vnf_class().name] = its.nat->vnf_class().pool.groups;
      served[its.nat->vnf_class().name] += its.nat->groups_served();
    }
  }
  return runtime::entries_of(session_keeper_state{.instances = instances_.size(),
                                                  .sessions = sessions,
                                                  .waiting = waiting,
                                                  .reserved = reserved,
                                                  .bypass_grants = grants,
                                                  .nats = {.nat_groups = groups, .nat_groups_served = served},
                                                  .restored = counts_.restored,
                                                  .lost = counts_.lost,
                                                  .store_failures = counts_.store_failures});
}

} // namespace glocal::actors
