#pragma once
// Which members an edge leaves out: the addresses behind other edges' subscriber attachments, which can't send by it.
// A border leaves out none, as it has to know the replies to all of them.
//
// Threading: immutable.

#include "actors/sets/set_reading.hpp"
#include "base/net.hpp"
#include "node/config/config.hpp"

namespace glocal::node {

class set_scope {
public:
  /// Leaves out nothing.
  set_scope() = default;
  set_scope(const cluster_config& config, const node_config& edge);

  /// In ascending order, none within another.
  [[nodiscard]] const std::vector<ip_prefix>& elsewhere() const noexcept { return elsewhere_; }
  /// Valid as long as the scope.
  [[nodiscard]] actors::member_choice choice() const;
  /// Equal scopes have the same.
  [[nodiscard]] std::uint64_t fingerprint() const;

private:
  /// The prefix of elsewhere() that holds the address with this key; null when none does.
  [[nodiscard]] const ip_prefix* around(std::string_view key) const;

  std::vector<ip_prefix> elsewhere_;
};

} // namespace glocal::node
