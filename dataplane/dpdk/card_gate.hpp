#pragma once
// Keeps one lcore off a card while that is being reset, as rte_eth_dev_reset() demands.
//
// Threading: a lock that the lcore only tries, and the card's monitor waits for. Cost: one atomic exchange a burst.

#include <atomic>
#include <thread>

namespace glocal::dataplane {

class alignas(64) card_gate {
public:
  /// Lives for as long as a burst takes. False: the card may not be used now.
  class pass {
  public:
    /// @param gate null for a device that has none, which may always be used.
    explicit pass(card_gate* gate) noexcept
        : is_refused_{gate != nullptr && gate->is_taken_.test_and_set(std::memory_order_acquire)},
          held_{is_refused_ ? nullptr : gate} {}
    ~pass() {
      if (held_ != nullptr)
        held_->open();
    }
    pass(const pass&) = delete;
    pass& operator=(const pass&) = delete;

    explicit operator bool() const noexcept { return !is_refused_; }

  private:
    const bool is_refused_;
    card_gate* const held_;
  };

  /// Returns when the lcore's burst has ended. REQUIRES: it is open.
  void close() noexcept {
    // It sleeps, because the lcore may have been interrupted on this very processor.
    while (is_taken_.test_and_set(std::memory_order_acquire))
      std::this_thread::sleep_for(std::chrono::microseconds{10});
  }
  void open() noexcept { is_taken_.clear(std::memory_order_release); }

private:
  std::atomic_flag is_taken_{};
};

} // namespace glocal::dataplane
