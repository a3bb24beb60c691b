// A large network under traffic, moves and failures. scripts/sim-edges --scale runs it in several sizes.
#include "actors/edge/shared/messages.hpp"
#include "actors/store/shared/names.hpp"
#include "base/log.hpp"
#include "tests/edges/large_network.hpp"

#include <catch2/catch.hpp>

#include <cstdlib>
#include <iostream>

namespace glocal::edges {
namespace {

using namespace std::chrono_literals;

std::size_t number_from(const char* variable, std::size_t otherwise) {
  const auto* text = std::getenv(variable);
  return text != nullptr ? std::stoul(text) : otherwise;
}

std::size_t cache_figure(large_network& network, std::size_t edge, const std::string& name) {
  return std::stoul(
      network.cluster().state_of(large_network::edge_name(edge), std::string{actors::store_cache_name}).at(name));
}

std::ptrdiff_t modules_at(large_network& network, std::size_t edge) {
  const auto name = large_network::edge_name(edge);
  return std::ranges::count_if(
      network.cluster().machines.at(name).transport.directory->entries(),
      [&](const auto& actor) { return actor.first.starts_with(actors::edge_names::service_module(name, "")); });
}

} // namespace

TEST_CASE("edges that pull their state keep each connection on its chain, and drop what they no longer need") {
  const auto seed = number_from("GLOCAL_SEED", 1);
  spdlog::set_level(spdlog::level::off);
  CAPTURE(seed);
  large_network network{{.edges = 20, .real_edges = 10, .cache = "{entries: 2000}"}, seed};
  network.live(5s);
  network.suffer_failures();
  CHECK_THAT(network.findings(), Catch::Equals(std::vector<std::string>{}));
  const auto held = cache_figure(network, 0, "entries");
  CHECK(held < 2 * large_network::hosts_per_edge);
  CHECK(modules_at(network, 0) >= 1);

  network.rest(150s);
  CHECK(modules_at(network, 0) == 0);
  // Its own hosts stay, and what concerns its instances.
  CHECK(cache_figure(network, 0, "entries") < held);
  CHECK(network.cluster().state_of("e0", actors::edge_names::switch_agent("e0")).at("mappings_pulled") == "0");
}

TEST_CASE("scale", "[.]") {
  const auto edges = number_from("GLOCAL_EDGES", 10), real = std::min(edges, number_from("GLOCAL_REAL_EDGES", 100));
  constexpr auto measured = 10s;
  spdlog::set_level(spdlog::level::off);
  large_network network{{edges, real}, number_from("GLOCAL_SEED", 1)};
  network.live(10s);
  (void)network.take_messages();
  network.live(measured);
  auto counted = network.take_messages();
  const auto entries = cache_figure(network, 0, "entries");
  network.suffer_failures();
  REQUIRE_THAT(network.findings(), Catch::Equals(std::vector<std::string>{}));

  const auto mean = [](std::size_t count, auto name_of, auto figure) {
    double sum = 0;
    for (std::size_t i = 0; i < count; ++i)
      sum += static_cast<double>(figure(name_of(i)));
    return sum / static_cast<double>(count);
  };
  const auto figures = [&](std::size_t count, auto name_of) {
    const auto seconds = static_cast<double>(measured.count());
    return fmt::format(R"({{"messages": {:.1f}, "message_bytes": {:.0f}, "memory": {:.0f}}})",
                       mean(count, name_of, [&](const auto& node) { return counted[node].messages; }) / seconds,
                       mean(count, name_of, [&](const auto& node) { return counted[node].bytes; }) / seconds,
                       mean(count, name_of, [&](const auto& node) { return network.end_and_weigh(node); }));
  };
  const auto of_edge = figures(real, large_network::edge_name);
  std::cout << fmt::format(R"({{"edges": {}, "real_edges": {}, "mappings": {}, "cache_entries": {}, "edge": {}, )"
                           R"("store": {}}})",
                           edges, real, edges * large_network::hosts_per_edge, entries, of_edge,
                           figures(large_network::stores, large_network::store_name))
            << '\n';
}

} // namespace glocal::edges
