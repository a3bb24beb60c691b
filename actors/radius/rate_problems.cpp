#include "actors/radius/rate_problems.hpp"

#include <ranges>

namespace glocal::actors::radius {

void rate_problems::note(const std::string& session, const std::string& problem) {
  const std::scoped_lock lock{mutex_};
  if (problem.empty())
    by_session_.erase(session);
  else if (std::exchange(by_session_[session], problem) != problem)
    log_.write(session, "RADIUS accounting of " + problem);
}

std::size_t rate_problems::sessions() const {
  const std::scoped_lock lock{mutex_};
  return by_session_.size();
}

std::vector<std::string> rate_problems::examples() const {
  constexpr std::size_t most_examples = 3;
  const std::scoped_lock lock{mutex_};
  return by_session_ | std::views::values | std::views::take(most_examples) | std::ranges::to<std::vector>();
}

} // namespace glocal::actors::radius
