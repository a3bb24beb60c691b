#pragma once
// An actor's steps that wait for the store through set_rows, or that walk a whole set. They run one at a time, in their
// order, in a linked actor with a thread of its own, so the owner goes on answering.
//
// A failure of the store is the step's result. Any other exception ends the owner, which its supervisor restarts. A
// step may outlast its owner, so it holds what it uses by value or by shared_ptr. It has no time-out, as each call of
// the store has one; the health names a step that is stuck (base/os/thread_watch.hpp).
//
// Threading: none; it lives in an actor, in which `done` runs.

#include "actors/sets/set_rows.hpp"
#include "runtime/actor/observed.hpp"

namespace glocal::actors {

class store_work {
public:
  explicit store_work(runtime::observed_actor& owner) : owner_{owner} {}

  /// @param done gets an `expected<RESULT, set_error>&` of what `step` returns.
  template <class Step, class Done>
  void run(Step step, Done done) {
    using result = std::invoke_result_t<Step&>;
    const auto outcome = std::make_shared<std::optional<expected<result, set_error>>>();
    add(
        [outcome, step = std::make_shared<Step>(std::move(step))] {
          try {
            if constexpr (std::is_void_v<result>) {
              (*step)();
              outcome->emplace();
            } else {
              outcome->emplace((*step)());
            }
          } catch (const set_error& failure) {
            outcome->emplace(unexpected{failure});
          }
        },
        [outcome, done = std::move(done)]() mutable { done(**outcome); });
  }

  /// Steps that wait or run.
  [[nodiscard]] std::size_t open() const noexcept { return open_; }

private:
  void add(std::function<void()> step, std::function<void()> done);

  runtime::observed_actor& owner_;
  /// Made for the first step.
  caf::actor runner_;
  std::size_t open_ = 0;
};

} // namespace glocal::actors
