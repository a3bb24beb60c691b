#pragma once
// The "static" driver: a VNF that is already attached to two interfaces of this node, such as an appliance. The driver
// creates and removes nothing. It remembers the interfaces, to report whether they have carrier, and keeps their
// traffic from the machine's kernel.
//
// Threading: as vnf_backend.

#include "node/drivers/host_filter.hpp"
#include "node/drivers/vnf_backend.hpp"

#include <functional>
#include <map>
#include <memory>
#include <mutex>

namespace glocal::node {

class static_driver final : public vnf_backend {
public:
  explicit static_driver(std::shared_ptr<host_filter> filter) : filter_{std::move(filter)} {}

  /// Fails unless both interfaces of `spec.ports` exist and have carrier, and the filter takes them.
  [[nodiscard]] expected<started_instance, driver_error> start(const instance_spec& spec) override;
  [[nodiscard]] bool adopt(const instance_spec& spec) override { return start(spec).has_value(); }
  [[nodiscard]] started_instance arms_of(const instance_spec& spec) const override;
  [[nodiscard]] expected<void, driver_error> stop(std::string_view name) override;
  [[nodiscard]] expected<void, driver_error> stop_all(const std::set<std::string>& spared) override;
  [[nodiscard]] bool alive(std::string_view name) const override;

private:
  const std::shared_ptr<host_filter> filter_;
  mutable std::mutex mutex_;
  /// Nothing for those on a switch.
  std::map<std::string, std::optional<model::static_ports>, std::less<>> ports_;
};

} // namespace glocal::node
