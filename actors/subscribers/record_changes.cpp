#include "actors/subscribers/record_changes.hpp"

#include "actors/members/member_errors.hpp"
#include "actors/members/record_line.hpp"
#include "actors/model/subscriber_keys.hpp"

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <ranges>

namespace glocal::actors {

namespace {

using members::in_quotes;
using maybe_member = std::optional<members::record>;

/// Ends a load from within file_claims.
struct cut_off_load {
  std::string why;
};

bool are_alike(const maybe_member& one, const maybe_member& other) noexcept {
  return one && other && one->label == other->label && one->plan == other->plan;
}

/// How the records of two lists differ, by their folded names.
class record_difference {
public:
  record_difference(const members::member_list& before, const members::member_list& after, members::name_rule names) {
    each_pair(before, after, [&](maybe_member former, maybe_member next) {
      const auto key = former ? former->key : next.value_or(members::record{}).key;
      const auto name = members::name_in(key);
      if (name && !members::is_terms_key(key)) {
        records_before += former ? 1 : 0;
        records_after += next ? 1 : 0;
        if (!next)
          removed.push_back(*name);
      }
      if (before.size() == 0 || are_alike(former, next))
        return;
      if (name)
        changed.emplace_back(*name);
      else
        for (const auto& each : {former, next})
          if (each)
            changed.push_back(names.fold(each->label));
    });
    std::ranges::sort(changed);
    changed.erase(std::ranges::unique(changed).begin(), changed.end());
    std::erase_if(changed, [&](const std::string& name) {
      const auto key = members::name_key(name);
      return !before.find(key) || !after.find(key);
    });
  }

  [[nodiscard]] std::uint64_t added() const noexcept { return records_after + removed.size() - records_before; }

  /// Why it looks like the load of a cut-off file; empty if it does not.
  [[nodiscard]] std::string doubt(const std::string& unfinished) const {
    constexpr std::uint64_t least_guarded = 100;
    if (records_after == 0)
      return "the file has no records";
    if (records_before >= least_guarded && removed.size() * 10 > records_before)
      return fmt::format("this would remove {} of {} records, which is over a tenth; the file may be cut off",
                         removed.size(), records_before);
    // A line that is cut short has lost a part of its record, or of its name.
    const auto is_cut_name = [&](std::string_view name) { return name.starts_with(unfinished); };
    if (!unfinished.empty() &&
        (std::ranges::binary_search(changed, unfinished) || std::ranges::any_of(removed, is_cut_name)))
      return fmt::format("the last line has no end, and does not say what the record of {} does; the file may be cut "
                         "off. If it is whole, end it with a line break",
                         in_quotes(unfinished));
    return {};
  }

  std::uint64_t records_before = 0, records_after = 0;
  std::vector<std::string_view> removed;
  /// In order.
  std::vector<std::string> changed;
};

void apply_edit(std::vector<std::string>& to, const list_edit& edit) {
  to = edit.all.value_or(to);
  std::erase_if(to, [&](const std::string& each) { return std::ranges::contains(edit.removed, each); });
  to.append_range(edit.added);
}

member_changes changes_between(const members::member_list& before, const members::member_list& after) {
  member_changes out;
  each_pair(before, after, [&](maybe_member former, maybe_member next) {
    if (former && !next)
      out.removed.put(*former);
    else if (next && !are_alike(former, next))
      out.added.put(*next);
  });
  return out;
}

/// The record with at least those of its addresses that the edit names. @error one of those is another's.
expected<std::optional<subscriber_record>, std::string> record_to_edit(const file_claims& claims, const set_head& head,
                                                                       const record_edit& wanted) {
  const auto names = claims.rules().names;
  const auto& addresses = wanted.addresses;
  auto found = read_records(claims.rows(), head, {wanted.name}, names,
                            addresses.all ? fixed_addresses::read : fixed_addresses::left_out);
  auto out = found.empty() ? std::nullopt : std::optional{std::move(found.begin()->second)};
  auto named = addresses.all.value_or(std::vector<std::string>{});
  named.append_range(addresses.added);
  named.append_range(addresses.removed);
  std::string problem;
  if (!named.empty())
    read_keys(claims.rows(), head, std::move(named)).each([&](members::record one) {
      if (out && names.same(one.label, wanted.name))
        out->addresses.emplace_back(one.key);
      else
        problem = fmt::format("{} is in the record of {}", members::text_of(one.key), in_quotes(one.label));
    });
  if (!problem.empty())
    return unexpected{std::move(problem)};
  return out;
}

expected<member_changes, std::string> changes_of_edit(const std::optional<subscriber_record>& former,
                                                      const record_edit& wanted, members::name_rule names) {
  auto next = former.value_or(subscriber_record{wanted.name});
  next.plan = {wanted.down_kbps.value_or(next.plan.down_kbps), wanted.up_kbps.value_or(next.plan.up_kbps)};
  next.terms.site = wanted.site.value_or(next.terms.site);
  apply_edit(next.terms.sets, wanted.sets);
  apply_edit(next.addresses, wanted.addresses);
  return members::tidy_terms(next.terms).transform([&] {
    members::member_list before, after;
    if (former)
      former->put_into(before, names);
    next.put_into(after, names);
    return changes_between(before, after);
  });
}

} // namespace

record_outcome change_records(const file_claims& claims, record_load wanted) {
  record_outcome out;
  const auto approve = [&](const members::member_list& before, const members::member_list& after) {
    const record_difference found{before, after, claims.rules().names};
    out = {.records = found.records_after,
           .added = found.added(),
           .changed = found.changed.size(),
           .removed = found.removed.size()};
    if (auto why = wanted.allows_removals ? std::string{} : found.doubt(wanted.unfinished); !why.empty())
      throw cut_off_load{std::move(why)};
  };
  try {
    auto done =
        claims.load(model::own_sets::of_records(wanted.tenant), std::move(wanted.all), {wanted.is_dry_run, approve});
    out.at = done.at;
    out.void_lines = std::move(done.void_lines);
  } catch (cut_off_load& doubted) {
    out.refused = record_outcome::refusal::cut_off;
    out.why = std::move(doubted.why);
  }
  return out;
}

record_outcome change_records(const file_claims& claims, const record_edit& wanted) {
  record_outcome out;
  const auto at = claims.edit(model::own_sets::of_records(wanted.tenant), [&](const std::optional<set_head>& head) {
    const auto former = head ? record_to_edit(claims, *head, wanted) : std::optional<subscriber_record>{};
    auto changes =
        former.and_then([&](const auto& found) { return changes_of_edit(found, wanted, claims.rules().names); });
    if (!changes) {
      out = {.refused = record_outcome::refusal::invalid, .why = std::move(changes.error())};
      return member_changes{};
    }
    out = {.added = *former ? 0U : 1U,
           .changed = *former && !changes->empty() ? 1U : 0U,
           .name = former->value_or(subscriber_record{wanted.name}).name};
    return std::move(*changes);
  });
  out.at = at;
  return out;
}

record_outcome change_records(const file_claims& claims, const record_removal& wanted) {
  record_outcome out;
  const auto names = claims.rules().names;
  const auto at = claims.edit(model::own_sets::of_records(wanted.tenant), [&](const std::optional<set_head>& head) {
    const auto found = head ? read_records(claims.rows(), *head, wanted.names, names, fixed_addresses::read)
                            : std::map<std::string, subscriber_record>{};
    member_changes changes;
    for (const auto& name : wanted.names)
      if (!found.contains(names.fold(name))) {
        out = {.refused = record_outcome::refusal::not_found, .why = "there is no record of " + in_quotes(name)};
        return changes;
      }
    for (const auto& each : found | std::views::values)
      each.put_into(changes.removed, names);
    out = {.removed = found.size()};
    return changes;
  });
  out.at = at;
  return out;
}

} // namespace glocal::actors
