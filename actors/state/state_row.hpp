#pragma once
// Rows of the global state as their subscribers get them: decoded once, and shared. Immutable, so thread-safe.
//
// Beside the rows of the store there are *derived* ones, which sum up many (row_census.hpp). They count as rows of
// table `mappings`, under keys that no mapping has.

#include "actors/catalogue/catalogue_view.hpp"
#include "actors/state/topic.hpp"

#include <memory>
#include <optional>
#include <variant>
#include <vector>

namespace glocal::actors {

/// An item of the list of edges.
struct known_edge {
  /// Edges of one group can stand in for each other.
  struct group {
    model::tenant_id tenant = 0;
    ip_family family = ip_family::v4;
    /// Its prefixes are in other networks.
    bool is_external = false;

    auto operator<=>(const group&) const = default;
  };

  std::string name;
  /// All that it may send from. It is known by the first.
  std::vector<ip_address> rlocs{};
  /// Of its EID prefixes, the length of the shortest.
  std::optional<std::uint8_t> shortest_prefix{};
  /// It is one of several that may have a prefix.
  bool is_locator = false;
  /// Of its instances.
  std::vector<std::string> classes{};
  std::vector<group> groups{};
  /// Only the cluster file says these: the RLOCs of its other underlay ports, and that its switch knows no LISP.
  std::vector<ip_address> further_rlocs{};
  bool takes_vxlan = false;

  bool operator==(const known_edge&) const = default;
};

/// What an edge needs to know of a tenant's host mappings without having them.
struct tenant_fact {
  enum class kind : std::uint8_t {
    /// `prefix` has some.
    zone,
    /// The address of `prefix` is the RLOC of one of its LISP sites.
    site,
    /// It has at most `hosts` of them.
    size
  };

  kind what = kind::zone;
  model::tenant_id tenant = 0;
  ip_prefix prefix{};
  std::uint64_t hosts = 0;

  bool operator==(const tenant_fact&) const = default;
};

[[nodiscard]] std::string key_of(const known_edge& edge);
[[nodiscard]] std::string key_of(const tenant_fact& fact);
[[nodiscard]] bool is_derived(std::string_view key_of_mappings) noexcept;

using row_value = std::variant<model::eid_mapping, model::service_path, model::vnf_instance, model::class_digest,
                               model::link_state, known_edge, tenant_fact, std::shared_ptr<const catalogue_view>>;
using shared_value = std::shared_ptr<const row_value>;
using shared_row = std::shared_ptr<const store::entry>;

/// Null when it is malformed, stands under another's key, or is of a table that has no type here.
[[nodiscard]] shared_value decode_row(const store::entry& row);

/// Of a roaming host, a delegated or learnt prefix, or a LISP site; and longer than a zone.
[[nodiscard]] bool is_host_mapping(const model::eid_mapping& mapping) noexcept;

/// Those that have the row; of `hosts`, the one of just its prefix.
[[nodiscard]] std::vector<topic> topics_of(const store::entry& row, const row_value& value);

/// A row that has come, changed or gone. The row and the value of one side are both null, or neither.
struct row_change {
  shared_row former, now;
  shared_value former_value, value;
};

/// What a subscriber sees: the rows of its topic, `live`, and then changes. `live` may come again, and `suspect` only
/// for keys and prefixes. A row that leaves the topic comes as it is now, or as an erase.
struct state_event : store::watch_event {
  /// Of an erase, what the row was, where that is known.
  shared_value value{};
  /// Of `live` for `hosts`: all host mappings of this prefix are held.
  ip_prefix cover{};

  [[nodiscard]] bool is_change() const noexcept { return what == kind::put || what == kind::erase; }
  /// What the row is, or was before its erase; null if that is something else.
  template <class Value>
  [[nodiscard]] const Value* about() const noexcept {
    return std::get_if<Value>(value.get());
  }
  /// The same of a put; else null.
  template <class Value>
  [[nodiscard]] const Value* now() const noexcept {
    return what == kind::put ? about<Value>() : nullptr;
  }
  template <class Value>
  [[nodiscard]] std::optional<Value> copy() const {
    const auto* found = now<Value>();
    return found != nullptr ? std::optional{*found} : std::nullopt;
  }

  /// A put's `at` is the row's version, and an erase's is above all versions.
  [[nodiscard]] static state_event of(const row_change& change);
  [[nodiscard]] static state_event of(kind what) { return {{.what = what}}; }
};

} // namespace glocal::actors
