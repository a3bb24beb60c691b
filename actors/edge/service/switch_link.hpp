#pragma once
// What a service module sends to the switch agent of its edge.
//
// The agent is looked up by name for each message, so a restarted one is found again.
// Threading: used only from within the module's actor.

#include "actors/edge/service/service_context.hpp"
#include "actors/edge/shared/messages.hpp"

#include <utility>

namespace glocal::actors {

class switch_link {
public:
  explicit switch_link(const service_context& context) noexcept : context_{context} {}

  /// The command that puts a flow on a path, and releases the packets of `hold`.
  [[nodiscard]] dataplane::install_flow installation(const connection_key& of, model::path_id path, bool is_owner,
                                                     dataplane::hold_id hold) const {
    dataplane::install_flow order;
    order.tenant = of.tenant;
    order.forward = of.tuple;
    order.path = path;
    order.cookie = context_.settings.cookie;
    order.owner = is_owner;
    order.idle_timeout = context_.settings.idle_timeout;
    order.hold = hold;
    return order;
  }
  [[nodiscard]] dataplane::install_flow installation(const model::flow_record& record, dataplane::hold_id hold) const {
    auto order =
        installation({record.tenant, record.forward}, record.path, record.initiator == context_.settings.edge, hold);
    if (record.is_inbound)
      order.idle_timeout = inbound_idle_timeout;
    return order;
  }
  /// Of a flow that this edge has just decided.
  [[nodiscard]] dataplane::install_flow installation(const dataplane::packet_in& first, model::path_id path) const {
    auto order = installation({first.tenant, first.tuple}, path, true, first.hold);
    if (is_inbound(first))
      order.idle_timeout = inbound_idle_timeout;
    return order;
  }

  /// The agent is gone only between its end and its restart: the switch's hold_timeout answers for packets then.
  template <class Message>
  void tell(Message news) const {
    if (const auto agent = context_.directory.find(edge_names::switch_agent(context_.settings.edge)))
      context_.self.send(agent, std::move(news));
  }

  /// Sends nothing when there are no commands.
  void answer(program_flows answers) const {
    if (!answers.installs.empty() || !answers.refusals.empty() || !answers.disowned.empty())
      tell(std::move(answers));
  }

private:
  const service_context& context_;
};

} // namespace glocal::actors
