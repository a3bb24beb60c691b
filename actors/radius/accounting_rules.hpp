#pragma once
// How a node reads its gateways' accounting: the keys of `radius` in the cluster file that say so.

#include "actors/members/name_rule.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace glocal::actors::radius {

struct accounting_rules {
  /// Those that gateways may change.
  std::vector<std::string> sets{};
  /// For a session that names none of them; empty: it is in no set.
  std::string default_set{};
  /// Types of the attributes whose text names the set and the subscriber: Filter-Id and User-Name.
  std::uint8_t set_attribute = 11, label_attribute = 1;
  std::uint32_t tenant = 0;
  /// Of the gateways' Interim-Updates; 0: each session's own says.
  std::chrono::milliseconds interim_interval{0};
  members::name_rule names{};
};

} // namespace glocal::actors::radius
