#pragma once
// What the instances' monitors say in table `status`, and since when. Threading: one owner.

#include "actors/mano/known_instance.hpp"

#include <optional>
#include <set>
#include <unordered_map>

namespace glocal::mano {

class instance_reports {
public:
  struct report {
    model::instance_status status;
    /// Since when it is unhealthy.
    std::optional<time_point> unwell_since{};
    /// When a packet was last counted.
    time_point used_at{};
  };

  void put(const std::string& instance, model::instance_status status, time_point now) {
    const auto [at, is_new] = reports_.try_emplace(instance);
    auto& known = at->second;
    if (status.healthy) {
      known.unwell_since.reset();
      unwell_.erase(instance);
    } else if (!known.unwell_since) {
      known.unwell_since = now;
      unwell_.insert(instance);
    }
    if (is_new || known.status.packets != status.packets)
      known.used_at = now;
    known.status = std::move(status);
  }
  void erase(const std::string& instance) {
    reports_.erase(instance);
    unwell_.erase(instance);
  }

  /// Null if nothing is reported of it.
  [[nodiscard]] const report* find(const std::string& instance) const {
    const auto found = reports_.find(instance);
    return found == reports_.end() ? nullptr : &found->second;
  }
  /// These two say 0 and false if nothing is reported.
  [[nodiscard]] std::uint64_t flows_of(const std::string& instance) const {
    const auto* known = find(instance);
    return known == nullptr ? 0 : known->status.flows;
  }
  [[nodiscard]] bool is_unwell(const std::string& instance) const { return unwell_.contains(instance); }
  [[nodiscard]] const std::unordered_map<std::string, report>& all() const noexcept { return reports_; }

private:
  std::unordered_map<std::string, report> reports_;
  /// Those of them that are unhealthy: to look up each of 10,000 there was half of a look.
  std::set<std::string> unwell_;
};

} // namespace glocal::mano
