#include "actors/members/label_history.hpp"

#include "dataplane/classify/member_table.hpp"

#include <algorithm>

namespace glocal::members {
namespace {

std::optional<ip_prefix> address_in(std::string_view key) {
  const auto match = match_of(key);
  return match && dataplane::is_address(*match) ? match->source : std::nullopt;
}

} // namespace

void label_history::note(std::string_view key, std::string_view former, time_point until) {
  const auto prefix = address_in(key);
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

std::string label_history::label_at(const member_list& now, const ip_address& address, time_point when) const {
  if (latest_ <= when)
    return std::string{now.label_of(address)};
  std::map<std::uint8_t, std::string_view, std::greater<>> by_length;
  for (const auto& member : now.containing(ip_prefix::make(address, address.bits())))
    if (const auto prefix = address_in(member.key))
      by_length[prefix->length] = member.label;
  for (unsigned length = 0; length <= address.bits(); ++length) {
    if (!lengths_[length])
      continue;
    const auto [first, end] = labels_.equal_range(ip_prefix::make(address, static_cast<std::uint8_t>(length)));
    if (const auto then = std::find_if(first, end, [&](const auto& each) { return each.second.until > when; });
        then != end)
      by_length[static_cast<std::uint8_t>(length)] = then->second.label;
  }
  const auto labelled = std::ranges::find_if(by_length, [](const auto& each) { return !each.second.empty(); });
  return labelled == by_length.end() ? std::string{} : std::string{labelled->second};
}

} // namespace glocal::members
