#include "tools/glocal/flows/tuple_search.hpp"

#include "base/net.hpp"

#include <algorithm>
#include <cctype>

namespace glocal::cli {

bool names_tuple(std::string_view text, std::string_view tuple) {
  if (text.empty())
    return true;
  if (const auto ends = parse_five_tuple(tuple)) {
    if (const auto address = parse_ip(text))
      return *address == ends->source || *address == ends->destination;
    if (const auto port = text.substr(text.starts_with(':') ? 1 : 0);
        !port.empty() && std::ranges::all_of(port, [](unsigned char c) { return std::isdigit(c) != 0; }))
      return port == std::to_string(ends->source_port) || port == std::to_string(ends->destination_port);
  }
  const auto is_in_word = [](unsigned char one, unsigned char next) {
    return std::isalnum(one) != 0 && std::isalnum(next) != 0;
  };
  for (auto at = tuple.find(text); at != std::string_view::npos; at = tuple.find(text, at + 1)) {
    const auto end = at + text.size();
    if ((at == 0 || !is_in_word(tuple[at - 1], text.front())) &&
        (end == tuple.size() || !is_in_word(text.back(), tuple[end])))
      return true;
  }
  return false;
}

} // namespace glocal::cli
