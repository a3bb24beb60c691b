#include "tools/glocal/flows/translated_flows.hpp"

#include "base/net.hpp"
#include "tools/glocal/answers.hpp"
#include "tools/glocal/cells.hpp"
#include "tools/glocal/commands.hpp"
#include "tools/glocal/flows/flow_search.hpp"
#include "tools/glocal/flows/tuple_search.hpp"
#include "tools/glocal/table.hpp"

#include <algorithm>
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

std::string name_at(const json& instance, const json& tenant, const std::string& original) {
  return cell(instance) + ' ' + cell(tenant) + ' ' + original;
}

/// The translations that `text` names, and all that lead to or from them or the connections in `linked`, which gets
/// their tuples.
listing linked_translations(const node::cluster_state& state, const std::string& text, std::set<connection>& linked) {
  const auto whole = parse_five_tuple(text);
  const auto is_wanted = [&](const json& row) {
    const auto tuple = cell(at(row, {"tuple"}));
    const bool is_named = whole && (whole->source_port == 0) == (whole->destination_port == 0)
                              ? tuple == to_string(*whole) || tuple == to_string(whole->reversed())
                              : !text.empty() && names_tuple(text, tuple);
    return is_named || linked.contains(connection_in(row)) || linked.contains(connection_in(row, "original"));
  };
  for (;;) {
    auto tuples = tuples_of(linked);
    if (whole)
      tuples.push_back(to_string(*whole));
    auto selection = tuples.empty() ? "" : query_list("tuples", tuples);
    if (!text.empty())
      selection += (selection.empty() ? "contains=" : "&contains=") + query_value(text);
    auto found = list_translations(state, selection, is_wanted);
    const auto before = linked.size();
    for (const auto& row : found.records) {
      linked.insert(connection_in(row));
      if (has_original(row))
        linked.insert(connection_in(row, "original"));
    }
    if (linked.size() == before || found.code != done)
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

std::set<json> rewriting_instances(const node::cluster_state& state) {
  std::set<json> out;
  const auto said = said_by_any(state, "instances");
  for (const auto& instance : list(at(said, {"instances"})))
    if (at(instance, {"rewrites"}) == true)
      out.insert(at(instance, {"name"}));
  return out;
}

translation_book::translation_book(const std::set<json>& rewriting, const json& paths) {
  for (const auto& path : paths)
    for (const auto& instance : list(at(path, {"instances"})))
      if (rewriting.contains(instance))
        rewriters_on_[at(path, {"id"})].push_back(instance);
}

void translation_book::add(const json& translation) {
  const auto original = cell(at(translation, {"original"}));
  made_of_[name_at(at(translation, {"instance"}), at(translation, {"tenant"}), original)] =
      cell(at(translation, {"tuple"}));
}

int translation_book::read_all(const node::cluster_state& state) {
  const auto add_page = [this](const json& page) {
    for (const auto& row : list(at(page, {"translations"})))
      add(row);
    return true;
  };
  return has_rewriters() ? search_table(state, "translations", "", {[] {}, add_page}) : done;
}

void translation_book::add_to(json& flow) const {
  const auto rewriters = rewriters_on_.find(at(flow, {"path"}));
  if (rewriters == rewriters_on_.end())
    return;
  auto tuple = cell(at(flow, {"tuple"}));
  for (const auto& instance : rewriters->second) {
    const auto made = made_of_.find(name_at(instance, at(flow, {"tenant"}), tuple));
    if (made != made_of_.end())
      tuple = made->second;
    auto& added = flow["translations"].emplace_back();
    added["instance"] = instance;
    added["tuple"] = made != made_of_.end() ? tuple : "unknown";
  }
}

json add_translations(const node::cluster_state& state, const std::string& text, listing& flows) {
  const auto rewriting = rewriting_instances(state);
  if (rewriting.empty() || (text.empty() && flows.records.empty()))
    return json::array();
  const auto paths = list_paths(state);
  translation_book book{rewriting, paths.records};
  listing translations{json::array()};
  /// A request has no room for the tuples of more, and of their translations.
  constexpr std::size_t few_flows = 25;
  if (text.empty() && flows.records.size() > few_flows) {
    translations.code = book.read_all(state);
  } else {
    std::set<connection> linked;
    for (const auto& flow : flows.records)
      linked.insert(connection_in(flow));
    translations = linked_translations(state, text, linked);
  }
  if (!text.empty())
    add_original_flows(state, translations.records, flows);
  flows.code = worse(flows.code, worse(translations.code, paths.code));

  for (const auto& row : translations.records)
    book.add(row);
  std::set<connection> shown;
  for (auto& flow : flows.records) {
    book.add_to(flow);
    for (const auto& made : list(at(flow, {"translations"})))
      shown.emplace(at(flow, {"tenant"}), at(made, {"tuple"}));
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
