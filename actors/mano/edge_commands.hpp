#pragma once
// Sends a MANO's commands to the edges' VNF hosts (actors/edge/vnf/vnf_host.hpp).
//
// What it is given outlives it. Threading: part of the actor `self`, whose handlers run the callbacks.

#include "actors/mano/edge_presence.hpp"
#include "actors/model/codec.hpp"
#include "runtime/transport/transport.hpp"

#include <caf/event_based_actor.hpp>

namespace glocal::mano {

class edge_commands {
public:
  /// Called once. A command without an answer has a reply that says why.
  using reply_callback = std::function<void(const model::lifecycle_reply&)>;

  /// @param edges is told of a node that can't be reached.
  edge_commands(caf::event_based_actor& self, const runtime::transport& transport, edge_presence& edges)
      : self_{self}, transport_{transport}, edges_{edges} {}

  void send(const std::string& node, const model::instantiate_request& command, const reply_callback& done);
  void send(const std::string& node, const model::terminate_request& command, const reply_callback& done);
  void send(const std::string& node, const model::state_request& command, const reply_callback& done);

private:
  void send(const std::string& node, std::uint16_t kind, const std::string& body, const reply_callback& done);

  caf::event_based_actor& self_;
  const runtime::transport& transport_;
  edge_presence& edges_;
};

/// Notes the node as away if `error` says that no connection to it could be made.
void note_failure(edge_presence& edges, const std::string& node, const caf::error& error);

} // namespace glocal::mano
