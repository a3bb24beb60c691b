#pragma once
// One packet capture at one edge: what it wants, and the packets on their way from the lcores to their reader.
//
// It ends by itself: after its count, at its time, or when nobody has read it for `reader_timeout`. A packet that finds
// its ring full is counted as lost, so a slow reader holds nothing up.
// Threading: each lcore writes a ring of its own, and neither blocks nor allocates. One thread at a time reads.

#include "base/spsc_ring.hpp"
#include "dataplane/southbound/trace_record.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <string>

namespace glocal::dataplane {

struct capture_settings {
  static constexpr std::uint32_t max_packets = 10'000'000, least_snap_bytes = 64;
  static constexpr std::chrono::seconds max_duration{3600};

  trace_filter filter{};
  /// A port's name; empty: all ports.
  std::string port{};
  std::uint32_t packets = 10'000;
  /// Of each frame at most.
  std::uint32_t snap_bytes = 2048;
  std::chrono::nanoseconds duration = std::chrono::seconds{60};
};

enum class capture_event : std::uint8_t { received, sent, dropped };

/// Where and when a frame was seen.
struct capture_note {
  /// Since 1970.
  std::uint64_t time_ns = 0;
  /// Not 0: it has come out of a NAT, and its new connection is followed under this key from now on.
  std::uint64_t followed_key = 0;
  std::uint32_t wire_bytes = 0, tenant = 0;
  /// Of a frame that was in a tunnel: its path and position there (0: none), and the RLOC of the other end.
  std::uint32_t spi = 0;
  std::uint8_t si = 0;
  std::optional<ip_address> remote{};
  capture_event what = capture_event::received;
  drop_reason reason = drop_reason::decision_refused;
  /// Ends with a 0. Of a dropped frame, the port that it came by.
  std::array<char, 48> port{};
};

class capture_session {
public:
  static constexpr std::chrono::seconds reader_timeout{10};
  /// Of all rings together: some 10,000 packets of 1,500 bytes.
  static constexpr std::size_t buffer_bytes = std::size_t{32} << 20;

  /// @param now_ns CLOCK_MONOTONIC, here and below.
  capture_session(capture_settings settings, std::size_t lcores, std::uint64_t now_ns);

  [[nodiscard]] const capture_settings& settings() const noexcept { return settings_; }
  [[nodiscard]] std::size_t lcores() const noexcept { return rings_.size(); }
  [[nodiscard]] bool is_running(std::uint64_t now_ns) const noexcept { return left_ > 0 && now_ns < until_ns_; }

  /// Connections that are captured although the filter does not name them: those that a NAT has made of wanted ones.
  /// Keys are not 0. Of many thousands, a new one may take an old one's place.
  void follow(std::uint64_t key) noexcept { followed_[key % followed_.size()] = key; }
  [[nodiscard]] bool follows(std::uint64_t key) const noexcept { return followed_[key % followed_.size()] == key; }
  /// The same for the contents of wanted packets that are inside a NAT. Each is found once.
  void expect(std::uint64_t content) noexcept { expected_[content % expected_.size()] = content; }
  [[nodiscard]] bool take_expected(std::uint64_t content) noexcept {
    return expected_[content % expected_.size()].compare_exchange_strong(content, 0);
  }

  // The lcores' half.
  void note_started() noexcept { ++started_; }
  void write(std::size_t lcore, const capture_note& note, byte_view frame) noexcept;

  // The reader's half.
  /// All lcores look for its packets.
  [[nodiscard]] bool has_started() const noexcept { return started_ >= lcores(); }
  /// Gives `take` the oldest packets, and keeps a running session alive. @return how many, `most` at most.
  std::size_t read(std::size_t most, std::uint64_t now_ns,
                   const std::function<void(const capture_note&, byte_view frame)>& take);
  void stop() noexcept { until_ns_ = 0; }
  [[nodiscard]] std::uint64_t lost() const noexcept { return lost_; }

private:
  struct ring {
    struct slot {
      capture_note note;
      /// In `frames`.
      byte_view frame;
    };

    ring(std::size_t slot_count, std::size_t snap_bytes)
        : slots{slot_count}, frames{std::make_unique_for_overwrite<std::byte[]>(slots.capacity() * snap_bytes)} {}

    spsc_ring<slot> slots;
    /// Not cleared, so that an edge which sees none of the packets touches none of this memory.
    std::unique_ptr<std::byte[]> frames;
    std::size_t written = 0;
  };

  void renew(std::uint64_t now_ns) noexcept;

  const capture_settings settings_;
  const std::uint64_t end_ns_;
  std::deque<ring> rings_;
  std::atomic<std::uint64_t> until_ns_{0}, lost_{0};
  std::atomic<std::int64_t> left_;
  std::atomic<std::size_t> started_{0};
  std::array<std::atomic<std::uint64_t>, std::size_t{64} * 1024> followed_{}, expected_{};
};

} // namespace glocal::dataplane
