#include "actors/subscribers/holder.hpp"

#include <algorithm>

namespace glocal::actors {

bool prevails(const claim& next, const holder& present, members::name_rule names) {
  const auto &its = next.held, &known = present.held;
  if (is_ahead(std::max(present.confirmed, known.until), next.taken) && !its.is_lease())
    return its.is_open() || its.source == known.source;
  if (its.source == known.source)
    return !its.is_open() || known.is_open() || next.confirmed >= known.until;
  if (its.is_open() && known.is_open() && its.is_lease() != known.is_lease())
    return known.is_lease();
  if (!known.is_open())
    return its.is_open() ? next.confirmed >= known.until : its.since >= known.since && its.until >= known.until;
  if (its.is_open()) // of two within the same second, the one that is told later
    return its.since > known.since || (its.since == known.since && next.is_first);
  // A Stop that does not say when its session began may be of any former one.
  const bool has_length = its.until > its.since || (known.source == 0 && names.same(its.label, known.label));
  return has_length && its.since > known.since && its.until >= present.confirmed;
}

holder holder_after(const std::optional<holder>& present, const claim& next, members::name_rule names) {
  const auto before = present.value_or(holder{});
  const bool is_same = before.held.source == next.held.source ||
                       (present && before.held.source == 0 && names.same(before.held.label, next.held.label));
  auto out = before;
  out.held = next.held;
  out.plan = next.plan;
  if (!next.held.is_open())
    out.sets.clear();
  else if (!next.guesses_sets || !is_same || !before.held.is_open())
    out.sets.assign_range(next.sets);
  if (present && out == before)
    return out;

  out.confirmed = next.confirmed;
  out.is_pending = true;
  // A lease does not say that the label in a file is wrong: its client may be that subscriber's router.
  out.is_first |=
      (!present || before.held.is_lease() || !names.same(before.held.label, next.held.label)) && !next.held.is_lease();
  std::set left{std::from_range, out.left_sets}, formers{std::from_range, out.former_labels};
  left.insert_range(before.sets);
  std::erase_if(left, [&](const auto& name) { return std::ranges::contains(out.sets, name); });
  if (!before.held.label.empty() && !next.held.label.empty())
    formers.insert(before.held.label);
  std::erase_if(formers, [&](const auto& label) { return names.same(label, next.held.label); });
  out.left_sets.assign_range(left);
  out.former_labels.assign_range(formers);
  out.arrived = next.held.since + next.clock_offset;
  return out;
}

} // namespace glocal::actors
