#include "node/config/script_files.hpp"

#include "actors/policy/script.hpp"
#include "base/escape.hpp"

#include <sys/stat.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <utility>

namespace glocal::node {
namespace {

/// Null unless service `index` has that key in its policy, with a text.
const yaml_value* policy_value(const yaml_tree& tree, std::size_t index, std::string_view key) {
  const auto* policy = tree.find(tree.nearest({"services", index}), "policy");
  const auto* found = policy == nullptr ? nullptr : tree.find(*policy, key);
  const bool is_text = found != nullptr && found->what == yaml_value::kind::scalar && !found->text.empty() &&
                       found->text.find('\0') == std::string::npos;
  return is_text ? found : nullptr;
}

std::string too_large_script() {
  return "is larger than " + std::to_string(policy::max_script_bytes >> 10) + " KiB";
}

/// Without what some editors add: a byte order mark, and carriage returns.
std::string as_unix_text(std::string_view text) {
  if (text.starts_with("\xef\xbb\xbf"))
    text.remove_prefix(3);
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i)
    if (!text.substr(i).starts_with("\r\n"))
      out += text[i];
  return out;
}

/// Nothing, and reported, when it can't be read or is no text.
std::optional<std::string> read_script(const yaml_value& file, const script_reader& read, config_report& report) {
  const auto text = read(file.text);
  if (!text)
    report.error(file, "script " + node::quoted(file.text) + ' ' + text.error(),
                 "a relative path starts in the folder of this file");
  else if (text->empty() || text->find('\0') != std::string::npos || !is_utf8(*text))
    report.error(file, "script " + node::quoted(file.text) + " is empty, or is not text in UTF-8",
                 "name the Lua source; compiled chunks are not loaded");
  else
    return as_unix_text(*text);
  return std::nullopt;
}

} // namespace

script_reader scripts_beside(const std::string& yaml_file) {
  return [folder = yaml_file.substr(0, yaml_file.rfind('/') + 1)](
             const std::string& name) -> expected<std::string, std::string> {
    const auto path = name.starts_with('/') ? name : folder + name;
    if (struct stat about{}; ::stat(path.c_str(), &about) == 0 && !S_ISREG(about.st_mode))
      return unexpected{std::string{"is not a regular file"}};
    std::ifstream stream{path, std::ios::binary};
    std::string text(policy::max_script_bytes + 1, '\0');
    if (!stream || stream.read(text.data(), std::ssize(text)).bad())
      return unexpected{"cannot be read: " + std::string{std::strerror(errno)}};
    text.resize(static_cast<std::size_t>(stream.gcount()));
    if (text.size() > policy::max_script_bytes)
      return unexpected{too_large_script()};
    return text;
  };
}

script_reader scripts_among(script_texts texts) {
  return [texts = std::move(texts)](const std::string& name) -> expected<std::string, std::string> {
    const auto found = texts.find(name);
    if (found == texts.end())
      return unexpected{std::string{"is not among the request's 'files'"}};
    if (found->second.size() > policy::max_script_bytes)
      return unexpected{too_large_script()};
    return found->second;
  };
}

expected<script_texts, std::vector<diagnostic>> scripts_named_in(std::string_view text, const std::string& yaml_file) {
  script_texts out;
  const auto tree = parse_yaml(text, yaml_file);
  const auto* services = tree ? tree->find(tree->root(), "services") : nullptr;
  if (services == nullptr)
    return out;
  config_report report{*tree, yaml_file};
  const auto read = scripts_beside(yaml_file);
  for (std::size_t i = 0; i < services->children.size(); ++i)
    if (const auto* file = policy_value(*tree, i, "file"); file != nullptr && !out.contains(file->text))
      if (auto source = read_script(*file, read, report))
        out.emplace(file->text, std::move(*source));
  if (!report.empty())
    return unexpected{report.take()};
  return out;
}

void load_scripts(const yaml_tree& tree, config_report& report, std::vector<model::service>& services,
                  const script_reader& read) {
  std::size_t all_bytes = 0;
  for (std::size_t i = 0; i < services.size() && !report.full(); ++i) {
    const auto *file = policy_value(tree, i, "file"), *source = policy_value(tree, i, "source");
    if (services[i].policy.kind != policy::kind::script || (file == nullptr) == (source == nullptr))
      continue;
    const auto& where = file != nullptr ? *file : *source;
    auto& script = services[i].policy.script;
    if (file != nullptr)
      script.source = read_script(*file, read, report).value_or("");
    if (all_bytes += script.source.size(); all_bytes > max_expanded_bytes) {
      report.error(where,
                   "the scripts of all services are larger than " + std::to_string(max_expanded_bytes >> 20) + " MiB",
                   "split the file");
      return;
    }
    if (script.source.size() > policy::max_script_bytes)
      report.error(where, "the script " + too_large_script(), "shorten it");
    else if (const auto failure = script.source.empty() ? std::nullopt : policy::check_script(script))
      report.error(where, failure->message, "docs/policies.md says what a script may use");
  }
}

} // namespace glocal::node
