#pragma once
// Subscriptions by key and prefix, served by watches of the store that subscribers share: the *feeds*.
//
// The watch of a key is at one slot only. A feed outlasts its last subscriber for a while, and for as long as the store
// is away, so an actor that restarts meanwhile finds its rows again.
// Threading: used only from within the cache's actor.

#include "actors/state/row_index.hpp"
#include "actors/store/client/actor_store.hpp"

#include <functional>
#include <map>
#include <set>

namespace glocal::actors {

/// An actor, and its own number for a subscription.
using subscriber_id = std::pair<caf::actor_id, std::uint64_t>;

class row_feeds {
public:
  /// Further keys of a table share the watch of all of it: a store node takes 1,024 watches of each client.
  static constexpr std::size_t most_feeds = 768;

  using listener = std::function<void(const subscriber_id&, const state_event&)>;

  /// @param from outlives this.
  row_feeds(actor_store& from, listener tell) : store_{from}, tell_{std::move(tell)} {}

  /// Tells it what is known already. @return whether that is all rows of the topic. REQUIRES: it is a key or a prefix.
  bool join(const subscriber_id& who, const topic& wanted);
  void leave(const subscriber_id& who);
  /// Closes the feeds that have had no subscriber since the last call. @return how many rows they had.
  std::size_t close_unused();

  [[nodiscard]] std::size_t size() const noexcept { return feeds_.size(); }
  /// Cost: O(rows).
  [[nodiscard]] state_size held() const;
  /// All feeds of the table run.
  [[nodiscard]] bool is_current(store::table of) const;

private:
  struct feed {
    store::watch_id watch = 0;
    std::map<std::string, state_event> rows;
    /// By the one key that they want; those of all rows under an empty one.
    std::map<std::string, std::set<subscriber_id>> members;
    bool was_live = false, is_live = false, is_unused = false;
  };

  void follow(const topic& of, const store::watch_event& event);

  actor_store& store_;
  const listener tell_;
  std::map<topic, feed> feeds_;
  /// Its feed, and its key there.
  std::map<subscriber_id, std::pair<topic, std::string>> members_;
};

} // namespace glocal::actors
