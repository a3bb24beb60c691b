#include "actors/lisp/map_cache.hpp"

#include "actors/lisp/site_keys.hpp"

#include <algorithm>

namespace glocal::lisp {
namespace {

/// Between the nonces of two questions: more than a subscription's changes until it is renewed, and by an amount that
/// nobody guesses who does not see the question.
constexpr std::uint64_t least_nonce_step = std::uint64_t{1} << 20;
/// Least time between two questions about an EID that SMRs invoke (RFC 9301 section 6.1).
constexpr std::chrono::seconds smr_pause{3};
/// Until a resolver that was silent is asked again about what it said before.
constexpr std::chrono::minutes silence_pause{1};
constexpr std::uint32_t longest_ttl_minutes = 24 * 60;

/// What holds `eid` most specifically and is `wanted`; the end of `map` when nothing is.
template <class Map, class Wanted>
auto find_holder(Map& map, const instance_prefix& eid, Wanted wanted) {
  for (int length = eid.prefix.length; length >= 0; --length) {
    const auto at = map.find({eid.instance_id, ip_prefix::make(eid.prefix.address, static_cast<std::uint8_t>(length))});
    if (at != map.end() && wanted(at->second))
      return at;
  }
  return map.end();
}

bool holds(const instance_prefix& outer, const instance_prefix& inner) {
  return outer.instance_id == inner.instance_id && outer.prefix.contains(inner.prefix);
}

/// How long an answer is believed.
std::chrono::minutes time_of(const mapping_record& record) {
  return std::chrono::minutes{std::clamp<std::uint32_t>(record.ttl_minutes, 1, longest_ttl_minutes)};
}

bool has_locators(const mapping_record& record) {
  return std::ranges::any_of(record.locators, [](const locator& one) {
    return one.priority != unusable_priority && one.rloc.get_if<ip_address>() != nullptr;
  });
}

} // namespace

map_cache::map_cache(map_cache_settings settings)
    : settings_{std::move(settings)}, sites_{settings_.sites}, next_nonce_{settings_.first_nonce},
      random_{settings_.seed} {}

std::size_t map_cache::size() const noexcept {
  return static_cast<std::size_t>(
      std::ranges::count_if(entries_, [](const auto& one) { return one.second.record.has_value(); }));
}

void map_cache::delegate(const instance_prefix& eids, const std::optional<ip_address>& map_resolver,
                         map_cache_effects& out) {
  const auto known = delegations_.find(eids);
  if (map_resolver ? known != delegations_.end() && known->second == *map_resolver : known == delegations_.end())
    return;
  if (map_resolver)
    delegations_.insert_or_assign(eids, *map_resolver);
  else
    delegations_.erase(known);
  // What somebody else said of them counts no more.
  std::vector<instance_prefix> gone;
  for (const auto& [eid, one] : entries_)
    if (holds(eids, eid))
      gone.push_back(eid);
  for (const auto& eid : gone)
    forget(eid, out);
}

void map_cache::find(const instance_prefix& host, time_point now, map_cache_effects& out) {
  const auto answer = find_holder(entries_, host, [](const entry& one) { return one.record.has_value(); });
  if (answer != entries_.end()) {
    if (has_locators(*answer->second.record))
      out.known.push_back({answer->first, answer->second.record});
    else
      out.absent.push_back(answer->first);
    return;
  }
  if (entries_.contains(host))
    return; // under way
  const auto delegated = find_holder(delegations_, host, [](const auto&) { return true; });
  if (delegated == delegations_.end()) {
    out.absent.push_back(host);
    return;
  }
  auto& made = *entries_.try_emplace(host).first;
  made.second.delegated = delegated->first;
  ask(made, now, out);
  trim(out);
}

bool map_cache::can_subscribe(const instance_prefix& eid) const {
  const auto site = sites_.find(eid);
  return site && site->of->profile->pubsub && !site->of->keys.empty();
}

/// A host is asked for; what is known already is subscribed to, where that can be.
void map_cache::ask(entries::value_type& about, time_point now, map_cache_effects& out) {
  auto& [eid, state] = about;
  by_nonce_.erase(state.nonce);
  next_nonce_ = std::max(next_nonce_, state.last_heard) + least_nonce_step + random_() % least_nonce_step;
  state.nonce = next_nonce_;
  by_nonce_.emplace(state.nonce, eid);
  state.is_open = true;
  state.is_subscribed = state.record && can_subscribe(eid);
  state.asked = now;
  state.again = now + settings_.pause;
  ++state.tries;

  const auto site = sites_.find(eid);
  const auto& profile = site ? *site->of->profile : plain_profile();
  map_request inner;
  inner.nonce = state.nonce;
  inner.itr_rlocs = {settings_.itr_rloc};
  inner.records = {{state.is_subscribed, make_eid(eid.prefix, eid.instance_id)}};
  if (state.is_subscribed)
    inner.identity = xtr_identity{settings_.xtr_id, site->of->site_id.value_or(0)};
  const auto& map_resolver = delegations_.at(state.delegated);
  encapsulated_message outer;
  outer.source = settings_.itr_rloc;
  outer.destination = eid.prefix.address.family == outer.source.family ? eid.prefix.address : map_resolver;
  auto message = encode(inner, profile);
  if (!message)
    return;
  outer.message = std::move(*message);
  const auto written = encode(outer, profile);
  if (!written) // neither it nor the EID is of our address's family
    return;
  ++counters_.asked;
  ip_address local;
  local.family = map_resolver.family;
  out.datagrams.add({{map_resolver, control_port}, local, *written});
}

void map_cache::receive(const datagram_view& in, time_point now, map_cache_effects& out) {
  const auto message = decode(in.payload);
  if (message) {
    if (const auto* reply = std::get_if<map_reply>(&*message))
      return on_reply(*reply, now, out);
    if (const auto* notify = std::get_if<map_notify>(&*message))
      return on_notify(*notify, in, now, out);
    if (const auto* request = std::get_if<map_request>(&*message); request != nullptr && request->smr)
      return on_smr(*request, now, out);
  }
  ++counters_.refused;
}

map_cache::entries::value_type* map_cache::find_question(std::uint64_t nonce, bool counts_on) {
  auto at = by_nonce_.upper_bound(nonce);
  if (at == by_nonce_.begin())
    return nullptr;
  --at;
  if (counts_on ? nonce - at->first >= least_nonce_step : nonce != at->first)
    return nullptr;
  return &*entries_.find(at->second);
}

void map_cache::on_reply(const map_reply& message, time_point now, map_cache_effects& out) {
  auto* asked = find_question(message.nonce, false);
  if (asked == nullptr || !asked->second.is_open) {
    ++counters_.refused;
    return;
  }
  ++counters_.map_replies;
  // Who was asked for a subscription and sends this does not grant one (RFC 9437 section 5).
  asked->second.is_subscribed = false;
  const bool was_known = asked->second.record.has_value();
  const auto eid = asked->first;
  auto* answer = learn(eid, message.records, now, out);
  if (answer != nullptr)
    go_on_with(*answer, eid, !was_known, now, out);
  else if (was_known) // nothing holds for all of it any more
    forget(eid, out);
  trim(out);
}

void map_cache::go_on_with(entries::value_type& answer, const instance_prefix& asked, bool is_new, time_point now,
                           map_cache_effects& out) {
  if (answer.first != asked)
    forget(asked, out); // the answer is about more than the question was
  if ((is_new || answer.first != asked) && can_subscribe(answer.first))
    ask(answer, now, out);
}

void map_cache::on_notify(const map_notify& message, const datagram_view& in, time_point now, map_cache_effects& out) {
  auto* about = find_question(message.nonce, true);
  const auto site = about != nullptr && about->second.is_subscribed ? sites_.find(about->first) : std::nullopt;
  const auto& auth = message.auth;
  const auto* key = site ? find_key(*site->of, auth.key_id, auth.algorithm_id) : nullptr;
  if (key == nullptr || key->secret.verify(in.payload) != auth_verdict::good) {
    ++counters_.refused;
    return;
  }
  auto& state = about->second;
  // An acknowledgement proves a request to the Map-Server, so what a stranger has asked for in our name gets none.
  const bool is_ours = std::ranges::any_of(message.records, [&](const mapping_record& record) {
    const auto said = ip_prefix_of(record.eid);
    return said && instance_of(record.eid.eid) == about->first.instance_id && said->overlaps(about->first.prefix);
  });
  // Older than what is known, and maybe about another prefix: without an acknowledgement it comes again as news.
  if (!is_ours || message.nonce < state.last_heard) {
    ++counters_.refused;
    return;
  }
  map_notify_ack ack;
  ack.nonce = message.nonce;
  ack.records = message.records;
  const auth_method method{auth.algorithm_id, auth.key_id, is_full_sha1(auth.algorithm_id, auth.data.size())};
  if (const auto written = encode_signed(ack, key->secret, method, *site->of->profile))
    out.datagrams.add({in.remote, in.local, *written});
  if (message.nonce == state.last_heard)
    return; // sent again: our acknowledgement was lost
  state.last_heard = message.nonce;
  ++counters_.map_notifies;
  const auto subscribed = about->first;
  if (auto* answer = learn(subscribed, message.records, now, out))
    go_on_with(*answer, subscribed, false, now, out);
  trim(out);
}

/// Nobody has to prove that he may send one: all it leads to is that we ask.
void map_cache::on_smr(const map_request& message, time_point now, map_cache_effects& out) {
  ++counters_.smrs;
  const auto* changed = without_instance(message.source_eid).get_if<ip_address>();
  if (changed == nullptr)
    return;
  const instance_prefix host{instance_of(message.source_eid), ip_prefix::make(*changed, changed->bits())};
  const auto answer = find_holder(entries_, host, [](const entry& one) { return one.record.has_value(); });
  if (answer == entries_.end())
    return;
  auto& known = answer->second;
  if (now - known.asked < smr_pause) {
    known.again = std::min(known.again, known.asked + smr_pause);
    return;
  }
  // What changed may be less than what is known.
  known.asked = now;
  auto& made = *entries_.try_emplace(host).first;
  made.second.delegated = known.delegated;
  ask(made, now, out);
}

map_cache::entries::value_type* map_cache::learn(const instance_prefix& about,
                                                 const std::vector<mapping_record>& records, time_point now,
                                                 map_cache_effects& out) {
  auto& question = entries_.at(about);
  const auto delegated = question.delegated;
  if (question.record && !records.empty()) { // what is said may be about something wider
    question.is_open = false;
    question.tries = 0;
    question.again = now + time_of(records.front());
  }
  entries::value_type* answer = nullptr;
  for (const auto& record : records) {
    const auto said = ip_prefix_of(record.eid);
    if (!said || instance_of(record.eid.eid) != about.instance_id || !said->overlaps(about.prefix)) {
      ++counters_.refused;
      continue;
    }
    // Of what is wider than its delegation only the part around what was asked for counts.
    const bool is_wide = said->length <= delegated.prefix.length;
    const auto& address = said->contains(about.prefix) ? about.prefix.address : said->address;
    const auto length = is_wide ? std::min<int>(delegated.prefix.length + 1, address.bits()) : said->length;
    const instance_prefix eid{about.instance_id, ip_prefix::make(address, static_cast<std::uint8_t>(length))};
    if (record.ttl_minutes == 0) { // withdrawn: who sends there asks again
      if (eid == about && !question.record)
        return nullptr;
      if (answer != nullptr && answer->first == eid) // an earlier record of this message
        answer = nullptr;
      forget(eid, out);
      if (eid == about)
        return nullptr;
      continue;
    }
    auto& known = *entries_.try_emplace(eid).first;
    auto& state = known.second;
    state.delegated = delegated;
    state.record = record;
    state.record->authoritative = false;
    state.record->eid = make_eid(eid.prefix, eid.instance_id);
    state.is_open = false;
    state.tries = 0;
    state.asked = now;
    state.again = now + time_of(record);
    if (has_locators(record)) {
      out.known.push_back({eid, state.record});
    } else {
      out.known.push_back({eid, std::nullopt});
      out.absent.push_back(eid);
    }
    if (eid.prefix.contains(about.prefix))
      answer = &known;
  }
  return answer;
}

void map_cache::forget(const instance_prefix& eid, map_cache_effects& out) {
  const auto at = entries_.find(eid);
  if (at == entries_.end())
    return;
  if (at->second.record)
    out.known.push_back({eid, std::nullopt});
  by_nonce_.erase(at->second.nonce);
  entries_.erase(at);
}

void map_cache::trim(map_cache_effects& out) {
  while (entries_.size() > max_eids) {
    const auto oldest = std::ranges::min_element(entries_, {}, [](const auto& one) { return one.second.asked; })->first;
    forget(oldest, out);
  }
}

void map_cache::tick(time_point now, map_cache_effects& out) {
  std::vector<instance_prefix> silent, gone;
  for (auto& about : entries_) {
    auto& state = about.second;
    if (state.again > now)
      continue;
    const bool is_over = !state.is_open && state.record && !has_locators(*state.record) && !state.is_subscribed;
    if (is_over) { // who sends there asks for the host itself
      gone.push_back(about.first);
      continue;
    }
    if (!state.is_open || state.tries < settings_.tries) {
      ask(about, now, out);
      continue;
    }
    ++counters_.unanswered;
    if (!state.record) {
      silent.push_back(about.first);
      continue;
    }
    // The other side is away: what it said last is better than nothing.
    state.tries = 0;
    state.again = now + silence_pause;
  }
  for (const auto& eid : gone)
    forget(eid, out);
  for (const auto& host : silent) {
    forget(host, out);
    out.absent.push_back(host);
  }
}

} // namespace glocal::lisp
