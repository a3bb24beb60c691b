#include "tools/glocal/flows/translated_flows.hpp"

#include "base/net.hpp"
#include "tools/glocal/answers.hpp"
#include "tools/glocal/cells.hpp"
#include "tools/glocal/commands.hpp"
#include "tools/glocal/flows/flow_search.hpp"
#include "tools/glocal/flows/tuple_search.hpp"
#include "tools/glocal/table.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace glocal::cli {

using nlohmann::json;

namespace {

/// A tenant and a tuple.
using connection = std::pair<json, json>;

connection connection_in(const json& record, const char* member = "tuple") {
  return {at(record, {"tenant"}), at(record, {member})};
}

bool has_original(const json& translation) {
  return at(translation, {"original"}) != "unknown";
}

std::vector<std::string> tuples_of(const std::set<connection>& connections) {
  std::vector<std::string> out;
  out.reserve(connections.size());
  for (const auto& [tenant, tuple] : connections)
    out.push_back(cell(tuple));
  return out;
}

std::set<json> rewriting_instances(const node::cluster_state& state) {
  std::set<json> out;
  const auto said = said_by_any(state, "instances");
  for (const auto& instance : list(at(said, {"instances"})))
    if (at(instance, {"rewrites"}) == true)
      out.insert(at(instance, {"name"}));
  return out;
}

/// The translations that `text` names, and all that lead to or from them or the connections in `linked`, which gets
/// their tuples.
listing linked_translations(const node::cluster_state& state, const std::string& text, std::set<connection>& linked) {
  const auto whole = parse_five_tuple(text);
  const auto is_wanted = [&](const json& row) {
    const auto tuple = cell(at(row, {"tuple"}));
    const bool is_named = whole && (whole->source_port == 0) == (whole->destination_port == 0)
                              ? tuple == to_string(*whole) || tuple == to_string(whole->reversed())
                              : names_tuple(text, tuple);
    return is_named || linked.contains(connection_in(row)) || linked.contains(connection_in(row, "original"));
  };
  for (;;) {
    auto tuples = tuples_of(linked);
    if (whole)
      tuples.push_back(to_string(*whole));
    const auto selection = "contains=" + query_value(text) + (tuples.empty() ? "" : '&' + query_list("tuples", tuples));
    auto found = list_translations(state, selection, is_wanted);
    const auto before = linked.size();
    for (const auto& row : found.records) {
      linked.insert(connection_in(row));
      if (has_original(row))
        linked.insert(connection_in(row, "original"));
    }
    if (text.empty() || linked.size() == before || found.code != done)
      return found;
  }
}

/// Adds the flows that the translations were made of.
void add_original_flows(const node::cluster_state& state, const json& translations, listing& flows) {
  std::set<connection> missing;
  for (const auto& row : translations)
    if (has_original(row))
      missing.insert(connection_in(row, "original"));
  for (const auto& row : translations)
    missing.erase(connection_in(row));
  for (const auto& flow : flows.records)
    missing.erase(connection_in(flow));
  if (missing.empty())
    return;
  const auto is_missing = [&](const json& flow) { return missing.contains(connection_in(flow)); };
  const auto more = missing.size() == 1 ? find_flows(state, cell(missing.begin()->second))
                                        : list_flows(state, query_list("tuples", tuples_of(missing)), is_missing);
  std::ranges::copy_if(more.records, std::back_inserter(flows.records), is_missing);
  flows.code = worse(flows.code, more.code);
}

} // namespace

json add_translations(const node::cluster_state& state, const std::string& text, listing& flows) {
  const auto rewriting = rewriting_instances(state);
  if (rewriting.empty())
    return json::array();
  std::set<connection> linked;
  for (const auto& flow : flows.records)
    linked.insert(connection_in(flow));
  const auto translations = linked_translations(state, text, linked);
  if (!text.empty())
    add_original_flows(state, translations.records, flows);
  const auto paths = list_paths(state, [](const json&) { return true; });
  flows.code = worse(flows.code, worse(translations.code, paths.code));

  std::map<json, std::vector<json>> rewriters_on;
  for (const auto& path : paths.records)
    for (const auto& instance : list(at(path, {"instances"})))
      if (rewriting.contains(instance))
        rewriters_on[at(path, {"id"})].push_back(instance);
  std::map<std::pair<json, connection>, json> made_of;
  for (const auto& row : translations.records)
    made_of[{at(row, {"instance"}), connection_in(row, "original")}] = at(row, {"tuple"});
  std::set<connection> shown;
  for (auto& flow : flows.records) {
    auto now = connection_in(flow);
    for (const auto& instance : rewriters_on[at(flow, {"path"})]) {
      const auto made = made_of.find({instance, now});
      if (made != made_of.end()) {
        now.second = made->second;
        shown.insert(now);
      }
      flow["translations"].push_back(
          json{{"instance", instance}, {"tuple", made != made_of.end() ? made->second : json("unknown")}});
    }
  }
  auto others = json::array();
  std::ranges::copy_if(translations.records, std::back_inserter(others),
                       [&](const json& row) { return !text.empty() && !shown.contains(connection_in(row)); });
  return others;
}

std::string translations_text(const json& flow) {
  std::string out;
  for (const auto& each : list(at(flow, {"translations"})))
    out += (out.empty() ? "" : "; ") + cell(at(each, {"instance"})) + ": " + cell(at(each, {"tuple"}));
  return out.empty() ? "-" : out;
}

std::string translations_table(const json& translations) {
  table out{{"TRANSLATED", "TENANT", "BY", "PATH", "FROM"}};
  for (const auto& row : translations)
    out.add({cell(at(row, {"tuple"})), cell(at(row, {"tenant"})), cell(at(row, {"instance"})), cell(at(row, {"path"})),
             cell(at(row, {"original"}))});
  return out.text();
}

} // namespace glocal::cli
