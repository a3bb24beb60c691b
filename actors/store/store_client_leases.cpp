// Leases: each slot that an entry with one is in has to know it, so requests go to all nodes.

#include "actors/store/store_client.hpp"

#include <set>
#include <utility>

namespace glocal::actors {

namespace messages = store_messages;
using store::frame_kind;
using store::store_error;

/// A lease request at all nodes, again and again, until each slot's primary has answered. Nobody waits for a node that
/// is silent: its slots go to others meanwhile, and the lease's time runs.
struct store_client::lease_call {
  caf::response_promise promise;
  messages::lease asked;
  store::lease_action action{};
  std::chrono::milliseconds ttl{};
  std::set<store::slot_id> missing;
  /// Nodes whose answer is out, or that are about to be asked again.
  std::size_t open = 0;
  bool ended = false, is_settled = false;
  std::optional<store_error> fault;
  store::timestamp sent, deadline;

  [[nodiscard]] bool renews_by_grant() const noexcept {
    return asked.action == store::lease_action::renew && action == store::lease_action::grant;
  }
};

caf::response_promise store_client::lease(const messages::lease& request) {
  auto promise = make_response_promise();
  const bool grant = request.action == store::lease_action::grant;
  if (request.id == 0 ||
      (grant && (request.ttl < store::limits::shortest_ttl || request.ttl > store::limits::longest_ttl))) {
    promise.deliver(messages::leased{unexpected{store_error::invalid}});
    return promise;
  }
  auto running = std::make_shared<lease_call>();
  running->promise = promise;
  running->asked = request;
  running->sent = now();
  running->deadline = running->sent + request.within;
  running->action = request.action;
  running->ttl = grant ? request.ttl : std::chrono::milliseconds{};
  if (const auto known = leases_.find(request.id); known != leases_.end() && !grant) {
    // Its owner counts on it for so long and no longer; what slots may have kept of it beyond that runs out there.
    if (request.action == store::lease_action::renew && !fresh(request.id)) {
      leases_.erase(known);
      promise.deliver(messages::leased{unexpected{store_error::no_such_lease}});
      return promise;
    }
    // A node that was started since then has to be told what it is.
    if (request.action == store::lease_action::renew) {
      running->action = store::lease_action::grant;
      running->ttl = known->second.ttl;
    }
  }
  for (store::slot_id slot = 0; slot < settings_.ring->slot_count(); ++slot)
    running->missing.insert(slot);
  running->open = lanes_.size();
  for (std::size_t node = 0; node < lanes_.size(); ++node)
    ask_lease(running, node);
  return promise;
}

bool store_client::fresh(store::lease_id lease) const {
  const auto known = leases_.find(lease);
  return known != leases_.end() && known->second.renewed && now() - *known->second.renewed < known->second.ttl;
}

void store_client::ask_lease(const std::shared_ptr<lease_call>& lease, std::size_t node) {
  if (lease->is_settled)
    return;
  // Nodes would grant it anew, and if its owner has ceased to wait, the next renewal would find nothing amiss.
  if (lease->renews_by_grant() && !fresh(lease->asked.id))
    return settle(*lease);
  ask(
      node, frame_kind::lease_request, store::encode(store::lease_request{lease->asked.id, lease->ttl, lease->action}),
      lease->deadline,
      [this, lease, node](const runtime::wire_message& reply) {
        land(*lease, reply);
        go_on(lease, node);
      },
      [this, lease, node](store_error why, bool) {
        lease->fault = why;
        go_on(lease, node);
      });
}

void store_client::land(lease_call& lease, const runtime::wire_message& reply) {
  const auto answered = store::decode_lease_reply(reply.view());
  if (!answered) {
    lease.fault = store_error::invalid;
    return;
  }
  if (!answered->reply && answered->reply.error() == store_error::no_such_lease)
    lease.ended = true;
  else if (!answered->reply)
    lease.fault = answered->reply.error();
  for (const auto slot : answered->slots)
    lease.missing.erase(slot);
}

void store_client::go_on(const std::shared_ptr<lease_call>& lease, std::size_t node) {
  if (lease->is_settled)
    return;
  if (lease->missing.empty() || lease->ended)
    return settle(*lease);
  if (now() + settings_.retry_pause < lease->deadline)
    later([this, lease, node] {
      retries_ += lease->is_settled ? 0 : 1;
      ask_lease(lease, node);
    });
  else if (--lease->open == 0)
    settle(*lease);
}

void store_client::settle(lease_call& lease) {
  lease.is_settled = true;
  const auto id = lease.asked.id;
  // Answered too late: it may have ended on the way, and nodes would then have granted it anew, without its rows.
  lease.ended |= lease.renews_by_grant() && !fresh(id);
  store::lease_reply reply;
  if (lease.ended)
    reply = unexpected{store_error::no_such_lease};
  else if (!lease.missing.empty())
    reply = unexpected{lease.fault.value_or(store_error::unavailable)};
  if (lease.ended || lease.asked.action == store::lease_action::revoke)
    leases_.erase(id);
  else if (reply && lease.action == store::lease_action::grant)
    leases_[id] = {lease.ttl, lease.sent};
  if (leases_.size() > 2 * leases_kept_)
    forget_ended_leases();
  lease.promise.deliver(messages::leased{reply});
  if (reply)
    identify_store();
}

/// Clients of the API let leases run out without a word.
void store_client::forget_ended_leases() {
  /// No slot has it by then, and nodes say so themselves to who would renew it.
  constexpr std::chrono::minutes long_over{10};
  std::erase_if(leases_, [this, long_over](const auto& each) {
    return each.second.renewed && now() - *each.second.renewed > each.second.ttl + long_over;
  });
  leases_kept_ = leases_.size();
}

/// The node was started, or became primary, after the lease was granted.
void store_client::regrant(item&& one, std::size_t node) {
  one.regranted = true;
  const auto id = lease_of(one.op);
  const auto held = std::make_shared<item>(std::move(one));
  const auto repeat = [this, held] { again(std::move(*held), store_error::unavailable, true); };
  ask(
      node, frame_kind::lease_request,
      store::encode(store::lease_request{id, leases_.at(id).ttl, store::lease_action::grant}), held->owner->deadline,
      [repeat](const runtime::wire_message&) { repeat(); }, [repeat](store_error, bool) { repeat(); });
}

} // namespace glocal::actors
