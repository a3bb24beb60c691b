#include "actors/lisp/registration.hpp"

#include "actors/lisp/site_keys.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"

#include <algorithm>

namespace glocal::lisp {
namespace {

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

} // namespace

mapping_record as_known(mapping_record record) {
  record.authoritative = false;
  record.eid = make_eid(*ip_prefix_of(record.eid), instance_of(record.eid.eid));
  for (auto& one : record.locators)
    one.local = one.probed = false;
  return record;
}

std::string_view bytes_of(const ip_address& address) noexcept {
  return {reinterpret_cast<const char*>(address.octets.data()), static_cast<std::size_t>(address.bits() / 8)};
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
  return store::own_lease(hash_bytes(&what, sizeof what, who));
}

std::optional<refusal> admit(const map_register& message, const datagram_view& in, const site_table& sites,
                             mapping_database& database, registration& made) {
  if (message.records.empty())
    return refusal::malformed;
  for (const auto& record : message.records) {
    const auto prefix = ip_prefix_of(record.eid);
    if (!prefix)
      return refusal::unsupported;
    const auto* of = sites.site_of({instance_of(record.eid.eid), *prefix});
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
      message.nonce <= database.last_nonce(made.of->name, made.registrant))
    return refusal::replayed;
  database.note_nonce(made.of->name, made.registrant, message.nonce);
  made.method = {auth.algorithm_id, auth.key_id, is_full_sha1(auth.algorithm_id, auth.data.size())};
  made.key = key;
  made.nonce = message.nonce;
  made.from = {in.remote.address, control_port};
  made.local = in.local;
  made.want_notify = message.want_notify;
  made.merge = message.merge;
  made.records = message.records;
  return std::nullopt;
}

std::optional<refusal> plan_writes(const map_register& message, std::chrono::milliseconds lifetime,
                                   const mapping_database& database, map_server_counters& counters,
                                   registration& made) {
  made.lifetime = lifetime;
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
    const auto* mine = database.find(eid, message.merge, made.registrant);
    if (const auto* known = database.find(eid))
      for (const auto& one : known->from) {
        if (one.is_of_edge())
          return refusal::edge_owned;
        // Without merging the last word counts, and ends what was merged; who merges ends what was not.
        if (&one != mine && (!message.merge || !one.merge)) {
          made.operations.push_back(
              store::erase_op{store::table::mappings, key_of(one.merge, one.registrant), one.version});
          made.changes_table = true;
        }
      }
    if (record.ttl_minutes == 0) {
      if (mine != nullptr) {
        made.operations.push_back(
            store::erase_op{store::table::mappings, key_of(message.merge, made.registrant), mine->version});
        made.changes_table = true;
        ++counters.withdrawn;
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
    made.changes_table |= mine == nullptr || !mine->is_repeated_by(registered);
  }
  made.lease = entries.empty() ? 0 : lease_of(*made.of, made.registrant, made.lifetime, message.merge, eids);
  for (const auto& eid : eids) {
    const auto* mine = database.find(eid, message.merge, made.registrant);
    made.changes_table |= mine == nullptr || mine->lease != made.lease;
  }
  for (auto& one : entries)
    made.operations.push_back(
        store::put_op{store::table::mappings, std::move(one.key), model::encode(one.mapping), made.lease});
  // A withdrawal of what is not there leads to nothing but a Map-Notify.
  made.changes_table |= entries.empty();
  return std::nullopt;
}

} // namespace glocal::lisp
