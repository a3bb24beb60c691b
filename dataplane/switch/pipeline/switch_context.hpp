#pragma once
// What all stages of one switch share: its settings, counters and tracer, and the time and sink of the current call.
//
// Threading: one thread, the lcore.

#include "dataplane/southbound/drop_log.hpp"
#include "dataplane/switch/pipeline/lcore_channel.hpp"
#include "dataplane/switch/pipeline/tracer.hpp"
#include "dataplane/switch/pipeline/tx_queue.hpp"
#include "dataplane/switch/tables/switch_config.hpp"

namespace glocal::dataplane {

struct switch_context {
  switch_context(switch_config settings, lcore_channel& channel)
      : config{std::move(settings)}, agent{channel}, counted{channel.mutable_counters()},
        trace{config.trace_clock, channel}, tx{counted, trace, capture} {}

  /// Counts the drop, and leaves the buffer to the caller.
  void count_drop(const packet& gone, drop_reason reason) noexcept {
    counted.drops[static_cast<std::size_t>(reason)].add();
    if (gone.is_traced()) [[unlikely]]
      trace.dropped(gone, reason);
    if (capture.is_on()) [[unlikely]]
      capture.dropped(gone, reason);
    if (config.notes_drops_in && reason != drop_reason::multicast && reason != drop_reason::not_for_us)
      note_drop(gone, reason);
  }
  [[gnu::noinline]] void drop(const packet& gone, drop_reason reason) noexcept {
    count_drop(gone, reason);
    sink->release(gone);
  }
  void transmit(port_id port, const packet& frame) noexcept { tx.push(port, frame, *sink); }

  /// ARP and ND at an arm count as checks too, in the slot that has the arm's number: else an idle function would seem
  /// to carry packets, and all edges would hear of that twice a minute.
  void count_check(std::uint32_t slot, const packet& frame) noexcept {
    counted.checks[slot].packets.add();
    counted.checks[slot].bytes.add(frame.length);
  }

  /// The tuple of the flow that a packet belongs to.
  [[nodiscard]] five_tuple flow_of(const parsed_packet& parsed) const noexcept {
    return project(config.projection, parsed.tuple);
  }

  /// CLOCK_MONOTONIC.
  std::uint64_t now_ns = 0;
  tx_sink* sink = nullptr;
  const switch_config config;
  lcore_channel& agent;
  counters& counted;
  tracer trace;
  capturer capture;
  tx_queues tx;

private:
  [[gnu::noinline]] void note_drop(const packet& gone, drop_reason reason) noexcept {
    constexpr std::uint64_t millisecond_ns = 1'000'000;
    if (std::exchange(noted_in_ms_, now_ns / millisecond_ns) != now_ns / millisecond_ns)
      noted_ = 0;
    if (parsed_packet parsed; ++noted_ <= drop_log::most_at_once && !parse(gone.view(), parsed) && parsed.is_ip())
      config.notes_drops_in->note(parsed.tuple, reason, now_ns);
  }

  std::uint64_t noted_in_ms_ = 0;
  std::uint32_t noted_ = 0;
};

} // namespace glocal::dataplane
