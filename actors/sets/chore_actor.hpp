#pragma once
// Runs periodic work on the store, one chore at a time. A chore that the store fails is tried again at its next turn,
// or after a minute if that is sooner. State: none that a restart loses.

#include "actors/sets/store_work.hpp"

namespace glocal::actors {

struct chore {
  std::string name;
  /// It runs that often, but for no more than a tenth of the time.
  std::chrono::milliseconds period;
  /// A step of store_work.
  std::function<void()> work;
  /// Until its first turn. By default its period, or ten minutes if that is less: a node may never run for a day.
  std::optional<std::chrono::milliseconds> first{};
};

struct chore_state {
  static constexpr const char* kind = "chores";
  /// By chore, how often it has been done.
  std::map<std::string, std::uint64_t> done{};
};

class chore_actor : public runtime::observed_actor {
public:
  chore_actor(caf::actor_config& config, std::string name, std::vector<chore> chores);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  void run(std::uint64_t index);

  const std::vector<chore> chores_;
  store_work work_{*this};
  chore_state state_;
};

} // namespace glocal::actors
