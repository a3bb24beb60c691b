#include "tools/glocal/flows/flow_survival.hpp"

#include "tools/glocal/answers.hpp"
#include "tools/glocal/flows/flow_search.hpp"
#include "tools/glocal/table.hpp"

#include <algorithm>
#include <vector>

namespace glocal::cli {

void add_survival(const node::cluster_state& state, nlohmann::json& flows) {
  if (flows.empty() || flows.size() > most_flows_judged)
    return;
  const auto reader = ask_any(state, state.nodes, "/api/v1");
  if (!reader.is_given())
    return;
  for (auto& flow : flows) {
    std::vector tuples{cell(at(flow, {"tuple"}))};
    for (const auto& made : list(at(flow, {"translations"})))
      if (parse_five_tuple(cell(at(made, {"tuple"}))))
        tuples.push_back(cell(at(made, {"tuple"})));
    const auto said = ask_any(state, {reader.node},
                              "/api/v1/flows/sessions?tenant=" + query_value(cell(at(flow, {"tenant"}))) + '&' +
                                  query_list("tuples", tuples));
    if (said.is_given() && at(said.body, {"survives"}).is_boolean())
      flow.update(said.body);
  }
}

std::string survival_text(const nlohmann::json& flow) {
  const auto& survives = at(flow, {"survives"});
  return survives == true ? "yes" : survives == false ? "no: " + cell(at(flow, {"why_not"})) : "-";
}

} // namespace glocal::cli
