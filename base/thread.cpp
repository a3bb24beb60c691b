#include "base/thread.hpp"

#include <pthread.h>
#include <sched.h>

#include <string>

namespace glocal {

void name_thread(std::string_view name) {
  constexpr std::size_t longest = 15;
  (void)pthread_setname_np(pthread_self(), std::string{name.substr(0, longest)}.c_str());
}

void give_way_on_waking() noexcept {
  const sched_param no_priority{};
  (void)pthread_setschedparam(pthread_self(), SCHED_BATCH, &no_priority);
}

} // namespace glocal
