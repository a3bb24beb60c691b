#include "dataplane/southbound/capture_session.hpp"

#include <algorithm>
#include <bit>

namespace glocal::dataplane {

capture_session::capture_session(capture_settings settings, std::size_t lcores, std::uint64_t now_ns)
    : settings_{std::move(settings)}, end_ns_{now_ns + static_cast<std::uint64_t>(settings_.duration.count())},
      left_{settings_.packets} {
  const auto slots = std::bit_floor(buffer_bytes / lcores / (settings_.snap_bytes + sizeof(ring::slot)));
  while (rings_.size() < lcores)
    rings_.emplace_back(std::min<std::size_t>(slots, settings_.packets), settings_.snap_bytes);
  renew(now_ns);
}

void capture_session::renew(std::uint64_t now_ns) noexcept {
  until_ns_ = std::min(end_ns_, now_ns + static_cast<std::uint64_t>(std::chrono::nanoseconds{reader_timeout}.count()));
}

void capture_session::write(std::size_t lcore, const capture_note& note, byte_view frame) noexcept {
  if (left_ <= 0)
    return;
  auto& own = rings_[lcore];
  auto* slot = own.slots.next();
  if (slot == nullptr) {
    ++lost_;
    return;
  }
  if (left_-- <= 0) // another lcore has taken the last
    return;
  frame = frame.first(std::min<std::size_t>(frame.size(), settings_.snap_bytes));
  auto* copy = own.frames.get() + own.written++ % own.slots.capacity() * settings_.snap_bytes;
  std::ranges::copy(frame, copy);
  *slot = {note, {copy, frame.size()}};
  own.slots.push_next();
}

std::size_t capture_session::read(std::size_t most, std::uint64_t now_ns,
                                  const std::function<void(const capture_note&, byte_view)>& take) {
  if (is_running(now_ns))
    renew(now_ns);
  const auto next_time = [](ring& of) {
    const auto* next = of.slots.peek(0);
    return next != nullptr ? next->note.time_ns : UINT64_MAX;
  };
  std::size_t count = 0;
  for (; count < most; ++count) {
    auto& oldest = std::ranges::min_element(rings_, {}, next_time)->slots;
    const auto* next = oldest.peek(0);
    if (next == nullptr)
      break;
    take(next->note, next->frame);
    oldest.drop();
  }
  return count;
}

} // namespace glocal::dataplane
