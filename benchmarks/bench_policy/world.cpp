#include "benchmarks/bench_policy/world.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace glocal::bench {

world::world(const parameters& p) : class_size_{p.instances / p.classes} {
  policy::random_source random{p.seed};
  std::vector<std::pair<double, double>> places;
  for (std::uint32_t e = 0; e < p.edges; ++e) {
    edge_names_.push_back("e" + std::to_string(e));
    (void)delays_.number(edge_names_.back());
    places.emplace_back(p.side_km * random.unit(), p.side_km * random.unit());
  }
  for (std::uint32_t a = 0; a < p.edges; ++a)
    for (std::uint32_t b = 0; b < p.edges; ++b) {
      const auto km = std::hypot(places[a].first - places[b].first, places[a].second - places[b].second);
      delays_.set(a, b, static_cast<float>(p.least_us + km * p.us_per_km));
    }
  publish_links();
  double capacity_of_class = 0;
  for (instance_id i = 0; i < class_size_ * p.classes; ++i) {
    names_.push_back("i" + std::to_string(i));
    edges_.push_back(random.below(p.edges));
    capacity_.push_back(p.capacity_flows * (i % 2 + 1));
    load.push_back(0);
    if (i < class_size_)
      capacity_of_class += capacity_.back();
  }
  flows_per_s_ = capacity_of_class * p.utilisation / p.flow_s;
}

/// As if every edge had instances. Places are by lot, so the first edges are as good beacons as any.
void world::publish_links() {
  for (const auto& name : edge_names_)
    (void)published_delays_.number(name);
  std::vector<policy::edge_id> others(edge_names_.size());
  const auto beacons = static_cast<std::ptrdiff_t>(std::min(policy::beacons, others.size()));
  for (policy::edge_id from = 0; from < others.size(); ++from) {
    std::iota(others.begin(), others.end(), 0);
    std::sort(others.begin() + beacons, others.end(), [&](auto a, auto b) {
      return std::pair{a == from, delay_us(from, a)} < std::pair{b == from, delay_us(from, b)};
    });
    for (std::size_t i = 0; i < std::min(others.size(), policy::beacons + policy::nearest_links); ++i)
      published_delays_.set(from, others[i], delay_us(from, others[i]));
  }
}

double exponential(double mean, policy::random_source& random) {
  return -mean * std::log1p(-static_cast<double>(random.unit()));
}

} // namespace glocal::bench
