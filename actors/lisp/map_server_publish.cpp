// What is told unasked: Map-Notifies to subscribers (RFC 9437), SMRs to the others (RFC 9301 section 6.1).

#include "actors/lisp/map_server.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"

#include <algorithm>

namespace glocal::lisp {
namespace {

/// A node whose lease has ended may have a new one already on the way.
constexpr std::chrono::seconds take_over_after{1};
/// Written together: some 16 KiB, which a thin link carries in time.
constexpr std::size_t publications_at_once = 64;

std::string identity_bytes(const xtr_identity& who) {
  std::string out(model::lisp_subscription::xtr_bytes, '\0');
  std::copy(who.xtr_id.begin(), who.xtr_id.end(), out.begin());
  store_be64(reinterpret_cast<std::byte*>(out.data()) + who.xtr_id.size(), who.site_id);
  return out;
}

bool all_done(const map_server::write_result& result) {
  return result && std::all_of(result->begin(), result->end(), [](const auto& one) { return one.ok(); });
}

void add(map_server::news_list& news, const ip_prefix& changed, const map_server::attempts& so_far) {
  auto& both = news.try_emplace(changed, so_far).first->second;
  both = {std::min(both.made, so_far.made), both.must_be_heard || so_far.must_be_heard};
}

} // namespace

bool map_server::subscribe(const map_request& message, const instance_prefix& wanted, const asker& who, effects& out) {
  const bool ends = message.itr_rlocs.size() == 1 && message.itr_rlocs.front().is_none();
  // Whose keys: by Site-ID, else by the EID it asks from.
  const site* of = nullptr;
  for (const auto& one : settings_.sites)
    if (one.site_id && *one.site_id == message.identity->site_id)
      of = &one;
  if (const auto source = host_prefix(message.source_eid); of == nullptr && source)
    of = site_of(*source);
  if (of == nullptr || !of->profile->pubsub) {
    refuse(of == nullptr ? refusal::unknown_site : refusal::peer_profile);
    return false;
  }
  model::lisp_subscription made;
  made.tenant = wanted.instance_id;
  made.eid = wanted.prefix;
  made.xtr = identity_bytes(*message.identity);
  made.site = of->name;
  made.rloc = who.to.address;
  made.nonce = message.nonce;
  made.server = settings_.node;
  const auto key = model::keys::subscription(made.tenant, made.eid, made.xtr);
  const auto known = subscriptions_.find(key);
  // An older request, repeated by somebody: what it said is long past (RFC 9437 section 7.1).
  if (known != subscriptions_.end() && message.nonce <= known->second.what.nonce) {
    refuse(refusal::replayed);
    return true;
  }
  if (pending_.size() >= max_pending_for_anybody) {
    refuse(refusal::overloaded);
    return true;
  }
  if (ends) {
    if (known == subscriptions_.end()) {
      refuse(refusal::unsolicited);
      return true;
    }
    made.rloc = known->second.what.rloc;
    out.requests.push_back({start(unsubscribing{key, made, who.local}),
                            0,
                            {},
                            {store::erase_op{store::table::subscriptions, key, known->second.version}}});
    return true;
  }
  unheard_.erase(key);
  auto value = model::encode(made);
  out.requests.push_back({start(subscribing{key, std::move(made), who.local}),
                          0,
                          {},
                          {store::compare_and_set_op{store::table::subscriptions, key, std::move(value),
                                                     known == subscriptions_.end() ? 0 : known->second.version, 0}}});
  return true;
}

void map_server::on_written(subscribing& work, const write_result& result, time_point now, effects& out) {
  // Somebody else wrote it meanwhile: the xTR asks again, with the next nonce.
  if (!all_done(result))
    return;
  ++counters_.subscribed;
  const auto* of = sites_.find(work.what.site);
  if (of == nullptr)
    return;
  const instance_prefix about{work.what.tenant, work.what.eid};
  send_notify(*of, work.what, work.local, work.what.nonce, news_of(about),
              {work.key, work.what.eid, {.must_be_heard = true}}, now, out);
}

void map_server::on_written(unsubscribing& work, const write_result& result, time_point now, effects& out) {
  if (!all_done(result))
    return;
  ++counters_.unsubscribed;
  const auto* of = sites_.find(work.what.site);
  if (of == nullptr)
    return;
  mapping_record gone;
  gone.eid = make_eid(work.what.eid, work.what.tenant);
  send_notify(*of, work.what, work.local, work.what.nonce, std::move(gone), {}, now, out);
}

mapping_record map_server::news_of(const instance_prefix& eid) const {
  if (const auto* exact = database_.find(eid))
    return exact->record();
  return answer_for(eid).record;
}

void map_server::told(const instance_prefix& changed, time_point now, effects& out) {
  std::vector<requester_book::smr> orders;
  requesters_.changed(changed, now, orders);
  for (const auto& order : orders)
    send_smr(order, out);
  std::vector<std::string> mine;
  for_overlapping(subscribed_, changed, [&](const instance_prefix& about, const std::set<std::string>& keys) {
    for (const auto& key : keys) {
      auto& state = subscriptions_.at(key);
      if (state.what.server != settings_.node)
        continue;
      // Of what lies inside it is told as such; of what holds it, as it concerns it.
      state.news[about.prefix.contains(changed.prefix) ? changed.prefix : about.prefix].made = 0;
      mine.push_back(key);
    }
  });
  publish(mine, out);
}

void map_server::publish(const std::vector<std::string>& keys, effects& out) {
  publishing work;
  store::batch operations;
  const auto write = [&] {
    if (!operations.empty())
      out.requests.push_back({start(std::exchange(work, {})), 0, {}, std::exchange(operations, {})});
  };
  for (const auto& key : keys) {
    const auto at = subscriptions_.find(key);
    if (at == subscriptions_.end() || at->second.busy || at->second.news.empty())
      continue;
    if (unacknowledged_.size() >= max_unacknowledged) {
      delayed_news_.insert(key);
      continue;
    }
    auto& to = at->second;
    // The nonces are written before they are used, so that whoever takes over goes on behind them.
    auto next = to.what;
    next.nonce += to.news.size();
    work.all.push_back({key, std::exchange(to.news, {}), to.what.nonce + 1});
    to.busy = true;
    operations.push_back(
        store::compare_and_set_op{store::table::subscriptions, key, model::encode(next), to.version, 0});
    if (operations.size() == publications_at_once)
      write();
  }
  write();
}

void map_server::on_written(publishing& work, const write_result& result, time_point now, effects& out) {
  std::vector<std::string> told;
  for (std::size_t i = 0; i < work.all.size(); ++i) {
    auto& one = work.all[i];
    const auto at = subscriptions_.find(one.key);
    if (at == subscriptions_.end())
      continue;
    auto& state = at->second;
    state.busy = false;
    if (!result || !result->at(i).ok()) {
      // Changed under us, or the store is away: tried again with the next tick, if it is still ours to tell.
      for (const auto& [prefix, so_far] : one.news)
        add(state.news, prefix, so_far);
      delayed_news_.insert(one.key);
      continue;
    }
    const auto& found = result->at(i).found;
    if (found && found->version > state.version) {
      state.version = found->version;
      state.what.nonce = std::max(state.what.nonce, one.first_nonce + one.news.size() - 1);
    }
    send_publications(one, now, out);
    told.push_back(std::move(one.key));
  }
  publish(told, out); // of what changed meanwhile
}

void map_server::send_publications(const publication& done, time_point now, effects& out) {
  const auto& to = subscriptions_.at(done.key).what;
  const auto* of = sites_.find(to.site);
  if (of == nullptr)
    return;
  auto nonce = done.first_nonce;
  for (const auto& [prefix, so_far] : done.news) {
    if (unacknowledged_.size() >= max_unacknowledged) {
      add(subscriptions_.at(done.key).news, prefix, so_far);
      continue;
    }
    const instance_prefix eid{to.tenant, prefix};
    mapping_record record;
    if (database_.find(eid) != nullptr || prefix == to.eid) {
      record = news_of(eid);
    } else {
      // Withdrawn: the TTL of 0 says so (RFC 9437 section 6).
      record.eid = make_eid(prefix, to.tenant);
    }
    ++counters_.publications;
    send_notify(*of, to, {}, nonce++, std::move(record), {done.key, prefix, so_far}, now, out);
  }
}

void map_server::send_notify(const site& of, const model::lisp_subscription& to, const ip_address& local,
                             std::uint64_t nonce, mapping_record record, tidings tells, time_point now, effects& out) {
  if (unacknowledged_.size() >= max_unacknowledged)
    return refuse(refusal::overloaded);
  map_notify notify;
  notify.nonce = nonce;
  notify.records.push_back(std::move(record));
  auto written = encode_signed(notify, of.keys.front().secret, method_of(of), *of.profile);
  if (!written)
    return refuse(refusal::peer_profile);
  ++counters_.map_notifies;
  auto from = local;
  if (local.family != to.rloc.family)
    from = {};
  from.family = to.rloc.family;
  datagram message{{to.rloc, control_port}, from, std::move(*written)};
  out.datagrams.add(message);
  ++tells.so_far.made;
  unacknowledged_.emplace(std::pair{to.rloc, nonce},
                          unacknowledged_notify{&of, notify.records.front().eid, std::move(tells), std::move(message),
                                                now + settings_.notify_pause});
}

void map_server::repeat_notifies(time_point now, effects& out) {
  for (auto at = unacknowledged_.begin(); at != unacknowledged_.end();) {
    auto& one = at->second;
    auto& so_far = one.tells.so_far;
    if (one.again > now) {
      ++at;
    } else if (so_far.made >= settings_.notify_tries) {
      ++counters_.given_up;
      if (so_far.must_be_heard)
        unheard_.insert(one.tells.subscription);
      at = unacknowledged_.erase(at);
    } else if (++counters_.retransmissions; is_told_anew(one.tells, at->first.second)) {
      at = unacknowledged_.erase(at);
    } else {
      ++so_far.made;
      one.again = now + settings_.notify_pause;
      out.datagrams.add(one.message);
      ++at;
    }
  }
  drop_unheard(out);
}

/// Again and again until they are gone: they hang on no lease.
void map_server::drop_unheard(effects& out) {
  for (auto key = unheard_.begin(); key != unheard_.end() && pending_.size() < max_pending_for_anybody;) {
    const auto at = subscriptions_.find(*key);
    if (at == subscriptions_.end() || at->second.what.server != settings_.node) {
      key = unheard_.erase(key);
      continue;
    }
    if (!std::exchange(at->second.busy, true))
      out.requests.push_back(
          {start(dropping{*key}), 0, {}, {store::erase_op{store::table::subscriptions, *key, at->second.version}}});
    ++key;
  }
}

void map_server::on_written(dropping& work, const write_result& result, time_point, effects&) {
  if (const auto at = subscriptions_.find(work.key); at != subscriptions_.end()) {
    at->second.busy = false;
    delayed_news_.insert(work.key);
  }
  if (!all_done(result))
    return;
  ++counters_.unsubscribed;
  unheard_.erase(work.key);
}

/// A subscriber drops what has a lower nonce than it has heard, whatever prefix that was about (RFC 9437 section 6).
bool map_server::is_told_anew(const tidings& unheard, std::uint64_t nonce) {
  const auto at = subscriptions_.find(unheard.subscription);
  if (at == subscriptions_.end() || at->second.what.server != settings_.node || at->second.what.nonce <= nonce)
    return false;
  add(at->second.news, unheard.changed, unheard.so_far);
  delayed_news_.insert(unheard.subscription);
  return true;
}

void map_server::on_notify_ack(const map_notify_ack& message, const datagram_view& in, effects&) {
  ++counters_.map_notify_acks;
  // It has the contents of its Map-Notify (RFC 9301 section 5.7).
  const auto [first, last] = unacknowledged_.equal_range({in.remote.address, message.nonce});
  const auto waiting = std::find_if(first, last, [&](const auto& each) {
    return message.records.empty() || message.records.front().eid == each.second.about;
  });
  if (waiting == last)
    return refuse(refusal::unsolicited);
  const auto& keys = waiting->second.of->keys;
  const bool genuine = std::any_of(keys.begin(), keys.end(), [&](const site_key& key) {
    return key.id == message.auth.key_id && key.secret.verify(in.payload) == auth_verdict::good;
  });
  if (!genuine)
    return refuse(refusal::authentication_failed);
  ++counters_.acknowledged;
  unacknowledged_.erase(waiting);
}

void map_server::send_smr(const requester_book::smr& order, effects& out) {
  const auto& [instance_id, prefix] = order.changed;
  send_smr(order.to, in_instance(instance_id, prefix.address), profile_of(order.to.own), out);
}

void map_server::send_smr(const requester& to, const address& changed, const peer_profile& profile, effects& out) {
  // OOR looks for the record in its own prefixes: what it registered is better than the address it asked from.
  const auto registered = database_.longest(to.own);
  const auto mine = registered ? registered->prefix : to.own.prefix;
  map_request message;
  message.smr = true;
  message.nonce = random_();
  message.source_eid = changed;
  message.itr_rlocs.push_back(to.local.is_unspecified() ? to.rloc : to.local);
  message.records.push_back({false, make_eid(mine, to.own.instance_id)});
  auto written = encode(message, profile);
  if (!written)
    return refuse(refusal::peer_profile);
  ++counters_.smrs;
  out.datagrams.add({{to.rloc, control_port}, to.local, *written});
}

void map_server::look_after_subscriptions(time_point now, effects& out) {
  std::vector<std::string> delayed;
  for (const auto& key : std::exchange(delayed_news_, {}))
    if (const auto at = subscriptions_.find(key);
        at != subscriptions_.end() && at->second.what.server == settings_.node)
      delayed.push_back(key);
  publish(delayed, out);
  std::erase_if(missed_servers_, [&](const auto& missed) {
    return servers_.contains(missed.first) || !served_by_.contains(missed.first);
  });
  bool orphans = false;
  for (const auto& [server, count] : served_by_)
    if (!servers_.contains(server) && server != settings_.node)
      orphans |= now - missed_servers_.try_emplace(server, now).first->second >= take_over_after;
  if (!orphans)
    return;
  for (auto& [key, state] : subscriptions_) {
    const auto missed = missed_servers_.find(state.what.server);
    if (missed != missed_servers_.end() && now - missed->second >= take_over_after)
      adopt(key, state, out);
  }
}

void map_server::adopt(const std::string& key, subscription_state& orphan, effects& out) {
  if (orphan.busy || pending_.size() >= max_pending_for_anybody)
    return;
  auto mine = orphan.what;
  mine.server = settings_.node;
  orphan.busy = true;
  // Every node tries; the first wins.
  out.requests.push_back(
      {start(adopting{key}),
       0,
       {},
       {store::compare_and_set_op{store::table::subscriptions, key, model::encode(mine), orphan.version, 0}}});
}

void map_server::on_written(adopting& work, const write_result& result, time_point, effects& out) {
  const auto at = subscriptions_.find(work.key);
  if (at == subscriptions_.end())
    return;
  auto& state = at->second;
  state.busy = false;
  if (!all_done(result))
    return;
  ++counters_.adopted;
  if (const auto& found = result->front().found; found && found->version >= state.version) {
    state.version = found->version;
    count_server(state.what.server, -1);
    state.what.server = settings_.node;
    count_server(state.what.server, 1);
  }
  // What changed while nobody told it.
  state.news[state.what.eid].made = 0;
  publish({work.key}, out);
}

} // namespace glocal::lisp
