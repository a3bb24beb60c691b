// Map-Register to Map-Notify: RFC 9301 sections 5.6, 5.7 and 8.2.

#include "actors/lisp/map_server.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"

#include <algorithm>
#include <set>

namespace glocal::lisp {
namespace {

using namespace std::chrono_literals;

/// The xTR-ID where there is one: an xTR's address may change (RFC 9301 section 5.6).
std::string registrant_of(const map_register& message, const datagram_view& in) {
  if (!message.identity)
    return std::string{bytes_of(in.remote.address)};
  return {reinterpret_cast<const char*>(message.identity->xtr_id.data()), message.identity->xtr_id.size()};
}

std::vector<ip_address> plain_rlocs(const mapping_record& record) {
  std::vector<ip_address> out;
  for (const auto& one : record.locators)
    if (const auto* plain = one.rloc.get_if<ip_address>();
        plain != nullptr && one.priority != unusable_priority && !plain->is_unspecified() && !plain->is_multicast())
      out.push_back(*plain);
  return out;
}

/// Where our edges send to.
ip_address best_rloc(const mapping_record& record) {
  const locator* best = nullptr;
  for (const auto& one : record.locators)
    if (one.rloc.get_if<ip_address>() != nullptr && one.priority != unusable_priority &&
        (best == nullptr || one.priority < best->priority))
      best = &one;
  return best == nullptr ? ip_address{} : *best->rloc.get_if<ip_address>();
}

/// As the Map-Server answers it: nobody's own word (RFC 9301 section 5.4, A and L), about a prefix of its usual form.
mapping_record as_known(mapping_record record) {
  record.authoritative = false;
  record.eid = make_eid(*ip_prefix_of(record.eid), instance_of(record.eid.eid));
  for (auto& one : record.locators)
    one.local = one.probed = false;
  return record;
}

} // namespace

std::string_view bytes_of(const ip_address& address) noexcept {
  return {reinterpret_cast<const char*>(address.octets.data()), static_cast<std::size_t>(address.bits() / 8)};
}

const site_key* find_key(const site& of, std::uint8_t id, std::uint8_t algorithm_id) noexcept {
  for (const auto& one : of.keys)
    if (one.id == id && algorithm_id < one.algorithms.size() && one.algorithms[algorithm_id])
      return &one;
  return nullptr;
}

bool is_proxied(const site& of, bool asked_for) noexcept {
  return of.proxy == proxy_rule::always || (of.proxy == proxy_rule::as_asked && asked_for);
}

store::lease_id lease_of(const site& of, std::string_view registrant, std::chrono::milliseconds lifetime, bool merge,
                         std::span<const instance_prefix> eids) {
  const auto who = hash_text(registrant, hash_text(of.name, static_cast<std::uint64_t>(lifetime.count())));
  std::uint64_t what = merge ? 1 : 0;
  for (const auto& eid : eids) // in whatever order
    what += hash_of(eid, who);
  return hash_bytes(&what, sizeof what, who) | 1;
}

void map_server::on_register(const map_register& message, const datagram_view& in, time_point now, effects& out) {
  ++counters_.map_registers;
  registration made;
  if (const auto why = admit(message, in, made))
    return refuse(*why);
  if (pending_.size() >= max_pending)
    return refuse(refusal::overloaded);
  bool changes = false;
  if (!add_operations(message, made, changes))
    return;
  if (const auto latest = under_way_.find(made.lease); latest != under_way_.end()) {
    auto& before = std::get<registration>(pending_.at(latest->second));
    // Also where the store has just this: it is about to have the other.
    before.is_superseded = before.records != made.records;
    if (before.is_superseded)
      return start_write(std::move(made), out);
    // Who is not answered at once says it again: that must not make a slow store slower. The write under way speaks for
    // both, and acknowledges the latest.
    before.nonce = made.nonce;
    return;
  }
  const auto held = leases_.find(made.lease);
  if (!changes && held != leases_.end() && now - held->second.renewed_at < made.lifetime / renewals_per_lifetime) {
    ++counters_.refreshed;
    return finish(made, now, out);
  }
  if (changes)
    return start_write(std::move(made), out);
  const auto lease = made.lease;
  out.renewals.push_back({start(std::move(made)), lease});
}

std::optional<refusal> map_server::admit(const map_register& message, const datagram_view& in, registration& made) {
  if (message.records.empty())
    return refusal::malformed;
  for (const auto& record : message.records) {
    const auto prefix = ip_prefix_of(record.eid);
    if (!prefix)
      return refusal::unsupported;
    const auto* of = site_of({instance_of(record.eid.eid), *prefix});
    if (of == nullptr)
      return refusal::unknown_site;
    if (made.of != nullptr && made.of != of)
      return refusal::other_site;
    made.of = of;
  }
  const auto& auth = message.auth;
  if (auth.algorithm_id == algorithm::none)
    return refusal::unauthenticated;
  const auto* key = find_key(*made.of, auth.key_id, auth.algorithm_id);
  if (key == nullptr)
    return refusal::unknown_key;
  if (key->secret.verify(in.payload) != auth_verdict::good)
    return refusal::authentication_failed;
  // Only now: whoever does not have the key learns nothing of what is accepted.
  if (!made.of->accept_more_specifics)
    for (const auto& record : message.records)
      if (std::find(made.of->prefixes.begin(), made.of->prefixes.end(), *ip_prefix_of(record.eid)) ==
          made.of->prefixes.end())
        return refusal::more_specific;
  made.registrant = registrant_of(message, in);
  if (made.of->replay == replay_rule::increasing &&
      message.nonce <= database_.last_nonce(made.of->name, made.registrant))
    return refusal::replayed;
  database_.note_nonce(made.of->name, made.registrant, message.nonce);
  made.method = {auth.algorithm_id, auth.key_id, is_full_sha1(auth.algorithm_id, auth.data.size())};
  made.secret = key->secret;
  made.nonce = message.nonce;
  made.from = {in.remote.address, control_port};
  made.local = in.local;
  made.want_notify = message.want_notify;
  made.merge = message.merge;
  made.records = message.records;
  return std::nullopt;
}

bool map_server::add_operations(const map_register& message, registration& made, bool& changes) {
  made.lifetime = settings_.registration_lifetime;
  if (message.use_ttl) {
    std::uint32_t minutes = 24 * 60;
    for (const auto& record : message.records)
      if (record.ttl_minutes > 0)
        minutes = std::min(minutes, record.ttl_minutes);
    made.lifetime = std::chrono::minutes{minutes};
  }
  std::vector<instance_prefix> eids;
  struct entry {
    std::string key;
    model::eid_mapping mapping;
  };
  std::vector<entry> entries;
  for (const auto& record : message.records) {
    const instance_prefix eid{instance_of(record.eid.eid), *ip_prefix_of(record.eid)};
    const auto key_of = [&](bool merge, std::string_view registrant) {
      return merge ? model::keys::merged_mapping(eid.instance_id, eid.prefix, registrant)
                   : model::keys::mapping(eid.instance_id, eid.prefix);
    };
    const auto* mine = database_.find(eid, message.merge, made.registrant);
    if (const auto* known = database_.find(eid))
      for (const auto& one : known->from) {
        if (one.is_of_edge()) {
          refuse(refusal::edge_owned);
          return false;
        }
        // Without merging the last word counts, and ends what was merged; who merges ends what was not.
        if (&one != mine && (!message.merge || !one.merge)) {
          made.operations.push_back(
              store::erase_op{store::table::mappings, key_of(one.merge, one.registrant), one.version});
          changes = true;
        }
      }
    if (record.ttl_minutes == 0) {
      if (mine != nullptr) {
        made.operations.push_back(
            store::erase_op{store::table::mappings, key_of(message.merge, made.registrant), mine->version});
        changes = true;
        ++counters_.withdrawn;
      }
      continue;
    }
    eids.push_back(eid);
    auto& made_entry = entries.emplace_back();
    made_entry.key = key_of(message.merge, made.registrant);
    auto& mapping = made_entry.mapping;
    mapping.tenant = eid.instance_id;
    mapping.eid = eid.prefix;
    mapping.rloc = best_rloc(record);
    auto& registered = mapping.registration.emplace();
    registered.site = made.of->name;
    registered.registrant = made.registrant;
    registered.record = pack_record(as_known(record));
    registered.rlocs = plain_rlocs(record);
    registered.source = made.from.address;
    registered.nonce = message.nonce;
    registered.key_id = made.method.key_id;
    registered.algorithm = made.method.algorithm_id;
    registered.full_sha1 = made.method.full_sha1;
    registered.proxy_reply = is_proxied(*made.of, message.proxy_reply);
    registered.merge = message.merge;
    registered.want_notify = message.want_notify;
    // A nonce that must not be used again is kept with what it changed; a refresh repeats what is there.
    changes |= mine == nullptr || !mine->is_repeated_by(registered);
  }
  made.lease = entries.empty() ? 0 : lease_of(*made.of, made.registrant, made.lifetime, message.merge, eids);
  for (const auto& eid : eids) {
    const auto* mine = database_.find(eid, message.merge, made.registrant);
    changes |= mine == nullptr || mine->lease != made.lease;
  }
  for (auto& one : entries)
    made.operations.push_back(
        store::put_op{store::table::mappings, std::move(one.key), model::encode(one.mapping), made.lease});
  // A withdrawal of what is not there leads to nothing but a Map-Notify.
  changes |= entries.empty();
  return true;
}

void map_server::start_write(registration&& made, effects& out) {
  store_request write;
  write.lease = made.lease;
  write.ttl = made.lifetime;
  write.operations = made.operations;
  write.token = start(std::move(made));
  out.requests.push_back(std::move(write));
}

void map_server::on_written(registration& work, const write_result& result, time_point now, effects& out) {
  if (!result)
    return;
  for (std::size_t i = 0; i < result->size(); ++i)
    if (result->at(i).code == store::op_code::no_such_lease)
      return refuse(refusal::store_failed);
  ++counters_.written;
  if (work.lease != 0)
    leases_.insert_or_assign(work.lease, held_lease{work.lifetime, now});
  notify_merged(work, now, out);
  finish(work, now, out);
}

void map_server::finish(registration& done, time_point, effects& out) {
  if (done.want_notify)
    acknowledge(done, out);
}

void map_server::acknowledge(const registration& done, effects& out) {
  map_notify notify;
  notify.nonce = done.nonce;
  for (const auto& record : done.records) {
    // With merging, of all that registered it (RFC 9301 section 8.2).
    std::vector<mapping_record> all{as_known(record)};
    const auto* known = database_.find({instance_of(record.eid.eid), *ip_prefix_of(record.eid)});
    if (known != nullptr && record.ttl_minutes > 0)
      for (const auto& one : known->from)
        if (one.merge && one.registrant != done.registrant)
          all.push_back(one.said());
    notify.records.push_back(merge_records(all));
  }
  auto written = encode_signed(notify, *done.secret, done.method, *done.of->profile);
  if (!written)
    return refuse(refusal::peer_profile);
  ++counters_.map_notifies;
  out.datagrams.add({done.from, done.local, *written});
}

void map_server::notify_merged(const registration& done, time_point now, effects& out) {
  if (!done.merge)
    return;
  for (const auto& record : done.records) {
    const auto* known = database_.find({instance_of(record.eid.eid), *ip_prefix_of(record.eid)});
    if (known == nullptr)
      continue;
    std::vector<mapping_record> all;
    for (const auto& one : known->from)
      if (one.registrant != done.registrant)
        all.push_back(one.said());
    if (record.ttl_minutes > 0)
      all.push_back(as_known(record));
    for (const auto& one : known->from) {
      if (!one.merge || !one.want_notify || one.registrant == done.registrant)
        continue;
      if (unacknowledged_.size() >= max_unacknowledged)
        return refuse(refusal::overloaded);
      const auto key = std::ranges::find(done.of->keys, one.key_id, &site_key::id);
      if (key == done.of->keys.end())
        continue;
      map_notify notify;
      notify.nonce = random_();
      notify.records.push_back(merge_records(all));
      auto written =
          encode_signed(notify, key->secret, {one.algorithm_id, one.key_id, one.full_sha1}, *done.of->profile);
      if (!written) {
        refuse(refusal::peer_profile);
        continue;
      }
      ++counters_.map_notifies;
      datagram message{{one.source, control_port}, {}, std::move(*written)};
      message.local.family = one.source.family;
      out.datagrams.add(message);
      unacknowledged_.emplace(std::pair{one.source, notify.nonce}, unacknowledged_notify{done.of,
                                                                                         notify.records.front().eid,
                                                                                         {{}, {}, {.made = 1}},
                                                                                         std::move(message),
                                                                                         now + settings_.notify_pause});
    }
  }
}

} // namespace glocal::lisp
