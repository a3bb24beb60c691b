#include "node/sets/set_scope.hpp"

#include "base/hash.hpp"

#include <algorithm>
#include <tuple>

namespace glocal::node {

namespace {

bool precedes(const ip_prefix& one, const ip_prefix& other) noexcept {
  return std::tie(one.address.family, one.address, one.length) <
         std::tie(other.address.family, other.address, other.length);
}

} // namespace

set_scope::set_scope(const cluster_config& config, const node_config& edge) {
  if (std::ranges::any_of(edge.attachments, &attachment_config::is_border))
    return;
  // A set belongs to no tenant, so the addresses of all tenants here count. A LISP site may send to any edge.
  std::vector<ip_prefix> own, others;
  for (const auto& attachment : edge.attachments) {
    for (const auto* prefixes : {&attachment.prefixes, &attachment.roaming})
      own.insert(own.end(), prefixes->begin(), prefixes->end());
    if (attachment.bgp) // a BNG may take over the subscribers of another edge's
      for (const auto& range : attachment.bgp->offer)
        if (range.longest > 0)
          own.push_back(range.prefix);
  }
  for (const auto& site : config.lisp.sites)
    own.insert(own.end(), site.prefixes.begin(), site.prefixes.end());
  for (const auto& node : config.nodes)
    for (const auto& attachment : node.attachments)
      for (const auto& prefix : attachment.prefixes)
        if (!attachment.is_border() &&
            std::ranges::none_of(own, [&](const auto& each) { return each.overlaps(prefix); }))
          others.push_back(prefix);
  std::ranges::sort(others, precedes);
  for (const auto& prefix : others)
    if (elsewhere_.empty() || !elsewhere_.back().contains(prefix))
      elsewhere_.push_back(prefix);
}

const ip_prefix* set_scope::around(std::string_view key) const {
  const auto address = members::address_of(key);
  if (!address)
    return nullptr;
  const auto next = std::ranges::upper_bound(elsewhere_, *address, precedes);
  return next != elsewhere_.begin() && std::prev(next)->contains(*address) ? &*std::prev(next) : nullptr;
}

actors::member_choice set_scope::choice() const {
  if (elsewhere_.empty())
    return {};
  return {[this](std::string_view first, std::string_view next) {
            return around(first) == nullptr || around(first) != around(next);
          },
          [this](std::string_view key) { return around(key) == nullptr; }};
}

std::uint64_t set_scope::fingerprint() const {
  std::uint64_t out = 0;
  for (const auto& prefix : elsewhere_)
    out = hash_text(members::key_of(prefix), out);
  return out;
}

} // namespace glocal::node
