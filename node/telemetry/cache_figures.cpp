#include "node/telemetry/cache_figures.hpp"

#include "actors/store/shared/names.hpp"
#include "node/telemetry/status.hpp"
#include "store/api/types.hpp"

namespace glocal::node {

std::optional<cache_figures> cache_figures_of(const std::vector<runtime::actor_record>& records) {
  std::optional<cache_figures> out;
  for (const auto* cache : of_kind(records, "store cache")) {
    if (cache->name != actors::store_cache_name) // a MANO has one for its decisions
      continue;
    const auto& state = cache->state;
    out = {state.text("mode") == "on demand", std::string{state.text("resolver")},
           state.number("entries"),           state.number("bytes"),
           state.number("evictions"),         {}};
    for (const auto of : store::all_tables)
      if (const std::string name{store::name(of)}; state.find(name + "_live") != nullptr)
        out->tables[name] = {state.number(name + "_hits"), state.number(name + "_misses"),
                             state.number(name + "_suspect"), state.flag(name + "_live")};
    for (const auto* agent : of_kind(records, "switch agent")) {
      auto& mappings = out->tables[std::string{store::name(store::table::mappings)}];
      mappings.hits += agent->state.number("mapping_hits");
      mappings.misses += agent->state.number("mapping_misses");
      out->evictions += agent->state.number("mappings_evicted");
    }
  }
  return out;
}

} // namespace glocal::node
