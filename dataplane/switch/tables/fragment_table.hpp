#pragma once
// Virtual reassembly: fragments are forwarded one by one, and each is treated as the packet it is a piece of.
//
// Only the first fragment has ports, so the table remembers what it said for those that follow, by addresses and
// identification (RFC 791, RFC 8200 section 4.5). What comes before the first waits for it. While a packet is
// remembered, a fragment that overlaps what has passed is refused (RFC 1858, RFC 3128, RFC 5722); what a host keeps for
// longer is fragment_history's concern. RFC 8900 advises against relying on fragments.
//
// Bounds: packets, waiting fragments, and one time-out for both. A port has at most as many of either as are free, so
// that some are left whoever floods; the overlay counts as one port. Within that share the oldest packet gives way
// unless it is young: fragments come close together, so it will hardly be whole any more.
// Threading: one thread. Only the constructor allocates.

#include "base/hash.hpp"
#include "dataplane/southbound/place.hpp"
#include "dataplane/southbound/port_config.hpp"
#include "dataplane/switch/tables/hash_index.hpp"
#include "dataplane/switch/tables/hold_buffer.hpp"
#include "dataplane/wire/parse.hpp"

#include <bitset>
#include <vector>

namespace glocal::dataplane {

struct fragment_limits {
  /// Packets in pieces at once, 1.2 KB each, and fragments that wait for their first.
  std::size_t packets = 0, held = 0;
  std::uint64_t timeout_ns = 0;
};

/// @tparam Item a fragment that waits.
template <class Item>
class fragment_table {
public:
  explicit fragment_table(const fragment_limits& limits)
      : packets_(limits.packets), index_{limits.packets}, shares_(max_ports + std::size_t{1}),
        waiting_{{.holds = limits.packets, .items = limits.held, .timeout_ns = limits.timeout_ns}} {}

  enum class verdict : std::uint8_t {
    /// `fragment` has the tuple, flags, DSCP and TTL of its packet's first fragment now.
    goes_on,
    /// The caller is to hold() it.
    waits,
    overlaps,
    no_room
  };
  struct answer {
    verdict what = verdict::no_room;
    std::uint32_t packet = none;
    /// It was the first, and others wait for it: the caller is to let them go once it is on its way.
    bool releases = false;
  };

  /// REQUIRES: fragment.is_fragment, and it is no ICMP error. `where` it came in.
  /// @param drop `drop(packet)` is to take() all of one that gives way, and close() it.
  template <class Drop>
  [[nodiscard]] answer meet(place where, parsed_packet& fragment, std::uint64_t now_ns, const Drop& drop) noexcept {
    const identity who{where, fragment.tuple.source, fragment.tuple.destination, fragment.fragment_id,
                       fragment.kind == packet_kind::ipv4 ? fragment.tuple.protocol : std::uint8_t{0}};
    auto slot = index_.find(who.hash(), [&](std::uint32_t candidate) { return packets_[candidate].who == who; });
    if (slot == none && (slot = open(who, now_ns, drop)) == none)
      return {};
    auto& packet = packets_[slot];
    if (!packet.take(fragment))
      return {verdict::overlaps, slot};
    if (fragment.fragment_offset == 0) {
      packet.first = fragment;
      packet.has_first = true;
      return {verdict::goes_on, slot, waiting_.count(slot) > 0};
    }
    if (!packet.has_first)
      return {verdict::waits, slot};
    packet.describe(fragment);
    return {verdict::goes_on, slot};
  }

  /// False when there is no room. @param drop as of meet().
  template <class Drop>
  [[nodiscard]] bool hold(std::uint32_t packet, const Item& fragment, std::uint64_t now_ns, const Drop& drop) noexcept {
    auto& its = share_of(packets_[packet].who);
    while (its.held > waiting_.free_items())
      if (!evict_oldest(its, packet, now_ns, drop))
        return false;
    if (waiting_.append(packet, fragment) != holds::outcome::held)
      return false;
    ++its.held;
    return true;
  }
  /// One that waits, which gives it up; nothing when there is none (any more).
  [[nodiscard]] std::optional<Item> take(std::uint32_t packet) noexcept {
    auto out = waiting_.take(packet);
    if (out)
      --share_of(packets_[packet].who).held;
    return out;
  }
  /// Gives `fragment` what the first had. REQUIRES: the first came.
  void describe(std::uint32_t packet, parsed_packet& fragment) const noexcept { packets_[packet].describe(fragment); }

  /// Forgets the packet if all of it has passed.
  void close_if_whole(std::uint32_t packet) noexcept {
    const auto& of = packets_[packet];
    if (of.units > 0 && of.seen == of.units && waiting_.count(packet) == 0)
      close(packet);
  }
  /// REQUIRES: none waits.
  void close(std::uint32_t packet) noexcept {
    auto& gone = packets_[packet];
    index_.erase(gone.who.hash(), packet);
    auto& its = share_of(gone.who);
    (gone.older == none ? its.oldest : packets_[gone.older].newer) = gone.newer;
    (gone.newer == none ? its.newest : packets_[gone.newer].older) = gone.older;
    --its.packets;
    waiting_.close(packet);
  }

  /// The oldest packet if its time is up, else `none`.
  [[nodiscard]] std::uint32_t expired(std::uint64_t now_ns) const noexcept { return waiting_.expired(now_ns); }
  [[nodiscard]] std::uint64_t deadline() const noexcept { return waiting_.deadline(); }
  [[nodiscard]] std::uint32_t oldest() const noexcept { return waiting_.oldest(); }
  [[nodiscard]] std::size_t held() const noexcept { return waiting_.items(); }

private:
  /// Offsets count units of eight bytes (RFC 791).
  static constexpr std::size_t unit_bytes = 8, max_units = 65'536 / unit_bytes;
  /// For so long the rest of a packet is likely to come. If it gave way, that rest would take the place of the next
  /// packet, and so on through all of them.
  static constexpr std::uint64_t young_ns = 10'000'000;

  struct identity {
    place where;
    ip_address source, destination;
    std::uint32_t id = 0;
    std::uint8_t protocol = 0;

    bool operator==(const identity&) const = default;
    [[nodiscard]] std::uint64_t hash() const noexcept {
      const auto ends = hash_bytes(source.octets.data(), source.octets.size(), where.word());
      return hash_bytes(destination.octets.data(), destination.octets.size(), ends ^ id);
    }
  };

  struct original_packet {
    identity who{};
    /// Among those of its share.
    std::uint32_t older = none, newer = none;
    parsed_packet first{};
    bool has_first = false;
    /// Of the whole packet, known from its last fragment; and those that have passed or wait.
    std::uint32_t units = 0, seen = 0;
    std::bitset<max_units> covered{};

    /// False, and no change, when some of it was there or it contradicts what was.
    [[nodiscard]] bool take(const parsed_packet& fragment) noexcept {
      const auto begin = std::uint32_t{fragment.fragment_offset} / unit_bytes;
      const auto end = begin + static_cast<std::uint32_t>((fragment.fragment_bytes + unit_bytes - 1) / unit_bytes);
      if (units > 0 ? end > units || !fragment.has_more_fragments : !fragment.has_more_fragments && has_beyond(end))
        return false;
      for (auto unit = begin; unit < end; ++unit)
        if (covered[unit])
          return false;
      for (auto unit = begin; unit < end; ++unit)
        covered.set(unit);
      seen += end - begin;
      if (!fragment.has_more_fragments)
        units = end;
      return true;
    }
    [[nodiscard]] bool has_beyond(std::uint32_t unit) const noexcept { return (covered >> unit).any(); }
    void describe(parsed_packet& fragment) const noexcept {
      fragment.tuple = first.tuple;
      fragment.tcp_flags = first.tcp_flags;
      fragment.dscp = first.dscp;
      fragment.ttl = first.ttl;
      fragment.icmp_type = first.icmp_type;
      fragment.icmp_code = first.icmp_code;
    }
  };

  /// What has come by one port.
  struct share {
    std::size_t packets = 0, held = 0;
    std::uint32_t oldest = none, newest = none;
  };
  [[nodiscard]] share& share_of(const identity& who) noexcept {
    return shares_[who.where.is_port() ? who.where.port() : std::size_t{max_ports}];
  }

  /// False when it is `needed`, or young, or its fragments are about to be let go. REQUIRES: the share has a packet.
  template <class Drop>
  [[nodiscard]] bool evict_oldest(const share& of, std::uint32_t needed, std::uint64_t now_ns,
                                  const Drop& drop) noexcept {
    if (of.oldest == needed || now_ns - waiting_.opened_ns(of.oldest) < young_ns ||
        (packets_[of.oldest].has_first && waiting_.count(of.oldest) > 0))
      return false;
    drop(of.oldest);
    return true;
  }

  template <class Drop>
  [[nodiscard]] std::uint32_t open(const identity& who, std::uint64_t now_ns, const Drop& drop) noexcept {
    auto& its = share_of(who);
    if (its.packets > waiting_.free_holds() && !evict_oldest(its, none, now_ns, drop))
      return none;
    const auto slot = waiting_.open(0, now_ns, packets_.size());
    if (slot == none)
      return none;
    packets_[slot] = {.who = who, .older = its.newest};
    if (!index_.insert(who.hash(), slot)) {
      waiting_.close(slot);
      return none;
    }
    (its.newest == none ? its.oldest : packets_[its.newest].newer) = slot;
    its.newest = slot;
    ++its.packets;
    return slot;
  }

  using holds = hold_buffer<Item, std::uint8_t>;

  /// By their slot in `waiting_`, which has one for each packet, whether something waits or not.
  std::vector<original_packet> packets_;
  hash_index index_;
  /// By port; that of the overlay last.
  std::vector<share> shares_;
  holds waiting_;
};

} // namespace glocal::dataplane
