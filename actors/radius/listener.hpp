#pragma once
// Reads a node's RADIUS socket, and passes the gateways' requests to the accountant, with the time of their arrival.
//
// State: what it has read and not passed on is not answered, so it comes again.

#include "actors/radius/radius_report.hpp"
#include "actors/radius/radius_socket.hpp"
#include "actors/radius/radius_states.hpp"
#include "actors/sets/store_work.hpp"
#include "runtime/actor/directory.hpp"
#include "runtime/tcp/bounded_log.hpp"

namespace glocal::actors::radius {

inline constexpr std::string_view listener_name = "radius/listener", accountant_name = "radius/accountant";

/// To the accountant: requests that came together. Each has a response, and those that change a session a report.
struct arrived_requests {
  std::vector<report> reports{};
  std::vector<unsent_response> responses{};
};

class listener : public runtime::observed_actor {
public:
  listener(caf::actor_config& config, std::shared_ptr<const radius_socket> socket, accounting_rules rules,
           std::shared_ptr<runtime::directory> directory);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  /// What its steps use.
  struct reader {
    std::shared_ptr<const radius_socket> socket;
    accounting_rules rules;
    gateway_clocks clocks{};
  };

  void listen();
  void note_refusal(refusal why, const ip_address& sender);

  const std::shared_ptr<reader> reader_;
  const std::shared_ptr<runtime::directory> directory_;
  store_work reading_{*this};
  runtime::bounded_log log_{spdlog::level::warn, "RADIUS packets that were ignored"};
  listener_state state_;
};

} // namespace glocal::actors::radius

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::radius::arrived_requests)
