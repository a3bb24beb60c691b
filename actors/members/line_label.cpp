#include "actors/members/line_label.hpp"

#include "actors/members/address_forms.hpp"
#include "actors/members/member.hpp"
#include "actors/members/member_errors.hpp"

#include <array>

namespace glocal::members {

namespace {

/// Nearly every label is a number, or a name such as `c-101`, `Jo Doe` or `jo@example.net`. No rule below concerns
/// those, so a list of millions pays one pass over each.
bool is_plain(std::string_view label) noexcept {
  enum : std::uint8_t { letter = 1, digit = 2, dot = 4, blank = 8, mark = 16 };
  static constexpr auto kinds = [] {
    std::array<std::uint8_t, 256> out{};
    for (unsigned each = 0; each < 26; ++each)
      out['a' + each] = out['A' + each] = letter;
    for (unsigned each = '0'; each <= '9'; ++each)
      out[each] = digit;
    out['.'] = dot;
    out[' '] = out['\t'] = out[0xa0] = blank; // 0xa0 ends a no-break space
    out[':'] = out[';'] = out['#'] = mark;
    return out;
  }();
  if (label.empty())
    return true;
  unsigned all = 0;
  for (const unsigned char each : label)
    all |= kinds[each];
  const auto first = kinds[static_cast<unsigned char>(label[0])];
  if ((all & mark) != 0 || (first != letter && first != digit))
    return false;
  // A word may lead to an address, as in `to 10.0.0.9`.
  return (all & dot) == 0 || (first == letter && (all & blank) == 0);
}

bool is_blank(char each) noexcept {
  return each == ' ' || each == '\t';
}

bool is_ambiguous(std::string_view member, std::string_view label) {
  if (is_plain(label))
    return false;
  const auto prefix = parse_prefix(member);
  const bool is_host = prefix && prefix->length == prefix->address.bits();
  if (!may_continue(label, is_host ? std::optional{prefix->address} : std::nullopt))
    return false;
  // A member that is its own label is the same addresses either way, unless that is a mask, as in `0.0.0.0 0.0.0.0`.
  return !prefix || parse_prefix(label) != prefix || (is_host && is_like_mask(prefix->address));
}

bool is_in_quotes(std::string_view text) noexcept {
  return text.size() >= 2 && text.starts_with('"') && text.ends_with('"');
}

std::string_view within_quotes(std::string_view text) noexcept {
  return text.substr(1, text.size() - 2);
}

/// A comment begins with `;`, or with `#` and a blank, as `#2` is a customer's number. @param only_after_tab else after
/// any blank. @return the size of `text` if it has none.
std::size_t comment_in(std::string_view text, bool only_after_tab) noexcept {
  const auto closing_quote = text.starts_with('"') ? text.find('"', 1) : std::string_view::npos;
  for (auto at = closing_quote == std::string_view::npos ? 0 : closing_quote; at < text.size(); ++at)
    if ((text[at] == ';' || (text[at] == '#' && (at + 1 == text.size() || is_blank(text[at + 1])))) &&
        (at == 0 || text[at - 1] == '\t' || (text[at - 1] == ' ' && !only_after_tab)))
      return at;
  return text.size();
}

/// Whether what would be a comment is addresses alone, so that its `;` may as well separate them.
bool is_only_addresses(std::string_view comment) {
  bool has_any = false;
  for (; !comment.empty(); comment = after_blanks(comment))
    if (comment.starts_with(';') || (has_any && comment.starts_with(',')))
      comment.remove_prefix(1);
    else if (!(has_any = begins_with_address(comment) && take_addresses(comment)))
      return false;
  return has_any;
}

} // namespace

bool needs_quotes(std::string_view member, std::string_view label) {
  if (is_plain(label) || label.size() > max_label_bytes)
    return false;
  for (; !label.starts_with(';') && !is_ambiguous(member, label); label = within_quotes(label))
    if (!is_in_quotes(label))
      return false;
  return true;
}

expected<std::string_view, std::string> label_after(std::string_view member, std::string_view rest) {
  const auto text = trimmed(rest);
  if (is_plain(text))
    return text;
  // That is how append_line() writes it, and there `Flat # 4` is all label.
  const bool follows_one_tab = rest.starts_with('\t') && text.data() == rest.data() + 1;
  const auto comment = comment_in(text, follows_one_tab);
  const auto label = trimmed(text.substr(0, comment));
  if (is_in_quotes(label) && needs_quotes(member, within_quotes(label)))
    return within_quotes(label);
  if (label.empty() ? is_only_addresses(text) : is_ambiguous(member, label))
    return unexpected{in_quotes(text) + " after " + in_quotes(member) +
                      (label.empty() ? " may be a comment or more addresses; give each member its own line, or begin "
                                       "the comment with '# '"
                                     : " may be a label or more addresses; give each member its own line, write a "
                                       "range as FIRST-LAST and a network as ADDRESS/LENGTH, or put a label in double "
                                       "quotes")};
  return label;
}

std::size_t closing_quote_in(std::string_view text, std::size_t opening) noexcept {
  auto at = text.find('"', opening + 1);
  while (at != std::string_view::npos && text.substr(at).starts_with("\"\""))
    at = text.find('"', at + 2);
  return at;
}

expected<std::string, std::string> name_after_prefix(std::string_view rest) {
  rest = trimmed(rest);
  if (!rest.starts_with('"'))
    return std::string{rest.substr(0, comment_in(rest, false))};
  const auto closing = closing_quote_in(rest, 0);
  if (closing == std::string_view::npos || comment_in(trimmed(rest.substr(closing + 1)), false) != 0)
    return unexpected{in_quotes(rest) + " is no name in double quotes; write a quote within them twice"};
  std::string out;
  for (std::size_t at = 1; at < closing; at += rest[at] == '"' ? 2 : 1)
    out += rest[at];
  return out;
}

void append_name(std::string& to, std::string_view name) {
  if (!name.starts_with('"') && comment_in(name, false) == name.size())
    return void(to += name);
  to += '"';
  for (const char each : name)
    to.append(each == '"' ? 2 : 1, each);
  to += '"';
}

} // namespace glocal::members
