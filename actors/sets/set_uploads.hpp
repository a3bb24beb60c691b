#pragma once
// Members that a client sends in pieces, kept in this node's memory until it commits them. Nothing of an upload is in
// the store, so one that breaks off leaves nothing but memory, which is freed after a while.
//
// Threading: thread-safe. An upload is out of here while a request works on it.

#include "actors/members/member_file.hpp"
#include "actors/members/member_list.hpp"

#include <chrono>
#include <mutex>

namespace glocal::actors {

/// Adds the members of a text with one on each line. One that is there with another label is an error.
[[nodiscard]] std::optional<members::bad_line> add_lines(members::member_list& to, std::string_view text);

class set_uploads {
public:
  static constexpr std::chrono::seconds idle_timeout{120};
  static constexpr std::size_t most = 16;

  /// Nothing when there is no such upload, or no longer.
  [[nodiscard]] std::optional<members::member_list> take(const std::string& id);
  /// False when there are too many.
  [[nodiscard]] bool keep(const std::string& id, members::member_list members);
  /// Frees those that have been idle for too long.
  void expire();

private:
  struct upload {
    members::member_list members;
    std::chrono::steady_clock::time_point used;
  };

  std::mutex mutex_;
  std::map<std::string, upload> all_;
};

} // namespace glocal::actors
