#pragma once
// Says when the VF of an igb needs a reset that its driver does not ask for.
//
// The PF announces its own reset in the mailbox that the reset then clears, so the driver may miss it; but the link
// goes down. And the driver starts the VF without an error also when the PF does not answer; but then no frame passes,
// not even the announcements of the edge's addresses. Pure value. Source: drivers/net/e1000/igb_ethdev.c of DPDK 22.11.

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

namespace glocal::dataplane {

class pf_watch {
public:
  using time_point = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::seconds first_frame_timeout{3};

  /// @param frames all that the card has sent and received.
  void note_reset(std::uint64_t frames, time_point now) noexcept { silent_since_ = {frames, now}; }

  /// Both return whether the VF needs a reset.
  [[nodiscard]] bool note_link(bool is_up) noexcept { return !std::exchange(has_link_, is_up) && is_up; }
  [[nodiscard]] bool note_frames(std::uint64_t frames, time_point now) noexcept {
    if (silent_since_ && silent_since_->first != frames)
      silent_since_.reset();
    return has_link_ && silent_since_ && now - silent_since_->second >= first_frame_timeout;
  }

private:
  bool has_link_ = true;
  /// Of the last reset, until a frame passes.
  std::optional<std::pair<std::uint64_t, time_point>> silent_since_;
};

} // namespace glocal::dataplane
