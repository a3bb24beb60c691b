#include "tools/glocal/catalogue/upgrade_progress.hpp"

#include "tools/glocal/answers.hpp"
#include "tools/glocal/table.hpp"

#include <spdlog/fmt/fmt.h>

namespace glocal::cli {

upgrade_progress progress_of_upgrade(const nlohmann::json& instances, const std::set<std::string>& classes) {
  upgrade_progress out;
  std::string starting;
  for (const auto& row : list(instances)) {
    if (!classes.contains(cell(at(row, {"class"}))))
      continue;
    const auto name = cell(at(row, {"name"}));
    const auto& phase = at(row, {"phase"});
    const auto text_of = [](const nlohmann::json& said) { return said.is_string() ? said.get<std::string>() : ""; };
    const auto heir = text_of(at(row, {"successor_of"})), error = text_of(at(row, {"last_error"}));
    if (at(row, {"outdated"}) != true) {
      if (phase != "starting" || heir.empty())
        continue;
      starting = fmt::format("successor {} of {} is starting", name, heir);
      if (!error.empty())
        out.failure = fmt::format("successor {0} of {1} did not start: {2}\n{1} goes on with the former version. The "
                                  "successor is tried again until the class is changed or rolled back; "
                                  "'glocal vnf logs {0}' has its output.",
                                  name, heir, error);
      continue;
    }
    const bool is_healthy = at(row, {"healthy"}) == true, is_leaving = phase == "replacing" || phase == "ending";
    if (at(row, {"lacks_successor"}) == true && phase == "running")
      out.failure = fmt::format("{}: {}", name, error);
    // One that hands its paths on is waited for: a connection that uses the tuple of a flow again would cross it.
    if (at(row, {"gets_new_flows"}) == true || (is_healthy && phase == "running") ||
        (is_healthy && is_leaving && at(row, {"waits_for_flows"}) != true))
      out.waiting = name + " is outdated, and " + cell(phase);
    else if (is_healthy && is_leaving)
      out.draining.insert(name);
  }
  if (out.waiting.empty())
    out.failure.clear();
  out.is_starting = !out.waiting.empty() && !starting.empty();
  if (out.is_starting)
    out.waiting = starting;
  return out;
}

} // namespace glocal::cli
