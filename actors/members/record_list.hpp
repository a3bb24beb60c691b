#pragma once
// The lines of a list of records as they come, which then become the members of a tenant's set of records
// (member.hpp). They are kept flat and sorted once, which is several times faster than a member_list in any order.
//
// Memory: about 100 bytes for a record with one address. Threading: a plain value.

#include "actors/members/member_file.hpp"
#include "actors/members/member_list.hpp"

#include <set>
#include <unordered_map>

namespace glocal::members {

/// What records may name.
struct known_terms {
  std::set<std::string> sets{}, sites{};

  /// For the user; nothing if all are known.
  [[nodiscard]] std::optional<std::string> problem_of(const record_terms& terms) const;
};

class record_list {
public:
  /// Lines are counted through all texts. @return the first that is bad by itself.
  [[nodiscard]] std::optional<bad_line> add_lines(std::string_view text, name_rule names);

  [[nodiscard]] std::size_t lines() const noexcept { return lines_; }
  [[nodiscard]] std::size_t bytes() const noexcept;
  /// The folded name in the last line; empty if that has none.
  [[nodiscard]] std::string_view last_name() const noexcept;
  /// The first line that names what is not known. Cost: the different combinations of sets and site.
  [[nodiscard]] std::optional<bad_line> first_unknown(const known_terms& known) const;

  /// A name has the spelling of its first line, and the sets and addresses of all. @error the first line that gives a
  /// name another plan or site, or an address another name. Cost: O(n log n).
  [[nodiscard]] expected<member_list, bad_line> members() const;

private:
  /// Lines of one name that follow each other, and say nothing new but addresses, share one.
  struct entry {
    /// In `text_`: the name's key, and then its spelling.
    std::uint64_t at = 0;
    std::uint32_t line = 0, terms = 0;
    rate_plan plan{};
    std::uint8_t key_bytes = 0, spelling_bytes = 0;
  };
  struct fixed_address {
    std::array<char, 18> bytes{};
    std::uint8_t size = 0;
    std::uint32_t entry = 0, line = 0;

    [[nodiscard]] std::string_view key() const noexcept { return {bytes.data(), size}; }
  };
  struct merged_record;
  class conflicts;

  void add(const record_line& one, name_rule names);
  [[nodiscard]] std::string_view key_at(std::uint32_t index) const noexcept;
  [[nodiscard]] std::string_view spelling_at(std::uint32_t index) const noexcept;
  void merge(merged_record& into, std::uint32_t index, conflicts& found) const;
  /// @param first_of by entry, the first one of its name.
  void put_addresses(member_list& to, const std::vector<std::uint32_t>& first_of, conflicts& found) const;

  std::string text_;
  std::vector<entry> entries_;
  /// Of IPv4 and of IPv6.
  std::array<std::vector<fixed_address>, 2> addresses_;
  /// Each text of terms once, with its first line; the first is the empty one.
  std::vector<std::pair<std::string, std::uint32_t>> terms_{{std::string{}, 0U}};
  std::unordered_map<std::string, std::uint32_t> place_of_terms_;
  std::uint32_t lines_ = 0, last_record_line_ = 0;
};

} // namespace glocal::members
