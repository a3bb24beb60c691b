#pragma once
// The rows of sessions and of gateways' restarts in table `sets` (docs/formats.md): their keys, and one change of some.
//
// Threading: one thread at a time. What is given a set_rows blocks, and throws set_error.

#include "actors/radius/radius_session.hpp"
#include "actors/sets/set_rows.hpp"

namespace glocal::actors::radius {

namespace session_keys {
inline constexpr std::string_view all = "radius/";
/// Begins the keys of all sessions of the gateways of this name.
[[nodiscard]] std::string of_gateway(std::uint64_t gateway);
/// Of the session that has an id first, and of this request's subscriber if that is another one's.
[[nodiscard]] std::array<std::string, 2> of(const report& said, std::uint64_t id);
/// Of the last restart of any gateway of the request's name, and of one that is told apart from the others.
[[nodiscard]] std::array<std::string, 2> of_restart(const report& said);
} // namespace session_keys

/// Rows as they were read, and as they are to be.
class session_rows {
public:
  struct row {
    session before{}, after{};
    store::revision version = 0;
    /// As of claim.
    unix_ms clock_offset = 0;
    /// Of the sessions that had this row before `after`.
    std::vector<claim> replaced{};
    bool is_edited = false;
  };
  using edited_row = std::pair<const std::string, row>;

  session_rows(const set_rows& rows, const std::set<std::string>& keys);

  /// A session with the serial 0 if there is none. REQUIRES, here and below: the key was read.
  [[nodiscard]] const session& at(const std::string& key) const { return sessions_.at(key).after; }
  /// 0 if there was none.
  [[nodiscard]] unix_ms restart_at(const std::string& key) const { return restarts_.at(key); }
  [[nodiscard]] row& edit(const std::string& key);
  /// In the order in which that was first done.
  [[nodiscard]] const std::vector<const edited_row*>& edited() const noexcept { return edited_; }
  /// Writes those that have changed. @return the keys that another node has written meanwhile.
  [[nodiscard]] std::set<std::string> write(const set_rows& rows) const;

private:
  std::map<std::string, row> sessions_;
  std::map<std::string, unix_ms> restarts_;
  std::vector<const edited_row*> edited_;
};

} // namespace glocal::actors::radius
