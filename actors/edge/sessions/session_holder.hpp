#pragma once
// The sessions of one instance of this edge, through its life.
//
//   start     it gets the sessions that a former function of its name has left, on the paths that still cross it
//   running   its entries are stored; it takes over the paths that are handed to it, and lets go of those that have
//   left leaving   it takes no more flows: all its entries are stored, however young, and then its paths may be handed
//   on closed    its function has ended, or has been made elsewhere; its rows stay until its paths have left
//
// Threading: used only from within the session keeper.

#include "actors/edge/sessions/bypass_granter.hpp"
#include "actors/edge/sessions/path_takeover.hpp"
#include "actors/edge/sessions/tuple_reserver.hpp"

#include <map>
#include <optional>

namespace glocal::actors {

/// What the edge knows of an instance now.
struct holder_view {
  /// Null while it is not known.
  const model::vnf_instance* row = nullptr;
  const model::vnf_class* vnf_class = nullptr;
  /// Those that cross it, or are handed to it.
  versioned_paths paths{};
  /// All of these are there, and changes arrive.
  bool is_current = false;
  /// It is a carrier-grade NAT that can't translate yet.
  bool awaits_pool = false;
};

class session_holder {
public:
  struct listener {
    /// As the messages of these names.
    std::function<void()> sessions_restored, sessions_stored;
    std::function<void(const std::set<model::path_id>&, std::function<void()>)> admit_paths;
  };

  session_holder(const session_context& context, session_owner owner, listener tell);

  /// Does what is due. It asks the context for the next call that time alone makes necessary.
  void look(const holder_view& view);
  /// Some of its paths are about to leave: for a while all entries are stored, however young. Calls `then` when the
  /// store has those that there are now.
  void store_young_sessions(std::function<void()> then);

  [[nodiscard]] const session_owner& owner() const noexcept { return owner_; }
  [[nodiscard]] session_writer& writer() noexcept { return writer_; }
  [[nodiscard]] const session_writer& writer() const noexcept { return writer_; }
  [[nodiscard]] auto& granter(this auto& self) noexcept { return self.granter_; }
  [[nodiscard]] bool is_restored() const noexcept { return is_restored_; }
  [[nodiscard]] std::size_t reservations() const noexcept { return reserver_ ? reserver_->size() : 0; }
  [[nodiscard]] bool is_closed() const noexcept { return closed_at_.has_value(); }
  /// It is closed, and has no rows left.
  [[nodiscard]] bool is_over() const noexcept;

private:
  using time_point = session_context::time_point;

  void take(const session_news& news);
  void close();
  void look_at_start(const holder_view& view);
  void look_at_handovers(const holder_view& view);
  void look_at_bypass(const holder_view& view);
  void look_at_leaving(const holder_view& view);
  void look_at_strays(const holder_view& view);
  void let_go(const std::set<model::path_id>& paths);
  /// Has all entries reported, and calls `then` when the store has them.
  void store_all(bool is_leaving, std::function<void()> then);
  [[nodiscard]] session_import::tagging tagging_for(const holder_view& view);

  const session_context& context_;
  session_owner owner_;
  const listener tell_;
  session_writer writer_{context_, owner_};
  bypass_granter granter_{context_, owner_, writer_};
  std::optional<tuple_reserver> reserver_;
  /// Of its own name, until the rows that it has found are written anew or erased.
  std::optional<session_import> start_;
  /// By source.
  std::map<std::string, path_takeover> takeovers_;
  /// For each report_all() that is not complete yet.
  std::deque<std::function<void()>> after_reports_;
  /// Paths that have sessions here and do not cross it, each since when.
  std::map<model::path_id, time_point> strays_;
  std::optional<time_point> leaving_since_, closed_at_, stores_young_until_;
  /// How far a leaving instance is.
  enum class departure : std::uint8_t { none, storing, stored } departure_ = departure::none;
  std::uint64_t departures_ = 0;
  time_point next_telling_{};
  bool is_restored_ = false, is_asking_ = false;
  callback_guard guard_;
};

} // namespace glocal::actors
