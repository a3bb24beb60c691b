#include "actors/sets/store_work.hpp"

#include "base/os/thread_watch.hpp"

namespace glocal::actors {
namespace {

struct store_step {
  std::function<void()> work;
};

} // namespace
} // namespace glocal::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::store_step)

namespace glocal::actors {

void store_work::add(std::function<void()> step, std::function<void()> done) {
  if (!runner_)
    runner_ = owner_.spawn<caf::detached + caf::linked>([name = owner_.actor_name()]() -> caf::behavior {
      return {[name](const store_step& next) {
        const watched_thread watch{name};
        next.work();
        return true;
      }};
    });
  ++open_;
  owner_.request(runner_, caf::infinite, store_step{std::move(step)})
      .then(
          [this, done = std::move(done)](bool) {
            --open_;
            done();
          },
          [this](const caf::error& why) { owner_.quit(why); });
}

} // namespace glocal::actors
