#include "actors/members/name_rule.hpp"

#include <algorithm>
#include <array>
#include <climits>
#include <clocale>
#include <cwchar>
#include <cwctype>

namespace glocal::members {

namespace {

std::string lower_unicode(std::string_view name) {
  static const locale_t unicode = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr); // built into glibc since 2.35
  const locale_t former = ::uselocale(unicode);
  std::string out;
  while (!name.empty()) {
    std::mbstate_t state{};
    std::array<char, MB_LEN_MAX> lower{};
    wchar_t letter = 0;
    if (const auto bytes = std::mbrtowc(&letter, name.data(), name.size(), &state); bytes > 0 && bytes <= name.size()) {
      letter = static_cast<wchar_t>(std::towlower(static_cast<std::wint_t>(letter)));
      out.append(lower.data(), std::min(std::wcrtomb(lower.data(), letter, &state), lower.size()));
      name.remove_prefix(bytes);
    } else {
      out += name.front();
      name.remove_prefix(1);
    }
  }
  ::uselocale(former);
  return out;
}

} // namespace

std::string name_rule::fold(std::string_view name) const {
  if (is_case_sensitive)
    return std::string{name};
  if (std::ranges::any_of(name, [](unsigned char each) { return each >= 0x80; }))
    return lower_unicode(name);
  std::string out{name};
  for (auto& each : out)
    each = each >= 'A' && each <= 'Z' ? static_cast<char>(each - 'A' + 'a') : each;
  return out;
}

} // namespace glocal::members
