#include "node/sets/set_replica.hpp"

#include "base/log.hpp"
#include "base/os/thread_watch.hpp"
#include "node/sets/set_bounds.hpp"
#include "node/sets/set_copy.hpp"

#include <ranges>

namespace glocal::node {

namespace {

/// REQUIRES: the caller is the thread that changes `former`.
members::label_history history_up_to(const actors::shared_members& former, const members::member_list& next) {
  auto out = former.former_labels;
  const auto now = std::chrono::steady_clock::now();
  former.list.each([&](members::record one) {
    if (!one.label.empty() && next.find(one.key).value_or(members::record{}).label != one.label)
      out.note(one.key, one.label, now);
  });
  next.each([&](members::record one) {
    if (!one.label.empty() && former.list.find(one.key).value_or(members::record{}).label.empty())
      out.note(one.key, {}, now);
  });
  return out;
}

} // namespace

void set_replica::follow(const actors::set_head& head, const set_scope& scope, const std::stop_token& stop) {
  if (!table_ || scope.fingerprint() != scope_ || !follow_log(head, scope))
    build(head, scope, stop);
  lineage_.advance(head.end);
  state_.is_lost = false;
}

bool set_replica::outlives_store(const actors::set_head* head, const set_scope& scope, const std::stop_token& stop) {
  state_.is_lost = lineage_.is_lost(rows_, head);
  if (!state_.is_lost)
    return false;
  if (table_) {
    if (copied_at_ != state_.at)
      write_copy();
  } else if (auto copy = read_set_copy(copy_, scope.fingerprint())) {
    copied_at_ = copy->at;
    put_in_force(std::move(copy->members), copy->at, scope, true, stop);
  }
  return true;
}

bool set_replica::follow_log(const actors::set_head& head, const set_scope& scope) {
  /// A table's root is sized for the members that it was built with, so one that has outgrown them is built anew.
  constexpr std::uint64_t growth = 8, least_outgrown = 16'384;
  const auto log = actors::changes_since(rows_, head, state_.at.value_or(actors::set_position{}));
  if (!log)
    return false;
  auto& list = members_->list;
  // The last change of each member counts. Nothing: it is removed.
  std::map<std::string_view, std::optional<members::record>> last;
  actors::each_logged_change(*log, [&, wanted = scope.choice().member](bool is_added, members::record one) {
    if (wanted(one.key))
      last[one.key] = is_added ? std::optional{one} : std::nullopt;
  });
  std::vector<dataplane::member_change> changes;
  std::size_t additions = 0;
  for (const auto& [key, next] : last) {
    const auto former = list.find(key);
    if (members::name_in(key) || (former && next && former->label.empty() == next->label.empty()))
      continue;
    const auto match = members::match_of(key).value_or(dataplane::rule_match{});
    if (former)
      changes.push_back({match, false, !former->label.empty()});
    if (next)
      changes.push_back({match, true, !next->label.empty()});
    additions += next && !former ? 1 : 0;
  }
  if (list.size() - list.names() + additions > std::max(growth * built_with_, least_outgrown) ||
      !table_->apply(changes))
    return false;
  for (const auto& [key, next] : last) {
    const std::lock_guard lock{members_->mutex};
    if (sets_.keeps_former_labels)
      if (const auto former = list.find(key).value_or(members::record{}).label;
          former != next.value_or(members::record{}).label)
        members_->former_labels.note(key, former, std::chrono::steady_clock::now());
    if (next)
      list.put(*next);
    else
      list.erase(key);
  }
  if (!changes.empty())
    sets_.note_changed_members(name_);
  if (!last.empty())
    sets_.note_changed_records(last | std::views::keys | std::ranges::to<std::vector>());
  note_position(head.end);
  return true;
}

std::optional<members::member_list> set_replica::members_from_copy(const actors::set_head& head,
                                                                   const set_scope& scope) {
  const auto at = position_of_copy(copy_);
  auto copy = at && head.continues(*at) ? read_set_copy(copy_, scope.fingerprint()) : std::nullopt;
  const auto log = copy ? actors::changes_since(rows_, head, copy->at) : std::nullopt;
  if (!copy || !log) {
    copied_at_.reset();
    return {};
  }
  copied_at_ = copy->at;
  actors::apply_log(copy->members, *log, scope.choice());
  return std::move(copy->members);
}

void set_replica::build(const actors::set_head& head, const set_scope& scope, const std::stop_token& stop) {
  auto own = members_from_copy(head, scope);
  put_in_force(own ? std::move(*own) : actors::read_members(rows_, head, scope.choice()), head.end, scope,
               own.has_value(), stop);
}

void set_replica::put_in_force(members::member_list list, const actors::set_position& at, const set_scope& scope,
                               bool is_from_copy, const std::stop_token& stop) {
  const auto members = std::make_shared<actors::shared_members>();
  members->list = std::move(list);
  members->elsewhere = scope.elsewhere();
  note_progress(actors::longest_work_on(members->list.size()));
  auto table = dataplane::member_table::make(matches_in(members->list), scope.elsewhere(), stop);
  if (!table)
    throw actors::set_error{actors::set_error::kind::too_large, std::string{to_string(table.error().what)}};
  if (members_ && sets_.keeps_former_labels)
    members->former_labels = history_up_to(*members_, members->list);
  table_ = std::move(*table);
  members_ = members;
  scope_ = scope.fingerprint();
  built_with_ = members->list.size() - members->list.names();
  ++state_.builds;
  state_.warm_starts += is_from_copy ? 1 : 0;
  state_.is_partial = !scope.elsewhere().empty();
  note_position(at);
  sets_.put(name_, table_, members_);
  spdlog::info("set {}: {} members are in force, read from {}", name_, members->list.size(),
               is_from_copy ? "this edge's copy" : "the store");
}

void set_replica::note_position(const actors::set_position& at) {
  state_.at = at;
  state_.members = members_->list.size();
  state_.memory_bytes = memory_for(members_->list);
}

std::optional<std::chrono::steady_clock::time_point> set_replica::keep_copy(const actors::set_head& head) {
  if (copied_at_ == state_.at)
    return {};
  if (copied_at_ && head.continues(*copied_at_) && std::chrono::steady_clock::now() < next_copy_)
    return next_copy_;
  write_copy();
  return {};
}

void set_replica::write_copy() {
  /// So copies take at most a hundredth of the time.
  constexpr int rest_factor = 100;
  constexpr std::chrono::steady_clock::duration least_rest = std::chrono::seconds{2};
  if (!state_.at)
    return;
  const auto began = std::chrono::steady_clock::now();
  copied_at_ = state_.at; // also after a failure: a full disk is not tried at each change
  note_progress(actors::longest_work_on(members_->list.size()));
  const bool is_written = write_set_copy(copy_, scope_, *state_.at, members_->list);
  const auto now = std::chrono::steady_clock::now();
  next_copy_ = now + (is_written ? std::max(least_rest, rest_factor * (now - began)) : std::chrono::minutes{10});
  if (!is_written)
    spdlog::warn("set {}: cannot write {}; the next start reads the set from the store", name_, copy_.string());
}

void set_replica::forget() {
  sets_.erase(name_);
  table_.reset();
  members_.reset();
  copied_at_.reset();
  lineage_.forget();
  state_ = {};
  std::error_code ignored;
  std::filesystem::remove(copy_, ignored);
}

} // namespace glocal::node
