#include "node/telemetry/kind_names.hpp"

#include "actors/edge/service/central_link.hpp"
#include "actors/edge/shared/bypass_messages.hpp"
#include "actors/edge/vnf/vnf_host.hpp"
#include "actors/radius/edge_messages.hpp"
#include "actors/state/resolver_protocol.hpp"
#include "node/roles/health_messages.hpp"
#include "runtime/transport/frame.hpp"
#include "store/protocol/codec.hpp"

#include <cstdio>

namespace glocal::node {

std::string kind_name(std::uint16_t kind) {
  using store::frame_kind;
  switch (static_cast<frame_kind>(kind)) {
  case frame_kind::batch_request: return "store.batch_request";
  case frame_kind::batch_reply: return "store.batch_reply";
  case frame_kind::scan_request: return "store.scan_request";
  case frame_kind::scan_reply: return "store.scan_reply";
  case frame_kind::lease_request: return "store.lease_request";
  case frame_kind::lease_reply: return "store.lease_reply";
  case frame_kind::watch_request: return "store.watch_request";
  case frame_kind::watch_reply: return "store.watch_reply";
  case frame_kind::watch_hold: return "store.watch_hold";
  case frame_kind::watch_taken: return "store.watch_taken";
  case frame_kind::watch_mark: return "store.watch_mark";
  case frame_kind::roll_call: return "store.roll_call";
  case frame_kind::roll_answer: return "store.roll_answer";
  case frame_kind::slow_disk: return "store.slow_disk";
  case frame_kind::watch_cancel: return "store.watch_cancel";
  case frame_kind::watch_events: return "store.watch_events";
  case frame_kind::watch_progress: return "store.watch_progress";
  case frame_kind::replica_messages: return "store.replica_messages";
  case frame_kind::confirm_round: return "store.confirm_round";
  case frame_kind::register_request: return "store.register_request";
  case frame_kind::register_reply: return "store.register_reply";
  }
  switch (kind) {
  case runtime::control_kinds::hello: return "transport.hello";
  case runtime::control_kinds::hello_refused: return "transport.hello_refused";
  case runtime::control_kinds::heartbeat: return "transport.heartbeat";
  case actors::mano_kind::instantiate: return "mano.instantiate";
  case actors::mano_kind::terminate: return "mano.terminate";
  case actors::mano_kind::run_command: return "mano.run_command";
  case actors::mano_kind::instances_in_use: return "mano.instances_in_use";
  case actors::mano_kind::lifecycle_reply: return "mano.lifecycle_reply";
  case actors::bypass_kind::request: return "edge.bypass_request";
  case actors::bypass_kind::news: return "edge.bypass_news";
  case actors::central_kind::question: return "edge.chain_question";
  case actors::central_kind::answer: return "edge.chain_answer";
  case actors::resolver_kind::request: return "edge.resolver_request";
  case actors::resolver_kind::reply: return "edge.resolver_reply";
  case actors::radius::awaited_changes::kind: return "edge.awaited_changes";
  case actors::radius::holder_news::kind: return "edge.holder_news";
  case actors::radius::edge_reply::kind: return "edge.accounting_reply";
  case health_kind::question: return "inspect.health_question";
  case health_kind::report: return "inspect.health_report";
  default: break;
  }
  char text[8];
  std::snprintf(text, sizeof text, "0x%04x", static_cast<unsigned>(kind));
  return text;
}

std::string kind_of(const runtime::dead_letter& letter) {
  return letter.type.empty() ? kind_name(letter.kind) : letter.type;
}

} // namespace glocal::node
