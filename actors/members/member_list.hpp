#pragma once
// The members of a set with their labels, in the order of their keys. Records stand packed in short runs, so an IPv4
// address takes about 10 bytes and its label.
//
// Threading: a plain value.

#include "actors/members/member.hpp"

#include <array>
#include <functional>
#include <map>
#include <vector>

namespace glocal::members {

class member_list {
public:
  /// Adds the member, or replaces its label and plan. @return whether it is new. REQUIRES: its key is one, and it is no
  /// view of this list. Cost: O(log size); O(1) in ascending order.
  bool put(record one);
  /// @return whether it was there.
  bool erase(std::string_view key);

  /// Valid until the list changes, as are all records that it hands out.
  [[nodiscard]] std::optional<record> find(std::string_view key) const;
  /// The addresses among the members that contain `inner`, the longest prefix first.
  [[nodiscard]] std::vector<record> containing(const ip_prefix& inner) const;
  /// The longest prefix around `inner` that has a label.
  [[nodiscard]] std::optional<record> labelled_around(const ip_prefix& inner) const;

  /// Visits the members above `after` in order, while `visit` says true.
  void each_after(std::string_view after, const std::function<bool(record)>& visit) const;
  void each(const std::function<void(record)>& visit) const;

  [[nodiscard]] std::size_t size() const noexcept { return size_; }
  /// Members that are more than an address, and those that are of a subscriber's name.
  [[nodiscard]] std::size_t matches() const noexcept { return matches_; }
  [[nodiscard]] std::size_t names() const noexcept { return names_; }
  /// Addresses that have a label.
  [[nodiscard]] std::size_t labelled() const noexcept { return labelled_; }
  [[nodiscard]] std::size_t v4_addresses() const noexcept;
  /// Of all records.
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

private:
  friend void each_pair(const member_list& one, const member_list& other,
                        const std::function<void(std::optional<record>, std::optional<record>)>& visit);

  void count(record one, std::ptrdiff_t step) noexcept;
  /// Calls `visit` with what containing() gives, while it says true.
  template <class Visit>
  void each_containing(const ip_prefix& inner, const Visit& visit) const;

  /// Each run is filed under a key that none of its own is below, and that all of the run before it are below.
  std::map<std::string, std::string, std::less<>> runs_{{std::string{}, std::string{}}};
  /// No key that was ever put is above it.
  std::string highest_;
  std::size_t size_ = 0, bytes_ = 0, matches_ = 0, names_ = 0, labelled_ = 0;
  /// Addresses by their prefix length, of IPv4 and of IPv6.
  std::array<std::array<std::size_t, 129>, 2> by_length_{};
};

/// Calls `visit` for each key that one of the lists has, in their order, with what each has of it. Cost: linear.
void each_pair(const member_list& one, const member_list& other,
               const std::function<void(std::optional<record> of_one, std::optional<record> of_other)>& visit);

/// Calls `visit` with each change of a log; false when the bytes are not a whole number of them.
[[nodiscard]] bool each_change(std::string_view log, const std::function<void(bool is_added, record)>& visit);

} // namespace glocal::members
