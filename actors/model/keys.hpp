#pragma once
// How the nouns of the system are keyed in the tables of the global state.
// Text keys, except `flows`, whose keys are packed because there are millions.

#include "actors/model/model.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace glocal::model::keys {

/// Names of descriptors in table `catalogue`. Its rows, and who writes which: catalogue_keys.hpp.
[[nodiscard]] inline std::string service(std::string_view name) {
  return "service/" + std::string{name};
}
inline constexpr std::string_view all_services = "service/";
[[nodiscard]] inline std::string vnf_class(std::string_view name) {
  return "class/" + std::string{name};
}
inline constexpr std::string_view all_vnf_classes = "class/";

/// Table `instances`: instance → class and location. The class → instances direction is the class's digest.
[[nodiscard]] inline std::string instance(std::string_view name) {
  return std::string{name};
}

/// Table `flows`: tenant (4 bytes, big-endian) then the canonical tuple: family, protocol, and per end 16 address
/// bytes and the port (big-endian). 42 bytes; both directions of a connection have one key. Table `translations`
/// has the same keys, of translated tuples.
[[nodiscard]] std::string flow(tenant_id tenant, const five_tuple& tuple);

/// The tenant and the canonical tuple in such a key; none when it is not one.
[[nodiscard]] std::optional<std::pair<tenant_id, five_tuple>> parse_flow(std::string_view key);

/// Table `paths`: six lower-case hexadecimal digits.
[[nodiscard]] std::string path(path_id id);
/// The id in a key of table `paths`; none when it is not one.
[[nodiscard]] std::optional<path_id> parse_path(std::string_view key);

/// Table `status`.
[[nodiscard]] inline std::string status(std::string_view vnf_class, std::string_view instance) {
  return std::string{vnf_class} + "/" + std::string{instance};
}

/// Table `digests`. Hands above the first have keys that a watch on the class does not see, as an edge wants one hand.
[[nodiscard]] inline std::string digest(std::string_view vnf_class, std::uint32_t hand = 0) {
  return (hand == 0 ? std::string{} : std::to_string(hand) + "/") + std::string{vnf_class};
}
/// Of a class that is dealt into hands, the least loaded instances at one edge.
[[nodiscard]] inline std::string digest_at(std::string_view vnf_class, std::string_view edge) {
  return "@" + std::string{edge} + "/" + std::string{vnf_class};
}

/// Table `links`: who measured, and to where.
[[nodiscard]] inline std::string link(std::string_view from, std::string_view to) {
  return std::string{from} + "/" + std::string{to};
}

/// Table `links`: what an edge with instances measures is there once more, under one prefix for all such edges. A
/// policy needs these rows and its own edge's, and not what a thousand others measure.
inline constexpr std::string_view all_shared_links = "@";
[[nodiscard]] inline std::string shared_link(std::string_view from, std::string_view to) {
  return std::string{all_shared_links} + link(from, to);
}

/// Table `mappings`: the tenant and the EID prefix as text.
[[nodiscard]] inline std::string mapping(tenant_id tenant, const ip_prefix& eid) {
  return std::to_string(tenant) + "/" + to_string(eid);
}

/// Table `mappings`: one of the edges of a prefix that several may have. Each writes only its own.
[[nodiscard]] inline std::string locator(tenant_id tenant, const ip_prefix& eid, std::string_view edge) {
  return mapping(tenant, eid) + "/@" + std::string{edge};
}

/// Whether it is one of the keys that this mapping may stand under.
[[nodiscard]] bool is_key_of(std::string_view key, const eid_mapping& row);

/// Table `placement`: that an edge is to be drained. The value is empty.
inline constexpr std::string_view all_drain_orders = "drain/", all_drain_reports = "drained/";
[[nodiscard]] inline std::string drain_order(std::string_view edge) {
  return std::string{all_drain_orders} + std::string{edge};
}
/// Table `placement`: what the edge has made of it, as drain_report_value().
[[nodiscard]] inline std::string drain_report(std::string_view edge) {
  return std::string{all_drain_reports} + std::string{edge};
}
/// @param order the version of the order's row. @param is_quiet the edge forwards nothing any more.
[[nodiscard]] inline std::string drain_report_value(std::uint64_t order, bool is_quiet) {
  return std::to_string(order) + (is_quiet ? " drained" : " draining");
}

/// Table `sets`: the bytes that an edge has left for sets. The other rows are in actors/sets/set_head.hpp.
[[nodiscard]] inline std::string set_room(std::string_view edge) {
  return "room/" + std::string{edge};
}

/// Table `mappings`: one of several registrations of an EID that are merged.
[[nodiscard]] std::string merged_mapping(tenant_id tenant, const ip_prefix& eid, std::string_view registrant);

/// Table `subscriptions`: as its mapping's, and who subscribed.
[[nodiscard]] std::string subscription(tenant_id tenant, const ip_prefix& eid, std::string_view xtr);
/// Table `subscriptions`: that a node with the role lisp is there, as long as its lease lives.
inline constexpr std::string_view all_lisp_servers = "server/";
[[nodiscard]] inline std::string lisp_server(std::string_view node) {
  return std::string{all_lisp_servers} + std::string{node};
}

} // namespace glocal::model::keys
