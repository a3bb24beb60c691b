#pragma once
// Takes over the subscriptions of Map-Servers that are gone. Each node keeps a row in table `subscriptions` on its
// lease; when that row has been missing for a second, every other node tries to write its own name into the orphaned
// subscriptions, and the first wins.
//
// What it is given outlives it. Threading: one owner.

#include "actors/lisp/publisher.hpp"

namespace glocal::lisp {

class subscription_takeover {
public:
  /// @param node this one.
  subscription_takeover(std::string node, subscription_table& subscriptions, publisher& news, store_tokens& tokens,
                        map_server_counters& counters)
      : node_{std::move(node)}, subscriptions_{subscriptions}, publisher_{news}, counters_{counters}, pending_{tokens} {
  }

  /// A node's row has come or gone.
  void server_changed(const std::string& node, bool is_present);
  /// Cost: O(nodes), and O(subscriptions) while there are orphans.
  void tick(time_point now, effects& out);
  /// @return whether the token was this part's.
  [[nodiscard]] bool written(std::uint64_t token, const write_result& result, effects& out);

private:
  void adopt(const std::string& key, effects& out);

  std::string node_;
  subscription_table& subscriptions_;
  publisher& publisher_;
  map_server_counters& counters_;
  /// Keys of subscriptions.
  pending_work<std::string> pending_;
  std::set<std::string> present_;
  /// Absent nodes that serve subscriptions, and since when.
  std::map<std::string, time_point> missed_;
};

} // namespace glocal::lisp
