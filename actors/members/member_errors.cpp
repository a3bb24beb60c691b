#include "actors/members/member_errors.hpp"

#include "actors/members/member.hpp"
#include "base/escape.hpp"

#include <algorithm>
#include <ranges>

namespace glocal::members {

namespace {

bool has_padded_octet(std::string_view text) {
  return text.find_first_not_of("0123456789./") == std::string_view::npos && std::ranges::count(text, '.') == 3 &&
         std::ranges::any_of(std::views::split(text.substr(0, text.find('/')), '.'),
                             [](auto octet) { return octet.size() > 1 && octet.front() == '0'; });
}

} // namespace

std::string in_quotes(std::string_view text) {
  constexpr std::size_t most = 60;
  std::string out = "'";
  append_escaped(out, text.substr(0, most), escape_quotes::no);
  return out + (text.size() > most ? "...'" : "'");
}

std::string problem_of_address(std::string_view text, address_error why) {
  if (why == address_error::host_bits_set)
    return in_quotes(text) + " has bits set beyond its length; write the address alone, or its network";
  if (why == address_error::prefix_too_long)
    return in_quotes(text) + " has a prefix length beyond that of its address";
  return in_quotes(text) + " is not an address or a prefix" +
         (has_padded_octet(text) ? ": a leading zero may mean octal, so leave it out" : "");
}

std::optional<std::string> problem_of_label(std::string_view text, std::string_view noun) {
  const auto it = [&](const std::string& what) { return "the " + std::string{noun} + ' ' + in_quotes(text) + what; };
  if (text.size() > max_label_bytes)
    return it(" is longer than " + std::to_string(max_label_bytes) + " bytes");
  if (std::ranges::any_of(text, [](unsigned char each) { return each < ' ' || each >= 0x7f; })) {
    if (!is_utf8(text))
      return it(" is not UTF-8; save the file in that encoding");
    if (std::ranges::any_of(text, [](unsigned char each) { return each < ' ' || each == 0x7f; }))
      return it(" has a tab, a line break or another control character");
  }
  if (text == "#" || text.starts_with("# "))
    return it(" would be a comment in a list");
  return {};
}

} // namespace glocal::members
