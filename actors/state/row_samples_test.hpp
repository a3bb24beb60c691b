#pragma once
// Rows for tests of this folder.

#include "actors/model/codec.hpp"
#include "actors/state/row_index.hpp"

#include <cstdlib>
#include <random>

namespace glocal::actors::testing {

inline std::uint32_t seed_of_run() {
  const auto* given = std::getenv("GLOCAL_SEED");
  return given != nullptr ? static_cast<std::uint32_t>(std::stoul(given)) : std::random_device{}();
}

/// Of tenant 0. @param edge "e1" has the RLOC 192.0.2.1.
inline store::entry prefix_row(const ip_prefix& eid, const std::string& edge, std::string attachment = {}) {
  const model::eid_mapping mapping{
      0, eid, edge, parse_ip("192.0.2." + edge.substr(1)).value(), std::nullopt, std::move(attachment)};
  return {store::table::mappings, model::keys::mapping(0, eid), model::encode(mapping)};
}
inline store::entry host_row(const ip_prefix& eid, const std::string& edge) {
  return prefix_row(eid, edge, "hosts");
}
inline store::entry instance_row(const std::string& name, const std::string& edge) {
  return {store::table::instances, name,
          model::encode(model::vnf_instance{name, "fw", edge, parse_ip("192.0.2." + edge.substr(1)).value()})};
}
inline store::entry path_row(model::path_id id, std::string service, std::vector<std::string> instances) {
  return {store::table::paths, model::keys::path(id),
          model::encode(model::service_path{id, std::move(service), std::move(instances)})};
}

inline std::optional<row_change> put(row_index& rows, const store::entry& row) {
  return rows.put(std::make_shared<const store::entry>(row), decode_row(row));
}

/// Near each other, so that they nest.
inline ip_prefix any_host_prefix(std::mt19937& random, ip_family family) {
  auto address = parse_ip(family == ip_family::v4 ? "10.1.0.0" : "2001:db8::").value();
  const auto last = address.bits() / 8U - 1;
  address.octets[last - 1] = static_cast<std::uint8_t>(random() % 3);
  address.octets[last] = static_cast<std::uint8_t>(random() % 64);
  return ip_prefix::make(address, static_cast<std::uint8_t>(address.bits() - (random() % 2 == 0 ? 0 : random() % 10)));
}

} // namespace glocal::actors::testing
