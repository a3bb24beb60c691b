#pragma once
// Members or records that a client sends in pieces, kept in this node's memory until it commits them. Nothing of an
// upload is in the store, so one that breaks off leaves nothing but memory, which is freed after a while.
//
// Threading: thread-safe. An upload is out of here while a request works on it.

#include "actors/members/record_list.hpp"

#include <chrono>
#include <mutex>
#include <variant>

namespace glocal::actors {

/// Adds the members of a text with one on each line. One that is there with another label is an error. A name keeps
/// its first spelling.
[[nodiscard]] std::optional<members::bad_line> add_lines(members::member_list& to, std::string_view text,
                                                         members::name_rule names = {});

class set_uploads {
public:
  static constexpr std::chrono::seconds idle_timeout{120};
  static constexpr std::size_t most = 16;

  using content = std::variant<members::member_list, members::record_list>;

  /// Nothing when there is no such upload, or no longer.
  [[nodiscard]] std::optional<content> take(const std::string& id);
  /// False when there are too many.
  [[nodiscard]] bool keep(const std::string& id, content sent);
  /// Frees those that have been idle for too long.
  void expire();

private:
  struct upload {
    content sent;
    std::chrono::steady_clock::time_point used;
  };

  std::mutex mutex_;
  std::map<std::string, upload> all_;
};

} // namespace glocal::actors
