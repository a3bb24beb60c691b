#pragma once
// Where an edge's mappings, paths and instances come from: a mirror of the whole tables while these fit the cache, and
// else a session with a resolver, which sends what the edge has subscribed to.
//
// The next source fills up beside the present one, and takes over when it has all that this has given. The listener
// then hears of the differences. So nothing is dropped while the store or a resolver is away, and tables that have
// outgrown the cache stay whole until a resolver answers.
// Threading: used only from within the cache's actor.

#include "actors/state/resolver_link.hpp"
#include "actors/state/table_mirror.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace glocal::actors {

class row_supply {
public:
  struct settings {
    /// What the cache holds. No rows: there is no bound.
    state_size room{};
    /// Store nodes.
    std::vector<std::string> resolvers{};
  };
  struct listener {
    std::function<void(const row_change&)> changed;
    /// answer_to() has something new for this topic; for null, perhaps for any.
    std::function<void(const topic*)> answered;
    /// Asks for a call of review() when the actor has handled what is in its mailbox.
    std::function<void()> review_soon;
    std::function<void(std::string)> failed;
  };

  /// Begins with the whole tables. What is passed by reference outlives this.
  row_supply(caf::event_based_actor& self, store::store& from, const runtime::transport& transport, settings how,
             listener tell);
  row_supply(const row_supply&) = delete;
  row_supply& operator=(const row_supply&) = delete;

  /// REQUIRES: it is resolved.
  void subscribe(const topic& wanted);
  void unsubscribe(const topic& wanted);
  /// Changes the source where that is due, and sends what waits.
  void review();
  /// Lets failed resolvers be tried again, and asks another how it stands. Call it about once a second.
  void tick();

  [[nodiscard]] const row_index& rows() const noexcept;
  /// Of a topic that is resolved, or of `held`: its cover (state_event) once all its rows are here.
  [[nodiscard]] std::optional<ip_prefix> answer_to(const topic& wanted) const;
  [[nodiscard]] bool is_whole() const noexcept { return is_whole_; }
  /// Changes arrive now.
  [[nodiscard]] bool is_current() const;
  /// Empty unless rows come from one.
  [[nodiscard]] std::string resolver() const { return link_ ? link_->resolver() : std::string{}; }

private:
  [[nodiscard]] bool fits(const state_size& tables, std::uint64_t times = 1) const noexcept;
  [[nodiscard]] bool needs_next_link() const;
  void open_mirror();
  void open_next_link();
  void review_mirror();
  void review_next_link();
  /// Tells what is otherwise in rows() than in `former`.
  void tell_differences(const row_index& former);
  void ask_next_resolver(bool loads);

  caf::event_based_actor& self_;
  store::store& store_;
  const runtime::transport& transport_;
  const settings settings_;
  const listener tell_;
  const std::shared_ptr<row_supply*> alive_ = std::make_shared<row_supply*>(this);

  std::set<topic> wanted_;
  /// The rows are the mirror's; else they are the link's, if there is one.
  bool is_whole_ = true;
  std::unique_ptr<table_mirror> mirror_;
  std::unique_ptr<resolver_link> link_, next_link_;
  /// What a first snapshot had brought when it was given up, until there is a link. Erasing it before would tell
  /// subscribers that rows have gone which they still need.
  row_index unfinished_;
  /// Counts round the resolvers.
  std::size_t next_resolver_;
  /// Of the last link that was opened.
  std::uint64_t session_;
  /// Links that have failed since the last tick.
  std::size_t failures_ = 0;
  unsigned ticks_ = 0;
  /// What the resolver that was asked last has said; nothing if it has not answered.
  std::optional<resolver_reply> heard_;
};

} // namespace glocal::actors
