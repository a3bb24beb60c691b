#include "node/daemon/router_actor.hpp"

#include "actors/edge/shared/messages.hpp"
#include "actors/subscribers/lease_book.hpp"
#include "base/cluster_clock.hpp"
#include "base/log.hpp"
#include "runtime/actor/atoms.hpp"

#include <ranges>

namespace glocal::node {

router_actor::router_actor(caf::actor_config& config, std::string node, std::shared_ptr<edge_routers> routers,
                           std::shared_ptr<actors::edge_offers> offers, caf::actor store_client,
                           std::shared_ptr<runtime::directory> directory)
    : runtime::observed_actor{config, "router", name_at(node)}, node_{std::move(node)}, routers_{std::move(routers)},
      offers_{std::move(offers)}, directory_{std::move(directory)}, store_{*this, std::move(store_client)} {}

caf::behavior router_actor::make_behavior() {
  state_.follow_catalogue([this](const actors::catalogue_view&) { follow_nats(); });
  watch_delegations();
  step();
  return caf::message_handler{[this](runtime::tick_atom) { step(); }}
      .or_else(store_.handler())
      .or_else(state_.handler());
}

void router_actor::follow_nats() {
  if (state_.catalogue().stored.head_version == 0) // the store may have lost it
    return;
  const auto nats = actors::nats_among(state_.catalogue().classes);
  for (const auto& router : routers_->all()) {
    std::vector<ip_prefix> pools;
    for (const auto& nat : nats)
      if (nat.tenant == router->plan().tenant)
        pools.append_range(nat.pool.addresses);
    router->set_nat_pools(std::move(pools));
  }
}

void router_actor::watch_delegations() {
  for (const auto& router : routers_->all())
    for (auto& follower : router->followers())
      if (auto* book = follower.delegations())
        books_.push_back(book);
  for (auto* book : books_)
    for (const auto& keys : book->key_prefixes())
      state_.subscribe(actors::topic::prefix(store::table::sets, keys), [book](const store::watch_event& event) {
        book->follow(event, std::chrono::floor<std::chrono::milliseconds>(cluster_clock::now()));
      });
}

/// What fails is due again at the next step.
void router_actor::publish_delegations() {
  for (auto* book : books_) {
    const auto writes = writing_.contains(book) ? store::batch{} : book->due_writes();
    if (writes.empty())
      continue;
    writing_.insert(book);
    store_.execute(writes, [this, book, writes](const store::batch_reply& done) {
      writing_.erase(book);
      if (done)
        book->confirm(writes);
    });
  }
}

void router_actor::note_leases() {
  constexpr std::size_t most_unwritten = 1 << 18;
  // A lease is read up to a step late, and the flows that its client has begun meanwhile are not the former holder's.
  constexpr actors::unix_ms most_late_ms = 200;
  const auto at = actors::unix_now() - most_late_ms;
  for (const auto& router : routers_->all())
    for (auto& follower : router->followers())
      for (const auto& [address, label, lifetime, circuit] : follower.take_leases()) {
        const auto until = lifetime ? at + std::chrono::milliseconds{*lifetime}.count() : 0;
        auto row = actors::seen_lease{router->plan().tenant, to_string(address), label, at, until, circuit}.row();
        if (leases_.size() < most_unwritten || leases_.contains(row.key))
          leases_[row.key] = std::move(row.value);
      }
}

void router_actor::publish_leases() {
  constexpr std::size_t at_once = 256;
  if (leases_.empty() || std::exchange(is_writing_leases_, true))
    return;
  const auto some = leases_ | std::views::take(at_once) | std::ranges::to<std::vector>();
  store::batch writes;
  for (const auto& [key, value] : some)
    writes.emplace_back(store::put_op{store::table::sets, key, value, 0});
  store_.execute(writes, [this, some](const store::batch_reply& done) {
    is_writing_leases_ = false;
    for (const auto& [key, value] : some)
      if (const auto row = leases_.find(key); done && row != leases_.end() && row->second == value)
        leases_.erase(row);
  });
}

void router_actor::step() {
  delayed_send(this, std::chrono::milliseconds{50}, runtime::tick_atom_v);
  routers_->step(*offers_);
  tell_next_hops();
  publish_delegations();
  note_leases();
  publish_leases();
  std::string problem;
  for (const auto& router : routers_->all())
    if (problem.empty())
      problem = router->health().problem;
  if (std::exchange(problem_, problem) != problem && !problem.empty())
    note_error(problem);
}

void router_actor::tell_next_hops() {
  const auto agent = directory_->find(actors::edge_names::switch_agent(node_));
  if (!agent)
    return;
  if (std::exchange(agent_, agent.id()) != agent.id())
    told_.clear();
  for (const auto& router : routers_->all())
    for (const auto& follower : router->followers()) {
      const auto [told, is_new] = told_.try_emplace(follower.port());
      if (std::exchange(told->second, follower.next_hops()) != follower.next_hops() || is_new)
        send(agent, actors::use_next_hops{follower.port(), follower.next_hops()});
    }
}

runtime::state_entries router_actor::state_summary() const {
  std::uint64_t restarts = 0;
  for (const auto& router : routers_->all())
    restarts += router->health().restarts;
  return {{"tenants", routers_->all().size()}, {"daemon_restarts", restarts}, {"problem", problem_}};
}

} // namespace glocal::node
