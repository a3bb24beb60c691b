#pragma once
// At an edge: the addresses that a gateway has given to somebody else than the edge's sets say, while the store does
// not have that. The nodes that take accounting tell the edge (edge_link.hpp). One that had no holder counts only if
// its new holder is in a set.
//
// An address is held until the edge's sets name another holder than the former, or the node takes its list back, or has
// been silent for `longest_silence`. Threading: one thread at a time.

#include "actors/edge/shared/edge_sets.hpp"
#include "actors/radius/edge_messages.hpp"

namespace glocal::actors::radius {

class new_holders {
public:
  using time_point = std::chrono::steady_clock::time_point;
  using addresses_by_tenant = std::map<model::tenant_id, std::set<ip_prefix>>;

  /// A node that restarts is back within it.
  static constexpr std::chrono::minutes longest_silence{5};

  /// REQUIRES: `sets` outlives this.
  explicit new_holders(const edge_sets& sets) : sets_{sets} {}

  /// @return how many of that list it has. It takes none while the edge has not read its sets.
  [[nodiscard]] std::uint64_t take(const std::string& node, const holder_news& news, time_point now);
  /// Lets go of the addresses that need not be held. Cost: a lookup in each set, for each that is.
  void review(time_point now);
  [[nodiscard]] addresses_by_tenant held() const;
  /// Those that have come to be held since the last call.
  [[nodiscard]] addresses_by_tenant take_fresh() { return std::exchange(fresh_, {}); }

private:
  struct list {
    std::uint64_t id = 0, count = 0;
    model::tenant_id tenant = 0;
    time_point heard{};
    /// By address, the former holder; empty if it had none.
    std::map<ip_prefix, std::string> held{};
  };

  const edge_sets& sets_;
  std::map<std::string, list> by_node_;
  addresses_by_tenant fresh_;
};

} // namespace glocal::actors::radius
