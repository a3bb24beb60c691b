#include "actors/sets/chore_actor.hpp"

#include "runtime/actor/atoms.hpp"
#include "runtime/actor/declared_state.hpp"

namespace glocal::actors {

using std::chrono::milliseconds;

chore_actor::chore_actor(caf::actor_config& config, std::string name, std::vector<chore> chores)
    : runtime::observed_actor{config, chore_state::kind, std::move(name)}, chores_{std::move(chores)} {
  for (const auto& each : chores_)
    state_.done.emplace(each.name, 0);
}

caf::behavior chore_actor::make_behavior() {
  constexpr milliseconds latest_first_turn = std::chrono::minutes{10};
  for (std::uint64_t index = 0; const auto& each : chores_)
    delayed_send(this, each.first.value_or(std::min(each.period, latest_first_turn)), runtime::tick_atom_v, index++);
  return {[this](runtime::tick_atom, std::uint64_t index) { run(index); }};
}

void chore_actor::run(std::uint64_t index) {
  const auto timed = [work = chores_.at(index).work] {
    const auto began = std::chrono::steady_clock::now();
    work();
    return std::chrono::ceil<milliseconds>(std::chrono::steady_clock::now() - began);
  };
  work_.run(timed, [this, index](const expected<milliseconds, set_error>& took) {
    constexpr milliseconds latest_retry = std::chrono::minutes{1};
    const auto& its = chores_.at(index);
    if (took)
      ++state_.done[its.name];
    else
      note_error(its.name + " is put off: " + took.error().what());
    delayed_send(this, took ? std::max(its.period, 9 * *took) : std::min(its.period, latest_retry),
                 runtime::tick_atom_v, index);
  });
}

runtime::state_entries chore_actor::state_summary() const {
  return runtime::entries_of(state_);
}

} // namespace glocal::actors
