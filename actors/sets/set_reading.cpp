#include "actors/sets/set_reading.hpp"

#include "actors/sets/set_limits.hpp"
#include "base/os/thread_watch.hpp"

#include <algorithm>

namespace glocal::actors {

namespace {

set_error malformed_rows() {
  return {set_error::kind::damaged, "rows of the set are malformed; load it again"};
}

members::member_list read_base(const set_rows& rows, const set_head& head, const member_choice& wanted) {
  const auto index = rows.read(head.index);
  std::vector<std::string_view> firsts;
  for (std::string_view rest = index; const auto first = members::take_record(rest);)
    firsts.push_back(first->key);
  if (firsts.size() != head.base.rows)
    throw malformed_rows();
  firsts.emplace_back();
  std::vector<std::uint64_t> chosen;
  for (std::uint64_t row = 0; row < head.base.rows; ++row)
    if (wanted.row(firsts[row], firsts[row + 1]))
      chosen.push_back(row);
  members::member_list out;
  rows.read(head.base, chosen, [&](std::string_view row) {
    while (!row.empty()) {
      const auto one = members::take_record(row);
      if (!one || !members::is_key(one->key))
        throw malformed_rows();
      if (wanted.member(one->key))
        out.put(*one);
    }
  });
  return out;
}

} // namespace

member_choice rows_with(const std::vector<std::string>& keys) {
  return {.row = [&keys](std::string_view first, std::string_view next) {
    const auto within = std::ranges::lower_bound(keys, first, std::less<>{});
    return within != keys.end() && (next.empty() || *within < next);
  }};
}

std::string read_log(const set_rows& rows, const set_head& head, std::uint64_t from) {
  std::string out;
  auto begin = head.log_start;
  for (const auto& extent : head.log) {
    if (begin + extent.bytes > from)
      out.append(rows.read(extent), from - std::min(from, begin));
    begin += extent.bytes;
  }
  return out.append(head.tail, from - std::min(from, begin));
}

std::optional<std::string> changes_since(const set_rows& rows, const set_head& head, set_position from) {
  if (!head.continues(from))
    return {};
  auto log = read_log(rows, head, from.offset);
  from.advance(log);
  return from == head.end ? std::optional{std::move(log)} : std::nullopt;
}

void each_logged_change(std::string_view log, const std::function<void(bool is_added, members::record)>& visit) {
  if (!members::each_change(log, visit))
    throw malformed_rows();
}

void apply_log(members::member_list& to, std::string_view log, const member_choice& wanted) {
  each_logged_change(log, [&](bool is_added, members::record one) {
    if (!is_added)
      to.erase(one.key);
    else if (wanted.member(one.key))
      to.put(one);
  });
}

members::member_list read_members(const set_rows& rows, const set_head& head, const member_choice& wanted) {
  auto out = read_base(rows, head, wanted);
  apply_log(out, read_log(rows, head, head.log_start), wanted);
  note_progress(longest_work_on(out.size()));
  return out;
}

std::uint64_t count_members(const set_rows& rows, const set_head& head) {
  const auto log = read_log(rows, head, head.log_start);
  if (log.empty())
    return head.members;
  std::vector<std::string> changed;
  each_logged_change(log, [&](bool, members::record one) { changed.emplace_back(one.key); });
  std::ranges::sort(changed);
  auto touched = read_base(rows, head, rows_with(changed));
  const auto untouched = head.members - touched.size();
  apply_log(touched, log);
  return untouched + touched.size();
}

} // namespace glocal::actors
