#pragma once
// What an actor can subscribe to of the global state. A value.

#include "actors/model/keys.hpp"
#include "store/api/types.hpp"

#include <string>
#include <tuple>
#include <utility>

namespace glocal::actors {

/// Host mappings are pulled by zones: prefixes of this length. Shorter mappings are few, and come with their tenant.
[[nodiscard]] constexpr std::uint8_t zone_length(ip_family family) noexcept {
  return family == ip_family::v4 ? 16 : 32;
}

struct topic {
  /// The numbers up to `last_resolved` are part of the wire format.
  enum class kind : std::uint8_t {
    edges,
    tenant,
    hosts,
    mappings_of,
    path,
    paths_of_service,
    paths_across,
    instance,
    instances_at,
    instances_of_class,
    held,
    key,
    prefix,
    catalogue
  };
  static constexpr kind last_resolved = kind::instances_of_class;

  kind what = kind::edges;
  store::table of = store::table::mappings;
  std::string name{};
  model::tenant_id tenant = 0;
  ip_prefix eids{};

  bool operator==(const topic&) const = default;
  /// The prefixes inside one follow it directly.
  auto operator<=>(const topic& other) const noexcept {
    return std::tie(what, of, tenant, eids.address.family, eids, name) <=>
           std::tie(other.what, other.of, other.tenant, other.eids.address.family, other.eids, other.name);
  }

  /// A resolver serves it, where an edge does not hold the whole table.
  [[nodiscard]] bool is_resolved() const noexcept { return what <= last_resolved; }

  /// REQUIRES: it is one that is resolved.
  [[nodiscard]] static store::table table_of(kind what) noexcept {
    return what < kind::path       ? store::table::mappings
           : what < kind::instance ? store::table::paths
                                   : store::table::instances;
  }
  [[nodiscard]] static topic named(kind what, std::string name) { return {what, table_of(what), std::move(name)}; }

  /// The list of edges, as known_edge.
  [[nodiscard]] static topic edges() { return {}; }
  /// Its mappings but those of hosts, and its tenant_facts.
  [[nodiscard]] static topic of_tenant(model::tenant_id id) { return {kind::tenant, store::table::mappings, {}, id}; }
  /// The host mappings inside and around a prefix. A single address is widened to the largest prefix of its zone that
  /// hides no more-specific one (RFC 9301 section 8.4), and `live` says which that is.
  [[nodiscard]] static topic hosts(model::tenant_id id, const ip_prefix& eids) {
    return {kind::hosts, store::table::mappings, {}, id, eids};
  }
  [[nodiscard]] static topic mappings_of(std::string edge) { return named(kind::mappings_of, std::move(edge)); }
  /// Those that an edge has found in other mapping systems.
  [[nodiscard]] static topic mappings_found(store::lease_id under) { return mappings_of("#" + std::to_string(under)); }
  // With paths, the edge also holds the instances that they name.
  [[nodiscard]] static topic path(model::path_id id) { return named(kind::path, model::keys::path(id)); }
  [[nodiscard]] static topic paths_of(std::string service) { return named(kind::paths_of_service, std::move(service)); }
  [[nodiscard]] static topic paths_across(std::string instance) {
    return named(kind::paths_across, std::move(instance));
  }
  [[nodiscard]] static topic instance(std::string name) { return named(kind::instance, std::move(name)); }
  [[nodiscard]] static topic instances_at(std::string edge) { return named(kind::instances_at, std::move(edge)); }
  [[nodiscard]] static topic instances_of(std::string vnf_class) {
    return named(kind::instances_of_class, std::move(vnf_class));
  }
  /// All rows of `mappings`, `paths` or `instances` that the edge holds for anybody. It pulls none, and one that the
  /// edge drops comes as an erase.
  [[nodiscard]] static topic held(store::table in) { return {kind::held, in}; }
  // Of the other tables.
  [[nodiscard]] static topic key(store::table in, std::string key) { return {kind::key, in, std::move(key)}; }
  [[nodiscard]] static topic prefix(store::table in, std::string begin) { return {kind::prefix, in, std::move(begin)}; }
};

} // namespace glocal::actors
