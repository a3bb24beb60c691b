#include "actors/radius/radius_sessions.hpp"

#include "base/hash.hpp"

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <ranges>

namespace glocal::actors::radius {
namespace {

constexpr std::string_view all_sessions = "radius/";

std::string sessions_of(std::uint64_t gateway) {
  return fmt::format("{}{:016x}/", all_sessions, gateway);
}

std::string session_key(std::uint64_t gateway, std::uint64_t session) {
  return fmt::format("{}{:016x}", sessions_of(gateway), session);
}

std::string gateway_key(std::uint64_t gateway) {
  return fmt::format("gateway/{:016x}", gateway);
}

std::uint64_t source_of(const std::string& key) {
  return hash_text(key) | 1;
}

session session_in(const std::optional<store::entry>& row) {
  return row ? value_in<session>(row->value).value_or(session{}) : session{};
}

/// With its subscriber; empty if it has none, or has ended.
std::string rate_problem_of(const session& its) {
  if (its.rate_problem.empty() || its.ended != 0)
    return {};
  const auto address = its.addresses.empty() ? "a session" : its.addresses.begin()->first;
  return fmt::format("{}: {}", its.label.empty() ? address : its.label, its.rate_problem);
}

/// The gateway has started anew then. A session of the same second came afterwards.
void follow_restart(session& of, unix_ms when) {
  if (of.serial != 0 && of.began < when && of.latest <= when) {
    of.end_at(when);
    of.has_expired = false;
  }
}

} // namespace

void session_book::record(std::span<const request> requests, unix_ms now) {
  if (!is_migrated_) {
    migrate_holders(holders_.rows());
    is_migrated_ = true;
  }
  std::vector<report> reports;
  for (const auto& asked : requests) {
    if (asked.status_type == status::on || asked.status_type == status::off) {
      take(std::exchange(reports, {}));
      restart(report_of(asked, config_, now));
    } else if (asked.status_type >= status::start && asked.status_type <= status::interim) {
      reports.push_back(report_of(asked, config_, now));
    }
  }
  take(reports);
}

std::map<std::string, std::vector<const report*>> session_book::by_session(std::span<const report> reports) const {
  std::set<std::string> known;
  store::batch reads;
  for (const auto& said : reports) {
    known.insert(session_key(said.gateway, said.session));
    for (const auto parent : said.possible_parents)
      reads.emplace_back(store::get_op{store::table::sets, session_key(said.gateway, parent)});
  }
  for (const auto& result : holders_.rows().execute_all(std::move(reads)))
    if (result.found)
      known.insert(result.found->key);
  std::map<std::string, std::vector<const report*>> out;
  for (const auto& said : reports)
    if (!said.is_of_service && std::ranges::none_of(said.possible_parents, [&](auto parent) {
          return known.contains(session_key(said.gateway, parent));
        }))
      out[session_key(said.gateway, said.session)].push_back(&said);
  return out;
}

std::map<std::uint64_t, unix_ms> session_book::restarts_of(std::span<const report> reports) const {
  const auto gateways = reports | std::views::transform(&report::gateway) | std::ranges::to<std::set>();
  store::batch reads;
  for (const auto gateway : gateways)
    reads.emplace_back(store::get_op{store::table::sets, gateway_key(gateway)});
  std::map<std::uint64_t, unix_ms> out;
  for (const auto& [gateway, result] : std::views::zip(gateways, holders_.rows().execute_all(std::move(reads))))
    out[gateway] = result.found ? value_in<unix_ms>(result.found->value).value_or(0) : 0;
  return out;
}

void session_book::take(std::span<const report> reports) {
  const auto said_of = by_session(reports);
  const auto restarts = restarts_of(reports);
  auto keys = said_of | std::views::keys | std::ranges::to<std::vector>();
  std::ranges::sort(keys, {}, [&](const auto& key) { return said_of.at(key).front(); });
  change(std::move(keys), [&](const std::string& key, session& its, std::vector<claim>& claims) {
    for (const auto* said : said_of.at(key)) {
      if (its.is_followed_by(*said)) {
        its.end_at(said->began.value_or(said->when));
        claims.append_range(std::exchange(its, {}).claims(source_of(key), config_));
      }
      its.take(*said);
      follow_restart(its, restarts.at(said->gateway));
    }
    return said_of.at(key).back()->clock_offset;
  });
}

void session_book::restart(const report& said) {
  const auto& rows = holders_.rows();
  if (said.when > restarts_of({&said, 1}).at(said.gateway))
    (void)rows.execute({store::put_op{store::table::sets, gateway_key(said.gateway), std::to_string(said.when), 0}});
  rows.scan(sessions_of(said.gateway), [&](const std::vector<store::entry>& page) {
    std::vector<std::string> open;
    for (const auto& row : page)
      if (session_in(row).ended == 0)
        open.push_back(row.key);
    change(std::move(open), [&](const std::string&, session& its, std::vector<claim>&) {
      follow_restart(its, said.when);
      its.heard = its.ended != 0 ? said.received : its.heard;
      return said.clock_offset;
    });
  });
}

void session_book::expire(unix_ms now) {
  constexpr int missed_interims = 3;
  const auto interval_of = [&](const session& its) {
    return config_.interim_interval.count() != 0 ? config_.interim_interval.count() : its.interval;
  };
  // Half an interval more, as the third may be late.
  const auto is_silent = [&](const session& its) {
    return its.serial != 0 && its.ended == 0 && interval_of(its) != 0 &&
           now - std::max(its.heard, opened_) > (missed_interims * interval_of(its)) + (interval_of(its) / 2);
  };
  holders_.rows().scan(all_sessions, [&](const std::vector<store::entry>& page) {
    std::vector<std::string> silent;
    store::batch erasures;
    for (const auto& row : page) {
      const auto its = session_in(row);
      problems_.note(row.key, rate_problem_of(its));
      if (is_silent(its))
        silent.push_back(row.key);
      else if ((its.ended != 0 || its.serial == 0) && std::chrono::milliseconds{now - its.heard} > ended_kept)
        erasures.emplace_back(store::erase_op{store::table::sets, row.key, row.version});
    }
    (void)holders_.rows().execute_all(std::move(erasures));
    change(std::move(silent), [&](const std::string&, session& its, std::vector<claim>&) {
      if (is_silent(its)) {
        its.end_at(its.latest + interval_of(its));
        its.has_expired = true;
        its.heard = now;
      }
      return unix_ms{0};
    });
  });
}

void session_book::change(std::vector<std::string> keys, const edit& what) {
  constexpr int most_session_races = 20;
  const auto& rows = holders_.rows();
  for (int race = 0; !keys.empty(); ++race) {
    if (race == most_session_races)
      throw set_error{set_error::kind::unavailable, "other nodes kept changing the same sessions"};
    store::batch reads, writes;
    for (const auto& key : keys)
      reads.emplace_back(store::get_op{store::table::sets, key});
    std::vector<claim> claims;
    std::vector<std::string> written;
    for (const auto& [key, read] : std::views::zip(keys, rows.execute_all(std::move(reads)))) {
      const auto before = session_in(read.found);
      auto after = before;
      const auto clock_offset = what(key, after, claims);
      const auto former = before.claims(source_of(key), config_);
      for (auto& each : after.claims(source_of(key), config_)) {
        const auto known = std::ranges::find(former, each.address, &claim::address);
        each.is_first = known == former.end() || after.serial != before.serial;
        each.is_news = each.is_first || known->held != each.held;
        each.clock_offset = clock_offset;
        claims.push_back(std::move(each));
      }
      problems_.note(key, rate_problem_of(after));
      if (after == before)
        continue;
      writes.emplace_back(store::compare_and_set_op{store::table::sets, key, nlohmann::json(after).dump(),
                                                    read.found ? read.found->version : 0, 0});
      written.push_back(key);
    }
    holders_.take(claims, config_.tenant);
    keys.clear();
    for (const auto& [key, result] : std::views::zip(written, rows.execute_all(std::move(writes))))
      if (!result.ok())
        keys.push_back(key);
  }
}

} // namespace glocal::actors::radius
