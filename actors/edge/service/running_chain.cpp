#include "actors/edge/service/running_chain.hpp"

#include <algorithm>

namespace glocal::actors {

std::optional<std::vector<std::string>> chain_for_running_flow(const flows_to_take::item& flow,
                                                               const std::vector<class_traits>& classes,
                                                               std::vector<std::string> chosen) {
  if (classes.size() != chosen.size()) // one of them was deleted
    return std::nullopt;
  // A class sees the same tuple as before if the same rewriters stand in front of it.
  std::vector<std::string> rewriters;
  const auto rewriters_before = [&](auto end) {
    std::vector<std::string> out;
    for (auto each = flow.crossed.begin(); each != end; ++each)
      if (flow.rewriting.contains(each->first))
        out.push_back(each->first);
    return out;
  };
  for (std::size_t place = 0; place < chosen.size(); ++place) {
    const auto& its = classes[place];
    if (!model::is_instance(chosen[place]))
      continue;
    const auto former = std::ranges::find(flow.crossed, its.name, &decltype(flow.crossed)::value_type::first);
    const bool has_state = its.is_stateful || its.rewrites;
    if (has_state && (former == flow.crossed.end() || its.has_zones || rewriters_before(former) != rewriters))
      return std::nullopt;
    if (former != flow.crossed.end())
      chosen[place] = former->second;
    if (its.rewrites)
      rewriters.push_back(its.name);
  }
  return rewriters == rewriters_before(flow.crossed.end()) ? std::optional{std::move(chosen)} : std::nullopt;
}

} // namespace glocal::actors
