#pragma once
// Table `sets`: an order to end flows. All edges watch these rows, and store and MANO nodes erase the old ones.
//
// Threading: plain values.

#include "actors/model/model.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <string>

namespace glocal::model {

struct flow_ending {
  using time_point = std::chrono::sys_time<std::chrono::milliseconds>;

  /// Begins the keys. A number follows.
  static constexpr std::string_view all = "end/";
  /// An edge that was away for less still carries it out.
  static constexpr std::chrono::seconds lifetime{60};
  /// Of one order; its row stays below the bound on a value.
  static constexpr std::size_t most_items = 2000;

  tenant_id tenant = 0;
  time_point issued{};
  /// Flows with an end in a prefix, and flows of a tuple in either direction, if they began before that time.
  std::map<ip_prefix, time_point> prefixes{};
  std::map<five_tuple, time_point> tuples{};
  /// These have left that path, and go on. Edges where their replies come in are to look them up again.
  std::map<std::pair<path_id, five_tuple>, time_point> moved{};

  [[nodiscard]] static std::string new_key();
  [[nodiscard]] std::string row() const;
  /// Nothing when the row is malformed.
  [[nodiscard]] static std::optional<flow_ending> of(const std::string& row);
  bool operator==(const flow_ending&) const = default;
};

} // namespace glocal::model
