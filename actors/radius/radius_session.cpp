#include "actors/radius/radius_session.hpp"

#include <algorithm>
#include <cstdlib>
#include <ranges>

namespace glocal::actors::radius {
namespace {

/// Times are whole seconds, and a beginning is the difference of two.
constexpr unix_ms rounding_ms = 2000;
/// For so long a gateway sends the very same packet again (RFC 5080 section 2.2.1).
constexpr unix_ms repeated_within_ms = 30'000;

/// Three events at even distances show a period. Others come when something has changed, and say nothing of the next.
void learn_interval(session& of, const report& said) {
  constexpr unix_ms shortest_ms = 30'000; // RFC 2869 section 5.16 wants twice that
  const auto gap = said.when - of.latest;
  if (said.interval != 0)
    of.interval = said.interval;
  if (said.status != status::interim || of.latest == 0 || gap <= 0)
    return;
  if (gap >= shortest_ms && std::abs(gap - of.last_gap) <= gap / 10)
    of.interval = std::max(gap, said.interval);
  of.last_gap = gap;
}

} // namespace

bool session::is_followed_by(const report& said) const noexcept {
  if (serial == 0 || !said.began)
    return false;
  if (said.status != status::start)
    return *said.began > latest + rounding_ms && start != 0;
  if ((said.packet | 1) == start && said.received - heard < repeated_within_ms)
    return false;
  return said.when > latest + said.blur + (ended == 0 ? rounding_ms : 0);
}

void session::take(const report& said) {
  if (serial == 0)
    serial = began = said.began.value_or(said.when);
  else if (start != 0 && said.when < began - rounding_ms) // of an earlier session that had this id
    return;
  const bool is_start = said.status == status::start;
  if (is_start && start != 0 && said.when >= began) { // again, and perhaps without its time
    heard = said.received;
    if (said.when < latest + said.blur || ended != 0 || last_gap != 0)
      return;
  }
  if (is_start || start == 0)
    began = is_start && start == 0 ? said.when : std::min(began, said.began.value_or(said.when));
  if (is_start)
    start = said.packet | 1;
  learn_interval(*this, said);
  if (has_expired && (said.when > latest || said.status == status::stop)) {
    has_expired = false;
    ended = 0;
  }
  latest = std::max(latest, said.when);
  heard = said.received;
  if (said.status == status::stop)
    end_at(said.when);

  // Within one second a Start is the earliest, and else the order of arrival has to do.
  const auto is_latest = [&](unix_ms known) { return said.when > known || (said.when == known && !is_start); };
  if (!said.label.empty() && is_latest(label_at)) {
    label = said.label;
    label_at = said.when;
  }
  if (said.sets && is_latest(sets_at)) {
    sets = *said.sets;
    sets_at = said.when;
  }
  if (said.rates.plan && is_latest(plan_at)) {
    plan = *said.rates.plan;
    plan_at = said.when;
  }
  if ((said.rates.plan || !said.rates.problem.empty()) && is_latest(rate_problem_at)) {
    rate_problem = said.rates.problem;
    rate_problem_at = said.when;
  }
  for (const auto& [type, address] : said.addresses)
    if (const auto name = to_string(address); addresses.size() < most_addresses || addresses.contains(name)) {
      auto& span = addresses.try_emplace(name, type, said.when, said.when).first->second;
      span = {span.type, std::min(span.first, said.when), std::max(span.last, said.when)};
    }
}

void session::end_at(unix_ms when) noexcept {
  ended = ended == 0 ? when : std::min(ended, when);
}

std::vector<claim> session::claims(std::uint64_t source, const radius_config& config) const {
  std::vector<claim> out;
  for (const auto& [name, span] : addresses) {
    const auto address = parse_prefix(name);
    if (!address)
      continue;
    tenure held{source, serial, label, start != 0 ? span.first : began, ended};
    for (const auto& other : addresses | std::views::values) {
      if (other.type != span.type)
        continue;
      if (const auto replaced = std::max(other.first, span.last + 1); other.last > span.last)
        held.until = held.is_open() ? replaced : std::min(held.until, replaced);
      if (other.first < span.first)
        held.since = span.first;
    }
    if (!held.is_open())
      held.until = std::max(held.until, held.since);
    auto& made = out.emplace_back(*address, std::move(held), span.last, sets, sets_at == 0 && start == 0);
    made.plan = plan;
    if (sets.empty() && !config.default_set.empty())
      made.sets.insert(config.default_set);
  }
  return out;
}

} // namespace glocal::actors::radius
