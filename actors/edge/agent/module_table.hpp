#pragma once
// The service modules as the switch agent reaches them, and what waits for one.
//
// A module is sent nothing before it knows its candidates: it would refuse flows, or leave a class out of their chains,
// for rows that it has merely not read yet. The controller is asked for one that does not run. What waits keeps its
// order.
// Threading: used only from within the switch agent.

#include "actors/edge/agent/rule_programmer.hpp"
#include "actors/edge/shared/messages.hpp"

#include <caf/actor.hpp>

#include <deque>
#include <functional>
#include <map>
#include <string>

namespace glocal::actors {

/// To the agent: time to look at what waits for a module.
using modules_due_atom = caf::atom_constant<caf::atom("modules")>;

class module_table {
public:
  /// Is given the module; or null when its service has gone, or it has not come in time.
  using errand = std::function<void(const caf::actor& module)>;

  module_table(const agent_context& context, const rule_programmer& rules) : context_{context}, rules_{rules} {}

  /// Null unless it can be sent something now. REQUIRES: the caller does that.
  [[nodiscard]] caf::actor ready_for(const service_binding& service);
  /// Runs `what` when it can. @param holds_packets it waits no longer than the switch does.
  void await(const service_binding& service, bool holds_packets, errand what);

  void follow(const module_ready& news, const caf::actor& module);
  void follow(const module_idle& news);
  void follow_end(const caf::actor_addr& module);
  /// Call it after each bind_services.
  void follow_services(bool are_on_demand);
  /// Call it on modules_due_atom.
  void look();
  /// Whether the module was started for what waited, and asks for its flows the first time: it has been sent them all.
  [[nodiscard]] bool take_fresh_start(const caf::actor_addr& module);
  /// Lets go of the modules and of what waits.
  void stop() { modules_.clear(); }

private:
  struct waiting_errand {
    std::chrono::steady_clock::time_point due;
    errand run;
  };
  struct known_module {
    caf::actor actor;
    std::uint64_t cookie = 0;
    std::chrono::steady_clock::time_point last_used;
    std::deque<waiting_errand> waiting;
    /// The service has had a module since this agent began, or since it was last idle.
    bool has_run = false, is_fresh = false;
  };

  void run_waiting(const std::string& service, known_module& its);
  void tell_controller(module_needed news) const;
  void look_later();

  const agent_context& context_;
  const rule_programmer& rules_;
  /// By service.
  std::map<std::string, known_module> modules_;
  bool are_on_demand_ = false, is_look_due_ = false;
};

} // namespace glocal::actors
