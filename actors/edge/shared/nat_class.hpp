// A carrier-grade NAT as an edge's actors know it.
#pragma once

#include "actors/model/model.hpp"

namespace glocal::actors {

struct nat_class {
  std::string name;
  model::tenant_id tenant = 0;
  model::nat_pool pool;

  bool operator==(const nat_class&) const = default;
};

/// Nothing for another class.
[[nodiscard]] inline std::optional<nat_class> as_nat(const model::vnf_class& of) {
  if (!of.nat)
    return std::nullopt;
  return nat_class{of.name, of.tenants.empty() ? 0 : of.tenants.front(), *of.nat};
}

[[nodiscard]] inline std::vector<nat_class> nats_among(const std::map<std::string, model::vnf_class>& classes) {
  std::vector<nat_class> out;
  for (const auto& [name, each] : classes)
    if (auto nat = as_nat(each))
      out.push_back(std::move(*nat));
  return out;
}

} // namespace glocal::actors
