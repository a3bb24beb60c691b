#pragma once
// Sends a MANO's commands to the edges' VNF hosts (actors/edge/vnf/vnf_host.hpp), and repeats those that get no answer.
//
// An edge answers a command when it has carried it out, which may take minutes, so silence does not tell a slow command
// from a lost one. The MANO therefore goes on waiting, and sends a copy every `repeat_pause`. An edge may carry out any
// command twice. It refuses one copy while it works on another, so a refusal counts only when no other copy is waiting.
// A copy could undo somebody else's work, so the command is given up instead once this MANO is no longer active or the
// instance's row has changed.
//
// What it is given outlives it. Threading: part of the actor `self`, whose handlers run the callbacks.

#include "actors/mano/edge_presence.hpp"
#include "actors/mano/instance_table.hpp"
#include "actors/model/codec.hpp"
#include "runtime/transport/transport.hpp"

#include <caf/event_based_actor.hpp>

#include <memory>
#include <vector>

namespace glocal::mano {

class edge_commands {
public:
  /// Most commands are answered within a second or two.
  static constexpr std::chrono::seconds repeat_pause{5};

  /// Called once, within `instantiate_timeout`. A command without an answer has a reply that says why.
  using reply_callback = std::function<void(const model::lifecycle_reply&)>;
  /// `once` is for a command that no step waits for.
  enum class delivery : std::uint8_t { repeated, once };

  /// @param edges is told of a node that can't be reached. @param is_active whether this MANO is.
  edge_commands(caf::event_based_actor& self, const runtime::transport& transport, edge_presence& edges,
                const instance_table& instances, std::function<bool()> is_active)
      : self_{self}, transport_{transport}, edges_{edges}, instances_{instances}, is_active_{std::move(is_active)} {}

  void send(const std::string& node, const model::instantiate_request& request, reply_callback done);
  void send(const std::string& node, const model::terminate_request& request, delivery how, reply_callback done);
  void send(const std::string& node, const model::state_request& request, delivery how, reply_callback done);
  /// Sends the copies that are due. Call it a few times a second. Cost: O(unanswered commands).
  void repeat();

private:
  struct command;

  void begin(command made, delivery how);
  void send_copy(const std::shared_ptr<command>& sent);
  /// @param copy which one was answered, from 1.
  void hear(const std::shared_ptr<command>& sent, unsigned copy, const model::lifecycle_reply& reply);
  [[nodiscard]] bool may_repeat(const command& sent) const;
  /// 0 if it has no row.
  [[nodiscard]] store::revision version_of(const std::string& instance) const;

  caf::event_based_actor& self_;
  const runtime::transport& transport_;
  edge_presence& edges_;
  const instance_table& instances_;
  std::function<bool()> is_active_;
  std::vector<std::shared_ptr<command>> repeated_;
};

/// Notes the node as away if `error` says that no connection to it could be made.
void note_failure(edge_presence& edges, const std::string& node, const caf::error& error);

} // namespace glocal::mano
