#include "actors/edge/shared/own_locators.hpp"

namespace glocal::actors {

own_locators own_locators_of(const std::vector<attachment_view>& attachments, const attachment_offers& offers,
                             const edge_standing& standing) {
  using enum model::locator_state;
  own_locators out;
  const attachment_offer nothing;
  for (const auto& attachment : attachments) {
    const auto found = offers.find(attachment.name);
    const auto& offer = found != offers.end() ? found->second : nothing;
    const auto add = [&](const ip_prefix& prefix, bool is_learnt) {
      own_locator locator{attachment.port, attachment.locator};
      locator.says.is_learnt = is_learnt;
      locator.says.state = !offer.of(prefix.address.family).is_usable() ? unusable
                           : standing.is_draining                       ? draining
                                                                        : usable;
      auto& best = out.try_emplace({attachment.tenant, prefix}, locator).first->second;
      if (std::pair{locator.says.state, locator.says.priority} < std::pair{best.says.state, best.says.priority})
        best = locator;
    };
    if (attachment.is_shared)
      for (const auto& prefix : attachment.prefixes)
        add(prefix, false);
    for (const auto& prefix : offer.learnt)
      add(ip_prefix::make(prefix.address, prefix.length), true);
  }
  return out;
}

} // namespace glocal::actors
