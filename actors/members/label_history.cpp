#include "actors/members/label_history.hpp"

#include <algorithm>

namespace glocal::members {
void label_history::note(std::string_view key, std::string_view former, time_point until) {
  const auto prefix = address_of(key);
  if (!prefix)
    return;
  if (in_order_.size() == most_changes) {
    labels_.erase(labels_.lower_bound(in_order_.front()));
    in_order_.pop_front();
  }
  labels_.emplace(*prefix, former_label{until, std::string{former}});
  in_order_.push_back(*prefix);
  latest_ = until;
  lengths_.set(prefix->length);
}

label_history::labelled_prefix label_history::label_at(const member_list& now, const ip_prefix& inner,
                                                       time_point when) const {
  if (latest_ <= when) {
    const auto found = now.labelled_around(inner);
    return found ? labelled_prefix{std::string{found->label}, address_of(found->key).value_or(inner).length}
                 : labelled_prefix{};
  }
  std::map<std::uint8_t, std::string_view, std::greater<>> by_length;
  for (const auto& member : now.containing(inner))
    if (const auto prefix = address_of(member.key))
      by_length[prefix->length] = member.label;
  for (unsigned length = 0; length <= inner.length; ++length) {
    if (!lengths_[length])
      continue;
    const auto [first, end] = labels_.equal_range(ip_prefix::make(inner.address, static_cast<std::uint8_t>(length)));
    if (const auto then = std::find_if(first, end, [&](const auto& each) { return each.second.until > when; });
        then != end)
      by_length[static_cast<std::uint8_t>(length)] = then->second.label;
  }
  const auto labelled = std::ranges::find_if(by_length, [](const auto& each) { return !each.second.empty(); });
  return labelled == by_length.end() ? labelled_prefix{}
                                     : labelled_prefix{std::string{labelled->second}, labelled->first};
}

} // namespace glocal::members
