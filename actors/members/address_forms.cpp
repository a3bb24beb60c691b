#include "actors/members/address_forms.hpp"

#include "actors/members/member.hpp"
#include "actors/members/member_errors.hpp"

#include <algorithm>
#include <charconv>
#include <initializer_list>

namespace glocal::members {

namespace {

/// An address as a number whose highest bit is the address's first, in both families.
using address_bits = unsigned __int128;
using prefixes_or_problem = expected<std::vector<ip_prefix>, std::string>;

address_bits bits_of(const ip_address& address) noexcept {
  return std::byteswap(std::bit_cast<address_bits>(address.octets));
}

ip_address address_from(address_bits bits, ip_family family) noexcept {
  return {std::bit_cast<decltype(ip_address::octets)>(std::byteswap(bits)), family};
}

/// The bits after the first `length`.
address_bits host_bits(int length) noexcept {
  return length == 128 ? 0 : ~address_bits{0} >> length;
}

std::vector<ip_prefix> prefixes_between(const ip_address& first, const ip_address& last) {
  std::vector<ip_prefix> out;
  const auto end = bits_of(last) | host_bits(last.bits());
  for (auto at = bits_of(first);;) {
    auto length = 128 - std::countr_zero(at);
    while ((at | host_bits(length)) > end)
      ++length;
    out.push_back({address_from(at, first.family), static_cast<std::uint8_t>(length)});
    if ((at |= host_bits(length)) == end)
      return out;
    ++at;
  }
}

std::optional<int> netmask_length(const ip_address& mask) noexcept {
  const auto length = std::countl_one(bits_of(mask));
  return (bits_of(mask) & host_bits(length)) == 0 ? std::optional{length} : std::nullopt;
}

/// Access lists invert the netmask. Those of IPv6 have no masks, and `::1` is an address.
std::optional<int> wildcard_length(const ip_address& mask) noexcept {
  return mask.is_v4() ? netmask_length(ip_address::v4(~mask.v4_value())) : std::nullopt;
}

bool is_digit(char each) noexcept {
  return each >= '0' && each <= '9';
}

bool is_letter(char each) noexcept {
  return (each | 0x20) >= 'a' && (each | 0x20) <= 'z';
}

bool is_hex_digit(char each) noexcept {
  return is_digit(each) || (is_letter(each) && (each | 0x20) <= 'f');
}

bool is_of_address(char each) noexcept {
  return is_hex_digit(each) || each == '.' || each == ':' || each == '*';
}

template <class Fits>
std::string_view leading(std::string_view text, Fits fits) noexcept {
  return {text.begin(), std::ranges::find_if_not(text, fits)};
}

/// Whether a name goes on here, as after the address in `10.0.0.9@realm`.
bool is_within_name(std::string_view rest) noexcept {
  return !rest.empty() && (is_letter(rest[0]) || is_digit(rest[0]) || rest[0] == '@' || rest[0] == '_');
}

/// What would be an address at the front of `text`, with any letters that are typed into it.
std::string_view first_word(std::string_view text) noexcept {
  const auto word = leading(text, [](char each) { return is_of_address(each) || is_letter(each); });
  return word.substr(0, word.find(".."));
}

std::optional<unsigned> small_number(std::string_view word) noexcept {
  unsigned out = 0;
  const auto read = std::from_chars(word.data(), word.data() + word.size(), out);
  return word.size() <= 3 && read.ec == std::errc{} && read.ptr == word.data() + word.size() ? std::optional{out}
                                                                                             : std::nullopt;
}

/// What follows the first of `signs` that `text` begins with, in any case, and blanks, which a word must have.
/// REQUIRES: they are lower case.
std::optional<std::string_view> after_any(std::string_view text,
                                          std::initializer_list<std::string_view> signs) noexcept {
  for (const auto sign : signs)
    if (std::ranges::equal(text.substr(0, sign.size()), sign, {},
                           [](char each) { return is_letter(each) ? static_cast<char>(each | 0x20) : each; }))
      if (const auto rest = text.substr(sign.size());
          !is_letter(sign.back()) || after_blanks(rest).size() < rest.size())
        return after_blanks(rest);
  return {};
}

/// Word processors and web pages turn a hyphen into one of the others.
std::optional<std::string_view> after_dash(std::string_view text) noexcept {
  return after_any(text, {"-", "\u2010", "\u2011", "\u2013", "\u2014", "\u2212", "...", "..", "\u2026", "to"});
}

std::optional<std::string_view> after_mask_word(std::string_view text) noexcept {
  return after_any(text, {"netmask", "mask"});
}

/// What follows punctuation and blanks, but for quotes and `#`, which mark a label, and the colon of `::1`.
std::string_view after_signs(std::string_view text) noexcept {
  for (;;) {
    text = after_blanks(text);
    if (text.starts_with('\xe2') && text.size() >= 3) // U+2000 to U+2FFF: dashes, arrows, bullets, narrow spaces
      text.remove_prefix(3);
    else if (!text.empty() && std::string_view{"!$%&'()*+,-./;<=>?[\\]^`{|}~"}.contains(text[0]))
      text.remove_prefix(1);
    else
      return text;
  }
}

/// After a dash, less is enough to suspect a mistyped address: `10.0.9`, but not the date `31.12.2026`.
bool is_like_range_end(std::string_view text) noexcept {
  const auto word = first_word(text);
  const auto numbers = leading(word, [](char each) { return is_digit(each) || each == '.'; });
  const auto dots = std::ranges::count(numbers, '.');
  return begins_with_address(text) || dots == 3 || (dots == 2 && numbers.size() - numbers.rfind('.') <= 4) ||
         (word.contains("::") && is_digit(word[0]));
}

/// Whether `word` may stand for the last octet or group of a range that begins with `first`.
bool is_like_short_end(std::string_view word, const ip_address& first) noexcept {
  if (first.is_v4())
    return small_number(word).value_or(256) <= 255;
  return !word.empty() && word.size() <= 4 && std::ranges::all_of(word, is_hex_digit) &&
         (std::ranges::any_of(word, is_digit) || word.ends_with("ff"));
}

/// `10.1.*.*`
std::optional<ip_prefix> prefix_of_stars(std::string_view word) {
  std::string zeros;
  std::uint8_t length = 32;
  for (; word.ends_with(".*") && length > 8; word.remove_suffix(2), length -= 8)
    zeros += ".0";
  const auto address = parse_ip(std::string{word} + zeros);
  return address && address->is_v4() ? std::optional{ip_prefix{*address, length}} : std::nullopt;
}

/// Reads on from the first address of a form.
class form_reader {
public:
  form_reader(std::string_view& text, std::string_view first_text, const ip_address& first)
      : whole_{text}, rest_{text}, first_{first} {
    rest_.remove_prefix(first_text.size());
  }

  prefixes_or_problem read() {
    const auto next = after_blanks(rest_);
    const bool is_apart = next.size() < rest_.size();
    if (const auto length = after_any(next, {"/"})) {
      if (const auto number = small_number(first_word(*length))) {
        take_word(*length);
        return with_length(static_cast<int>(*number));
      }
      if (!is_apart || begins_with_address(*length))
        return with_mask(take_word(*length), true);
    } else if (const auto last = after_dash(next)) {
      // With a blank on either side, the dash may also begin a label.
      const auto dash = next.substr(0, next.size() - last->size());
      if ((!is_apart && trimmed(dash) == dash) || is_like_range_end(*last))
        return up_to(take_word(*last));
    } else if (const auto mask = after_mask_word(next); mask && begins_with_address(*mask))
      return with_mask(take_word(*mask), true);
    else if (const auto second = parse_ip(first_word(next)); second && is_like_mask(*second))
      return with_mask(take_word(next), false);
    return with_length(first_.bits());
  }

private:
  /// @param from a later part of the text.
  std::string_view take_word(std::string_view from) noexcept {
    const auto word = first_word(from);
    rest_ = from.substr(word.size());
    return word;
  }

  [[nodiscard]] std::string_view taken() const noexcept { return whole_.substr(0, whole_.size() - rest_.size()); }
  [[nodiscard]] unexpected<std::string> refusal(const char* why) const { return unexpected{in_quotes(taken()) + why}; }

  [[nodiscard]] prefixes_or_problem with_length(int length) const {
    if (length > first_.bits())
      return unexpected{problem_of_address(taken(), address_error::prefix_too_long)};
    if ((bits_of(first_) & host_bits(length)) != 0)
      return unexpected{problem_of_address(taken(), address_error::host_bits_set)};
    return std::vector{ip_prefix{first_, static_cast<std::uint8_t>(length)}};
  }

  /// @param is_named the text says that it is a netmask.
  [[nodiscard]] prefixes_or_problem with_mask(std::string_view word, bool is_named) const {
    const auto mask = parse_ip(word);
    if (!mask)
      return refusal(" has no prefix length or netmask after its address");
    if (mask->family != first_.family)
      return refusal(" has a mask of the other IP version");
    const auto plain = netmask_length(*mask), inverted = wildcard_length(*mask);
    if (!plain && !inverted)
      return refusal(" has a mask whose ones are not contiguous; write each network as ADDRESS/LENGTH");
    // Routes write "all" as 0.0.0.0 0.0.0.0, and access lists as 0.0.0.0 255.255.255.255.
    if (plain && inverted && !is_named && (*plain == 0 || first_.is_unspecified()))
      return refusal(" is one address or all, as its mask is a netmask or a wildcard mask; write ADDRESS/LENGTH");
    return with_length(plain ? *plain : *inverted);
  }

  [[nodiscard]] prefixes_or_problem up_to(std::string_view word) const {
    auto last = parse_ip(word);
    if (first_.is_v4() && is_like_short_end(word, first_))
      last = ip_address::v4((first_.v4_value() & ~0xffU) | *small_number(word));
    if (!last)
      return refusal(" is a range that does not end with an address; write its last address in full");
    if (last->family != first_.family)
      return refusal(" is a range with one end in IPv4 and one in IPv6");
    if (*last < first_)
      return refusal(" is a range that ends before it begins; write the lower address first");
    if (is_usual_netmask(*last) && first_.octets[0] != 0xff)
      return refusal(" is a range that ends with a netmask; write a network as ADDRESS/LENGTH");
    return prefixes_between(first_, *last);
  }

  const std::string_view whole_;
  std::string_view& rest_;
  const ip_address first_;
};

} // namespace

std::string_view after_blanks(std::string_view text) noexcept {
  for (;;)
    if (text.starts_with(' ') || text.starts_with('\t'))
      text.remove_prefix(1);
    else if (text.starts_with("\u00a0"))
      text.remove_prefix(2);
    else
      return text;
}

expected<std::vector<ip_prefix>, std::string> take_addresses(std::string_view& text) {
  const auto word = first_word(text);
  if (const auto first = parse_ip(word))
    return form_reader{text, word, *first}.read();
  if (const auto prefix = prefix_of_stars(word)) {
    text.remove_prefix(word.size());
    return std::vector{*prefix};
  }
  return unexpected{problem_of_address(text.substr(0, text.find_first_of(" \t\n,;", 1)), address_error::malformed)};
}

bool is_like_mask(const ip_address& address) noexcept {
  return netmask_length(address) || wildcard_length(address) ||
         (address.octets[0] == 0xff && (address.is_v4() || address.octets[1] == 0xff)) ||
         (address.octets[0] == 0 && address.is_v4());
}

bool is_usual_netmask(const ip_address& address) noexcept {
  return address.is_v4() && address.octets[0] == 0xff && netmask_length(address).value_or(32) < 32;
}

bool begins_with_address(std::string_view text) noexcept {
  const auto run = leading(text, [](char each) { return is_of_address(each) || each == '-' || each == '/'; });
  if (run.size() < 2 || is_within_name(text.substr(run.size())))
    return false;
  const auto word = first_word(run);
  auto numbers = leading(word, [](char each) { return is_digit(each) || each == '.' || each == '*'; });
  if (numbers.ends_with('.'))
    numbers.remove_suffix(1);
  if (std::ranges::count(numbers, '.') == 3 || word.starts_with("255.255.") || word.contains("::"))
    return true;
  constexpr std::string_view eui_64 = "00:11:22:33:44:55:66:77"; // which would pass for an IPv6 address
  const auto is_colon = [](char each) { return each == ':'; };
  return std::ranges::count(word, ':') >= 6 && parse_ip(word) &&
         !std::ranges::equal(word, eui_64, {}, is_colon, is_colon);
}

bool may_continue(std::string_view text, const std::optional<ip_address>& host) noexcept {
  if (const auto length = after_any(text, {"/"}); length && small_number(first_word(*length)))
    return true;
  if (const auto last = after_dash(text);
      last &&
      (is_like_range_end(*last) || (host && !is_letter(text[0]) && is_like_short_end(first_word(*last), *host))))
    return true;
  if (const auto second = parse_ip(first_word(text)); second && is_like_mask(*second))
    return true;
  for (auto at = text.find(" 255."); at != std::string_view::npos; at = text.find(" 255.", at + 1))
    if (const auto mask = parse_ip(first_word(text.substr(at + 1))); mask && is_usual_netmask(*mask))
      return true;
  // Whatever signs stand between two addresses, nobody can tell what they mean.
  text = after_any(text, {"and", "through"}).or_else([&] { return after_mask_word(text); }).value_or(text);
  return begins_with_address(after_signs(text));
}

} // namespace glocal::members
