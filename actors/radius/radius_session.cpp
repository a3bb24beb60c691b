#include "actors/radius/radius_session.hpp"

#include <algorithm>
#include <cstdlib>
#include <ranges>

namespace glocal::actors::radius {
namespace {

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

/// Whether the request's arrival and its Acct-Session-Time say that it is of this session, whatever the clocks say.
bool has_age_of(const session& of, const report& said) {
  if (said.status == status::start || !said.began)
    return false;
  const auto began = *said.began + said.clock_offset;
  return of.began_by_arrival != 0 ? std::abs(began - of.began_by_arrival) <= arrival_rounding_ms
                                  : of.ended == 0 && began <= of.heard + arrival_rounding_ms;
}

void take_values(session& to, const report& said, const members::name_rule& names) {
  // Within one second a Start is the earliest, and else the order of arrival has to do.
  const auto is_latest = [&](unix_ms known) {
    return said.when > known || (said.when == known && said.status != status::start && said.received >= to.heard);
  };
  if (!said.label.empty() && is_latest(to.label_at)) {
    if (!names.same(to.label, said.label))
      to.label = said.label;
    to.user = said.user;
    to.label_at = said.when;
  }
  if (said.port != 0 && (to.port == 0 || said.when >= to.latest))
    to.port = said.port;
  if (said.sets && is_latest(to.sets_at)) {
    to.sets = *said.sets;
    to.sets_at = said.when;
  }
  if (said.rates.plan && is_latest(to.plan_at)) {
    to.plan = *said.rates.plan;
    to.plan_at = said.when;
  }
  if ((said.rates.plan || !said.rates.problem.empty()) && is_latest(to.rate_problem_at)) {
    to.rate_problem = said.rates.problem;
    to.rate_problem_at = said.when;
  }
  for (const auto& [type, address] : said.addresses)
    if (const auto name = to_string(address);
        to.addresses.size() < session::most_addresses || to.addresses.contains(name)) {
      auto& span = to.addresses.try_emplace(name, type, said.when, said.when).first->second;
      span = {span.type, std::min(span.first, said.when), std::max(span.last, said.when)};
    }
}

} // namespace

bool session::is_meant_by(const report& said, const members::name_rule& names) const {
  if (differ(from.name, said.from.name))
    return false;
  if (!differ(user, said.user) && !differ(port, said.port) &&
      (label.empty() || said.label.empty() || names.same(label, said.label)))
    return true;
  // Its user has logged in at a portal, or has roamed to another port. No two sessions get one address at once.
  if (std::ranges::none_of(said.addresses, [&](const auto& each) { return has(each.prefix); }))
    return false;
  if (!said.began)
    return ended == 0;
  if (said.status == status::start)
    return std::abs(said.when - began) <= rounding_ms && said.when < label_at;
  return std::abs(*said.began - began) <= rounding_ms || (ended == 0 && has_age_of(*this, said));
}

void session::align(report& said) const noexcept {
  if (serial == 0 || !said.began || std::abs(*said.began - began) <= rounding_ms || !has_age_of(*this, said))
    return;
  said.when += std::clamp<unix_ms>(began - *said.began, 0, std::max<unix_ms>(said.clock_offset, 0));
  said.clock_offset += *said.began - began;
  said.began = began;
}

bool session::is_followed_by(const report& said) const noexcept {
  if (serial == 0 || !said.began)
    return false;
  if (said.status != status::start)
    return *said.began > latest + rounding_ms && start != 0;
  if ((said.packet | 1) == start && said.received - heard < repeated_within_ms)
    return false;
  return said.when > latest + said.blur + (ended == 0 ? rounding_ms : 0);
}

void session::take(const report& said, const members::name_rule& names) {
  if (serial == 0) {
    serial = began = said.began.value_or(said.when);
    from = said.from;
    user = said.user;
  } else if (start != 0 && said.when < began - rounding_ms) { // of an earlier session that had this id
    return;
  }
  from = {from.name != 0 ? from.name : said.from.name, from.sender == said.from.sender ? from.sender : 0};
  const bool is_start = said.status == status::start;
  if (is_start && start != 0 && said.when >= began) { // again, and perhaps without its time
    heard = std::max(heard, said.received);
    if (said.when < latest + said.blur || ended != 0 || last_gap != 0)
      return;
  }
  if (is_start || start == 0)
    began = is_start && start == 0 ? said.when : std::min(began, said.began.value_or(said.when));
  if (is_start)
    start = said.packet | 1;
  if (said.began && said.when >= latest)
    began_by_arrival = *said.began + said.clock_offset;
  learn_interval(*this, said);
  if (has_expired && (said.when > std::max(latest, ended) || said.status == status::stop)) {
    has_expired = false;
    ended = 0;
  }
  take_values(*this, said, names);
  latest = std::max(latest, said.when);
  heard = std::max(heard, said.received);
  if (said.status == status::stop)
    end_at(said.when);
}

void session::set_back(unix_ms to) noexcept {
  for (auto* time : {&began, &ended, &latest, &heard, &label_at, &sets_at, &plan_at, &rate_problem_at})
    *time = std::min(*time, to);
  for (auto& span : addresses | std::views::values)
    span = {span.type, std::min(span.first, to), std::min(span.last, to)};
  began_by_arrival = 0;
}

void session::end_at(unix_ms when) noexcept {
  ended = ended == 0 ? when : std::min(ended, when);
}

std::vector<claim> session::claims(std::uint64_t source, const accounting_rules& rules) const {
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
    auto& made = out.emplace_back(*address, std::move(held), span.last, std::set(sets.begin(), sets.end()),
                                  sets_at == 0 && start == 0);
    made.plan = plan;
    if (sets.empty() && !rules.default_set.empty())
      made.sets.insert(rules.default_set);
  }
  return out;
}

} // namespace glocal::actors::radius
