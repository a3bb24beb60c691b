#include "base/events.hpp"

#include <algorithm>
#include <chrono>

namespace glocal {

void event_journal::add(event_kind kind, bool is_problem, std::string text, std::string subject) {
  if (text.size() > max_text_bytes)
    text = text.substr(0, max_text_bytes - 3) + "...";
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const std::scoped_lock lock{mutex_};
  last_us_ = std::max<std::int64_t>(last_us_ + 1, std::chrono::floor<std::chrono::microseconds>(now).count());
  auto& events = by_kind_.at(static_cast<std::size_t>(kind));
  if (events.size() == kept_events)
    events.pop_front();
  events.push_back({last_us_, kind, is_problem, std::move(text), std::move(subject)});
  for (const auto& [who, tell] : followers_)
    tell(events.back());
}

std::vector<node_event> event_journal::kept() const {
  const std::scoped_lock lock{mutex_};
  return merged();
}

void event_journal::follow(const void* who, follower tell) {
  const std::scoped_lock lock{mutex_};
  for (const auto& event : merged())
    tell(event);
  followers_[who] = std::move(tell);
}

void event_journal::unfollow(const void* who) {
  const std::scoped_lock lock{mutex_};
  followers_.erase(who);
}

std::vector<node_event> event_journal::merged() const {
  std::vector<node_event> out;
  for (const auto& events : by_kind_)
    out.insert(out.end(), events.begin(), events.end());
  std::ranges::sort(out, {}, &node_event::time_us);
  return out;
}

event_journal& process_events() {
  // Never destroyed: threads may still log while the process exits.
  static auto& journal = *new event_journal;
  return journal;
}

void log_event(event_kind kind, spdlog::level::level_enum level, const std::string& text, std::string subject) {
  spdlog::log(level, "{}", text);
  process_events().add(kind, level >= spdlog::level::warn, text, std::move(subject));
}

} // namespace glocal
