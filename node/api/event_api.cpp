#include "node/api/event_api.hpp"

#include "base/events.hpp"
#include "node/http/event_streams.hpp"

#include <nlohmann/json.hpp>

namespace glocal::node {
namespace {

nlohmann::json node_event_json(const node_event& event) {
  return {{"time_us", event.time_us},
          {"kind", event_kind_names.at(static_cast<std::size_t>(event.kind))},
          {"problem", event.is_problem},
          {"text", event.text},
          {"subject", event.subject}};
}

} // namespace

void add_event_api(api_handlers& to) {
  to.get["events"] = [] {
    auto events = nlohmann::json::array();
    for (const auto& event : process_events().kept())
      events.push_back(node_event_json(event));
    return nlohmann::json{{"events", events}};
  };
  to.stream["events/watch"] = [](const api_call&, const std::shared_ptr<event_stream>& stream) {
    stream->on_end([who = stream.get()] { process_events().unfollow(who); });
    process_events().follow(stream.get(), [stream](const node_event& event) {
      stream->push("event: event\ndata: " +
                   node_event_json(event).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n\n");
    });
  };
}

} // namespace glocal::node
