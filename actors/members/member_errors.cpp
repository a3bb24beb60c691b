#include "actors/members/member_errors.hpp"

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

} // namespace glocal::members
