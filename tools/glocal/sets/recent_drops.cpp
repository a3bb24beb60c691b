#include "tools/glocal/sets/recent_drops.hpp"

#include "tools/glocal/flows/flow_search.hpp"
#include "tools/glocal/table.hpp"

#include <ranges>

namespace glocal::cli {

using nlohmann::json;

json drops_of_subscriber(const node::cluster_state& state, const std::vector<ip_prefix>& addresses,
                         const json& blocks) {
  constexpr std::size_t most_shown = 50;
  if (addresses.empty())
    return json::array();
  std::vector<std::string> asked;
  std::ranges::transform(addresses, std::back_inserter(asked), [](const auto& own) { return to_string(own); });
  for (const auto& block : blocks)
    asked.push_back(cell(at(block, {"public_address"})));
  const auto is_its = [&](const ip_address& address, std::uint16_t port) {
    return std::ranges::any_of(addresses, [&](const auto& own) { return own.contains(address); }) ||
           std::ranges::any_of(blocks, [&](const json& block) {
             return at(block, {"public_address"}) == to_string(address) && at(block, {"first_port"}) <= port &&
                    at(block, {"last_port"}) >= port;
           });
  };
  std::vector<json> out;
  for (const auto& edge : ask_all(state, "/api/v1/drops?" + query_list("addresses", asked)))
    for (const auto& each : list(at(edge.body, {"drops"})))
      if (const auto tuple = parse_five_tuple(cell(at(each, {"packet"})));
          tuple && at(each, {"age_s"}).is_number() &&
          (is_its(tuple->source, tuple->source_port) || is_its(tuple->destination, tuple->destination_port)))
        out.emplace_back(each)["node"] = edge.node;
  std::ranges::sort(out, {}, [](const json& each) { return each.at("age_s").get<double>(); });
  out.resize(std::min(out.size(), most_shown));
  return out;
}

std::string drops_table(const json& drops) {
  table out{{"DROPPED", "AT", "REASON", "PACKETS", "LAST"}};
  for (const auto& each : drops)
    out.add({cell(at(each, {"packet"})), cell(at(each, {"node"})), cell(at(each, {"reason"})),
             cell(at(each, {"packets"})), shown_seconds(each.at("age_s").get<double>()) + " ago"});
  return out.text();
}

} // namespace glocal::cli
