#pragma once
// The one owner of global state at an edge. It pulls what the edge's actors subscribe to (state_client.hpp), decodes
// each change once, passes it to those whom it concerns, and drops what nobody needs any more.
//
//   row_supply          mappings, paths and instances: whole, or on demand from a resolver
//   edge_list           the list of edges
//   row_feeds           keys and prefixes of the other tables
//   catalogue_follower  services and classes
//
// Reads and writes do not pass here. State: its subscribers restart with it.

#include "actors/catalogue/catalogue_follower.hpp"
#include "actors/state/edge_list.hpp"
#include "actors/state/row_feeds.hpp"
#include "actors/state/row_supply.hpp"
#include "actors/state/state_client.hpp"
#include "actors/state/topic_table.hpp"
#include "actors/store/shared/names.hpp"
#include "runtime/actor/observed.hpp"

#include <map>
#include <optional>
#include <set>
#include <vector>

namespace glocal::actors {

struct state_cache_settings {
  row_supply::settings supply{};
  /// Of the cluster file.
  std::vector<known_edge> edges{};
  runtime::transport transport{};
  std::string name{store_cache_name};
};

class state_cache final : public runtime::observed_actor {
public:
  state_cache(caf::actor_config& config, state_cache_settings settings, caf::actor store_client);

  caf::behavior make_behavior() override;
  void on_exit() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  struct subscription {
    topic wanted;
    bool wants_rows = true;
    /// What it was last told with `live`.
    std::optional<ip_prefix> cover{};
  };
  struct client {
    caf::actor actor;
    std::map<subscription_id, subscription> subscriptions{};
  };
  /// Subscriptions that were answered from the cache, that had to wait, and that came while changes did not arrive.
  struct tally {
    std::uint64_t hits = 0, misses = 0, suspect = 0;
  };

  void subscribe(const caf::actor& from, state_messages::subscribe request);
  void unsubscribe(const subscriber_id& who);
  /// @return whether all its rows are here.
  bool join_supply(const subscriber_id& who, const subscription& to);
  void follow(const row_change& change);
  void follow_catalogue();
  void tell_catalogue(const subscriber_id& who);
  /// Says `live` if that is news. @return whether it is live.
  bool tell_answer(const subscriber_id& who);
  void tell_answers(const topic* wanted);
  void tell(const subscriber_id& who, state_event event);
  void flush_soon();
  void flush();
  void tick();
  [[nodiscard]] row_supply& supply();
  [[nodiscard]] cache_mode mode() const;
  [[nodiscard]] bool is_current(store::table of) const;

  const state_cache_settings settings_;
  actor_store store_;
  /// Each from the first subscription that needs it.
  std::optional<row_supply> supply_;
  bool follows_catalogue_ = false;
  catalogue_follower catalogue_{*this,
                                store_,
                                {},
                                {[this](const catalogue_view&) { follow_catalogue(); },
                                 [this](std::string what) { note_error(std::move(what)); }}};
  edge_list edges_{settings_.edges};
  row_feeds feeds_{store_, [this](const subscriber_id& who, const state_event& event) { tell(who, event); }};

  std::map<caf::actor_id, client> clients_;
  /// Of all but the feeds.
  topic_table<subscriber_id> topics_;
  /// Topics that have lost their last subscriber, and whether that was before the last look.
  std::map<topic, bool> unused_;
  std::map<caf::actor_id, state_messages::delivery> unsent_;
  cache_mode told_mode_;
  bool is_flush_due_ = false;
  unsigned ticks_ = 0;
  std::map<store::table, tally> tallies_;
  std::uint64_t evictions_ = 0;
};

} // namespace glocal::actors
