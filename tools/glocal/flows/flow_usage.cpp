#include "tools/glocal/flows/flow_usage.hpp"

#include "tools/glocal/answers.hpp"
#include "tools/glocal/flows/flow_search.hpp"
#include "tools/glocal/progress.hpp"
#include "tools/glocal/table.hpp"

#include <algorithm>
#include <map>
#include <unordered_map>

namespace glocal::cli {
namespace {

constexpr std::array<const char*, 4> usage_counts{"packets", "bytes", "reply_packets", "reply_bytes"};

/// A flow is counted at two edges after its host has moved, for example.
void add_counted(nlohmann::json& usage, const nlohmann::json& counted) {
  if (const auto& age = at(counted, {"age_s"}); age.is_number())
    usage["age_s"] = std::max(usage.value("age_s", 0.0), age.get<double>());
  for (const auto* name : usage_counts)
    if (const auto& count = at(counted, {name}); count.is_number_unsigned())
      usage[name] = usage.value(name, std::uint64_t{0}) + count.get<std::uint64_t>();
}

std::string tenant_and_tuple(const nlohmann::json& flow) {
  return cell(at(flow, {"tenant"})) + ' ' + cell(at(flow, {"tuple"}));
}

/// Queries that name each of the flows once.
std::vector<std::string> usage_lookups(const nlohmann::json& flows) {
  /// Of up to 130 characters, in a target of 8 KiB at most.
  constexpr std::size_t tuples_together = 50;
  std::map<std::string, std::vector<std::vector<std::string>>> by_tenant;
  for (const auto& flow : flows) {
    auto& lists = by_tenant[cell(at(flow, {"tenant"}))];
    if (lists.empty() || lists.back().size() == tuples_together)
      lists.emplace_back();
    lists.back().push_back(cell(at(flow, {"tuple"})));
  }
  std::vector<std::string> out;
  for (const auto& [tenant, lists] : by_tenant)
    for (const auto& tuples : lists)
      out.push_back("?tenant=" + query_value(tenant) + '&' + query_list("tuples", tuples));
  return out;
}

struct counting_edges {
  /// Those that list all their flows, and those that have so many that they look the wanted ones up.
  std::vector<std::string> listing{}, looking_up{};
};

counting_edges edges_to_ask(const node::cluster_state& state, std::size_t wanted) {
  /// To look a flow up takes about as long as to list so many.
  constexpr std::size_t few = 4, lookup_cost = 20;
  if (wanted <= few)
    return {.looking_up = state.nodes};
  counting_edges out;
  for (const auto& one : ask_all(state, "/api/v1/counters"))
    if (const auto& flows = at(one.body, {"flows"}); flows.is_number_unsigned())
      (flows.get<std::size_t>() > wanted * lookup_cost ? out.looking_up : out.listing).push_back(one.node);
  return out;
}

} // namespace

void add_usage(const node::cluster_state& state, nlohmann::json& flows) {
  constexpr std::size_t most_listed_quickly = 10'000;
  constexpr std::chrono::seconds for_a_large_table{15};
  std::unordered_map<std::string, nlohmann::json*> by_name{flows.size()};
  for (auto& flow : flows)
    by_name[tenant_and_tuple(flow)] = &flow;
  progress shown;
  const auto ask = [&](std::vector<std::string>& nodes, const std::string& query) {
    shown.show("asking the edges for their counts");
    for (const auto& one : ask_nodes(state, nodes, "/api/v1/flows/usage" + query, {},
                                     flows.size() > most_listed_quickly ? for_a_large_table : answer_patience)) {
      if (!one.is_given())
        std::erase(nodes, one.node);
      for (const auto& counted : list(at(one.body, {"flows"})))
        if (const auto known = by_name.find(tenant_and_tuple(counted));
            known != by_name.end() && counted.contains("age_s"))
          add_counted(*known->second->emplace("usage", nlohmann::json::object()).first, counted);
    }
  };
  auto edges = edges_to_ask(state, flows.size());
  ask(edges.listing, "");
  if (!edges.looking_up.empty())
    for (const auto& query : usage_lookups(flows))
      ask(edges.looking_up, query);
}

std::vector<std::string> usage_cells(const nlohmann::json& flow) {
  const auto& age = at(flow, {"usage", "age_s"});
  std::vector<std::string> out{age.is_number() ? shown_seconds(age.get<double>()) : "-"};
  for (const auto* name : usage_counts)
    out.push_back(cell(at(flow, {"usage", name})));
  return out;
}

} // namespace glocal::cli
