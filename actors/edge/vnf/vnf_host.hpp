#pragma once
// Makes and destroys this node's VNF instances when the central MANO asks for it (schema/mano.capnp).
//
// instantiate: driver starts the function → the switch opens its arms → a monitor watches it → the answer says where it
// is. One that carries sessions gets those of its former self before its arms are opened. Asking again for what runs is
// answered at once, so the MANO may repeat itself. Steps that block (the driver's) run in detached actors
// (driver_calls.hpp). terminate, when quiet: of an instance that has moved away or was drained. Its monitor ends at
// once, as the new place has one; its ports go, and the answer comes, when nothing has passed them for `quiet_time`.
// Orders about one instance do not overtake each other: while it is being started or ended the other is refused, and
// the MANO asks again.
// An instance is not said to run before a check has come through it, for which it has its class's `startup_timeout`.
// Its start is called off when it is to end for good, or its class is made of something else.
// What a move makes gets no flows until then. It is on trial until its row says that it is here: it serves, but has no
// monitor; when the row says that the move is off, it ends. No MANO could order that: it may have died, or not reach
// this node. So does one that dies on trial, which nobody would heal. An instance is checked as the catalogue says now,
// unless its class is made of something else by then: the new check may be one that only the new recipe lets through.

#include "actors/catalogue/catalogue_follower.hpp"
#include "actors/edge/shared/messages.hpp"
#include "actors/edge/shared/path_tags.hpp"
#include "actors/edge/shared/vnf_driver.hpp"
#include "actors/edge/vnf/driver_calls.hpp"
#include "actors/edge/vnf/vnf_monitor.hpp"
#include "actors/model/codec.hpp"
#include "actors/store/client/actor_store.hpp"
#include "runtime/actor/directory.hpp"
#include "runtime/actor/message.hpp"
#include "runtime/actor/observed.hpp"

#include <caf/typed_response_promise.hpp>

#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>

namespace glocal::actors {

/// Kinds of wire messages between MANO and edges.
namespace mano_kind {
inline constexpr std::uint16_t instantiate = runtime::kind_ranges::mano + 1;
inline constexpr std::uint16_t terminate = runtime::kind_ranges::mano + 2;
inline constexpr std::uint16_t lifecycle_reply = runtime::kind_ranges::mano + 3;
inline constexpr std::uint16_t run_command = runtime::kind_ranges::mano + 4;
/// To a path keeper, and back.
inline constexpr std::uint16_t instances_in_use = runtime::kind_ranges::mano + 5;
/// From one path keeper to another: a repair that the store does not have yet.
inline constexpr std::uint16_t provisional_path = runtime::kind_ranges::mano + 6;
} // namespace mano_kind

/// So long a MANO waits for an answer. What takes longer goes on, and it asks again.
inline constexpr std::chrono::milliseconds instantiate_timeout{60'000};

/// A function whose class has no checks counts as started when it has not exited for so long.
inline constexpr std::chrono::milliseconds unchecked_warm_up{300};
/// Longer than packets stay in a function or on their way.
inline constexpr std::chrono::milliseconds quiet_time{1000};
/// What a function may have as its state: a frame carries it.
inline constexpr std::size_t max_state_bytes = std::size_t{768} << 10;

/// An instance that is here or about to be, and its arms in the switch.
struct hosted_instance {
  model::vnf_instance instance;
  /// Of the class that it was made from.
  std::uint64_t recipe = 0;
  model::health_check health;
  bool rewrites = false;
  dataplane::port_config in, out;
  bool running = false, is_on_trial = false;
};
/// By name.
using hosted_instances = std::map<std::string, hosted_instance>;

struct vnf_host_settings {
  std::string node;
  ip_address rloc;
  store::lease_id lease = 0;
  /// First of the port ids this actor gives to arms.
  dataplane::port_id first_port = 0;
  /// Off where the driver does not block and time is virtual.
  bool detached_driver = true;
  /// Off where functions are imagined: then only the driver says whether they are there.
  bool checks_functions = true;

  // The node's, which outlive the actor. Neither is null.
  std::shared_ptr<hosted_instances> hosted = std::make_shared<hosted_instances>();
  std::shared_ptr<path_tags> tags = std::make_shared<path_tags>();
};

class vnf_host : public runtime::observed_actor {
public:
  /// @param supervisor starts the monitors. @param counters outlives the actor. So does `hosted`: instances go
  /// on while it is restarted, and keep their ports. @param store_client has no cache: an old row would end an instance
  /// that is about to be moved here.
  vnf_host(caf::actor_config& config, vnf_host_settings settings, std::shared_ptr<vnf_driver> driver,
           const dataplane::counters& counters, caf::actor supervisor, caf::actor store_client,
           std::shared_ptr<runtime::directory> directory);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;
  /// Answers those who wait: their promises would keep the actor for ever.
  void on_exit() override;

private:
  using reply_promise = caf::typed_response_promise<runtime::wire_message>;
  /// One that is to end when it is quiet: who waits for it, what had passed it at the last look, and since when no
  /// more.
  struct departure {
    reply_promise promise;
    std::uint64_t passed = 0;
    std::chrono::steady_clock::time_point quiet_since{};
    bool for_good = true;
  };

  /// One that has its ports and has let no check through yet.
  struct warm_up {
    reply_promise promise;
    /// Sequence number of the last check of what had its ports before.
    std::uint64_t checked_before = 0;
    std::chrono::steady_clock::time_point since{};
    /// Paths lead to it already.
    bool serves = false;
  };

  /// From the order until the instance runs or has failed.
  struct start_attempt {
    std::chrono::steady_clock::time_point began{};
    std::chrono::milliseconds timeout{0};
    /// Why it is no longer wanted.
    std::string called_off{};
    /// Who has ordered it waits no more for that answer.
    bool is_asked_again = false;
  };
  /// One that nobody has heard of.
  struct late_failure {
    std::uint64_t recipe = 0;
    std::string why;
  };

  /// One that gets no packet before it has the sessions of its former self.
  struct restoring {
    reply_promise promise;
    started_vnf arms;
  };

  /// One whose arms the switch was too busy to take.
  struct opening {
    reply_promise promise;
    bool serves = false;
    int attempts = 0;
  };

  caf::result<runtime::wire_message> on_request(const runtime::wire_message& message);
  void instantiate(const model::instantiate_request& wanted, reply_promise promise);
  void enter(const model::vnf_instance& instance, const model::vnf_class& vnf_class);
  /// Tells the session keeper of it. False if it carries no sessions.
  bool keep_sessions(const std::string& name);
  void look_at_restoring();
  /// @param promise not pending where nobody has asked.
  void open_arms(const std::string& name, started_vnf started, const reply_promise& promise);
  /// @param serves false: paths go on leading to where its row says.
  void tell_agent(const std::string& name, bool serves, reply_promise promise, int attempts = 0);
  void declare_running(const std::string& name, reply_promise promise);
  void call_off(const std::string& name, const std::string& why);
  void not_opened(const std::string& name, const caf::error& why, const reply_promise& promise);
  /// Tells a new switch agent of the arms the switch already has, until it has heard.
  void open_again();
  void open_again(const std::string& name);
  void close_arms(const std::string& name);
  void watch_instance(hosted_instance& entry);
  /// Tells the monitors when the edge has come to have many instances, or few.
  void follow_crowding();
  void follow_classes(const catalogue_view& before);
  /// Whether it is another one than before.
  bool take_health(hosted_instance& entry) const;
  void terminate(const model::terminate_request& order, reply_promise promise);
  /// Packets so far, in and out by either arm.
  [[nodiscard]] std::uint64_t passed(const hosted_instance& entry) const;
  void look_later();
  void look();
  void look_at_warming();
  /// Nothing while it has to be waited for; empty when it works.
  [[nodiscard]] std::optional<std::string> verdict_on(const std::string& name, const warm_up& its) const;
  void look_at_leaving();
  /// Reads the row of one that is on trial, and keeps it, ends it or waits.
  void judge(const std::string& name);
  /// @param for_good its log and its images go, too.
  void end(const std::string& name, reply_promise promise, bool for_good = true);
  void stop_watching(const std::string& name);
  void run_inside(const model::state_request& order, reply_promise promise);
  /// @param is_its_fault the function was tried, and did not come up.
  void fail(const std::string& name, std::string why, reply_promise promise, bool is_its_fault = false);
  /// The first from `offset` on, of those that arms may have.
  [[nodiscard]] dataplane::port_id free_port(std::size_t offset) const;

  const vnf_host_settings settings_;
  const std::shared_ptr<vnf_driver> driver_;
  const dataplane::counters& counters_;
  const caf::actor supervisor_, store_client_;
  const std::shared_ptr<runtime::directory> directory_;
  const std::shared_ptr<hosted_instances> kept_;
  hosted_instances& hosted_ = *kept_;
  driver_calls calls_{*this, settings_.node, driver_, settings_.detached_driver};
  actor_store store_;
  catalogue_follower catalogue_{*this,
                                store_,
                                {.extent = catalogue_extent::classes},
                                {[this](const catalogue_view& before) { follow_classes(before); },
                                 [this](std::string what) { note_error(std::move(what)); }}};
  std::map<std::string, start_attempt> starting_;
  std::map<std::string, late_failure> late_failures_;
  std::map<std::string, restoring> restoring_;
  std::map<std::string, opening> opening_;
  std::map<std::string, warm_up> warming_;
  std::map<std::string, departure> leaving_;
  /// Once for each order that the driver has to stop it.
  std::multiset<std::string> ending_;
  /// Whose row is being read, and whether that still counts: an order to have it may be newer than the row.
  std::map<std::string, bool> judged_;
  /// Running, and not taken by the switch agent.
  std::set<std::string> unopened_;
  bool will_look_ = false;
  /// As the monitors know it.
  edge_crowding crowding_;
};

} // namespace glocal::actors
