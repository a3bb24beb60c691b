#include "actors/radius/radius_sessions.hpp"

#include "base/hash.hpp"

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <ranges>

namespace glocal::actors::radius {
namespace {

std::uint64_t source_of(const std::string& key) {
  return hash_text(key) | 1;
}

void require_few_session_races(int lost) {
  constexpr int most = 20;
  if (lost >= most)
    throw set_error{set_error::kind::unavailable, "other nodes kept changing the same sessions"};
}

/// With its subscriber; empty if it has none, or has ended.
std::string rate_problem_of(const session& its) {
  if (its.rate_problem.empty() || its.ended != 0)
    return {};
  const auto address = its.addresses.empty() ? "a session" : its.addresses.begin()->first;
  return fmt::format("{}: {}", its.label.empty() ? address : its.label, its.rate_problem);
}

/// The gateway has started anew then. A session of the same second came afterwards. One that goes on all the same is of
/// another gateway, which nothing told apart.
void follow_restart(session& of, unix_ms when) {
  if (of.serial != 0 && of.began < when && of.latest <= when) {
    of.has_expired |= of.ended == 0;
    of.end_at(when);
  }
}

unix_ms last_restart(const session_rows& rows, const report& said, unix_ms now) {
  unix_ms out = 0;
  for (const auto& key : session_keys::of_restart(said))
    if (const auto when = rows.restart_at(key); !is_ahead(when, now))
      out = std::max(out, when);
  return out;
}

std::vector<std::string> parent_keys(const report& said) {
  std::vector<std::string> out;
  for (const auto id : said.possible_parents)
    out.append_range(session_keys::of(said, id));
  return out;
}

/// A service repeats the addresses of the session that it is linked to, which stay that session's. A linked session
/// that brings others, as a host of a subscriber does, holds those itself.
void leave_out_parents_addresses(report& said, const session_rows& rows) {
  for (const auto& key : parent_keys(said))
    if (const auto& parent = rows.at(key);
        parent.ended == 0 || said.when <= parent.ended + rounding_ms || said.status == status::stop)
      std::erase_if(said.addresses, [&](const named_address& each) { return parent.has(each.prefix); });
}

} // namespace

void session_book::record(std::span<const report> reports, unix_ms now) {
  if (!is_migrated_) {
    migrate_holders(rows());
    is_migrated_ = true;
  }
  while (!reports.empty()) {
    const auto count =
        static_cast<std::size_t>(std::ranges::find_if(reports, &report::is_of_restart) - reports.begin());
    if (count == 0)
      restart(reports.front(), now);
    else
      take(reports.first(count), now);
    reports = reports.subspan(std::max<std::size_t>(count, 1));
  }
}

void session_book::take(std::span<const report> reports, unix_ms now) {
  // Each with the key of its session, once that is known.
  std::vector<std::pair<const report*, std::string>> left;
  for (const auto& said : reports)
    left.emplace_back(&said, std::string{});
  for (int race = 0; !left.empty(); require_few_session_races(race++)) {
    std::set<std::string> keys;
    for (const auto* said : left | std::views::keys) {
      keys.insert_range(session_keys::of(*said, said->session));
      keys.insert_range(session_keys::of_restart(*said));
      keys.insert_range(parent_keys(*said));
    }
    session_rows changed{rows(), keys};
    std::vector<claim> regained;
    for (auto& [said, key] : left)
      key = take(*said, changed, regained, now);
    const auto lost = commit(changed, std::move(regained), now);
    std::erase_if(left, [&](const auto& each) { return !lost.contains(each.second); });
  }
}

std::string session_book::take(report said, session_rows& rows, std::vector<claim>& regained, unix_ms now) const {
  const auto [first, own] = session_keys::of(said, said.session);
  auto key = rows.at(own).serial == 0 && rows.at(first).is_meant_by(said, rules_.names) ? first : own;
  const bool had_addresses = !said.addresses.empty();
  leave_out_parents_addresses(said, rows);
  if (had_addresses && said.addresses.empty() && rows.at(key).serial == 0)
    return key;

  auto& row = rows.edit(key);
  auto& its = row.after;
  row.clock_offset = said.clock_offset;
  if (is_ahead(its.latest, now))
    its.set_back(said.began.value_or(said.when) - (said.status == status::start ? arrival_rounding_ms : 0));
  its.align(said);
  if (its.is_followed_by(said)) {
    its.end_at(said.began.value_or(said.when));
    row.replaced.append_range(std::exchange(its, {}).claims(source_of(key), rules_));
  }
  its.take(said, rules_.names);
  follow_restart(its, last_restart(rows, said, now));

  // A service whose requests came before its session's has taken the address.
  if (said.status == status::stop)
    for (const auto& parent : parent_keys(said))
      for (auto& each : rows.at(parent).claims(source_of(parent), rules_))
        if (each.held.is_open() && its.has(each.address)) {
          each.confirmed = std::max(each.confirmed, its.ended);
          each.is_first = each.is_news = false;
          regained.push_back(std::move(each));
        }
  return key;
}

void session_book::restart(const report& said, unix_ms now) {
  const auto keys = session_keys::of_restart(said);
  if (said.when > last_restart({rows(), {keys.begin(), keys.end()}}, said, now))
    (void)rows().execute({store::put_op{store::table::sets, keys.back(), fields::to_json(said.when), 0}});
  rows().scan(session_keys::of_gateway(said.gateway), [&](const std::vector<store::entry>& page) {
    std::set<std::string> open;
    for (const auto& row : page)
      if (const auto its = row_in<session>(row.value); its && its->ended == 0 && its->from.may_be(said.from))
        open.insert(row.key);
    change(std::move(open), now, [&](session_rows::row& row) {
      if (is_ahead(row.after.latest, now))
        row.after.set_back(said.when - 1);
      follow_restart(row.after, said.when);
      if (row.after.ended != 0)
        row.after.heard = std::max(row.after.heard, said.received);
      row.clock_offset = said.clock_offset;
    });
  });
}

unix_ms session_book::interval_of(const session& its) const noexcept {
  return rules_.interim_interval.count() != 0 ? rules_.interim_interval.count() : its.interval;
}

bool session_book::is_silent(const session& its, period listened) const noexcept {
  constexpr int missed_interims = 3;
  const auto interval = interval_of(its);
  // Half an interval more, as the third may be late.
  return its.serial != 0 && its.ended == 0 && interval != 0 &&
         listened.now - std::max(its.heard, listened.since) > (missed_interims * interval) + (interval / 2);
}

std::vector<std::string> session_book::sweep(period listened) {
  std::vector<std::string> silent;
  rows().scan(session_keys::all, [&](const std::vector<store::entry>& page) {
    store::batch erasures;
    for (const auto& row : page) {
      const auto its = row_in<session>(row.value).value_or(session{});
      problems_.note(row.key, rate_problem_of(its));
      if (is_silent(its, listened))
        silent.push_back(row.key);
      else if ((its.ended != 0 || its.serial == 0) &&
               std::chrono::milliseconds{listened.now - std::max(its.heard, listened.since)} > ended_kept)
        erasures.emplace_back(store::erase_op{store::table::sets, row.key, row.version});
    }
    (void)rows().execute_all(std::move(erasures));
  });
  return silent;
}

void session_book::expire(const std::vector<std::string>& keys, period listened) {
  change({keys.begin(), keys.end()}, 0, [&](session_rows::row& row) {
    if (auto& its = row.after; is_silent(its, listened)) {
      its.end_at(its.latest + interval_of(its));
      its.has_expired = true;
      its.heard = listened.now;
    }
  });
}

void session_book::change(std::set<std::string> keys, unix_ms now,
                          const std::function<void(session_rows::row&)>& edit) {
  for (int race = 0; !keys.empty(); require_few_session_races(race++)) {
    session_rows changed{rows(), keys};
    for (const auto& key : keys)
      edit(changed.edit(key));
    keys = commit(changed, {}, now);
  }
}

std::set<std::string> session_book::commit(const session_rows& changed, std::vector<claim> regained, unix_ms now) {
  std::vector<claim> claims;
  for (const auto* edited : changed.edited()) {
    const auto& [key, row] = *edited;
    claims.append_range(row.replaced);
    const auto former = row.before.claims(source_of(key), rules_);
    for (auto& each : row.after.claims(source_of(key), rules_)) {
      const auto known = std::ranges::find(former, each.address, &claim::address);
      each.is_first = known == former.end() || row.after.serial != row.before.serial;
      each.is_news = each.is_first || known->held != each.held;
      each.clock_offset = row.clock_offset;
      claims.push_back(std::move(each));
    }
    problems_.note(key, rate_problem_of(row.after));
  }
  // Not of one that has ended by a later request of the same call.
  std::erase_if(regained, [&](const claim& each) {
    return std::ranges::any_of(claims, [&](const claim& own) {
      return own.held.source == each.held.source && own.address == each.address && !own.held.is_open();
    });
  });
  claims.append_range(regained);
  for (auto& each : claims)
    each.taken = now;
  holders_->take(claims, rules_.tenant);
  return changed.write(rows());
}

} // namespace glocal::actors::radius
