#include "node/api/fault_api.hpp"

#include "node/config/plans/plan.hpp"
#include "node/faults/fault_log.hpp"
#include "node/faults/injector_program.hpp"
#include "node/http/request_body.hpp"

namespace glocal::node {
namespace {

void require_faults_allowed(const cluster_config& config) {
  if (!config.allows_faults)
    throw api_refusal{403,
                      "faults are not allowed here; add 'faults: allowed' to the cluster file, and reload the node",
                      "faults_refused"};
}

api_answer inject_fault(const injector_program& injector, const cluster_config& config, const api_call& call) {
  const auto body = read_body(call.body);
  const auto id = text_in(body, "id");
  const auto what = load_fault(body.value("fault", nlohmann::ordered_json{}).dump(), {config, false});
  if (!what)
    throw api_refusal{400, "'fault': " + what.error(), "invalid"};
  if (!what->lasts && !what->is_instant())
    throw api_refusal{400, "'fault' needs 'for': it may keep a heal from reaching this node", "invalid"};
  if (const auto injected = injector.inject(id, *what, call.caller); !injected)
    throw api_refusal{409, injected.error(), "conflict"};
  return {.body = nlohmann::ordered_json{{"id", id}}.dump(), .subject = describe(*what)};
}

nlohmann::json stall_actor(const runtime::observatory& actors, const nlohmann::json& body) {
  constexpr std::uint64_t longest_ms = 24ULL * 3600 * 1000;
  const auto name = body.value("name", nlohmann::json{}), time = body.value("ms", nlohmann::json{});
  if (!name.is_string() || !time.is_number_unsigned() || time > longest_ms)
    throw api_refusal{400, "the body needs the string 'name', and in 'ms' the milliseconds of a day at most"};
  for (const auto& each : actors.snapshot())
    if (each.name == name.get_ref<const std::string&>() &&
        actors.stall(each.id, std::chrono::milliseconds{time.get<std::int64_t>()}))
      return {{"name", name}, {"id", each.id}};
  throw api_refusal{404, "there is no actor '" + name.get<std::string>() + "'"};
}

} // namespace

void add_fault_api(api_handlers& to, const cluster_config& config, const std::string& node,
                   const std::filesystem::path& run_directory, const runtime::observatory& actors) {
  const injector_program injector{config.file, run_directory, node};
  to.get["faults"] = [run_directory] { return nlohmann::json{{"faults", fault_log{run_directory}.records()}}; };
  to.post_call["faults/inject"] = [injector, &config](const api_call& call) {
    require_faults_allowed(config);
    return inject_fault(injector, config, call);
  };
  to.post["faults/heal"] = [injector, &config](const nlohmann::json& body) {
    require_faults_allowed(config);
    if (const auto healed = injector.heal(text_in(body, "id")); !healed)
      throw api_refusal{409, healed.error(), "conflict"};
    return nlohmann::json::object();
  };
  to.post["actors/stall"] = [&config, &actors](const nlohmann::json& body) {
    require_faults_allowed(config);
    return stall_actor(actors, body);
  };
}

} // namespace glocal::node
