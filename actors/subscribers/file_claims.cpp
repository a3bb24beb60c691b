#include "actors/subscribers/file_claims.hpp"

#include "actors/model/subscriber_keys.hpp"
#include "actors/subscribers/flow_endings.hpp"
#include "actors/subscribers/set_load.hpp"

#include <ranges>

namespace glocal::actors {

using members::member_list;
using members::record;

namespace {

/// When all sets were last compared with their history.
constexpr std::string_view last_reconciliation_key = "labels-compared";
struct reconciliation {
  unix_ms at = 0;
};

bool has_records(const std::string& set) {
  return source_of_claims(set) == members::claim_source::record;
}

/// The addresses that these changes take from their names. @param before has at least the members that change.
std::vector<ip_prefix> addresses_given_up(const member_list& before, const member_changes& changes,
                                          members::name_rule names) {
  std::vector<ip_prefix> out;
  const auto look_at = [&](record one) {
    const auto address = members::address_of(one.key);
    const auto former = address ? before.find(one.key) : std::nullopt;
    if (address && former && !names.same(former->label, changes.added.find(one.key).value_or(record{}).label))
      out.push_back(*address);
  };
  changes.removed.each(look_at);
  changes.added.each(look_at);
  return out;
}

/// Those of a session are that session's, whatever a record says.
void end_flows_of(const set_rows& rows, const std::string& records, const std::vector<ip_prefix>& addresses) {
  if (addresses.empty())
    return;
  model::flow_ending order{model::own_sets::tenant_of(records).value_or(0)};
  const live_sessions sessions{rows, {order.tenant}};
  const auto now = std::chrono::ceil<std::chrono::milliseconds>(cluster_clock::now());
  for (const auto& each : addresses)
    if (sessions.name_at(members::key_of(each)).empty())
      order.prefixes[each] = now;
  order_ending(rows, std::move(order));
}

/// For what follows a change that the store has.
void finish_change(const std::function<void()>& rest) try { rest(); } catch (const set_error& failure) {
  if (failure.why == set_error::kind::damaged)
    throw;
  throw set_error{set_error::kind::unknown_outcome,
                  "the change was made, but the store failed before its history was written; make it again"};
}

} // namespace

std::vector<model::tenant_id> file_claims::tenants_of(const std::string& name) const {
  if (const auto tenant = model::own_sets::tenant_of(name))
    return {*tenant};
  const auto uses = rules_.uses();
  return uses.contains(name) ? std::vector<model::tenant_id>{std::from_range, uses.at(name).tenants}
                             : std::vector<model::tenant_id>{0};
}

load_outcome file_claims::load(const std::string& name, member_list all, const load_options& how) const {
  set_load load{rows(), rules_, name, tenants_of(name), std::move(all)};
  const auto compare = [&](const std::optional<set_head>& head) {
    load.compare(head);
    if (how.approve)
      how.approve(load.before(), load.after());
  };
  const auto head = rows().head_of(name).transform([](const stored_head& stored) { return stored.head; });
  compare(head);
  if (how.is_dry_run) {
    editor_->check_load(name, load.after());
    return load.outcome();
  }

  // A set that its first addition has made counts as lost at edges that had another (node/sets/set_lineage.hpp).
  const auto& counted = load.outcome();
  const bool is_as_changes = has_records(name) && head && head->end.load % 2 == 1 &&
                             counted.added + counted.changed + counted.removed <= load.after().size() / 4;
  auto at = is_as_changes ? editor_->edit(name,
                                          [&](const std::optional<set_head>& now) {
                                            if (!now || now->end != load.outcome().at)
                                              compare(now);
                                            return load.difference();
                                          })
                          : editor_->load(name, load.after(), std::bind_front(&set_load::changes_of_gateways, &load));
  finish_change([&] {
    if (has_records(name) && load.before().labelled() > 0)
      end_flows_of(rows(), name, addresses_given_up(load.before(), load.difference(), rules_.names));
    if (const auto overtaken = load.void_overtaken(); overtaken.size() > 0)
      at = editor_->change(name, {}, overtaken);
    load.write_history();
  });
  auto out = load.outcome();
  out.at = at;
  return out;
}

void file_claims::follow_change(const std::string& name, const member_changes& made) const {
  if (made.added.labelled() == 0 && !has_label_history(rows(), name))
    return;
  label_changes changes;
  made.removed.each([&](record one) {
    if (!made.added.find(one.key))
      changes.add(line_change::removed, one);
  });
  made.added.each(
      [&](record one) { changes.add(one.label.empty() ? line_change::removed : line_change::claimed, one); });
  if (const auto tenants = tenants_of(name); !tenants.empty())
    changes.write(rows(), name, tenants);
}

set_position file_claims::change(const std::string& name, const member_changes& changes) const {
  if (has_records(name))
    return edit(name, [&](const auto&) { return changes; });
  const auto at = editor_->change(name, changes.added, changes.removed);
  finish_change([&] { follow_change(name, changes); });
  return at;
}

set_position file_claims::edit(const std::string& name,
                               const std::function<member_changes(const std::optional<set_head>&)>& decide) const {
  member_changes made;
  std::vector<ip_prefix> given_up;
  const auto at = editor_->edit(name, [&](const std::optional<set_head>& head) {
    made = decide(head);
    std::vector<std::string> keys;
    for (const auto* list : {&made.added, &made.removed})
      list->each([&](record one) {
        if (members::address_of(one.key))
          keys.emplace_back(one.key);
      });
    std::ranges::sort(keys);
    given_up = head && has_records(name) && !keys.empty()
                   ? addresses_given_up(read_members(rows(), *head, rows_with(keys)), made, rules_.names)
                   : std::vector<ip_prefix>{};
    return made;
  });
  finish_change([&] {
    end_flows_of(rows(), name, given_up);
    follow_change(name, made);
  });
  return at;
}

bool file_claims::erase(const std::string& name) const {
  const bool was_there = editor_->erase(name);
  finish_change([&] {
    set_load nothing{rows(), rules_, name, sets_with_label_history(rows()) [name], {}};
    nothing.write_history();
  });
  return was_there;
}

void file_claims::reconcile(unix_ms now) const {
  constexpr unix_ms day_ms = 86'400'000;
  const std::string key{last_reconciliation_key};
  const auto last = rows().execute({store::get_op{store::table::sets, key}}).front().found;
  if (last && std::abs(now - row_in<reconciliation>(last->value).value_or(reconciliation{}).at) < day_ms)
    return;
  auto sets = sets_with_label_history(rows());
  for (const auto& name : rows().heads() | std::views::keys)
    if (!model::own_sets::is_one(name) || has_records(name))
      sets[name] = tenants_of(name);
  for (const auto& [name, tenants] : sets)
    if (!tenants.empty())
      reconcile(name, tenants);
  if (!sets.empty())
    (void)rows().execute({store::put_op{store::table::sets, key, fields::to_json(reconciliation{now}), 0}});
}

void file_claims::reconcile(const std::string& name, const std::vector<model::tenant_id>& tenants) const {
  const auto began = cluster_clock::now();
  const auto given = read_given_lines(rows(), name);
  const auto head = rows().head_of(name);
  const auto all = head ? read_members(rows(), head->head) : member_list{};
  const live_sessions sessions{rows(),
                               rules_.sets_of_gateways.contains(name) ? tenants : std::vector<model::tenant_id>{}};
  label_changes changes;
  each_pair(given.in_force, all, [&](const auto& known, const auto& member) {
    if (member && known ? known->label == member->label : !known && member->label.empty())
      return;
    if (member && !member->label.empty() && sessions.name_at(member->key) != member->label)
      changes.add(line_change::claimed, *member);
    else if (known)
      changes.add(head && (!member || !member->label.empty()) ? line_change::voided : line_change::removed, *known);
  });
  changes.write(rows(), name, tenants, began); // so what is changed meanwhile comes later in the history
}

} // namespace glocal::actors
