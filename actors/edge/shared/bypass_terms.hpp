#pragma once
// What the catalogue says about bypass, as far as an edge that forwards has to know it.

#include "actors/model/model.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>

namespace glocal::actors {

struct bypass_terms {
  /// Of the classes that grant it, what their instances are made of now.
  std::map<std::string, std::uint64_t> recipes{};
  /// The services that allow it.
  std::set<std::string> services{};

  /// Whether the service's connections may skip the instance, if that grants it.
  [[nodiscard]] bool allow(const std::string& service, const model::vnf_instance& instance) const {
    const auto recipe = recipes.find(instance.vnf_class);
    return recipe != recipes.end() && recipe->second == instance.recipe && services.contains(service);
  }
  bool operator==(const bypass_terms&) const = default;
};

} // namespace glocal::actors
