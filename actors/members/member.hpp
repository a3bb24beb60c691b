#pragma once
// A member of a set in its three forms: a match, a line of text, and a record as the store and memory hold it.
//
//   record   key, the length of the rest (1 byte), the plan if it has one, the label
//   plan     0, then kbit/s down and up (4 bytes each, big-endian); no label begins with 0
//   key      4, an IPv4 address, its prefix length | 6, an IPv6 address, its prefix length
//            | 'm', the length of a match's text (1 byte), the text as rule_text.hpp writes it
//            | 'n', the length of a subscriber's folded name (1 byte), that name; the label is its spelling, if that
//              differs | 't' and the same: the rest of that subscriber's record, with record_terms::text() as label
//   change   '+' or '-', a record
//
// Keys compare as bytes, so addresses are in their numerical order, a prefix before what it contains.
// Threading: pure functions.

#include "actors/members/name_rule.hpp"
#include "actors/members/rate_plan.hpp"
#include "base/expected.hpp"
#include "dataplane/classify/rule.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace glocal::members {

/// Each flow's row in the store carries the label.
inline constexpr std::size_t max_label_bytes = 128;
inline constexpr std::size_t plan_bytes = 9;
inline constexpr char addition = '+', removal = '-';
/// In a text, before a subscriber's name that is a member.
inline constexpr std::string_view name_prefix = "name=";

/// A view of bytes that are elsewhere.
struct record {
  std::string_view key, label;
  rate_plan plan{};

  /// As append() writes it.
  [[nodiscard]] std::size_t bytes() const noexcept {
    return key.size() + 1 + (plan.has_limit() ? plan_bytes : 0) + label.size();
  }
};

struct member {
  std::string key, label;
  rate_plan plan{};

  [[nodiscard]] record view() const noexcept { return {key, label, plan}; }
  bool operator==(const member&) const = default;
};

[[nodiscard]] std::string key_of(const ip_prefix& address);
[[nodiscard]] std::string key_of(const dataplane::rule_match& match);
/// Nothing for the key of another match, and for bytes that are no key.
[[nodiscard]] std::optional<ip_prefix> address_of(std::string_view key) noexcept;
/// Nothing for bytes that are no key.
[[nodiscard]] std::optional<dataplane::rule_match> match_of(std::string_view key);
/// @param folded as name_rule::fold() gives it, of a name that is a valid label.
[[nodiscard]] std::string name_key(std::string_view folded);
[[nodiscard]] std::string terms_key(std::string_view folded);
/// The folded name in a key of either kind; nothing for other keys.
[[nodiscard]] std::optional<std::string_view> name_in(std::string_view key) noexcept;
[[nodiscard]] bool is_terms_key(std::string_view key) noexcept;
[[nodiscard]] bool is_key(std::string_view key);
/// All keys of names are above this one, and all others below.
inline constexpr std::string_view before_names = "n";

/// The member that stands for all addresses that the name holds.
[[nodiscard]] member name_member(std::string_view name, name_rule rule, rate_plan plan = {});
/// The name as it was written. REQUIRES: name_member() has made it.
[[nodiscard]] inline std::string_view spelling_of(record one) noexcept {
  return one.label.empty() ? name_in(one.key).value_or("") : one.label;
}

/// What a subscriber's record says besides its plan and its addresses. A record without either has no such member.
struct record_terms {
  /// Of text(): what one member can hold.
  static constexpr std::size_t most_bytes = 255;

  /// In their order, each once.
  std::vector<std::string> sets{};
  std::string site{};

  /// The sets with blanks between them, and a tab before the site.
  [[nodiscard]] std::string text() const;
  [[nodiscard]] static record_terms of(std::string_view text);
  bool operator==(const record_terms&) const = default;
};

/// `10.1.0.7`, `10.2.0.0/24`, `name=dave` or `src=10.1.0.7/32,proto=tcp`. REQUIRES: it is a key.
[[nodiscard]] std::string text_of(std::string_view key);

void append(std::string& to, record one);
void append_change(std::string& to, char operation, record one);
/// Takes one record off the front. Nothing, and `from` stays, when it does not begin with a whole one.
[[nodiscard]] std::optional<record> take_record(std::string_view& from) noexcept;

/// The member of a name as it is spelt; name_member() folds it. @error what is wrong, for the user.
[[nodiscard]] expected<member, std::string> parse_name(std::string_view name);
/// An address, a prefix or a match, and its label; or `name=NAME`. @error as above.
[[nodiscard]] expected<member, std::string> parse_member(std::string_view text, std::string_view label);
/// `MEMBER [LABEL]`, or a line of ClassBench. Nothing for a blank line or a comment. @error as above.
[[nodiscard]] expected<std::optional<member>, std::string> parse_line(std::string_view line);
/// Appends the line that each_member_of_line() reads back, with its end.
void append_line(std::string& to, record one);

/// Without blanks around it.
[[nodiscard]] std::string_view trimmed(std::string_view text) noexcept;

} // namespace glocal::members
