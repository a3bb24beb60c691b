#include "actors/lisp/publisher.hpp"

#include "actors/lisp/site_keys.hpp"
#include "actors/model/codec.hpp"

#include <algorithm>
#include <utility>

namespace glocal::lisp {
namespace {

/// Written together: some 16 KiB, which a thin link carries in time.
constexpr std::size_t publications_at_once = 64;

void add_news(news_list& news, const ip_prefix& changed, std::uint32_t attempts) {
  auto& fewest = news.try_emplace(changed, attempts).first->second;
  fewest = std::min(fewest, attempts);
}

} // namespace

void publisher::mapping_changed(const instance_prefix& changed, effects& out) {
  std::vector<std::string> mine;
  subscriptions_.for_overlapping(changed, [&](const std::string& key, subscription_state& state) {
    if (state.what.server != node_)
      return;
    // Of what lies inside it is told as such; of what holds it, as it concerns it.
    state.news[state.what.eid.contains(changed.prefix) ? changed.prefix : state.what.eid] = 0;
    mine.push_back(key);
  });
  publish(mine, out);
}

void publisher::catch_up(const std::string& key, const std::vector<ip_prefix>& missed, effects& out) {
  if (auto* state = subscriptions_.find(key))
    for (const auto& changed : missed)
      state->news[changed] = 0;
  publish({key}, out);
}

/// A subscriber drops what has a lower nonce than it has heard, whatever prefix that was about (RFC 9437 section 6).
bool publisher::publish_anew(const published_change& unheard, std::uint64_t nonce) {
  auto* state = subscriptions_.find(unheard.subscription);
  if (state == nullptr || state->what.server != node_ || state->what.nonce <= nonce)
    return false;
  add_news(state->news, unheard.changed, unheard.attempts);
  delayed_.insert(unheard.subscription);
  return true;
}

void publisher::tick(effects& out) {
  std::vector<std::string> mine;
  for (const auto& key : std::exchange(delayed_, {}))
    if (const auto* state = subscriptions_.find(key); state != nullptr && state->what.server == node_)
      mine.push_back(key);
  publish(mine, out);
}

void publisher::publish(const std::vector<std::string>& keys, effects& out) {
  std::vector<publication> work;
  store::batch operations;
  const auto write = [&] {
    if (!operations.empty())
      out.requests.push_back({pending_.start(std::exchange(work, {})), 0, {}, std::exchange(operations, {})});
  };
  for (const auto& key : keys) {
    auto* to = subscriptions_.find(key);
    if (to == nullptr || to->busy || to->news.empty())
      continue;
    if (notifies_.is_full()) {
      delayed_.insert(key);
      continue;
    }
    auto next = to->what;
    next.nonce += to->news.size();
    work.push_back({key, std::exchange(to->news, {}), to->what.nonce + 1});
    to->busy = true;
    operations.push_back(
        store::compare_and_set_op{store::table::subscriptions, key, model::encode(next), to->version, 0});
    if (operations.size() == publications_at_once)
      write();
  }
  write();
}

bool publisher::written(std::uint64_t token, const write_result& result, time_point now, effects& out) {
  auto work = pending_.take(token);
  if (!work)
    return false;
  std::vector<std::string> told;
  for (std::size_t i = 0; i < work->size(); ++i) {
    auto& one = (*work)[i];
    auto* state = subscriptions_.find(one.key);
    if (state == nullptr)
      continue;
    state->busy = false;
    if (!result || !result->at(i).ok()) {
      // Changed under us, or the store is away: tried again with the next tick, if it is still ours to tell.
      for (const auto& [prefix, attempts] : one.news)
        add_news(state->news, prefix, attempts);
      delayed_.insert(one.key);
      continue;
    }
    const auto& found = result->at(i).found;
    if (found && found->version > state->version) {
      state->version = found->version;
      state->what.nonce = std::max(state->what.nonce, one.first_nonce + one.news.size() - 1);
    }
    send(one, *state, now, out);
    told.push_back(std::move(one.key));
  }
  publish(told, out); // of what changed meanwhile
  return true;
}

void publisher::send(const publication& reserved, subscription_state& to, time_point now, effects& out) {
  const auto* of = sites_.find(to.what.site);
  if (of == nullptr)
    return;
  auto next_nonce = reserved.first_nonce;
  for (const auto& [prefix, attempts] : reserved.news) {
    if (notifies_.is_full()) {
      add_news(to.news, prefix, attempts);
      continue;
    }
    const instance_prefix eid{to.what.tenant, prefix};
    mapping_record record;
    if (database_.find(eid) != nullptr || prefix == to.what.eid) {
      record = answers_.news_of(eid);
    } else {
      // Withdrawn: the TTL of 0 says so (RFC 9437 section 6).
      record.eid = make_eid(prefix, to.what.tenant);
    }
    ++counters_.publications;
    const auto nonce = next_nonce++;
    auto about = record.eid;
    if (auto message = subscriber_notify(*of, to.what.rloc, {}, nonce, std::move(record)))
      notifies_.send({of, nonce, std::move(about), {reserved.key, prefix, attempts}, std::move(*message)}, now, out);
    else
      counters_.refuse(refusal::peer_profile);
  }
}

} // namespace glocal::lisp
