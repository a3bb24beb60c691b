#include "actors/lisp/subscription_handshake.hpp"

#include "actors/lisp/site_keys.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"

#include <algorithm>

namespace glocal::lisp {
namespace {

/// An xTR counts its nonces on (RFC 9437 section 5). Who cannot see them guesses one within this distance once in 2^32.
constexpr std::uint64_t near_nonces = std::uint64_t{1} << 32;
/// A subscription whose nonce jumped beyond this could soon run out of higher ones.
constexpr std::uint64_t highest_far_nonce = ~std::uint64_t{0} - (std::uint64_t{1} << 60);

std::string identity_bytes(const xtr_identity& who) {
  std::string out(model::lisp_subscription::xtr_bytes, '\0');
  std::copy(who.xtr_id.begin(), who.xtr_id.end(), out.begin());
  store_be64(reinterpret_cast<std::byte*>(out.data()) + who.xtr_id.size(), who.site_id);
  return out;
}

} // namespace

bool subscription_handshake::subscribe(const map_request& message, const xtr_identity& identity,
                                       const instance_prefix& wanted, const asker& who, time_point now, effects& out) {
  const bool ends = ends_subscription(message);
  // Whose keys: by Site-ID, else by the EID it asks from.
  const site* of = nullptr;
  for (const auto& one : settings_.sites)
    if (one.site_id && *one.site_id == identity.site_id)
      of = &one;
  if (const auto source = host_prefix(message.source_eid); of == nullptr && source)
    of = sites_.site_of(*source);
  if (of == nullptr || !of->profile->pubsub) {
    counters_.refuse(of == nullptr ? refusal::unknown_site : refusal::peer_profile);
    return false;
  }
  model::lisp_subscription made;
  made.tenant = wanted.instance_id;
  made.eid = wanted.prefix;
  made.xtr = identity_bytes(identity);
  made.site = of->name;
  made.rloc = who.to.address;
  made.nonce = message.nonce;
  made.server = settings_.node;
  mapping_record record;
  if (ends)
    record.eid = make_eid(made.eid, made.tenant);
  else
    record = answers_.news_of(wanted);
  subscription_claim claim{model::keys::subscription(made.tenant, made.eid, made.xtr), made, ends, of, record.eid};
  std::optional<refusal> why;
  if (const auto* known = subscriptions_.find(claim.key)) {
    claim.former_rloc = known->what.rloc;
    why = objection_to(claim, known->what);
  } else if (ends && !proven_.contains(claim.key)) {
    why = refusal::unsolicited;
  } else if (!ends && subscriptions_.is_full()) {
    why = refusal::overloaded;
  }
  if (!why) {
    const auto notify = subscriber_notify(*of, made.rloc, who.local, made.nonce, std::move(record));
    why = notify ? claims_.add(std::move(claim), *notify, now) : refusal::peer_profile;
    if (notify && !why) {
      ++counters_.map_notifies;
      out.datagrams.add(*notify);
    }
  }
  if (why)
    counters_.refuse(*why);
  return true;
}

std::optional<refusal> subscription_handshake::objection_to(const subscription_claim& claim,
                                                            const model::lisp_subscription& known) const {
  const auto& wanted = claim.what;
  // An older request, repeated by somebody: what it said is long past (RFC 9437 section 7.1).
  if (wanted.nonce <= known.nonce)
    return refusal::replayed;
  if (wanted.site != known.site && sites_.find(known.site) != nullptr)
    return refusal::other_site;
  if (wanted.nonce - known.nonce <= near_nonces)
    return std::nullopt;
  // The xTR has restarted, or it is somebody else. A subscriber takes any Map-Notify with a higher nonce for news and
  // acknowledges it, so a stranger could have one prove the claim. That must do no harm.
  bool harms = claim.ends || wanted.nonce > highest_far_nonce;
  if (!harms && wanted.rloc != known.rloc)
    subscriptions_.for_overlapping({wanted.tenant, wanted.eid}, [&](const auto&, const subscription_state& other) {
      harms = harms || (other.what.rloc == wanted.rloc && other.what.xtr != wanted.xtr);
    });
  return harms ? std::optional{refusal::unauthenticated} : std::nullopt;
}

void subscription_handshake::on_notify_ack(const map_notify_ack& message, const datagram_view& in, effects& out) {
  auto claim = claims_.prove(message, in);
  if (!claim)
    return counters_.refuse(claim.error());
  ++counters_.acknowledged;
  const auto key = claim->key;
  const auto [at, is_first] = proven_.try_emplace(key);
  if (is_first || at->second.version != 0 || claim->what.nonce > at->second.claim.what.nonce)
    at->second = {std::move(*claim), at->second.busy};
  advance(key, out);
}

void subscription_handshake::advance_all(effects& out) {
  for (auto at = proven_.begin(); at != proven_.end();)
    advance(std::string{(at++)->first}, out);
}

void subscription_handshake::advance(const std::string& key, effects& out) {
  const auto at = proven_.find(key);
  if (at == proven_.end() || at->second.busy)
    return;
  auto& [claim, busy, written_as] = at->second;
  const auto* state = subscriptions_.find(key);
  if (written_as != 0) {
    if (state == nullptr || state->version < written_as)
      return;
    const auto missed = claims_.missed_by(claim);
    proven_.erase(at);
    return publisher_.catch_up(key, missed, out);
  }
  // Publications count the nonce on, too; but with another RLOC it is a later request, which another node has written.
  const bool is_overtaken = state != nullptr && state->what.nonce > claim.what.nonce &&
                            state->what.rloc != claim.former_rloc && state->what.rloc != claim.what.rloc;
  if (is_overtaken) {
    proven_.erase(at);
    return;
  }
  if (pending_.is_half_full())
    return;
  auto row = claim.what;
  if (state != nullptr)
    row.nonce = std::max(row.nonce, state->what.nonce);
  const store::revision version = state == nullptr ? 0 : state->version;
  store::batch write;
  if (claim.ends)
    write.push_back(store::erase_op{store::table::subscriptions, key, version});
  else
    write.push_back(store::compare_and_set_op{store::table::subscriptions, key, model::encode(row), version, 0});
  busy = true;
  out.requests.push_back({pending_.start(claim_write{key, claim.what.nonce}), 0, {}, std::move(write)});
}

bool subscription_handshake::written(std::uint64_t token, const write_result& result, effects& out) {
  const auto work = pending_.take(token);
  if (!work)
    return false;
  const auto at = proven_.find(work->key);
  auto& [claim, busy, written_as] = at->second;
  busy = false;
  // The next tick tries again, or writes the later claim that has taken this one's place.
  if (claim.what.nonce != work->nonce || !result)
    return true;
  if (claim.ends && (all_done(result) || subscriptions_.find(work->key) == nullptr)) {
    ++counters_.unsubscribed;
    proven_.erase(at);
  } else if (all_done(result)) {
    ++counters_.subscribed;
    const auto& found = result->front().found;
    written_as = found ? found->version : 1;
    advance(work->key, out);
  }
  return true;
}

} // namespace glocal::lisp
