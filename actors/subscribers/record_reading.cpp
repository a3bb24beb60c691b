#include "actors/subscribers/record_reading.hpp"

#include "actors/members/record_line.hpp"
#include "actors/model/subscriber_keys.hpp"

#include <algorithm>
#include <ranges>

namespace glocal::actors {

namespace {

/// The members whose keys are from `least` on and below `bound`.
member_choice members_between(std::string_view least, std::string_view bound) {
  return {
      [=](std::string_view first, std::string_view next) { return first < bound && (next.empty() || next > least); },
      [=](std::string_view key) { return key >= least && key < bound; }};
}

/// The first bytes of the keys of each kind.
constexpr std::string_view before_terms = "t", after_terms = "u";

subscriber_record record_in(const members::member_list& all, members::record name) {
  const auto terms = all.find(members::terms_key(members::name_in(name.key).value_or("")));
  return {std::string{members::spelling_of(name)}, name.plan, members::record_terms::of(terms ? terms->label : "")};
}

members::member_list members_if_any(const set_rows& rows, const std::string& set, const member_choice& wanted = {}) {
  const auto stored = rows.head_of(set);
  return stored ? read_members(rows, stored->head, wanted) : members::member_list{};
}

} // namespace

void subscriber_record::put_into(members::member_list& to, members::name_rule names) const {
  for (const auto& address : addresses)
    to.put({address, name});
  to.put(members::name_member(name, names, plan).view());
  if (const auto text = terms.text(); !text.empty())
    to.put({members::terms_key(names.fold(name)), text});
}

void subscriber_record::append_lines(std::string& to) const {
  members::append_record_line(to,
                              {name, addresses.empty() ? std::string_view{} : addresses.front(), plan, terms.text()});
  for (const auto& address : addresses | std::views::drop(1))
    members::append_record_line(to, {name, address});
}

members::member_list read_keys(const set_rows& rows, const set_head& head, std::vector<std::string> keys) {
  std::ranges::sort(keys);
  auto wanted = rows_with(keys);
  wanted.member = [&](std::string_view key) { return std::ranges::binary_search(keys, key, std::less<>{}); };
  return read_members(rows, head, wanted);
}

std::map<std::string, subscriber_record> read_records(const set_rows& rows, const set_head& head,
                                                      const std::vector<std::string>& wanted, members::name_rule names,
                                                      fixed_addresses with) {
  std::vector<std::string> keys;
  for (const auto& name : wanted)
    keys.append_range(std::array{members::name_key(names.fold(name)), members::terms_key(names.fold(name))});
  const auto found = read_keys(rows, head, std::move(keys));
  std::map<std::string, subscriber_record> out;
  found.each([&](members::record one) {
    if (!members::is_terms_key(one.key))
      out.emplace(members::name_in(one.key).value_or(""), record_in(found, one));
  });
  if (with == fixed_addresses::read && !out.empty())
    read_members(rows, head, members_between({}, members::before_names)).each([&](members::record one) {
      if (const auto its = out.find(names.fold(one.label)); its != out.end())
        its->second.addresses.emplace_back(one.key);
    });
  return out;
}

std::map<model::tenant_id, set_head> heads_of_records(const std::map<std::string, set_head>& heads) {
  std::map<model::tenant_id, set_head> out;
  for (const auto& [name, head] : heads)
    if (const auto tenant = model::own_sets::tenant_of(name); tenant && name.starts_with(model::own_sets::records))
      out.emplace(*tenant, head);
  return out;
}

std::map<std::string, std::uint64_t> sets_of_records(const set_rows& rows,
                                                     const std::map<std::string, set_head>& heads) {
  std::map<std::string, std::uint64_t> out;
  for (const auto& head : heads_of_records(heads) | std::views::values)
    read_members(rows, head, members_between(before_terms, after_terms)).each([&](members::record one) {
      if (!one.label.starts_with('\t'))
        for (const auto& name : members::record_terms::of(one.label).sets)
          ++out[name];
    });
  return out;
}

std::vector<subscriber_record> names_without_record(const set_rows& rows, model::tenant_id tenant,
                                                    members::name_rule names) {
  namespace own_sets = model::own_sets;
  const auto known =
      members_if_any(rows, own_sets::of_records(tenant), members_between(members::before_names, before_terms));
  const auto sessions = members_if_any(rows, own_sets::of_accounting(tenant));
  std::map<std::string, subscriber_record> out;
  const auto note = [&](members::record one) {
    if (auto folded = names.fold(one.label); !folded.empty() && !known.find(members::name_key(folded)))
      out.try_emplace(std::move(folded), std::string{one.label}).first->second.addresses.emplace_back(one.key);
  };
  sessions.each(note);
  members_if_any(rows, own_sets::of_leases(tenant)).each([&](members::record one) {
    if (const auto address = members::address_of(one.key); address && !sessions.labelled_around(*address))
      note(one);
  });
  return out | std::views::values | std::views::as_rvalue | std::ranges::to<std::vector>();
}

record_table::record_table(const set_rows& rows, model::tenant_id tenant, members::name_rule names)
    : all_{members_if_any(rows, model::own_sets::of_records(tenant))} {
  addresses_.reserve(all_.labelled());
  all_.each_after({}, [&](members::record one) {
    const bool is_address = one.key < members::before_names;
    if (is_address)
      addresses_.emplace_back(members::name_key(names.fold(one.label)), one.key);
    return is_address;
  });
  std::ranges::sort(addresses_);
}

void record_table::each(std::string& after, const std::function<bool(const subscriber_record&)>& visit) const {
  auto address = std::ranges::lower_bound(addresses_, std::pair{after, std::string_view{}});
  all_.each_after(std::string{after.empty() ? members::before_names : after}, [&](members::record one) {
    if (members::is_terms_key(one.key))
      return false;
    auto found = record_in(all_, one);
    for (; address != addresses_.end() && address->first <= one.key; ++address)
      if (address->first == one.key)
        found.addresses.emplace_back(address->second);
    after = one.key;
    return visit(found);
  });
}

} // namespace glocal::actors
