#include "node/subscribers/holder_ledger.hpp"

#include "actors/model/subscriber_keys.hpp"
#include "node/subscribers/flow_endings.hpp"

#include <algorithm>
#include <ranges>
#include <sstream>

namespace glocal::node {
namespace {

constexpr int most_holder_races = 20;

void require_few_races(int lost) {
  if (lost >= most_holder_races)
    throw set_error{set_error::kind::unavailable, "other nodes kept changing the same addresses"};
}

/// The labels that name somebody who had the address before `now`. @param labels by set, of those that hold
/// subscribers.
std::set<std::string> former_holders(const holder& now, const std::map<std::string, std::string>& labels) {
  auto out = now.former_labels;
  auto named = labels | std::views::values | std::views::filter([](const auto& label) { return !label.empty(); });
  if (now.is_first && !now.held.label.empty() && !named.empty() && !std::ranges::contains(named, now.held.label))
    out.insert(named.front());
  return out;
}

} // namespace

holder_ledger::holder_rows holder_ledger::read(const std::set<ip_prefix>& addresses) const {
  store::batch reads;
  for (const auto& address : addresses)
    reads.emplace_back(store::get_op{store::table::sets, holder_keys::of(address)});
  holder_rows out;
  for (const auto& [address, result] : std::views::zip(addresses, rows().execute_all(std::move(reads))))
    out[address] =
        result.found ? holder_row{value_in<holder>(result.found->value), result.found->version} : holder_row{};
  return out;
}

std::set<ip_prefix> holder_ledger::write(const std::map<ip_prefix, holder>& next, holder_rows& holders) const {
  store::batch writes;
  for (const auto& [address, value] : next)
    writes.emplace_back(store::compare_and_set_op{store::table::sets, holder_keys::of(address),
                                                  nlohmann::json(value).dump(), holders.at(address).version, 0});
  std::set<ip_prefix> lost;
  for (const auto& [wanted, result] : std::views::zip(next, rows().execute_all(std::move(writes)))) {
    auto& row = holders.at(wanted.first);
    row.version = result.found ? result.found->version : 0;
    row.value = result.ok() ? wanted.second : result.found ? value_in<holder>(result.found->value) : std::nullopt;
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
    const bool has_won = !present || prevails(each, *present);
    const auto after = has_won ? holder_after(present, each) : present.value_or(holder{});
    // The tenure that has given way ends where the other begins, unless its own Stop says when.
    const auto keep = [&](tenure held) {
      if (held != after.held && held.is_open())
        held.until = std::max(held.since, after.held.is_open() || after.held.source != held.source ? after.held.since
                                                                                                   : after.held.until);
      keep_in_history({each.address, std::move(held)}, history);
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
  const std::lock_guard lock{taking_};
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
  auto ignored = around_.destination_lists();
  for (const auto& row : holders | std::views::values)
    if (row.value)
      std::erase_if(ignored, [&](const auto& name) {
        return row.value->sets.contains(name) || row.value->left_sets.contains(name);
      });
  mirror_.follow(rows(), [&](const std::string& name) { return !ignored.contains(name); });

  std::map<std::string, members::member_list> added, removed;
  model::flow_ending ending{tenant};
  const std::array own_sets{model::own_sets::of_accounting(tenant), model::own_sets::of_leases(tenant)};
  for (auto& [address, row] : holders) {
    auto now = row.value.value_or(holder{});
    now.left_sets.insert_range(own_sets);
    if (row.value && now.held.is_open() && (!now.held.label.empty() || now.plan.has_limit()))
      now.sets.insert(own_sets.at(now.held.is_lease() ? 1 : 0));
    const auto key = members::key_of(address);
    const auto labels = mirror_.labels_of(key);
    const auto formers = former_holders(now, labels);
    if (!formers.empty())
      ending.prefixes[address] =
          model::flow_ending::time_point{std::chrono::milliseconds{std::max<unix_ms>(now.arrived, 0)}};
    for (const auto& [name, label] : labels)
      if (!now.sets.contains(name) &&
          (now.left_sets.contains(name) || row.entered.contains(name) || formers.contains(label)))
        removed[name].put({key, {}});
    for (const auto& name : now.sets) // an Interim-Update that changes nothing leaves an operator's label alone
      if (const bool is_own = model::own_sets::is_one(name);
          !labels.contains(name) || (now.is_pending && (is_own || labels.at(name) != now.held.label))) {
        added[name].put({key, now.held.label, is_own ? now.plan : members::rate_plan{}});
        row.entered.insert(name);
      }
  }
  order_ending(rows(), std::move(ending));
  // Sets that gain come first: a subscriber whose plan changes is in both for a moment, and never in neither.
  for (const auto& [name, members] : added) {
    (void)editor_.change(name, members, {});
    around_.note_change(name);
  }
  for (const auto& [name, members] : removed) {
    (void)editor_.change(name, {}, members);
    around_.note_change(name);
  }
}

set_position holder_ledger::load(const std::string& name, members::member_list all) {
  migrate();
  const auto before = rows().head_of(name).value_or(stored_head{}).head.end;
  members::member_list kept;
  rows().scan(holder_keys::all, [&](const std::vector<store::entry>& page) {
    for (const auto& row : page) {
      const auto address = parse_prefix(std::string_view{row.key}.substr(holder_keys::all.size()));
      const auto now = address ? value_in<holder>(row.value) : std::nullopt;
      if (now && now->sets.contains(name) && !all.find(members::key_of(*address)))
        kept.put({members::key_of(*address), now->held.label});
    }
  });
  kept.each([&](members::record one) { all.put(one); });
  // What gateways have changed during the scan is in the log of the set that goes.
  return editor_.load(name, all, [&](const set_head& replaced) {
    std::set<ip_prefix> changed;
    const auto since = changes_since(rows(), replaced, before);
    each_logged_change(since ? *since : read_log(rows(), replaced, replaced.log_start), [&](bool, members::record one) {
      if (const auto address = members::address_of(one.key))
        changed.insert(*address);
    });
    std::string log;
    for (const auto& [address, row] : read(changed))
      if (const auto key = members::key_of(address); row.value && row.value->sets.contains(name))
        members::append_change(log, members::addition, {key, row.value->held.label});
      else if (kept.find(key))
        members::append_change(log, members::removal, {key, {}});
    return log;
  });
}

void holder_ledger::migrate() {
  constexpr std::string_view former_keys = "session/";
  set_mirror members;
  rows().scan(former_keys, [&](const std::vector<store::entry>& page) {
    if (page.empty())
      return;
    members.follow(rows(), [](const std::string&) { return true; });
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
          now.held.label = labels.at(*now.sets.insert(name).first);
      holders.emplace_back(
          store::put_if_absent_op{store::table::sets, holder_keys::of(*address), nlohmann::json(now).dump(), 0});
    }
    (void)rows().execute_all(std::move(holders));
    (void)rows().execute_all(std::move(erasures));
  });
}

} // namespace glocal::node
