#include "actors/edge/steering/needed_edges.hpp"

#include <catch2/catch.hpp>

namespace glocal::actors {
namespace {

/// Two of each edge; the borders have IPv6 only at border2.
needed_edges provider_as_seen_by(const std::string& node, bool has_borders = true) {
  needed_edges out{node};
  const auto attach = [&](const std::string& edge, const std::string& prefix) {
    out.follow_mapping(prefix + edge, model::eid_mapping{0, parse_prefix(prefix).value(), edge, {}});
  };
  for (const auto* edge : {"sub1", "sub2"})
    for (const auto* prefix : {"10.1.0.0/24", "2001:db8::/48"})
      attach(edge, prefix);
  attach("dc1", "10.2.0.0/24");
  if (has_borders) {
    attach("border1", "0.0.0.0/0");
    attach("border2", "0.0.0.0/0");
    attach("border2", "::/0");
  }
  for (const std::string edge : {"dc1", "dc2"}) {
    model::vnf_instance firewall;
    firewall.vnf_class = "firewall";
    firewall.node = edge;
    out.follow_instance("fw-" + edge, firewall);
  }
  return out;
}

} // namespace

TEST_CASE("an edge misses a group only when all its edges are silent, by IP version") {
  auto seen = provider_as_seen_by("sub1");
  const needing_attachment homes{"homes", 0, false, {"sub2"}};
  CHECK(seen.missing(homes, ip_family::v4, {"sub2", "dc1", "border2"}) == missing_reach{});
  CHECK(seen.missing(homes, ip_family::v6, {"border2"}) == missing_reach{1, false});
  CHECK(seen.missing(homes, ip_family::v4, {"dc1", "dc2"}) == missing_reach{1, false});
  CHECK(seen.missing({"other", 7}, ip_family::v4, {"border1", "border2"}) == missing_reach{});
  seen.follow_instance("fw-dc2", std::nullopt);
  CHECK(seen.missing(homes, ip_family::v4, {"dc1"}) == missing_reach{1, false});
}

TEST_CASE("an edge that reaches only its twin is isolated") {
  const needing_attachment homes{"homes", 0, false, {"sub2"}}, transit{"transit", 0, true, {"border2"}};
  CHECK(provider_as_seen_by("sub1").missing(homes, ip_family::v4, {"dc1", "dc2", "border1", "border2"}).is_isolated);
  CHECK(provider_as_seen_by("border1").missing(transit, ip_family::v4, {"dc1", "dc2", "sub1", "sub2"}).is_isolated);
  CHECK(provider_as_seen_by("sub1", false).missing(homes, ip_family::v4, {"dc1", "dc2"}).is_isolated);
  CHECK(provider_as_seen_by("sub1", false).missing(homes, ip_family::v6, {"sub2"}) == missing_reach{});
}

} // namespace glocal::actors
