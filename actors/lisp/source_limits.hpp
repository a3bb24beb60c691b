#pragma once
// How much one source address may send to the Map-Server (`rate_limits`). Threading: one owner.

#include "actors/lisp/mapping_database.hpp"
#include "actors/lisp/rate_limiter.hpp"
#include "actors/lisp/settings.hpp"

namespace glocal::lisp {

class source_limits {
public:
  source_limits(const rate_limits& rates, std::uint64_t seed)
      : rates_{rates}, seed_{seed}, messages_{rates.per_source, rates.per_source, seed},
        requests_{rates.per_eid, rates.per_eid * per_eid_burst, seed + 1} {}

  /// Whether one more message of any kind may pass.
  [[nodiscard]] bool allow_message(const ip_address& source, rate_limiter::time_point now) noexcept {
    return rates_.per_source == 0 ||
           messages_.allow(hash_bytes(source.octets.data(), source.octets.size(), seed_), now);
  }
  /// Whether one more request for that EID may pass.
  [[nodiscard]] bool allow_request(const ip_address& source, const instance_prefix& about,
                                   rate_limiter::time_point now) noexcept {
    return rates_.per_eid == 0 ||
           requests_.allow(hash_bytes(source.octets.data(), source.octets.size(), hash_of(about)), now);
  }

private:
  /// Requests of one source for one EID at once: the first, what an SMR invokes, and one repetition of each.
  static constexpr std::uint32_t per_eid_burst = 4;

  rate_limits rates_;
  std::uint64_t seed_;
  rate_limiter messages_, requests_;
};

} // namespace glocal::lisp
