#pragma once
// Which subscriber has which addresses at one edge, and which of the switch's meters (subscriber_meter.h).
//
// A subscriber that has no address left keeps its meter until no packet can be charged to it any more. One that the
// edge's former process knew gets the same meter again, as that process's offloaded entries go on for a while.
// Threading: one thread at a time. Cost: O(log addresses) for each change, and some 500 bytes for an address.

#include "actors/members/member.hpp"
#include "actors/members/name_rule.hpp"
#include "actors/model/model.hpp"
#include "dataplane/southbound/eid_editor.hpp"
#include "dataplane/southbound/southbound.hpp"

#include <functional>
#include <map>
#include <set>

namespace glocal::actors {

struct subscriber_name {
  model::tenant_id tenant = 0;
  std::string label;

  auto operator<=>(const subscriber_name&) const = default;
};

/// Of IP.
struct byte_counts {
  std::uint64_t down = 0, up = 0;

  void add(byte_counts more) noexcept {
    down += more.down;
    up += more.up;
  }
  bool operator==(const byte_counts&) const = default;
};

/// What the sets say of one address or prefix.
struct address_terms {
  std::string label;
  /// Given to the member itself, and to its sets.
  members::rate_plan own{}, of_sets{};

  bool operator==(const address_terms&) const = default;
};

class meter_book {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// Longer than an offloaded entry's lease.
  static constexpr std::chrono::seconds retirement{15};

  struct subscriber_view {
    subscriber_name id;
    std::vector<ip_prefix> addresses;
    members::rate_plan plan;
  };

  /// @param meters outlive the book. All zeros, or as a former book has left them. The first is no subscriber's.
  explicit meter_book(std::span<subscriber_meter> meters, members::name_rule names = {});

  /// Nothing: it is no subscriber's. @return false if it needs a meter, and none is free.
  bool assign(model::tenant_id tenant, const ip_prefix& address, const std::optional<address_terms>& terms);
  /// For the switch, with all changes so far. Plans hold from this call on.
  [[nodiscard]] dataplane::set_meters order();
  /// Takes the counts out of the meters, and frees those that have been retired for long enough.
  void collect(time_point now, const std::function<void(const subscriber_name&, byte_counts)>& take);
  /// All subscribers are known now, so the former process's other meters may retire.
  void retire_inherited() noexcept { are_all_known_ = true; }

  [[nodiscard]] members::name_rule names() const noexcept { return names_; }
  [[nodiscard]] std::size_t size() const noexcept { return subscribers_.size(); }
  [[nodiscard]] bool has_room() const noexcept { return !free_.empty() || used() + 1 < meters_.size(); }
  /// The addresses that are assigned in `outer`, or all of them.
  [[nodiscard]] std::vector<ip_prefix> within(model::tenant_id tenant, const ip_prefix& outer) const;
  void each(const std::function<void(model::tenant_id, const ip_prefix&, const address_terms&)>& visit) const;
  /// As of the last order(). By label, or the one whose longest prefix contains the address.
  [[nodiscard]] std::optional<subscriber_view> find(const subscriber_name& id) const;
  [[nodiscard]] std::optional<subscriber_view> find(model::tenant_id tenant, const ip_prefix& address) const;

private:
  struct subscriber {
    std::uint32_t meter = 0;
    /// As its first address had it.
    std::string spelling{};
    std::set<ip_prefix> addresses{};
    members::rate_plan plan{};
    /// When collect() first found it without addresses.
    std::optional<time_point> idle_since{};
  };
  /// By members::key_of(), in which a prefix comes right before what it contains.
  using address_key = std::pair<model::tenant_id, std::string>;

  /// No meter above this one was ever taken.
  [[nodiscard]] __u64& used() const noexcept { return meters_.front().holder; }
  [[nodiscard]] std::optional<std::uint32_t> take_meter(const subscriber_name& id);
  void free_meter(std::uint32_t index);
  void apply_plan(model::tenant_id tenant, subscriber& to);

  const std::span<subscriber_meter> meters_;
  const members::name_rule names_;
  std::map<address_key, address_terms> addresses_;
  /// Both with folded labels.
  std::map<subscriber_name, subscriber> subscribers_;
  std::set<subscriber_name> changed_;
  std::vector<std::uint32_t> free_;
  /// By subscriber_meter::holder.
  std::map<std::uint64_t, std::uint32_t> inherited_;
  bool are_all_known_ = false;
  std::optional<time_point> all_known_since_;
  dataplane::eid_editor editor_;
  std::shared_ptr<const dataplane::eid_table> table_;
};

} // namespace glocal::actors
