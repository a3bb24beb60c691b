#include "node/api/hindsight_api.hpp"

#include <nlohmann/json.hpp>

#include <charconv>

namespace glocal::node {
namespace {

using nlohmann::json;

double seconds_since(std::chrono::nanoseconds time) {
  return std::chrono::duration<double>{std::chrono::steady_clock::now().time_since_epoch() - time}.count();
}

json recent_drops(dataplane::drop_log& drops, api_query query) {
  constexpr double oldest_s = 3600;
  std::vector<ip_prefix> wanted;
  for (const auto word : query["addresses"] | std::views::split(','))
    if (const auto prefix = parse_prefix(std::string_view{word}))
      wanted.push_back(*prefix);
    else
      throw api_refusal{400, "'addresses' must be addresses or prefixes, with commas between them"};
  auto out = json::array();
  for (const auto& each : drops.entries()) {
    const auto has_an_end = [&](const ip_prefix& prefix) {
      return prefix.contains(each.tuple.source) || prefix.contains(each.tuple.destination);
    };
    if (const auto age_s = seconds_since(std::chrono::nanoseconds{each.at_ns});
        age_s < oldest_s && (wanted.empty() || std::ranges::any_of(wanted, has_an_end)))
      out.push_back({{"packet", to_string(each.tuple)},
                     {"reason", to_string(each.reason)},
                     {"age_s", age_s},
                     {"packets", each.packets}});
  }
  return {{"drops", out}};
}

json kept_decision(const actors::decision_log& decisions, api_query query) {
  const auto tuple = parse_five_tuple(query["tuple"]);
  const auto& text = query.try_emplace("tenant", "0").first->second;
  std::uint32_t tenant = 0;
  const auto* end = text.data() + text.size();
  if (const auto read = std::from_chars(text.data(), end, tenant); !tuple || read.ec != std::errc{} || read.ptr != end)
    throw api_refusal{400, "the query must be like tuple=tcp 10.1.0.7:51514 > 203.0.113.9:80&tenant=0"};
  const auto made = decisions.find(tenant, *tuple);
  if (!made)
    throw api_refusal{404, "this edge has not kept why it chose that flow's chain"};
  json out{{"age_s", seconds_since(made->time)},
           {"chain", made->chain},
           {"reason", made->reason},
           {"candidates", json::array()}};
  for (const auto& each : made->candidates)
    out["candidates"].push_back({{"instance", each.instance},
                                 {"node", each.node},
                                 {"flows", each.flows + each.own_choices},
                                 {"delay_us", each.delay_us},
                                 {"chosen", each.chosen}});
  return out;
}

} // namespace

void add_hindsight_api(api_handlers& to, std::shared_ptr<dataplane::drop_log> drops,
                       std::shared_ptr<const actors::decision_log> decisions) {
  to.get_written["drops"] = [drops = std::move(drops)](const api_query& query) {
    return recent_drops(*drops, query).dump();
  };
  to.get_written["flows/decision"] = [decisions = std::move(decisions)](const api_query& query) {
    return kept_decision(*decisions, query).dump(-1, ' ', false, json::error_handler_t::replace);
  };
}

} // namespace glocal::node
