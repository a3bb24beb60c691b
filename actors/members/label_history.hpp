#pragma once
// The labels that the addresses of one set have had, so that a record names who had an address when its flow began.
//
// It keeps the latest `most_changes` changes. Before the oldest of them, labels count as they were then.
// Threading: none. Cost: O(log changes) for a change, and for each prefix length in a question.

#include "actors/members/member_list.hpp"

#include <bitset>
#include <chrono>
#include <deque>
#include <map>

namespace glocal::members {

class label_history {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// Some 100 MB.
  static constexpr std::size_t most_changes = std::size_t{1} << 19;

  /// The member has had this label, which may be empty, until then. REQUIRES: times do not decrease.
  void note(std::string_view key, std::string_view former, time_point until);
  struct labelled_prefix {
    /// Empty: there is none.
    std::string label{};
    std::uint8_t length = 0;
  };
  /// As member_list::labelled_around() was at that time. @param now the set's members now.
  [[nodiscard]] labelled_prefix label_at(const member_list& now, const ip_prefix& inner, time_point when) const;

private:
  struct former_label {
    time_point until;
    std::string label;
  };

  /// Each prefix's in the order of time.
  std::multimap<ip_prefix, former_label> labels_;
  std::deque<ip_prefix> in_order_;
  time_point latest_ = time_point::min();
  std::bitset<129> lengths_;
};

} // namespace glocal::members
