#include "tools/glocal/console/console_commands.hpp"

#include "base/fields/json.hpp"

#include <algorithm>
#include <sstream>

namespace glocal::cli {
namespace {

struct offered_command {
  std::string name;
  bool changes;
  /// What a request may set, with a value and without; and what is always given.
  std::vector<std::string> options{}, flags{}, fixed{};
};

const std::vector<offered_command> offered_commands{
    {"chain explain", false, {}, {}, {"--output=json"}},
    {"subscriber show", false, {}, {}, {"--output=json"}},
    {"subscriber usage", false, {}, {"hours"}, {"--output=json"}},
    {"trace", false, {"live", "simulate", "count", "for"}, {}, {"--output=json"}},
    {"actors trace", false, {"node"}, {}, {"--count=50", "--for=2s", "--output=json"}},
    {"vnf drain", true, {"timeout"}, {"undo"}},
    {"vnf move", true, {"to", "timeout"}},
    {"edge drain", true, {}, {"undo"}},
    {"store drain", true, {"timeout"}, {"undo", "wait"}},
    {"fault kill", true, {"for"}},
    {"fault pause", true, {"for"}},
    {"fault partition", true, {"for"}},
    {"fault link", true, {"for", "delay", "loss"}},
    {"fault vnf", true, {"for", "slow"}, {"kill", "swallow"}},
    {"fault actor", true, {"for", "node"}, {"kill", "stall"}},
    {"fault heal", true},
};

bool is_plain_argument(const std::string& text) {
  constexpr std::size_t max_argument_bytes = 500;
  return !text.empty() && text.size() <= max_argument_bytes && text.front() != '-' && !text.contains('\0');
}

} // namespace

expected<std::vector<std::string>, node::api_denial>
console_arguments(const api::command_request& request, const std::string& cluster, bool allows_changes) {
  const auto deny = [](int status, std::string why) { return unexpected{node::api_denial{status, std::move(why)}}; };
  const auto offered = std::ranges::find(offered_commands, request.command, &offered_command::name);
  if (offered == offered_commands.end())
    return deny(400, "the console has no such command");
  if (offered->changes && !allows_changes)
    return deny(403, "this console only reads; start it with 'glocal ui --allow-changes'");

  std::vector<std::string> out;
  std::istringstream words{offered->name};
  for (std::string word; words >> word;)
    out.push_back(word);
  if (request.target && !is_plain_argument(*request.target))
    return deny(400, "give a name or an address that does not begin with '-'");
  if (request.target)
    out.push_back(*request.target);
  for (const auto& [name, value] : request.options) {
    const bool is_flag = value.text == "true";
    const auto text = fields::from_json<std::string>(value.text).value_or("");
    if (!std::ranges::contains(is_flag ? offered->flags : offered->options, name) ||
        !(is_flag || is_plain_argument(text)))
      return deny(400, "option '" + name + "' is unknown, is empty, or begins with '-'");
    out.push_back("--" + name);
    if (!is_flag)
      out.push_back(text);
  }
  out.append_range(offered->fixed);
  out.insert(out.end(), {"--cluster", cluster});
  return out;
}

std::string command_line_of(const std::vector<std::string>& arguments) {
  std::string out = "glocal";
  for (const auto& word : arguments) {
    const auto is_plain = [](char c) {
      return std::isalnum(static_cast<unsigned char>(c)) != 0 || std::string_view{"%+,-./:=@_"}.contains(c);
    };
    if (std::ranges::all_of(word, is_plain)) {
      out.append(" ").append(word);
      continue;
    }
    out += " '";
    for (const char c : word)
      out += c == '\'' ? R"('\'')" : std::string{c};
    out += '\'';
  }
  return out;
}

} // namespace glocal::cli
