#include "actors/sets/set_editor.hpp"

#include "actors/model/subscriber_keys.hpp"
#include "base/os/thread_watch.hpp"
#include "base/random.hpp"

#include <algorithm>

namespace glocal::actors {

namespace {

/// Each change sends the head to all edges, so its tail is short.
constexpr std::size_t most_tail_bytes = 4096;
/// With 30 bytes for each, a head stays far below the bound on a value.
constexpr std::size_t most_log_extents = 4096;
constexpr int most_lost_races = 200;

void require_count(std::uint64_t members) {
  if (members > max_set_members)
    throw set_error{set_error::kind::too_large,
                    "a set has at most " + std::to_string(max_set_members) + " members; nothing was changed"};
}

std::string log_of(const members::member_list& added, const members::member_list& removed) {
  std::string out;
  removed.each([&](members::record one) { members::append_change(out, members::removal, one); });
  added.each([&](members::record one) { members::append_change(out, members::addition, one); });
  return out;
}

std::optional<set_extent> written_if_long(const set_rows& rows, std::string_view log) {
  return log.size() > most_tail_bytes ? std::optional{rows.write(log)} : std::nullopt;
}

} // namespace

set_head set_editor::write_base(const members::member_list& all) const {
  extent_writer base{rows_};
  std::string row, index;
  all.each([&](members::record one) {
    if (row.size() + one.bytes() > set_row_bytes)
      base.add(std::exchange(row, {}));
    if (row.empty())
      members::append(index, {one.key, {}});
    members::append(row, one);
  });
  if (!row.empty())
    base.add(std::move(row));
  set_head out;
  out.members = all.size();
  out.base = base.written();
  out.index = rows_.write(index);
  return out;
}

void set_editor::require_place_for(const std::string& name) const {
  auto heads = rows_.scan(set_keys::all_heads);
  std::erase_if(heads,
                [](const auto& row) { return model::own_sets::is_one(row.key.substr(set_keys::all_heads.size())); });
  if (heads.size() >= max_sets && !model::own_sets::is_one(name) &&
      std::ranges::count(heads, set_keys::head(name), &store::entry::key) == 0)
    throw set_error{set_error::kind::too_large,
                    "a cluster has at most " + std::to_string(max_sets) + " sets; delete one first"};
}

std::optional<set_head>
set_editor::update(const std::string& name,
                   const std::function<std::optional<set_head>(std::optional<set_head>)>& next) {
  const auto turn = [&] {
    const std::lock_guard lock{mutex_};
    std::erase_if(turns_, [](const auto& each) { return each.second.expired(); });
    auto out = turns_[name].lock();
    turns_[name] = out = out ? out : std::make_shared<std::mutex>();
    return out;
  }();
  const auto has_turn = while_idle([&] { return std::unique_lock{*turn}; });
  for (int race = 0; race < most_lost_races; ++race) {
    const auto now = rows_.head_of(name);
    auto wanted = next(now ? std::optional{now->head} : std::nullopt);
    if (wanted && !rows_.commit(name, *wanted, now ? now->version : 0))
      continue;
    if (const std::lock_guard lock{mutex_}; wanted && has_long_log(*wanted))
      long_logs_.insert(name);
    return wanted;
  }
  throw set_error{set_error::kind::unavailable, "other changes of the set kept coming first; nothing was changed"};
}

void set_editor::check_load(const std::string& name, const members::member_list& all) const {
  require_count(all.size());
  require_place_for(name);
  checks_.require_room(name, all);
  checks_.require_classifiable(all);
}

set_position set_editor::load(const std::string& name, const members::member_list& all,
                              const std::function<std::string(const set_head&)>& carried) {
  check_load(name, all);
  auto head = write_base(all);
  head.end.load = random_bits() | 1;
  const auto next = [&](const std::optional<set_head>& replaced) {
    auto out = head;
    if (const auto log = replaced && carried ? carried(*replaced) : std::string{}; !log.empty()) {
      out.log.push_back(rows_.write(log));
      out.end.advance(log);
    }
    return out;
  };
  return update(name, next).value_or(head).end;
}

void set_editor::check_additions(const std::string& name, const members::member_list& added,
                                 std::string_view log) const {
  if (added.size() == 0)
    return;
  checks_.require_room(name, added);
  if (added.matches() == 0)
    return;
  const auto now = rows_.head_of(name);
  auto all = now ? read_members(rows_, now->head) : members::member_list{};
  apply_log(all, log);
  checks_.require_classifiable(all);
}

set_head set_editor::with_log(const std::string& name, std::optional<set_head> now, std::string_view log,
                              const std::optional<set_extent>& written, std::size_t additions) const {
  if (!now) {
    require_place_for(name);
    now.emplace().end.load = random_bits() << 1;
  }
  auto& head = *now;
  if (head.log.size() >= most_log_extents)
    throw set_error{set_error::kind::unavailable,
                    "changes come faster than the set's log is compacted; nothing was changed"};
  // An addition takes at least 5 bytes of the log.
  if (additions > 0 && head.members + (head.end.offset - head.log_start) / 5 + additions > max_set_members)
    require_count(count_members(rows_, head) + additions);
  if (!head.tail.empty() && head.tail.size() + log.size() > most_tail_bytes)
    head.log.push_back(rows_.write(std::exchange(head.tail, {})));
  if (written)
    head.log.push_back(*written);
  else
    head.tail += log;
  head.end.advance(log);
  return head;
}

set_position set_editor::change(const std::string& name, const members::member_list& added,
                                const members::member_list& removed) {
  const auto log = log_of(added, removed);
  check_additions(name, added, log);
  const auto written = written_if_long(rows_, log); // once, however many races it loses
  const auto next = [&](std::optional<set_head> now) {
    return with_log(name, std::move(now), log, written, added.size());
  };
  return update(name, next).value_or(set_head{}).end;
}

set_position set_editor::edit(const std::string& name,
                              const std::function<member_changes(const std::optional<set_head>&)>& decide) {
  set_head seen;
  const auto next = [&](std::optional<set_head> now) -> std::optional<set_head> {
    seen = now.value_or(set_head{});
    const auto changes = decide(now);
    if (changes.empty())
      return {};
    const auto log = log_of(changes.added, changes.removed);
    check_additions(name, changes.added, log);
    return with_log(name, std::move(now), log, written_if_long(rows_, log), changes.added.size());
  };
  const auto made = update(name, next);
  return made ? made->end : seen.end;
}

bool set_editor::erase(const std::string& name) {
  return rows_.execute({store::erase_op{store::table::sets, set_keys::head(name)}}).front().ok();
}

bool set_editor::has_long_log(const set_head& head) noexcept {
  // The longer the base takes to write, the more seldom that is done.
  const auto most_extents = std::clamp<std::size_t>(2 * head.base.rows, 128, most_log_extents / 4);
  const auto most_bytes = std::max<std::uint64_t>(head.base.bytes, 8 << 20);
  return head.log.size() > most_extents || (head.log.size() > 1 && head.end.offset - head.log_start > most_bytes);
}

void set_editor::fold_long_logs() {
  std::unique_lock lock{mutex_};
  const auto names = std::exchange(long_logs_, {});
  lock.unlock();
  for (const auto& name : names)
    fold(name);
}

void set_editor::fold(const std::string& name) {
  const auto before = rows_.head_of(name);
  if (!before || !has_long_log(before->head))
    return;
  auto older = before->head;
  older.log.resize(older.log.size() / 2);
  older.tail.clear();
  const auto folded = write_base(read_members(rows_, older));
  (void)update(name, [&](std::optional<set_head> now) -> std::optional<set_head> {
    if (!now || now->base != older.base || now->log.size() < older.log.size() ||
        !std::equal(older.log.begin(), older.log.end(), now->log.begin()))
      return {}; // it was loaded or folded meanwhile
    for (const auto& extent : older.log)
      now->log_start += extent.bytes;
    now->log.erase(now->log.begin(), now->log.begin() + static_cast<std::ptrdiff_t>(older.log.size()));
    now->members = folded.members;
    now->base = folded.base;
    now->index = folded.index;
    return now;
  });
}

} // namespace glocal::actors
