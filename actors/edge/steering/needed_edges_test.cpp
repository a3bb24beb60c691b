#include "actors/edge/steering/needed_edges.hpp"

#include <catch2/catch.hpp>

namespace glocal::actors {
namespace {

/// Two of each edge; the borders have IPv6 only at border2.
needed_edges provider_as_seen_by(const std::string& node, bool has_borders = true) {
  needed_edges out{node};
  const known_edge::group inside_v4{0, ip_family::v4, false}, inside_v6{0, ip_family::v6, false},
      outside_v4{0, ip_family::v4, true}, outside_v6{0, ip_family::v6, true};
  std::vector<known_edge> edges{{.name = "sub1", .groups = {inside_v4, inside_v6}},
                                {.name = "sub2", .groups = {inside_v4, inside_v6}},
                                {.name = "dc1", .classes = {"firewall"}, .groups = {inside_v4}},
                                {.name = "dc2", .classes = {"firewall"}}};
  if (has_borders) {
    edges.push_back({.name = "border1", .groups = {outside_v4}});
    edges.push_back({.name = "border2", .groups = {outside_v4, outside_v6}});
  }
  for (const auto& edge : edges)
    out.follow(edge.name, &edge);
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
  seen.follow("dc2", nullptr);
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
