#include "actors/subscribers/holder_ledger.hpp"

#include "actors/model/subscriber_keys.hpp"
#include "actors/subscribers/file_history.hpp"
#include "actors/subscribers/flow_endings.hpp"

#include <algorithm>
#include <ranges>
#include <sstream>

namespace glocal::actors {
namespace {

constexpr int most_holder_races = 20;

void require_few_races(int lost) {
  if (lost >= most_holder_races)
    throw set_error{set_error::kind::unavailable, "other nodes kept changing the same addresses"};
}

/// The names, folded, of those who had the address before `now`. @param labels by set, of those that hold subscribers.
std::set<std::string> former_holders(const holder& now, const std::map<std::string, std::string>& labels,
                                     members::name_rule names) {
  std::set<std::string> out;
  for (const auto& each : now.former_labels)
    out.insert(names.fold(each));
  if (!now.is_pending || now.held.is_lease() || now.held.label.empty())
    return out;
  // Other labels beside a subscriber's name, such as the case number of a watch list, belong to the address.
  const auto own = names.fold(now.held.label);
  std::vector<std::string> named;
  for (const auto& label : labels | std::views::values)
    if (!label.empty())
      named.push_back(names.fold(label));
  if (now.is_first && !named.empty() &&
      std::ranges::none_of(named, [&](const auto& each) { return each == own || out.contains(each); }))
    out.insert(named.front());
  for (const auto& [set, label] : labels)
    if (now.held.is_open() && source_of_claims(set) == members::claim_source::record && names.fold(label) != own)
      out.insert(names.fold(label));
  return out;
}

} // namespace

holder_ledger::holder_rows holder_ledger::read(const std::set<ip_prefix>& addresses) const {
  store::batch reads;
  for (const auto& address : addresses)
    reads.emplace_back(store::get_op{store::table::sets, holder_keys::of(address)});
  holder_rows out;
  for (const auto& [address, result] : std::views::zip(addresses, rows().execute_all(std::move(reads))))
    out[address] = result.found ? holder_row{row_in<holder>(result.found->value), result.found->version} : holder_row{};
  return out;
}

std::set<ip_prefix> holder_ledger::write(const std::map<ip_prefix, holder>& next, holder_rows& holders) const {
  store::batch writes;
  for (const auto& [address, value] : next)
    writes.emplace_back(store::compare_and_set_op{store::table::sets, holder_keys::of(address), fields::to_json(value),
                                                  holders.at(address).version, 0});
  std::set<ip_prefix> lost;
  for (const auto& [wanted, result] : std::views::zip(next, rows().execute_all(std::move(writes)))) {
    auto& row = holders.at(wanted.first);
    row.version = result.found ? result.found->version : 0;
    row.value = result.ok() ? wanted.second : result.found ? row_in<holder>(result.found->value) : std::nullopt;
    if (row.value != wanted.second)
      lost.insert(wanted.first);
  }
  return lost;
}

std::set<ip_prefix> holder_ledger::write_claims(std::span<const claim> claims, holder_rows& holders) const {
  std::map<ip_prefix, holder> next;
  store::batch history;
  for (const auto& each : claims) {
    const auto present = next.contains(each.address) ? next.at(each.address) : holders.at(each.address).value;
    const bool has_won = !present || prevails(each, *present, names());
    const auto after = has_won ? holder_after(present, each, names()) : present.value_or(holder{});
    // The tenure that has given way ends where the other begins, unless its own Stop says when.
    const auto keep = [&](tenure held) {
      if (held != after.held && held.is_open())
        held.until = std::max(held.since, after.held.is_open() || after.held.source != held.source ? after.held.since
                                                                                                   : after.held.until);
      keep_in_history(each.address, held, history);
    };
    if (present && present->held.is_open() && present->held.source != after.held.source && present->held.source != 0)
      keep(present->held);
    if (each.is_news || after != present)
      keep(each.held);
    if (after != present)
      next[each.address] = after;
  }
  (void)rows().execute_all(std::move(history));
  return write(next, holders);
}

void holder_ledger::take(std::span<const claim> claims, model::tenant_id tenant) {
  if (claims.empty())
    return;
  auto holders = read(claims | std::views::transform(&claim::address) | std::ranges::to<std::set>());
  std::vector left(claims.begin(), claims.end());
  for (int race = 0; !left.empty(); require_few_races(race++))
    std::erase_if(left,
                  [lost = write_claims(left, holders)](const claim& each) { return !lost.contains(each.address); });

  for (int race = 0; !holders.empty(); require_few_races(race++)) {
    change_sets(holders, tenant);
    std::map<ip_prefix, holder> done;
    for (const auto& [address, row] : holders)
      if (row.value && (row.value->is_pending || !row.entered.empty()))
        done[address] = {row.value->held, row.value->confirmed, row.value->sets, row.value->plan};
    std::erase_if(holders, [lost = write(done, holders)](const auto& each) { return !lost.contains(each.first); });
  }
}

void holder_ledger::change_sets(holder_rows& holders, model::tenant_id tenant) {
  std::set<std::string> touched;
  for (const auto& row : holders | std::views::values)
    if (row.value) {
      touched.insert_range(row.value->sets);
      touched.insert_range(row.value->left_sets);
    }
  mirror_.follow(rows(), [&, uses = rules_.uses()](const std::string& name) {
    return has_subscribers(uses, name, tenant) || touched.contains(name) || rules_.sets_of_gateways.contains(name);
  });

  std::map<std::string, members::member_list> added, removed;
  std::map<std::string, label_changes> voided;
  model::flow_ending ending{tenant};
  const std::array own_sets{model::own_sets::of_accounting(tenant), model::own_sets::of_leases(tenant)};
  for (auto& [address, row] : holders) {
    const auto now = row.value.value_or(holder{});
    std::set sets{std::from_range, now.sets}, left{std::from_range, now.left_sets};
    left.insert_range(own_sets);
    if (row.value && now.held.is_open() && (!now.held.label.empty() || now.plan.has_limit()))
      sets.insert(own_sets.at(now.held.is_lease() ? 1 : 0));
    const auto key = members::key_of(address);
    const auto labels = mirror_.labels_of(key);
    const auto formers = former_holders(now, labels, names());
    if (!formers.empty())
      ending.prefixes[address] =
          model::flow_ending::time_point{std::chrono::milliseconds{std::max<unix_ms>(now.arrived, 0)}};
    for (const auto& [name, label] : labels) {
      const bool is_of_gateway = left.contains(name) || row.entered.contains(name);
      const bool is_of_former = formers.contains(names().fold(label));
      if (!sets.contains(name) && (is_of_gateway || is_of_former))
        removed[name].put({key, {}});
      if (is_of_former && !is_of_gateway)
        voided[name].add(line_change::voided, {key, label});
    }
    for (const auto& name : sets) // an Interim-Update that changes nothing leaves an operator's label alone
      if (const bool is_own = model::own_sets::is_one(name);
          !labels.contains(name) || (now.is_pending && (is_own || labels.at(name) != now.held.label))) {
        added[name].put({key, now.held.label, is_own ? now.plan : members::rate_plan{}});
        row.entered.insert(name);
      }
  }
  order_ending(rows(), std::move(ending));
  for (const auto& [name, lines] : voided)
    if (has_label_history(rows(), name))
      lines.write(rows(), name, {});
  // Sets that gain come first: a subscriber whose plan changes is in both for a moment, and never in neither.
  for (const auto& [name, members] : added)
    (void)editor_->change(name, members, {});
  for (const auto& [name, members] : removed)
    (void)editor_->change(name, {}, members);
}

void migrate_holders(const set_rows& rows) {
  constexpr std::string_view former_keys = "session/";
  set_mirror members;
  rows.scan(former_keys, [&](const std::vector<store::entry>& page) {
    if (page.empty())
      return;
    members.follow(rows, [](const std::string&) { return true; });
    store::batch holders, erasures;
    for (const auto& row : page) {
      erasures.emplace_back(store::erase_op{store::table::sets, row.key});
      std::istringstream words{row.value}; // ID open kids gold
      std::string id, state;
      const auto address = parse_prefix(std::string_view{row.key}.substr(former_keys.size()));
      if (!address || !(words >> id >> state) || state != "open")
        continue;
      holder now{.confirmed = unix_now() / 1000 * 1000};
      const auto labels = members.labels_of(members::key_of(*address));
      for (std::string name; words >> name;)
        if (labels.contains(name))
          now.held.label = labels.at(now.sets.emplace_back(name));
      holders.emplace_back(
          store::put_if_absent_op{store::table::sets, holder_keys::of(*address), fields::to_json(now), 0});
    }
    (void)rows.execute_all(std::move(holders));
    (void)rows.execute_all(std::move(erasures));
  });
}

} // namespace glocal::actors
