// One group of a carrier-grade NAT's public addresses, for as long as an instance owns it.
//
//   arriving    it reads the group's mappings, and has the group's paths handed to it with their sessions
//   allocating  it gives out ports, and stores the mappings
//   leaving     it has stopped that, and waits until the store has all mappings
//   released    the next owner may be named
//
// The rows of the mappings stay when this is destroyed: the next owner writes them anew.
// Threading: used only from within the session keeper.
#pragma once

#include "actors/edge/sessions/nat_paths.hpp"
#include "actors/edge/sessions/session_rows.hpp"
#include "actors/edge/shared/nat_class.hpp"
#include "actors/edge/shared/nat_table.hpp"

namespace glocal::actors {

class nat_group {
public:
  enum class phase : std::uint8_t { arriving, allocating, leaving, released };

  /// The first four outlive this.
  nat_group(const session_context& context, const nat_class& nat, nat_table& table, nat_paths& paths,
            std::string instance, std::uint16_t number);

  /// @param may_get_paths the instance can be an heir.
  void look(bool may_get_paths);
  void note(const model::nat_mapping& mapping, bool is_there);

  /// Where a path has gone that others have led away from this instance; empty if none has.
  [[nodiscard]] const std::string& paths_went_to() const noexcept { return paths_went_to_; }
  /// Begins to leave. @return what to call when the function has stopped giving out the group's ports.
  [[nodiscard]] std::function<void()> leave(std::string heir);

  [[nodiscard]] phase state() const noexcept { return phase_; }
  [[nodiscard]] const std::string& heir() const noexcept { return heir_; }
  [[nodiscard]] session_rows& rows() noexcept { return rows_; }

private:
  void read_mappings();
  void take(const store::scan_page& page);

  const session_context& context_;
  const nat_class& nat_;
  nat_table& table_;
  nat_paths& paths_;
  const std::string instance_;
  const std::uint16_t number_;
  const session_context::time_point since_ = context_.now();
  phase phase_ = phase::arriving;
  session_rows rows_{context_};
  /// Of the scan.
  std::vector<model::nat_mapping> found_;
  std::string continuation_;
  bool is_reading_ = false, has_read_ = false;
  std::set<model::path_id> seen_here_;
  std::string paths_went_to_, heir_;
  /// Of the rows, once the function has stopped.
  std::optional<std::uint64_t> last_rows_;
  callback_guard guard_;
};

} // namespace glocal::actors
