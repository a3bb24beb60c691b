#pragma once
// A cluster, its traffic and its mishaps, all drawn by a seed. A seed takes only some kinds of mishap, so that the rare
// ones meet, and many seeds have none that excuses a connection for changing its functions (swarm testing; Groce et
// al., ISSTA 2012). All that happens is logged at level debug.

#include "base/log.hpp"
#include "tests/edges/drawn_cluster.hpp"
#include "tests/edges/traffic.hpp"
#include "tests/sim/dice.hpp"

namespace glocal::edges {

class story {
public:
  story(std::uint64_t seed, size of);

  /// Connections begin, fall silent and close; something breaks, or all is mended; time passes.
  void step();
  void mend();
  void pass(std::chrono::milliseconds span);
  void begin_connection(bool is_brief = false);
  /// Flows are given up for want of room, or after a while whatever comes.
  [[nodiscard]] bool forgets_flows() const;

private:
  /// What may be out, besides edges and instances: rows go with a lease, or are not written yet.
  inline static const std::string rows = "rows";
  [[nodiscard]] static std::string flows_of(const std::string& edge) { return "flows of " + edge; }
  [[nodiscard]] static std::string rules_of(const std::string& service) { return "rules of " + service; }
  [[nodiscard]] static std::string handover_of(const std::string& service) { return "handover of " + service; }

  template <class... Values>
  void tell(fmt::format_string<Values...> what, Values&&... values) const {
    spdlog::debug("{} ms: {}", cluster.now().count(), fmt::format(what, std::forward<Values>(values)...));
  }
  [[nodiscard]] bool has_three_tuples() const;
  void add_site();
  void change_traffic();
  void begin_crowd();
  /// Messages between nodes take `distance_`, and none is lost.
  void lay_network();
  void excuse();
  /// Until all is mended.
  void put_out(const std::string& what);
  [[nodiscard]] bool is_out(const std::string& what) const;
  /// REQUIRES: the edge is down.
  void lose_flows(const std::string& edge);
  void give_chain(model::service& to);
  /// Of a class whose instances are drained to move: another one takes flows, and is not to move.
  [[nodiscard]] bool is_spare(const std::string& instance);
  template <class Value, class Edit>
  void edit(store::table table, const std::string& key, Edit change);
  template <class Value, class Edit>
  void edit_descriptor(const std::string& name, Edit change);

  /// Of the first tenant.
  [[nodiscard]] const model::service& any_service();
  [[nodiscard]] const std::string& any_store();
  /// Empty while it is not there.
  [[nodiscard]] std::pair<std::string, caf::actor> any_actor(const std::string& node);

  // Faults.
  void begin_many();
  void roam();
  void kill_actor();
  void hold_actor();
  void hold_driver();
  void cut_off();
  void cut_link();
  void slow_down();
  void lengthen_wire();
  void slow_functions();
  void be_late();
  void restart_edge();
  void attach_or_detach();
  void resize_edge();
  void renumber_edge();
  void stop_edge();
  void reboot_edge();
  void stop_store();
  void wipe_store();
  void unplug();
  void unplug_one_way();
  void break_driver();
  void break_function();
  void drain_function();
  void move_function();
  void end_or_start_function();
  void change_class();
  void change_service();
  void add_or_remove_service();
  void remove_service();
  void give_twins_service_away();

  sim::dice dice_;
  const size size_;
  /// One way, between any two nodes. It is no mishap, and excuses nothing.
  std::chrono::milliseconds distance_{0};
  std::vector<void (story::*)()> mishaps_;
  std::chrono::milliseconds next_question_{0}, next_kill_{0};
  std::map<std::string, std::chrono::milliseconds> out_until_;
  /// Services of the cluster file that are to be put back.
  std::set<std::string> removed_;

public:
  /// Hosts that may roam send a packet now and then.
  bool has_chatter = true;
  traffic users;
  simulated_cluster cluster;
};

} // namespace glocal::edges
