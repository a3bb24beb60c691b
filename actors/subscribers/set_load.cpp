#include "actors/subscribers/set_load.hpp"

#include "actors/subscribers/holder_ledger.hpp"
#include "base/os/thread_watch.hpp"

#include <algorithm>
#include <ranges>

namespace glocal::actors {

using members::member_list;
using members::record;

namespace {

bool is_claim(const std::optional<record>& one) {
  return one && !one->label.empty() && members::address_of(one->key);
}

bool differ(const record& one, const record& other) {
  return one.label != other.label || one.plan != other.plan;
}

/// By key, the latest holders of those addresses that have had one.
std::map<std::string, holder> latest_holders(const set_rows& rows, const std::vector<std::string>& keys) {
  store::batch reads;
  for (const auto& key : keys)
    reads.emplace_back(
        store::get_op{store::table::sets, holder_keys::of(members::address_of(key).value_or(ip_prefix{}))});
  std::map<std::string, holder> out;
  for (const auto& [key, result] : std::views::zip(keys, rows.execute_all(std::move(reads))))
    if (auto read = result.found ? row_in<holder>(result.found->value) : std::nullopt)
      out.emplace(key, std::move(*read));
  return out;
}

} // namespace

set_load::set_load(const set_rows& rows, const claim_rules& rules, std::string set,
                   std::vector<model::tenant_id> tenants, member_list lines)
    : rows_{rows}, rules_{rules}, set_{std::move(set)}, tenants_{std::move(tenants)},
      given_{tenants_.empty() ? given_lines{} : read_given_lines(rows_, set_)},
      sessions_{rows_, lines.labelled() > 0 ? tenants_ : std::vector<model::tenant_id>{}}, after_{std::move(lines)} {}

bool set_load::is_same_line(const member_list& in, record line) const {
  const auto found = in.find(line.key);
  return found && rules_.names.same(found->label, line.label);
}

bool set_load::has_another_session(record line) const {
  const auto name = sessions_.name_at(line.key);
  return !name.empty() && !rules_.names.same(name, line.label);
}

void set_load::compare(const std::optional<set_head>& head) {
  of_gateways_.each([&](record one) { after_.erase(one.key); });
  outcome_.void_lines.each([&](record one) { after_.put(one); });
  of_gateways_ = {};
  compared_ = head ? head->end : set_position{};
  outcome_ = {.at = compared_};
  before_ = head ? read_members(rows_, *head) : member_list{};
  note_progress(longest_work_on(before_.size() + after_.size()));
  if (!tenants_.empty() && after_.labelled() > 0)
    take_out_void_lines();
  if (rules_.sets_of_gateways.contains(set_))
    keep_members_of_gateways();
  each_pair(before_, after_, [&](const auto& former, const auto& next) {
    if (!next)
      ++outcome_.removed;
    else if ((!former || differ(*former, *next)) && !of_gateways_.find(next->key))
      ++(former ? outcome_.changed : outcome_.added);
  });
}

void set_load::take_out_void_lines() {
  std::vector<std::string> taken_out; // since the same line was last given
  each_pair(before_, after_, [&](const auto& former, const auto& line) {
    if (!is_claim(line))
      return;
    if (has_another_session(*line))
      outcome_.void_lines.put(*line);
    else if (!(former && rules_.names.same(former->label, line->label)) && sessions_.name_at(line->key).empty() &&
             (is_same_line(given_.in_force, *line) || is_same_line(given_.voided, *line)))
      taken_out.emplace_back(line->key);
  });
  // The subscriber's own session also takes its address out of a set, when it ends.
  const auto holders = latest_holders(rows_, taken_out);
  for (const auto& key : taken_out) {
    const auto line = after_.find(key).value_or(record{});
    if (const auto last = holders.find(key); last == holders.end()
                                                 ? is_same_line(given_.voided, line)
                                                 : !rules_.names.same(last->second.held.label, line.label))
      outcome_.void_lines.put(line);
  }
  outcome_.void_lines.each([&](record one) { after_.erase(one.key); });
}

void set_load::keep_members_of_gateways() {
  migrate_holders(rows_);
  rows_.scan(holder_keys::all, [&](const std::vector<store::entry>& page) {
    for (const auto& row : page) {
      const auto address = parse_prefix(std::string_view{row.key}.substr(holder_keys::all.size()));
      const auto now = address ? row_in<holder>(row.value) : std::nullopt;
      if (address && now && std::ranges::contains(now->sets, set_) && !after_.find(members::key_of(*address)))
        of_gateways_.put({members::key_of(*address), now->held.label});
    }
  });
  of_gateways_.each([&](record one) { after_.put(one); });
}

member_changes set_load::difference() const {
  member_changes out;
  each_pair(before_, after_, [&](const auto& former, const auto& next) {
    if (!next)
      out.removed.put(*former);
    else if (!former || differ(*former, *next))
      out.added.put(*next);
  });
  return out;
}

std::string set_load::changes_of_gateways(const set_head& replaced) const {
  if (!rules_.sets_of_gateways.contains(set_))
    return {};
  std::set<std::string> changed;
  const auto since = changes_since(rows_, replaced, compared_);
  each_logged_change(since ? *since : read_log(rows_, replaced, replaced.log_start), [&](bool, record one) {
    if (members::address_of(one.key))
      changed.emplace(one.key);
  });
  const auto holders = latest_holders(rows_, {std::from_range, changed});
  std::string log;
  for (const auto& key : changed)
    if (const auto now = holders.find(key); now != holders.end() && std::ranges::contains(now->second.sets, set_))
      members::append_change(log, members::addition, {key, now->second.held.label});
    else if (of_gateways_.find(key))
      members::append_change(log, members::removal, {key, {}});
  return log;
}

member_list set_load::void_overtaken() {
  member_list out;
  if (!sessions_.follow(rows_))
    return out;
  after_.each([&](record line) {
    if (is_claim(line) && has_another_session(line) && !of_gateways_.find(line.key))
      out.put(line);
  });
  out.each([&](record line) {
    outcome_.void_lines.put(line);
    after_.erase(line.key);
  });
  return out;
}

void set_load::write_history() const {
  if (tenants_.empty())
    return;
  label_changes changes;
  const auto is_given = [&](std::string_view key) {
    return outcome_.void_lines.find(key) || (is_claim(after_.find(key)) && !of_gateways_.find(key));
  };
  const bool has_news = outcome_.added + outcome_.changed > 0 && given_.in_force.size() > 0;
  const auto news = has_news ? difference().added : member_list{};
  each_pair(given_.in_force, after_, [&](const auto& known, const auto& line) {
    if (is_claim(line) && !of_gateways_.find(line->key)) {
      if (!known || known->label != line->label || (news.find(line->key) && !is_same_line(before_, *line)))
        changes.add(line_change::claimed, *line);
    } else if (known && !is_given(known->key)) {
      changes.add(line_change::removed, *known);
    }
  });
  each_pair(given_.voided, outcome_.void_lines, [&](const auto& known, const auto& line) {
    if (line && (!known || known->label != line->label))
      changes.add(line_change::voided, *line);
    else if (!line && !is_given(known->key))
      changes.add(line_change::removed, *known);
  });
  changes.write(rows_, set_, tenants_);
}

} // namespace glocal::actors
