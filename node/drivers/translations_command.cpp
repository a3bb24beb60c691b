#include "node/drivers/translations_command.hpp"

namespace glocal::node {

std::string translation_questions(const std::vector<five_tuple>& translated) {
  std::string out;
  for (const auto& tuple : translated)
    out += to_string(tuple) + '\n';
  return out;
}

actors::translation_report read_translations(std::string_view output) {
  constexpr std::string_view becomes = " = ";
  actors::translation_report out{.pairs = {}, .may_follow = true};
  // A line without its end may be cut short, and name another port.
  for (auto end = output.find('\n'); end != std::string_view::npos; end = output.find('\n')) {
    const auto line = output.substr(0, end);
    output.remove_prefix(end + 1);
    const auto middle = line.find(becomes);
    if (middle == std::string_view::npos)
      continue;
    const auto original = parse_five_tuple(line.substr(0, middle));
    const auto translated = parse_five_tuple(line.substr(middle + becomes.size()));
    if (original && translated)
      out.pairs.push_back({*original, *translated});
  }
  return out;
}

} // namespace glocal::node
