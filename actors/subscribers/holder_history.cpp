#include "actors/subscribers/holder_history.hpp"

#include "actors/subscribers/file_history.hpp"
#include "base/hash.hpp"

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <map>
#include <ranges>

namespace glocal::actors {
namespace {

using members::claim_source;

constexpr std::string_view all_tenures = "held/";

/// A list of the prefix and the tenure.
using tenure_row = std::vector<fields::json_text>;

std::optional<held_address> tenure_in(std::string_view value) {
  const auto row = row_in<tenure_row>(value).value_or(tenure_row{});
  const auto address = row.size() == 2 ? row_in<ip_prefix>(row[0].text) : std::nullopt;
  const auto held = address ? row_in<tenure>(row[1].text) : std::nullopt;
  if (!address || !held)
    return {};
  return held_address{*address, *held, held->is_lease() ? claim_source::lease : claim_source::session};
}

std::string tenures_of(const ip_prefix& address) {
  return fmt::format("{}at/{} ", all_tenures, to_string(address));
}

std::string tenures_by(const std::string& spelling) {
  return fmt::format("{}by/{:016x} ", all_tenures, hash_text(spelling));
}

void read_tenures(const set_rows& rows, const std::string& keys, std::vector<held_address>& to) {
  for (const auto& row : rows.scan(keys))
    if (auto read = tenure_in(row.value))
      to.push_back(std::move(*read));
}

/// Of sessions and leases.
std::vector<held_address> tenures_around(const set_rows& rows, const ip_prefix& address) {
  const auto around = [&](std::size_t length) {
    return ip_prefix::make(address.address, static_cast<std::uint8_t>(length));
  };
  store::batch reads;
  for (std::size_t length = 0; length <= address.length; ++length)
    reads.emplace_back(store::get_op{store::table::sets, holder_keys::of(around(length))});
  std::vector<held_address> out;
  for (std::size_t length = 0; const auto& result : rows.execute(std::move(reads)))
    if (const auto prefix = around(length++); result.found)
      read_tenures(rows, tenures_of(prefix), out);
  return out;
}

/// One claim for each time that a name had a prefix without a break, in however many sets and loads.
void append_joined(std::vector<held_address> claims, members::name_rule names, std::vector<held_address>& to) {
  std::ranges::sort(claims, {}, [&](const held_address& each) {
    return std::tuple{each.address, each.from, names.fold(each.held.label), each.held.since};
  });
  const auto first = to.size();
  for (auto& each : claims) {
    auto* last = to.size() > first ? &to.back() : nullptr;
    if (last != nullptr && last->address == each.address && last->from == each.from &&
        names.same(last->held.label, each.held.label) && (last->held.is_open() || last->held.until >= each.held.since))
      last->held.until = last->held.is_open() || each.held.is_open() ? 0 : std::max(last->held.until, each.held.until);
    else if (each.held.until != each.held.since)
      to.push_back(std::move(each));
  }
  std::ranges::stable_sort(to, {}, [](const held_address& each) { return std::tie(each.held.since, each.address); });
}

/// A session without a name says nothing of whose the address is.
bool goes_before(const held_address& one, const held_address& other) {
  if (one.held.label.empty() != other.held.label.empty())
    return other.held.label.empty();
  return one.rank().beats(other.rank());
}

} // namespace

void keep_in_history(const ip_prefix& address, const tenure& held, store::batch& to) {
  const auto name = fmt::format("{:016x}-{}", held.source, held.serial);
  const auto value = fields::to_json(tenure_row{{fields::to_json(address)}, {fields::to_json(held)}});
  to.emplace_back(store::put_op{store::table::sets, tenures_of(address) + name, value, 0});
  if (held.label.empty())
    return;
  const auto folded = members::name_rule{}.fold(held.label), rest = name + ' ' + to_string(address);
  to.emplace_back(store::put_op{store::table::sets, tenures_by(folded) + rest, value, 0});
  if (folded != held.label) // where 0.3.0 has put it
    to.emplace_back(store::erase_op{store::table::sets, tenures_by(held.label) + rest});
}

std::vector<held_address> history_of(const set_rows& rows, const ip_prefix& address, const history_scope& scope) {
  auto out = tenures_around(rows, address);
  append_joined(claims_of_files(rows, address, scope), scope.names, out);
  return out;
}

std::vector<held_address> history_of(const set_rows& rows, const std::string& name, const history_scope& scope) {
  std::vector<held_address> out;
  for (const auto& spelling : std::set{members::name_rule{}.fold(name), name})
    read_tenures(rows, tenures_by(spelling), out);
  std::erase_if(out, [&](const held_address& each) { return !scope.names.same(each.held.label, name); });
  append_joined(claims_of_files(rows, name, scope), scope.names, out);
  return out;
}

std::vector<held_address> held_at(const std::vector<held_address>& history, unix_ms when) {
  std::map<ip_prefix, held_address> best;
  for (const auto& each : history)
    if (each.held.covers(when))
      if (auto& known = best.try_emplace(each.address, each).first->second;
          each.from == claim_source::session ? !goes_before(known, each) : goes_before(each, known))
        known = each;
  return best | std::views::values | std::ranges::to<std::vector>();
}

std::optional<held_address> holder_at(const std::vector<held_address>& history, unix_ms when) {
  const auto all = held_at(history, when);
  return all.empty() ? std::nullopt : std::optional{std::ranges::min(all, goes_before)};
}

std::vector<held_address> held_around(const std::vector<held_address>& history, unix_ms when) {
  const auto best = holder_at(history, when);
  if (best && best->from != claim_source::session)
    return {*best};
  std::vector<held_address> out;
  const held_address *before = nullptr, *after = nullptr;
  for (const auto& each : history)
    if (each.held.since > when)
      after = after != nullptr ? after : &each;
    else if (!each.held.covers(when))
      before = before == nullptr || each.held.until >= before->held.until ? &each : before;
    else if (each.from == claim_source::session)
      out.push_back(each);
  if (out.empty())
    for (const auto* each : {before, after})
      if (each != nullptr)
        out.push_back(*each);
  return out;
}

void forget_history(const set_rows& rows, unix_ms before) {
  const auto erase_old = [&](std::string_view keys, const auto& held_in) {
    rows.scan(keys, [&](const std::vector<store::entry>& page) {
      store::batch erasures;
      for (const auto& row : page)
        if (const tenure held = held_in(row.value); !held.is_open() && held.until < before)
          erasures.emplace_back(store::erase_op{store::table::sets, row.key, row.version});
      (void)rows.execute_all(std::move(erasures));
    });
  };
  erase_old(all_tenures, [](const auto& row) { return tenure_in(row).value_or(held_address{}).held; });
  erase_old(holder_keys::all, [](const auto& row) { return row_in<holder>(row).value_or(holder{}).held; });
  forget_label_history(rows, before);
}

} // namespace glocal::actors
