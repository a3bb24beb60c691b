#pragma once
// A store or MANO node's copy of the sets' members, to look addresses up by the thousand.
//
// Memory: about 10 bytes and the label for each IPv4 member. Threading: one thread at a time.

#include "actors/sets/set_reading.hpp"

#include <map>

namespace glocal::actors {

class set_mirror {
public:
  /// Brings it up to date, and keeps only the sets that are wanted. Blocks, and throws set_error.
  /// Cost: the changes since the last call; all members of a set that was loaded since.
  /// @return whether a set that is wanted has changed.
  bool follow(const set_rows& rows, const std::function<bool(const std::string&)>& is_wanted);

  /// By set, the label of the member with this key, of those that have it.
  [[nodiscard]] std::map<std::string, std::string> labels_of(std::string_view key) const;
  /// Of the longest prefix around the address that has one, in the first set with such a prefix; else empty.
  [[nodiscard]] std::string_view label_around(const ip_prefix& address) const;

private:
  struct copy {
    set_position at;
    members::member_list members;
  };
  std::map<std::string, copy> sets_;
};

} // namespace glocal::actors
