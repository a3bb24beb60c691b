#pragma once
// The delegated prefixes of one link, as this edge has seen them and as the store has them.
//
// Of two words about a prefix the later one counts, so edges agree whichever of them was down or cut off, and a store
// that has lost a row gets it again. A release is kept for a while, to outlast the delegation that it ends.
// Threading: none. It neither reads a clock nor calls the store. Cost: O(log prefixes) for each.

#include "actors/model/model.hpp"
#include "node/router/delegations.hpp"
#include "store/api/types.hpp"

#include <map>
#include <set>

namespace glocal::node {

class delegation_book {
public:
  using time_point = std::chrono::sys_time<std::chrono::milliseconds>;

  /// @param pools the attachment's prefixes. What is delegated outside them is ignored.
  delegation_book(model::tenant_id tenant, const std::vector<ip_prefix>& pools);

  /// What to watch in table `sets`.
  [[nodiscard]] std::vector<std::string> key_prefixes() const;
  void note(const delegation& seen, time_point now);
  void follow(const store::watch_event& event, time_point now);

  /// The routes that have changed or ended, with the time that they have left.
  [[nodiscard]] std::vector<delegation> take_routes(time_point now);
  /// Some of what the store lacks. It stays due until confirm() is given the same.
  [[nodiscard]] store::batch due_writes() const;
  void confirm(const store::batch& written);

private:
  struct binding {
    ip_address next_hop;
    std::uint64_t client = 0;
    time_point since, until;

    [[nodiscard]] std::string text() const;
    [[nodiscard]] static std::optional<binding> parse(const std::string& text);
    [[nodiscard]] time_point forgotten_at() const;
  };

  [[nodiscard]] std::optional<std::string> key_of(const ip_prefix& prefix) const;
  [[nodiscard]] std::optional<ip_prefix> prefix_of(const std::string& key) const;
  void replace(const ip_prefix& prefix, const binding& now);

  /// With the beginning of their keys.
  std::map<ip_prefix, std::string> pools_;
  std::map<ip_prefix, binding> bindings_;
  std::set<std::pair<time_point, ip_prefix>> ends_;
  std::map<ip_prefix, binding> unrouted_;
  std::set<ip_prefix> unpublished_;
  /// Of the rows that the store has.
  std::map<ip_prefix, store::revision> versions_;
};

} // namespace glocal::node
