#include "actors/edge/shared/edge_offers.hpp"

#include <utility>

namespace glocal::actors {

void edge_offers::offer(const std::string& attachment, std::set<ip_prefix> learnt) {
  change([&] {
    auto& known = attachments_[attachment].learnt;
    known.swap(learnt);
    return known != learnt;
  });
}

void edge_offers::set_usable(const std::string& attachment, const std::string& cause,
                             const std::map<ip_family, bool>& known) {
  if (known.empty())
    return;
  change([&] {
    bool is_news = false;
    for (const auto family : {ip_family::v4, ip_family::v6}) {
      auto& causes = attachments_[attachment].of(family).unusable_for;
      const bool is_usable = (known.contains(family) ? known.find(family) : known.begin())->second;
      is_news |= is_usable ? causes.erase(cause) > 0 : causes.insert(cause).second;
    }
    return is_news;
  });
}

void edge_offers::set_missing(const std::string& attachment, ip_family family, missing_reach missing) {
  change([&] { return std::exchange(attachments_[attachment].of(family).missing, missing) != missing; });
}

missing_reach edge_offers::missing(const std::string& attachment, ip_family family) const {
  const std::lock_guard lock{state_mutex_};
  const auto found = attachments_.find(attachment);
  return found != attachments_.end() ? found->second.of(family).missing : missing_reach{};
}

void edge_offers::set(bool edge_standing::* what, bool value) {
  change([&] { return std::exchange(standing_.*what, value) != value; });
}

void edge_offers::set_silent_edges(std::set<std::string> edges) {
  change([&] {
    silent_edges_.swap(edges);
    return silent_edges_ != edges;
  });
}

std::set<std::string> edge_offers::silent_edges() const {
  const std::lock_guard lock{state_mutex_};
  return silent_edges_;
}

attachment_offers edge_offers::attachments() const {
  const std::lock_guard lock{state_mutex_};
  return attachments_;
}

edge_standing edge_offers::standing() const {
  const std::lock_guard lock{state_mutex_};
  return standing_;
}

void edge_offers::listen(const std::string& name, std::function<void()> on_change) {
  const std::lock_guard lock{listeners_mutex_};
  if (on_change)
    listeners_[name] = std::move(on_change);
  else
    listeners_.erase(name);
}

void edge_offers::change(const std::function<bool()>& edit) {
  if (const std::lock_guard lock{state_mutex_}; !edit())
    return;
  const std::lock_guard lock{listeners_mutex_};
  for (const auto& [name, on_change] : listeners_)
    on_change();
}

} // namespace glocal::actors
