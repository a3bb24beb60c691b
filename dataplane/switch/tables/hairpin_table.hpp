// The paths on which hairpins go on: packets from one public address of a NAT to another (RFC 4787 section 6).
//
// Between the two translations such a connection has one tuple on two paths, the sender's and the receiver's, and a
// flow has only one. So it is no flow there. It is forwarded by its path alone, and both directions change paths at one
// edge, which remembers here on which path each end has last sent.
//
// A cache of keyed 64-bit hashes, four to a bucket; the longest unused of a bucket gives way.
// Threading: one thread. Only the constructor allocates.
#pragma once

#include "base/hash.hpp"
#include "base/net.hpp"

#include <algorithm>
#include <array>
#include <vector>

namespace glocal::dataplane {

class hairpin_table {
public:
  /// @param hash_key 0: drawn at random.
  hairpin_table(std::size_t capacity, std::uint64_t hash_key)
      : secret_{hash_text("hairpins", hash_key != 0 ? hash_key : private_hash_seed())},
        buckets_((capacity / ways) + 1) {}

  /// Packets with this tuple go on along `path`, in reverse, until that time.
  void note(std::uint32_t tenant, const five_tuple& tuple, std::uint32_t path, std::uint64_t until_ns) noexcept {
    const auto key = hash_value(tuple, secret_ + tenant);
    auto& bucket = buckets_[key % buckets_.size()];
    auto* const former = std::ranges::find(bucket.begin(), bucket.end() - 1, key, &cell::key);
    std::move_backward(bucket.begin(), former, former + 1);
    bucket.front() = {key, until_ns, path};
  }

  /// 0: none is known.
  [[nodiscard]] std::uint32_t find(std::uint32_t tenant, const five_tuple& tuple, std::uint64_t now_ns) const noexcept {
    const auto key = hash_value(tuple, secret_ + tenant);
    const auto& bucket = buckets_[key % buckets_.size()];
    const auto* const found = std::ranges::find(bucket, key, &cell::key);
    return found != bucket.end() && now_ns < found->until_ns ? found->path : 0;
  }

private:
  static constexpr std::size_t ways = 4;
  struct cell {
    std::uint64_t key = 0, until_ns = 0;
    std::uint32_t path = 0;
  };

  std::uint64_t secret_;
  /// The most recent first.
  std::vector<std::array<cell, ways>> buckets_;
};

} // namespace glocal::dataplane
