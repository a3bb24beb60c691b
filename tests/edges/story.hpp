#pragma once
// A cluster, its traffic and its mishaps, all drawn by a seed. A seed takes only some kinds of mishap, so that the rare
// ones meet, and many seeds have none that excuses a connection for changing its functions (swarm testing; Groce et
// al., ISSTA 2012). All that happens is logged at level debug.

#include "tests/edges/traffic.hpp"
#include "tests/sim/dice.hpp"

namespace glocal::edges {

inline const std::vector<std::string> all_edges{"a", "b", "dc", "net"};

class story {
public:
  explicit story(std::uint64_t seed);

  /// Connections begin, fall silent and close; something breaks, or all is mended; time passes.
  void step();
  void mend();
  void pass(std::chrono::milliseconds span);
  void begin_connection();
  /// Flows are given up for want of room, or after a while whatever comes.
  [[nodiscard]] bool forgets_flows() const;

private:
  void change_traffic();
  void excuse();
  /// Until all is mended.
  void put_out(const std::string& what);
  [[nodiscard]] bool is_out(const std::string& what) const;
  void give_chain(model::service& to);
  template <class Value, class Edit>
  void edit(store::table table, const std::string& key, Edit change);

  // The mishaps.
  void begin_many();
  void roam();
  void kill_actor();
  void cut_off();
  void slow_down();
  void lengthen_wire();
  void be_late();
  void restart_edge();
  void stop_edge();
  void stop_store();
  void unplug();
  void break_function();
  void move_function();
  void end_or_start_function();
  void change_class();
  void change_service();
  void add_or_remove_service();

  sim::dice dice_;
  std::vector<void (story::*)()> mishaps_;
  std::chrono::milliseconds next_question_{0}, next_kill_{0};
  std::map<std::string, std::chrono::milliseconds> out_until_;

public:
  /// Hosts that may roam send a packet now and then.
  bool has_chatter = true;
  traffic users;
  simulated_cluster cluster;
};

} // namespace glocal::edges
