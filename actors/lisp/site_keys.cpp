#include "actors/lisp/site_keys.hpp"

#include <algorithm>

namespace glocal::lisp {
namespace {

auth_method method_of(const site& of) {
  const auto& key = of.keys.front();
  if (of.profile->sha256)
    for (const auto algorithm_id : {algorithm::hmac_sha256_128_hkdf, algorithm::hmac_sha256_128})
      if (key.algorithms.test(algorithm_id))
        return {algorithm_id, key.id, false};
  return {algorithm::hmac_sha1_96, key.id, !of.profile->sha256};
}

} // namespace

const site_key* find_key(const site& of, std::uint8_t id, std::uint8_t algorithm_id) noexcept {
  for (const auto& one : of.keys)
    if (one.id == id && algorithm_id < one.algorithms.size() && one.algorithms[algorithm_id])
      return &one;
  return nullptr;
}

bool is_signed_by(const site& of, const map_notify_ack& ack, byte_view payload) {
  return std::ranges::any_of(of.keys, [&](const site_key& key) {
    return key.id == ack.auth.key_id && key.secret.verify(payload) == auth_verdict::good;
  });
}

std::optional<datagram> subscriber_notify(const site& of, const ip_address& to, const ip_address& local,
                                          std::uint64_t nonce, mapping_record record) {
  map_notify notify;
  notify.nonce = nonce;
  notify.records.push_back(std::move(record));
  auto written = encode_signed(notify, of.keys.front().secret, method_of(of), *of.profile);
  if (!written)
    return std::nullopt;
  auto from = local;
  if (local.family != to.family)
    from = {};
  from.family = to.family;
  return datagram{{to, control_port}, from, std::move(*written)};
}

} // namespace glocal::lisp
