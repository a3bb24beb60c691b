#pragma once
// Which instance of a class is a subscriber's own. A subscriber is an IPv4 address or an IPv6 /64 of a tenant.
//
// The answer depends only on the names of the instances, so all edges and services agree without talking. When one
// goes, only its own subscribers move; one that comes takes an equal share from each of the others.
//
// Threading: a plain value. Source: Thaler and Ravishankar, "Using name-based mappings to increase hit rates", 1998.

#include "actors/model/model.hpp"
#include "actors/policy/random_source.hpp"
#include "base/hash.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace glocal::actors {

class subscriber_ring {
public:
  subscriber_ring() = default;
  explicit subscriber_ring(std::vector<std::string> instances) : instances_{std::move(instances)} {
    for (const auto& name : instances_)
      seeds_.push_back(hash_text(name));
  }

  [[nodiscard]] bool empty() const noexcept { return instances_.empty(); }
  [[nodiscard]] bool contains(const std::string& instance) const noexcept {
    return std::ranges::find(seeds_, hash_text(instance)) != seeds_.end();
  }

  /// REQUIRES: !empty(). Cost: about 1 ns for each instance.
  [[nodiscard]] const std::string& instance_of(model::tenant_id tenant, const ip_address& subscriber) const noexcept {
    const auto hash = hash_bytes(subscriber.octets.data(), sizeof(std::uint64_t), tenant);
    std::size_t best = 0;
    std::uint64_t highest = 0;
    for (std::size_t i = 0; i < seeds_.size(); ++i)
      if (const auto weight = policy::random_source::mix(hash ^ seeds_[i]); weight > highest) {
        highest = weight;
        best = i;
      }
    return instances_[best];
  }

private:
  std::vector<std::string> instances_;
  std::vector<std::uint64_t> seeds_;
};

/// What a trace adds to the reason of a decision.
[[nodiscard]] inline std::string subscriber_reason(const std::string& instance, const std::string& vnf_class) {
  return "; " + instance + " is this subscriber's instance of " + vnf_class;
}

} // namespace glocal::actors
