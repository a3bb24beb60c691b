#include "node/catalogue/descriptor_text.hpp"

#include "base/net.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cctype>
#include <vector>

namespace glocal::node {

using json = nlohmann::ordered_json;

namespace {

std::string duration_text(std::chrono::milliseconds span) {
  return span.count() % 1000 == 0 ? std::to_string(span.count() / 1000) + "s" : std::to_string(span.count()) + "ms";
}

json ports_json(const dataplane::l4_port_range& range) {
  if (range.low == range.high)
    return range.low;
  return std::to_string(range.low) + "-" + std::to_string(range.high);
}

json match_json(const dataplane::rule_match& match) {
  constexpr dataplane::l4_port_range any{};
  json out = json::object();
  if (match.protocol)
    out["protocol"] = protocol_name(*match.protocol);
  if (match.source)
    out["source"] = to_string(*match.source);
  if (match.destination)
    out["destination"] = to_string(*match.destination);
  if (match.source_ports != any)
    out["source_ports"] = ports_json(match.source_ports);
  if (match.destination_ports != any)
    out["destination_ports"] = ports_json(match.destination_ports);
  if (match.vlan)
    out["vlan"] = *match.vlan;
  if (match.dscp)
    out["dscp"] = *match.dscp;
  if (match.icmp_type)
    out["icmp_type"] = *match.icmp_type;
  return out;
}

/// What differs from the usual check, and the protocol, without which a port means nothing.
json health_json(const model::health_check& check) {
  const model::health_check usual;
  json out;
  if (check.protocol == 0)
    out["protocol"] = "none";
  else
    out["protocol"] = protocol_name(check.protocol);
  if (check.port != usual.port)
    out["port"] = check.port;
  if (check.period != usual.period)
    out["period"] = duration_text(check.period);
  if (check.failures != usual.failures)
    out["failures"] = check.failures;
  return out;
}

json port_json(const model::static_port& port) {
  return {{"interface", port.interface}, {"address", to_string(port.address)}, {"peer", to_string(port.peer)}};
}

json policy_json(const policy::settings& rule) {
  const policy::settings usual{rule.kind};
  const auto name = std::string{policy::name(rule.kind)};
  if (rule == usual)
    return name;
  json out{{"name", name}};
  const auto add = [&](const char* key, std::uint32_t value, std::uint32_t standard) {
    if (value != standard)
      out[key] = value;
  };
  add("choices", rule.choices, usual.choices);
  add("sample", rule.sample, usual.sample);
  add("spread_percent", rule.spread_percent, usual.spread_percent);
  add("service_us", rule.service_us, usual.service_us);
  add("spill_percent", rule.spill_percent, usual.spill_percent);
  add("latency_weight", rule.latency_weight, usual.latency_weight);
  add("load_weight", rule.load_weight, usual.load_weight);
  add("locality_weight", rule.locality_weight, usual.locality_weight);
  for (const auto& each : rule.weights)
    out["weights"][each.instance] = each.weight;
  if (rule.reuse != policy::similarity::none) {
    constexpr const char* names[] = {"none", "source", "destination", "pair"};
    out["reuse"] = {{"by", names[static_cast<std::size_t>(rule.reuse)]}, {"for", duration_text(rule.reuse_for)}};
  }
  return out;
}

// --- YAML ------------------------------------------------------------------------------------------------------------

/// Whether YAML reads `text`, written plainly, as this very text.
bool is_plain(const std::string& text) {
  if (text.empty() || text.front() == '-' || text.front() == ' ' || text.back() == ' ')
    return false;
  const bool safe = std::all_of(text.begin(), text.end(), [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '-' || c == '_' || c == '.' || c == '/';
  });
  constexpr const char* words[] = {"true", "false", "yes", "no", "on", "off", "null", "y", "n"};
  return safe && std::none_of(std::begin(words), std::end(words), [&](const char* word) { return text == word; });
}

std::string scalar_yaml(const json& value) {
  if (!value.is_string())
    return value.dump();
  const auto& text = value.get_ref<const std::string&>();
  // JSON's strings are YAML's double-quoted ones.
  return is_plain(text) ? text : value.dump();
}

/// On one line: `{a: 1, b: [2, 3]}`.
std::string flow_yaml(const json& value) {
  if (!value.is_structured())
    return scalar_yaml(value);
  std::string out;
  for (const auto& [key, each] : value.items())
    out += (out.empty() ? "" : ", ") + (value.is_object() ? scalar_yaml(key) + ": " : std::string{}) + flow_yaml(each);
  return value.is_object() ? "{" + out + "}" : "[" + out + "]";
}

/// A text of several lines that a literal block gives back as it is.
bool is_block(const json& value) {
  if (!value.is_string())
    return false;
  const auto& text = value.get_ref<const std::string&>();
  return text.find('\n') != std::string::npos && text.front() != ' ' && text.front() != '\n' &&
         std::none_of(text.begin(), text.end(),
                      [](char c) { return static_cast<unsigned char>(c) < 0x20 && c != '\n'; });
}

void append_block(std::string& out, const std::string& text, std::size_t indent) {
  const bool ends_line = text.back() == '\n';
  const auto without = text.substr(0, text.size() - (ends_line ? 1 : 0));
  out += ends_line ? (without.ends_with('\n') ? "|+\n" : "|\n") : "|-\n";
  for (std::size_t at = 0; at <= without.size();) {
    const auto end = std::min(without.find('\n', at), without.size());
    if (end > at)
      out += std::string(indent, ' ') + without.substr(at, end - at);
    out += '\n';
    at = end + 1;
  }
}

/// One descriptor as the only element of `list`.
std::string to_yaml(const char* list, const json& descriptor) {
  std::string out = std::string{list} + ":\n";
  const char* lead = "  - ";
  for (const auto& [key, value] : descriptor.items()) {
    out += lead + key + ":";
    lead = "    ";
    const bool by_line = value.is_array() && std::any_of(value.begin(), value.end(), [](const json& each) {
                           return each.is_object() || is_block(each) || each.dump().size() > 40;
                         });
    if (by_line) {
      out += '\n';
      for (const auto& each : value) {
        out += "      - ";
        if (is_block(each))
          append_block(out, each.get<std::string>(), 8);
        else
          out += flow_yaml(each) + '\n';
      }
    } else if (is_block(value)) {
      out += ' ';
      append_block(out, value.get<std::string>(), 6);
    } else
      out += ' ' + flow_yaml(value) + '\n';
  }
  return out;
}

std::vector<std::string> lines_of(const std::string& text) {
  std::vector<std::string> out;
  for (std::size_t at = 0; at < text.size();) {
    const auto end = std::min(text.find('\n', at), text.size());
    out.push_back(text.substr(at, end - at));
    at = end + 1;
  }
  return out;
}

json matches_json(const std::vector<dataplane::rule_match>& matches) {
  auto out = json::array();
  for (const auto& match : matches)
    out.push_back(match_json(match));
  return out;
}

json chain_json(const model::service& service) {
  auto out = json::array();
  auto branch = service.branches.begin();
  for (std::size_t i = 0; i < service.chain.size(); ++i) {
    if (branch == service.branches.end() || i < branch->first) {
      out.push_back(service.chain[i]);
      continue;
    }
    const auto from = service.chain.begin() + branch->first;
    out.push_back(
        {{"when", matches_json(branch->when)}, {"classes", std::vector<std::string>(from, from + branch->count)}});
    i = branch->first + branch->count - 1;
    ++branch;
  }
  return out;
}

} // namespace

json to_json(const model::vnf_class& what) {
  json out{{"name", what.name}, {"driver", what.driver}, {"stateful", what.stateful}};
  if (what.capacity != 0)
    out["capacity"] = what.capacity;
  if (!what.setup.empty())
    out["setup"] = what.setup;
  if (!what.command.empty())
    out["command"] = what.command;
  if (what.ports)
    out["ports"] = {{"in", port_json(what.ports->in)}, {"out", port_json(what.ports->out)}};
  if (what.scale)
    out["scale"] = {{"min", what.scale->min}, {"max", what.scale->max}, {"target_percent", what.scale->target_percent}};
  if (what.resources.cpu_millis != 0)
    out["resources"]["cpus"] = what.resources.cpu_millis / 1000.0;
  if (what.resources.memory_mib != 0)
    out["resources"]["memory_mib"] = what.resources.memory_mib;
  if (what.health != model::health_check{})
    out["health"] = health_json(what.health);
  out["when_down"] = what.when_down == model::fallback::drop ? "drop" : "pass";
  if (!what.tenants.empty())
    out["tenants"] = what.tenants;
  if (!what.transfer.take.empty())
    out["transfer"] = {{"export", what.transfer.take}, {"import", what.transfer.give}};
  if (what.rewrites)
    out["rewrites"] = true;
  if (what.drain_timeout.count() != 0)
    out["drain_timeout"] = duration_text(what.drain_timeout);
  return out;
}

json to_json(const model::service& what) {
  json out{{"name", what.name}, {"tenant", what.tenant}, {"priority", what.priority}};
  out["match"] = matches_json(what.matches);
  out["chain"] = chain_json(what);
  out["policy"] = policy_json(what.policy);
  out["on_store_loss"] = what.on_store_loss == model::fallback::drop ? "drop" : "pass";
  out["affinity"] = what.affinity == model::affinity::strict ? "strict" : "provisional";
  return out;
}

std::string to_yaml(const model::vnf_class& what) {
  return to_yaml("vnf_classes", to_json(what));
}

std::string to_yaml(const model::service& what) {
  return to_yaml("services", to_json(what));
}

std::string difference(const std::string& before, const std::string& after) {
  constexpr std::size_t context = 3;
  /// Of the table below; longer texts are shown as wholly replaced.
  constexpr std::size_t most_places = 4'000'000;
  const auto a = lines_of(before), b = lines_of(after);
  if ((a.size() + 1) * (b.size() + 1) > most_places) {
    std::string out;
    for (const auto& line : a)
      out += "- " + line + '\n';
    for (const auto& line : b)
      out += "+ " + line + '\n';
    return out;
  }
  // Longest common subsequence of what is left, from each pair of places on.
  std::vector<std::vector<std::uint32_t>> common(a.size() + 1, std::vector<std::uint32_t>(b.size() + 1));
  for (auto i = a.size(); i-- > 0;)
    for (auto j = b.size(); j-- > 0;)
      common[i][j] = a[i] == b[j] ? common[i + 1][j + 1] + 1 : std::max(common[i + 1][j], common[i][j + 1]);
  std::vector<std::pair<char, const std::string*>> script;
  for (std::size_t i = 0, j = 0; i < a.size() || j < b.size();)
    if (i < a.size() && j < b.size() && a[i] == b[j])
      script.emplace_back(' ', &a[i++]), ++j;
    else if (i < a.size() && (j == b.size() || common[i + 1][j] >= common[i][j + 1]))
      script.emplace_back('-', &a[i++]);
    else
      script.emplace_back('+', &b[j++]);
  std::string out;
  for (std::size_t i = 0; i < script.size(); ++i) {
    const auto from = script.begin() + static_cast<std::ptrdiff_t>(i < context ? 0 : i - context);
    const auto to = script.begin() + static_cast<std::ptrdiff_t>(std::min(i + context + 1, script.size()));
    if (std::any_of(from, to, [](const auto& line) { return line.first != ' '; }))
      out += std::string{script[i].first} + ' ' + *script[i].second + '\n';
  }
  return out;
}

} // namespace glocal::node
