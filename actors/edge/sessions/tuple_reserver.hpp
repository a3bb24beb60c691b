#pragma once
// Keeps a NAT from giving a connection a tuple that another instance holds.
//
// A session keeps its translation wherever it goes, so the instance that chose it could choose it again: when it is
// made anew, or has forgotten the session. So could a successor, if the class has one address for all its instances.
// This watches the rows of such sessions, and has the function reserve their reply tuples.
// Threading: used only from within the session keeper.

#include "actors/edge/sessions/session_writer.hpp"

#include <deque>
#include <map>
#include <vector>

namespace glocal::actors {

class tuple_reserver {
public:
  /// Both outlive this.
  tuple_reserver(const session_context& context, const session_owner& owner);
  tuple_reserver(const tuple_reserver&) = delete;
  tuple_reserver& operator=(const tuple_reserver&) = delete;
  ~tuple_reserver();

  /// Tells the function what has changed.
  void look();
  /// The function has reserved all that there was at the start.
  [[nodiscard]] bool is_ready() const noexcept { return is_ready_; }
  [[nodiscard]] std::size_t size() const noexcept { return users_.size(); }

private:
  void watch(const std::string& prefix);
  void follow(const store::watch_event& event);

  const session_context& context_;
  const session_owner& owner_;
  /// By the row's key.
  std::map<std::string, model::zoned_tuple> rows_;
  /// How many rows, and of `gone_`, have each.
  std::map<model::zoned_tuple, std::size_t> users_;
  /// With when they are released.
  std::deque<std::pair<session_context::time_point, model::zoned_tuple>> gone_;
  session_edits edits_;
  std::vector<store::watch_id> watches_;
  std::size_t live_ = 0;
  bool has_asked_ = false, is_ready_ = false;
  callback_guard guard_;
};

} // namespace glocal::actors
