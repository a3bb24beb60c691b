#pragma once
// Rows of `mappings`, `paths` and `instances`, found by key and by topic.
//
// Rows are kept as the store has them, which is a third of their decoded size; a change decodes the former one again.
// Pure value. A change costs O(log rows) for each of its topics.

#include "actors/state/state_row.hpp"

#include <array>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace glocal::actors {

/// Of rows in the store. Derived ones do not count.
struct state_size {
  std::uint64_t rows = 0, bytes = 0;

  bool operator==(const state_size&) const = default;
};

class row_index {
public:
  /// Nothing when it is there already. @param value decode_row() of it; not null.
  [[nodiscard]] std::optional<row_change> put(shared_row row, shared_value value);
  [[nodiscard]] std::optional<row_change> erase(store::table in, const std::string& key);

  /// Null when there is none.
  [[nodiscard]] shared_row find(store::table in, const std::string& key) const;
  /// Of a topic that is resolved, or of `held`.
  [[nodiscard]] std::vector<shared_row> rows_of(const topic& wanted) const;
  /// The largest prefix in the address's zone that has no host mapping inside it, and is inside all that it overlaps.
  [[nodiscard]] ip_prefix cover_of(model::tenant_id tenant, const ip_address& address) const;
  [[nodiscard]] const state_size& size() const noexcept { return size_; }

private:
  using row_name = std::pair<store::table, std::string_view>;
  struct by_name {
    using is_transparent = void;
    static row_name name_of(const shared_row& row) noexcept { return {row->table, row->key}; }
    static row_name name_of(const row_name& name) noexcept { return name; }
    bool operator()(const auto& one, const auto& other) const noexcept { return name_of(one) < name_of(other); }
  };
  using row_set = std::set<shared_row, by_name>;

  /// Not in `by_topic_`, where each of millions would take a topic and a set.
  struct host {
    model::tenant_id tenant = 0;
    ip_prefix eid;
    /// Null sorts first.
    shared_row row{};

    bool operator<(const host& other) const noexcept;
    [[nodiscard]] bool is_beside(const host& other) const noexcept {
      return tenant == other.tenant && eid.address.family == other.eid.address.family;
    }
  };

  void enter(const shared_row& row, const row_value& value);
  void remove(const shared_row& row, const row_value& value);
  [[nodiscard]] std::vector<shared_row> hosts_overlapping(model::tenant_id tenant, const ip_prefix& eids) const;

  row_set rows_;
  std::map<topic, row_set> by_topic_;
  std::set<host> hosts_;
  /// How many of them have each length.
  std::array<std::size_t, 129> host_lengths_{};
  state_size size_;
};

} // namespace glocal::actors
