#include "dataplane/dpdk/memif_guard.hpp"

#include <rte_interrupts.h>

#include <thread>

#include <dlfcn.h>

/// In place of DPDK's, also for the drivers that it loads.
extern "C" int rte_intr_callback_unregister(const rte_intr_handle* intr_handle, rte_intr_callback_fn cb, void* cb_arg) {
  static const auto theirs =
      reinterpret_cast<decltype(&rte_intr_callback_unregister)>(dlsym(RTLD_NEXT, "rte_intr_callback_unregister"));
  glocal::dataplane::memif_guard::await_bursts();
  return theirs(intr_handle, cb, cb_arg);
}

namespace glocal::dataplane {

// Here, so that who opens ports links this file.
void memif_guard::set_up(std::uint16_t ethdev, bool is_memif) noexcept {
  is_memif_[ethdev] = is_memif;
}

void memif_guard::await_bursts() noexcept {
  for (auto& [steps] : marks_)
    // A write, so that a burst which comes after it sees what the caller has written before.
    if (const auto seen = steps.fetch_add(0); seen % 2 == 1)
      while (steps.load() == seen)
        std::this_thread::yield();
}

} // namespace glocal::dataplane
