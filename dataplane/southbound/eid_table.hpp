#pragma once
// Where an endpoint identifier (EID) is: longest prefix match from address to local port or remote locator (RLOC).
// The data plane's copy of the LISP map-cache (RFC 9300 section 5). eid_coverage.hpp says where it is complete.
//
// Immutable, so thread-safe; eid_editor makes the next one, which shares with it what has not changed. One table serves
// all tenants of an edge; prefixes carry their tenant.
// Layout: per tenant and family, the prefix lengths in use from long to short, each probed in one hash table; an edge
// has a handful of distinct lengths, so a lookup is a handful of cache lines whatever the number of prefixes. The hash
// table is in 1,024 parts, and a change copies one. An IPv4 prefix with its tenant is one word, which is key and
// identity in one. Of IPv4, addresses that begin with the same 16 bits nearly always have one route, which a table by
// these says at once.

#include "base/expected.hpp"
#include "base/net.hpp"
#include "dataplane/southbound/port_config.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <vector>

namespace glocal::dataplane {

/// Who takes what is sent to a remote EID.
enum class far_end : std::uint8_t {
  edge,   ///< one of ours
  site,   ///< a LISP site, which knows no service paths: it is sent plain LISP
  unknown ///< to be found out: there is no RLOC yet, and the agent is asked
};

/// Stays are numbered 1 to this.
inline constexpr std::uint16_t max_stay = (1 << 12) - 1;

struct locator_choice;

/// One mapping: traffic to `prefix` leaves by `port` when the EID is attached here (`port != no_port`), else it is
/// encapsulated to `rloc`.
struct eid_route {
  std::uint32_t tenant = 0;
  ip_prefix prefix;
  port_id port = no_port;
  ip_address rloc;
  far_end behind = far_end::edge;
  /// Of a host that has roamed here: another number each time it comes. Of a shared prefix that is attached here:
  /// another whenever its locators change. Else 0.
  std::uint16_t stay = 0;

  /// Its hosts may send by several attachments, so an edge may see a flow from its middle on, or in one direction.
  bool is_shared = false;
  /// Of shared ones: its hosts are in other networks, and may send by any border (port_config::is_border).
  bool is_external = false;
  /// What other edges send here for it leaves by `attached`, whichever locator this edge would choose.
  bool takes_arrivals = false;
  /// A gateway's own address. Packets from and to it belong to no service, and no host may send from it.
  bool is_edge_address = false;
  /// It may be another network, whose replies may come by way of the Internet (RFC 3704 section 2.2).
  bool is_behind_router = false;
  /// Of shared ones: its port here, also when its traffic goes elsewhere.
  port_id attached = no_port;
  /// Only in an eid_coverage, and in set_meters.
  std::uint32_t mark = 0;
  /// The locators that flows are spread over, where there are several; this route is a copy of the first.
  std::shared_ptr<const std::vector<locator_choice>> choices{};

  bool operator==(const eid_route&) const = default;
  [[nodiscard]] bool is_local() const noexcept { return port != no_port; }
  [[nodiscard]] bool is_site() const noexcept { return behind == far_end::site; }
  [[nodiscard]] bool is_unknown() const noexcept { return behind == far_end::unknown; }
  /// By which its hosts send to this edge; `no_port`: by none of its own.
  [[nodiscard]] port_id entry_port() const noexcept { return is_local() ? port : attached; }
};

struct locator_choice {
  /// It has no choices of its own.
  eid_route route;
  /// Names the locator, and is the same at all edges.
  std::uint64_t id = 0;
  /// Not 0.
  std::uint8_t weight = 1;
};

/// The locator of the packets `towards` a prefix, by weighted rendezvous hashing: all edges choose the same one, and a
/// locator that comes or goes moves no flow between the others. REQUIRES: not empty. Cost: a logarithm for each.
[[nodiscard]] const eid_route& choose_locator(const std::vector<locator_choice>& choices,
                                              const five_tuple& towards) noexcept;

/// `route`, which may be null, or the one of its choices that such packets take.
[[nodiscard]] inline const eid_route* chosen(const eid_route* route, const five_tuple& towards) noexcept {
  return route != nullptr && route->choices ? &choose_locator(*route->choices, towards) : route;
}

/// What a table of known RLOCs has of one.
[[nodiscard]] inline eid_route route_to_rloc(const ip_address& rloc, far_end behind = far_end::edge,
                                             std::uint32_t tenant = 0) noexcept {
  return {tenant, ip_prefix::make(rloc, rloc.bits()), no_port, rloc, behind};
}

enum class eid_table_error { duplicate_prefix, bad_tenant, bad_port, bad_rloc };

class eid_table {
  struct head_table;

public:
  /// @error duplicate_prefix: two routes for one (tenant, prefix); others as of eid_editor::set().
  /// Cost: O(routes), allocates; never on an lcore.
  [[nodiscard]] static expected<std::shared_ptr<const eid_table>, eid_table_error>
  make(const std::vector<eid_route>& routes);

  /// The longest match of `address`, or nullptr. The pointer lives as long as the table. Cost: one hash probe per
  /// distinct prefix length of the tenant and family; no allocation.
  [[nodiscard]] const eid_route* lookup(std::uint32_t tenant, const ip_address& address) const noexcept {
    return address.is_v4() ? lookup_v4(tenant, address.v4_value()) : lookup_v6(tenant, address);
  }
  /// All of them, in runs and in no order. They live as long as the table.
  [[nodiscard]] std::vector<std::span<const eid_route>> routes() const;
  /// As lookup(), of an IPv4 address by its host-order value, for many packets of one tenant. Lives as long as the
  /// table.
  class tenant_routes {
  public:
    /// Cost: 1 ns, or about 2 ns per distinct prefix length.
    [[nodiscard]] const eid_route* lookup_v4(std::uint32_t address) const noexcept {
      const auto head = by_head_.empty() ? many_routes : by_head_[address >> 16];
      if (head == many_routes) [[unlikely]]
        return table_->search_v4(*this, address);
      return head == no_route ? nullptr : &short_routes_[head];
    }
    /// By the first 16 bits of an IPv4 address, the number of the route that all have which begin so, or another
    /// number. Empty when that is not known of this tenant.
    [[nodiscard]] std::span<const std::uint32_t> by_head() const noexcept { return by_head_; }
    [[nodiscard]] bool is_route(std::uint32_t number) const noexcept { return number < short_routes_.size(); }
    /// Of what lookup_v4() found; none of by_head() when it is not the only route of its head.
    [[nodiscard]] std::uint32_t number_of(const eid_route& route) const noexcept {
      const auto *first = short_routes_.data(), *end = first + short_routes_.size();
      return std::less{}(&route, first) || !std::less{}(&route, end) ? no_number
                                                                     : static_cast<std::uint32_t>(&route - first);
    }

  private:
    friend class eid_table;
    friend class eid_editor;
    static constexpr std::uint32_t many_routes = UINT32_MAX, no_route = UINT32_MAX - 1, no_number = UINT32_MAX - 2;

    const eid_table* table_ = nullptr;
    std::uint32_t tenant_ = 0;
    /// Prefix lengths that there are: a bit for each of IPv4, those of IPv6 long to short.
    std::uint64_t v4_lengths_ = 0;
    std::vector<std::uint8_t> v6_lengths_;
    /// Of `heads_`, which may be null.
    std::span<const std::uint32_t> by_head_;
    std::span<const eid_route> short_routes_;
    std::shared_ptr<const head_table> heads_;
  };
  /// nullptr when it has none.
  [[nodiscard]] const tenant_routes* of_tenant(std::uint32_t tenant) const noexcept {
    if (tenants_.size() == 1) // the usual edge
      return tenants_.front().tenant_ == tenant ? &tenants_.front() : nullptr;
    const auto found = std::ranges::lower_bound(tenants_, tenant, {}, &tenant_routes::tenant_);
    return found != tenants_.end() && found->tenant_ == tenant ? &*found : nullptr;
  }

private:
  friend class eid_editor;
  static constexpr unsigned part_bits = 10;

  /// Tenant 24 | length 8 | address 32. Of IPv6 a hash, with a length that IPv4 has not.
  using key = std::uint64_t;
  static constexpr key vacant = UINT64_MAX;
  struct slot {
    key of = vacant;
    std::uint32_t route = 0;
  };
  /// Open addressing with linear probing at a load of at most one half.
  struct part {
    std::vector<slot> slots;
    std::vector<eid_route> routes;
  };
  /// What a lookup needs of a part, without a look at that.
  struct part_view {
    const slot* slots = nullptr;
    const eid_route* routes = nullptr;
    std::size_t mask = 0;
  };
  struct head_table {
    std::vector<std::uint32_t> by_head;
    /// Copies of the IPv4 routes of up to 16 bits.
    std::vector<eid_route> short_routes;
  };

  [[nodiscard]] static key key_of(std::uint32_t tenant, const ip_prefix& prefix) noexcept;
  [[nodiscard]] static std::uint64_t hash_of(key of) noexcept {
    return of * 0x9e37'79b9'7f4a'7c15u; // Fibonacci hashing (Knuth, TAOCP 6.4): its high bits count
  }
  [[nodiscard]] static std::size_t part_of(key of) noexcept { return hash_of(of) >> (64 - part_bits); }
  /// Where its search begins among `mask + 1` slots.
  [[nodiscard]] static std::size_t home_of(key of, std::size_t mask) noexcept {
    return (hash_of(of) << part_bits >> 32) * (mask + 1) >> 32;
  }
  template <class Confirm>
  [[nodiscard]] const eid_route* find(key wanted, Confirm&& is_it) const noexcept;

  eid_table() = default;
  [[nodiscard]] const eid_route* lookup_v4(std::uint32_t tenant, std::uint32_t address) const noexcept {
    const auto* of = of_tenant(tenant);
    return of == nullptr ? nullptr : of->lookup_v4(address);
  }
  [[nodiscard]] const eid_route* search_v4(const tenant_routes& of, std::uint32_t address) const noexcept;
  [[nodiscard]] const eid_route* lookup_v6(std::uint32_t tenant, const ip_address& address) const noexcept;

  /// By tenant.
  std::vector<tenant_routes> tenants_;
  std::array<part_view, std::size_t{1} << part_bits> views_;
  /// Those that have routes.
  std::vector<std::shared_ptr<const part>> parts_;
};

} // namespace glocal::dataplane
