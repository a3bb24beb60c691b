#include "tools/glocal/flows/flow_usage.hpp"

#include "tools/glocal/answers.hpp"
#include "tools/glocal/flows/flow_search.hpp"
#include "tools/glocal/progress.hpp"
#include "tools/glocal/table.hpp"

#include <algorithm>
#include <map>
#include <ranges>

namespace glocal::cli {
namespace {

constexpr std::array<const char*, 4> usage_counts{"packets", "bytes", "reply_packets", "reply_bytes"};
constexpr std::chrono::seconds for_a_large_table{15};

constexpr std::array<const char*, 2> skipped_lists{"bypasses", "replies_bypass"};

/// Its own first. Behind a NAT, edges know it by its translation.
std::vector<std::string> tuples_of(const nlohmann::json& flow) {
  std::vector out{cell(at(flow, {"tuple"}))};
  for (const auto& made : list(at(flow, {"translations"})))
    if (const auto tuple = cell(at(made, {"tuple"})); parse_five_tuple(tuple) && !std::ranges::contains(out, tuple))
      out.push_back(tuple);
  return out;
}

/// Queries that name each of the flows once.
std::vector<std::string> usage_lookups(const nlohmann::json& flows) {
  /// Of up to 130 characters, in a target of 8 KiB at most.
  constexpr std::size_t tuples_together = 50;
  std::map<std::string, std::vector<std::vector<std::string>>> by_tenant;
  for (const auto& flow : flows) {
    auto& lists = by_tenant[cell(at(flow, {"tenant"}))];
    for (auto& tuple : tuples_of(flow)) {
      if (lists.empty() || lists.back().size() == tuples_together)
        lists.emplace_back();
      lists.back().push_back(std::move(tuple));
    }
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

void usage_book::read(const node::cluster_state& state, const nlohmann::json& flows) {
  constexpr std::size_t most_listed_quickly = 10'000;
  const auto timeout = flows.size() > most_listed_quickly ? for_a_large_table : answer_patience;
  progress shown;
  auto edges = edges_to_ask(state, flows.size());
  ask(state, edges.listing, "", timeout);
  if (edges.looking_up.empty())
    return;
  for (const auto& query : usage_lookups(flows)) {
    shown.show("asking the edges for their counts");
    ask(state, edges.looking_up, query, timeout);
  }
}

void usage_book::read_all(const node::cluster_state& state) {
  /// An answer takes up to 200 MB while it is read.
  constexpr std::size_t edges_at_once = 4;
  constexpr std::size_t any_number = 1'000'000'000;
  progress shown;
  for (const auto& some : edges_to_ask(state, any_number).listing | std::views::chunk(edges_at_once)) {
    shown.show("asking the edges for their counts");
    auto edges = std::ranges::to<std::vector>(some);
    ask(state, edges, "", for_a_large_table);
  }
}

void usage_book::ask(const node::cluster_state& state, std::vector<std::string>& edges, const std::string& query,
                     std::chrono::seconds timeout) {
  for (const auto& one : ask_nodes(state, edges, "/api/v1/flows/usage" + query, {}, timeout)) {
    if (!one.is_given())
      std::erase(edges, one.node);
    for (const auto& counted : list(at(one.body, {"flows"})))
      add(counted);
  }
}

/// A flow is counted at two edges after its host has moved, for example.
void usage_book::add(const nlohmann::json& counted) {
  const auto& age = at(counted, {"age_s"});
  if (!age.is_number())
    return;
  auto& its = by_flow_[tenant_and_tuple(counted)];
  its.age_s = std::max(its.age_s, age.get<double>());
  for (const auto& [name, sum] : std::views::zip(usage_counts, its.counts))
    if (const auto& count = at(counted, {name}); count.is_number_unsigned())
      sum += count.get<std::uint64_t>();
  for (const auto& [name, instances] : std::views::zip(skipped_lists, its.skipped))
    for (const auto& each : list(at(counted, {name})))
      instances.insert(cell(each));
}

void usage_book::add_to(nlohmann::json& flow) const {
  std::map<std::string, nlohmann::json> skipped;
  for (const auto& tuple : tuples_of(flow))
    if (const auto known = by_flow_.find(cell(at(flow, {"tenant"})) + ' ' + tuple); known != by_flow_.end())
      for (const auto& [way, instances] : std::views::zip(std::array{"forward", "replies"}, known->second.skipped))
        for (const auto& each : instances)
          skipped.try_emplace(each, nlohmann::json{{"instance", each}, {"forward", false}, {"replies", false}})
              .first->second[way] = true;
  for (auto& each : skipped | std::views::values)
    flow["bypass"].push_back(std::move(each));
  const auto known = by_flow_.find(tenant_and_tuple(flow));
  if (known == by_flow_.end())
    return;
  auto& out = flow["usage"];
  out["age_s"] = known->second.age_s;
  for (const auto& [name, sum] : std::views::zip(usage_counts, known->second.counts))
    out[name] = sum;
}

std::string tenant_and_tuple(const nlohmann::json& flow) {
  return cell(at(flow, {"tenant"})) + ' ' + cell(at(flow, {"tuple"}));
}

std::vector<std::string> usage_cells(const nlohmann::json& flow) {
  const auto& age = at(flow, {"usage", "age_s"});
  std::vector<std::string> out{age.is_number() ? shown_seconds(age.get<double>()) : "-"};
  for (const auto* name : usage_counts)
    out.push_back(cell(at(flow, {"usage", name})));
  return out;
}

std::string bypass_text(const nlohmann::json& flow) {
  std::string out;
  for (const auto& each : list(at(flow, {"bypass"})))
    out += (out.empty() ? "" : ", ") + cell(at(each, {"instance"})) +
           (at(each, {"forward"}) != true   ? " (replies only)"
            : at(each, {"replies"}) != true ? " (but replies)"
                                            : "");
  return out.empty() ? "-" : out;
}

} // namespace glocal::cli
