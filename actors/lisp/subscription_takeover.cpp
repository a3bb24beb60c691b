#include "actors/lisp/subscription_takeover.hpp"

#include "actors/model/codec.hpp"

namespace glocal::lisp {
namespace {

/// A node whose lease has ended may have a new one already on the way.
constexpr std::chrono::seconds take_over_after{1};

} // namespace

void subscription_takeover::server_changed(const std::string& node, bool is_present) {
  if (is_present)
    present_.insert(node);
  else
    present_.erase(node);
}

void subscription_takeover::tick(time_point now, effects& out) {
  const auto& served_by = subscriptions_.served_by();
  std::erase_if(missed_, [&](const auto& missed) {
    return present_.contains(missed.first) || !served_by.contains(missed.first);
  });
  bool orphans = false;
  for (const auto& [server, count] : served_by)
    if (!present_.contains(server) && server != node_)
      orphans |= now - missed_.try_emplace(server, now).first->second >= take_over_after;
  if (!orphans)
    return;
  for (const auto& [key, state] : subscriptions_.rows()) {
    const auto missed = missed_.find(state.what.server);
    if (missed != missed_.end() && now - missed->second >= take_over_after)
      adopt(key, out);
  }
}

void subscription_takeover::adopt(const std::string& key, effects& out) {
  auto& orphan = *subscriptions_.find(key);
  if (orphan.busy || pending_.is_half_full())
    return;
  auto mine = orphan.what;
  mine.server = node_;
  orphan.busy = true;
  out.requests.push_back(
      {pending_.start(key),
       0,
       {},
       {store::compare_and_set_op{store::table::subscriptions, key, model::encode(mine), orphan.version, 0}}});
}

bool subscription_takeover::written(std::uint64_t token, const write_result& result, effects& out) {
  const auto key = pending_.take(token);
  if (!key)
    return false;
  auto* state = subscriptions_.find(*key);
  if (state == nullptr)
    return true;
  state->busy = false;
  if (!all_done(result))
    return true;
  ++counters_.adopted;
  if (const auto& found = result->front().found; found && found->version >= state->version) {
    state->version = found->version;
    subscriptions_.set_server(*state, node_);
  }
  // What changed while nobody told it.
  publisher_.catch_up(*key, {state->what.eid}, out);
  return true;
}

} // namespace glocal::lisp
