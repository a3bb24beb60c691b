#pragma once
// Whose flows take the room that no eviction gets back: those that wait for a decision, or that this edge owns and that
// are neither dormant nor closed. They are *kept*. A port may have kept flows in proportion to the room that is left,
// and a source in proportion to what its port may still take: however many scan, there is room for who does not, and
// who is alone gets 86 % of the table.
//
// Dormant connections do give way. But a source that has an eighth of all flows, of whatever kind, is *large*: it takes
// the place of none of the others', and its own go first.
//
// A source is one address. All addresses of a *subscriber* together may have twice its proportion, so that neither a
// scan from many addresses nor one from inside a shared prefix takes all the room. Each adds to two counters that a
// keyed hash picks, and the lower one counts: so one in 16 million shares a scanner's lot.
// Threading: one thread. Only the constructor allocates. Sources: Choudhury and Hahne, "Dynamic Queue Length
// Thresholds", 1998; Cormode and Muthukrishnan, "The Count-Min Sketch", 2005.

#include "base/hash.hpp"
#include "base/prefetch.hpp"
#include "dataplane/switch/tables/flow.hpp"

#include <algorithm>
#include <bit>
#include <optional>
#include <vector>

namespace glocal::dataplane {

class flow_shares {
public:
  /// Counters in each of two rows; they stay in a cache.
  static constexpr std::size_t row = 4096;

  flow_shares(std::size_t flows, std::uint64_t hash_key)
      : secret_{hash_text("sources", hash_key != 0 ? hash_key : private_hash_seed())}, is_kept_(flows / 64 + 1) {}

  /// @param port `no_port` where it is not known. @param subscriber names the one that has `source` among others. Not
  /// given: an IPv6 address is of the subscriber who has its /64.
  [[nodiscard]] flow_origin origin_of(port_id port, std::uint32_t tenant, const ip_address& source,
                                      std::optional<std::uint64_t> subscriber = {}) const noexcept {
    const auto [head, tail] = source.words();
    flow_origin out{std::min(port, max_ports), counters_of(tenant, head, tail)};
    if (subscriber || !source.is_v4())
      out.subscriber = counters_of(~tenant, subscriber.value_or(head), 0);
    return out;
  }

  void send_for(flow_origin from) const noexcept {
    for (const auto at : from.source) {
      prefetch_line(&by_source_[at]);
      prefetch_line(&all_by_source_[at]);
    }
  }

  /// Whether one more flow from there may be kept, in a table for `capacity`.
  [[nodiscard]] bool has_room(flow_origin from, std::size_t capacity) const noexcept {
    const auto most = port_factor * (capacity - std::min(capacity, kept_));
    if (by_port_[from.port] >= most)
      return false;
    // Each flow that the port takes lowers its bound, too.
    const auto left_to_port = (most - by_port_[from.port]) / (port_factor + 1);
    return count_in(by_source_, from.source) <= source_factor * left_to_port &&
           (!from.has_subscriber() || count_in(by_source_, from.subscriber) <= 2 * source_factor * left_to_port);
  }

  /// Of each flow, kept or not.
  void note_begin(flow_origin from) noexcept {
    count(all_by_source_, from, 1);
    ++all_;
  }
  void note_end(flow_origin from) noexcept {
    count(all_by_source_, from, -1);
    --all_;
  }
  [[nodiscard]] bool is_large(flow_origin from) const noexcept {
    return count_in(all_by_source_, from.has_subscriber() ? from.subscriber : from.source) > all_ / large_part;
  }

  /// REQUIRES: it is not kept.
  void add(std::uint32_t flow, flow_origin from) noexcept {
    is_kept_[flow / 64] |= std::uint64_t{1} << flow % 64;
    ++by_port_[from.port];
    count(by_source_, from, 1);
    ++kept_;
  }
  /// REQUIRES: it was added with that origin.
  void remove(std::uint32_t flow, flow_origin from) noexcept {
    is_kept_[flow / 64] &= ~(std::uint64_t{1} << flow % 64);
    --by_port_[from.port];
    count(by_source_, from, -1);
    --kept_;
  }

  [[nodiscard]] std::size_t kept() const noexcept { return kept_; }
  /// How many in a row are kept from `flow` on, as far as one word says: 0 when it is not.
  [[nodiscard]] std::uint32_t kept_from(std::uint32_t flow) const noexcept {
    return static_cast<std::uint32_t>(std::countr_one(is_kept_[flow / 64] >> flow % 64));
  }

private:
  /// Alone, a port gets 32/33 of the table, and a source 8/9 of that.
  static constexpr std::size_t port_factor = 32, source_factor = 8;
  static constexpr std::size_t large_part = 8;

  using counter_pair = std::array<std::uint16_t, 2>;

  [[nodiscard]] counter_pair counters_of(std::uint32_t tenant, std::uint64_t head, std::uint64_t tail) const noexcept {
    const auto hash = folded_product(folded_product(head ^ secret_, std::rotl(secret_, 32) ^ tenant) ^ tail, secret_);
    return {static_cast<std::uint16_t>(hash % row), static_cast<std::uint16_t>(row + (hash >> 32) % row)};
  }
  [[nodiscard]] static std::size_t count_in(const std::vector<std::uint32_t>& counters, counter_pair at) noexcept {
    return std::min(counters[at[0]], counters[at[1]]);
  }
  static void count(std::vector<std::uint32_t>& counters, flow_origin from, int step) noexcept {
    for (const auto at : from.source)
      counters[at] += static_cast<std::uint32_t>(step);
    if (from.has_subscriber())
      for (const auto at : from.subscriber)
        counters[at] += static_cast<std::uint32_t>(step);
  }

  const std::uint64_t secret_;
  std::vector<std::uint64_t> is_kept_;
  std::array<std::uint32_t, max_ports + 1> by_port_{};
  std::vector<std::uint32_t> by_source_ = std::vector<std::uint32_t>(2 * row);
  std::vector<std::uint32_t> all_by_source_ = std::vector<std::uint32_t>(2 * row);
  std::size_t kept_ = 0, all_ = 0;
};

} // namespace glocal::dataplane
