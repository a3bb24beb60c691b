#include "node/daemon/accounting_follower.hpp"

#include "actors/radius/radius_states.hpp"
#include "base/cluster_clock.hpp"
#include "node/daemon/ending_watcher.hpp"
#include "runtime/actor/declared_state.hpp"
#include "runtime/actor/errors.hpp"

#include <ranges>
#include <thread>

namespace glocal::node {
namespace {

namespace accounting = actors::radius;

constexpr std::chrono::milliseconds between_reviews{200};

/// Blocks. @return whether they are in force by then.
bool await_positions(const set_followers& followers, const accounting::awaited_changes& wanted,
                     std::chrono::steady_clock::time_point deadline) {
  const auto left = [&] {
    return std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
  };
  const auto has_all = [&] {
    return std::ranges::all_of(wanted.sets, [states = followers.states()](const auto& each) {
      const auto state = states.find(each.first);
      const auto at = state != states.end() ? state->second.at : std::nullopt;
      return at && at->load == each.second.load && at->offset >= each.second.offset;
    });
  };
  for (; !has_all(); std::this_thread::sleep_for(std::chrono::milliseconds{1}))
    if (left().count() <= 0)
      return false;
  return followers.await_names(left());
}

std::shared_ptr<const dataplane::member_table> table_of_addresses(const std::set<ip_prefix>& addresses) {
  const auto each = [&](const auto& take) {
    dataplane::rule_match match;
    for (const auto& address : addresses) {
      match.source = address;
      take(match, false);
    }
  };
  return dataplane::member_table::make(each).value(); // any addresses fit
}

} // namespace

accounting_follower::accounting_follower(caf::actor_config& config, std::string node,
                                         std::weak_ptr<const set_followers> followers,
                                         std::shared_ptr<actors::edge_sets> sets,
                                         std::shared_ptr<runtime::directory> directory)
    : runtime::observed_actor{config, accounting::follower_state::kind, accounting::follower_name(node)},
      node_{std::move(node)}, followers_{std::move(followers)}, sets_{std::move(sets)},
      directory_{std::move(directory)} {}

caf::behavior accounting_follower::make_behavior() {
  sets_->put_unknown_holders({});
  return {[this](runtime::wire_request_atom, const std::string& from, const runtime::wire_message& asked) {
            return answer(from, asked);
          },
          [this](runtime::tick_atom) {
            is_reviewing_ = false;
            holders_.review(clock().now());
            hold();
          }};
}

caf::result<runtime::wire_message> accounting_follower::answer(const std::string& from,
                                                               const runtime::wire_message& asked) {
  if (const auto news = accounting::news_in(asked)) {
    const auto count = holders_.take(from, *news, clock().now());
    hold();
    return accounting::message_of(accounting::edge_reply{.holders = count});
  }
  auto changes = accounting::changes_in(asked);
  if (!changes)
    return make_error(runtime::transport_errc::malformed);
  auto promise = make_response_promise<runtime::wire_message>();
  awaiting_.run(
      [weak = followers_, wanted = std::move(*changes),
       deadline = std::chrono::steady_clock::now() + accounting::longest_wait_for_edges] {
        const auto followers = weak.lock();
        return followers && await_positions(*followers, wanted, deadline);
      },
      [promise](const expected<bool, actors::set_error>& has) mutable {
        promise.deliver(accounting::message_of(accounting::edge_reply{.has_changes = has.value_or(false)}));
      });
  return promise;
}

void accounting_follower::hold() {
  if (building_.open() == 0) {
    const auto before = std::exchange(held_, holders_.held());
    if (auto fresh = holders_.take_fresh(); held_ != before || !fresh.empty())
      building_.run(
          [all = held_] {
            actors::edge_sets::table_by_tenant out;
            for (const auto& [tenant, addresses] : all)
              out.emplace(tenant, table_of_addresses(addresses));
            return out;
          },
          [this, fresh = std::move(fresh)](expected<actors::edge_sets::table_by_tenant, actors::set_error>& tables) {
            sets_->put_unknown_holders(std::move(tables.value()));
            end_flows_of(fresh);
            hold();
          });
  }
  if (!held_.empty() && !std::exchange(is_reviewing_, true))
    delayed_send(this, between_reviews, runtime::tick_atom_v);
}

/// Also those that the new holder has begun so far, as they have the former's services.
void accounting_follower::end_flows_of(const accounting::new_holders::addresses_by_tenant& addresses) {
  const auto now = std::chrono::ceil<std::chrono::milliseconds>(cluster_clock::now());
  const auto watcher = directory_->find(actors::edge_names::ending_watcher(node_));
  for (const auto& [tenant, all] : addresses) {
    model::flow_ending order{tenant, now};
    for (const auto& each : all)
      order.prefixes.emplace(each, now);
    if (watcher)
      send(watcher, local_ending{std::move(order)});
  }
}

runtime::state_entries accounting_follower::state_summary() const {
  accounting::follower_state out;
  for (const auto& addresses : held_ | std::views::values)
    out.held_addresses += addresses.size();
  return runtime::entries_of(out);
}

} // namespace glocal::node
