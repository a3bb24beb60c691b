#include "actors/state/resolver_sessions.hpp"

#include "actors/state/row_samples_test.hpp"

#include <catch2/catch.hpp>

#include <ranges>

namespace glocal::actors::testing {
namespace {

using row_texts = std::map<std::string, std::string>;

/// What an edge makes of its items.
struct subscribed_edge {
  std::string name;
  std::map<std::uint64_t, topic> wanted{};
  row_texts held{};

  void take(resolver_sessions& sessions) {
    for (const auto& item : sessions.take(name, SIZE_MAX))
      if (item.what == resolver_item::kind::put)
        held[item.row->key] = item.row->value;
      else if (item.what == resolver_item::kind::erase)
        held.erase(item.row->key);
      else if (auto& its = wanted.at(item.subscription); its.what == topic::kind::hosts)
        its.eids = item.cover;
  }

  [[nodiscard]] row_texts due(const row_index& rows) const {
    row_texts out;
    for (const auto& each : wanted | std::views::values)
      for (const auto& row : rows.rows_of(each)) {
        out[row->key] = row->value;
        if (const auto value = decode_row(*row); const auto* path = std::get_if<model::service_path>(value.get()))
          for (const auto& named : path->instances)
            if (const auto instance = rows.find(store::table::instances, named))
              out[instance->key] = instance->value;
      }
    return out;
  }
};

} // namespace

TEST_CASE("an edge holds just the rows of its subscriptions, and the instances of its paths, whatever changes") {
  const auto seed = seed_of_run();
  CAPTURE(seed);
  std::mt19937 random{seed};
  const auto any = [&](const std::string& kind) { return kind + std::to_string(1 + random() % 4); };
  const auto any_path = [&] { return static_cast<model::path_id>(2 + 2 * (random() % 6)); };
  const auto any_hosts = [&] { return any_host_prefix(random, ip_family::v4); };
  row_index rows;
  resolver_sessions sessions{rows};
  std::array edges{subscribed_edge{"e1"}, subscribed_edge{"e2"}};
  for (const auto& edge : edges)
    REQUIRE(sessions.apply(edge.name, {}));

  for (std::uint64_t step = 1; step <= 3000; ++step) {
    CAPTURE(step);
    auto& edge = edges.at(random() % 2);
    if (random() % 3 != 0) {
      const auto row = std::array{host_row(any_hosts(), any("e")), instance_row(any("fw-"), any("e")),
                                  path_row(any_path(), any("s"), {any("fw-"), any("fw-")})}
                           .at(random() % 3);
      if (const auto change = random() % 3 == 0 ? rows.erase(row.table, row.key) : put(rows, row))
        (void)sessions.follow(*change);
    } else if (edge.wanted.size() > random() % 12) {
      const auto gone = std::next(edge.wanted.begin(), static_cast<std::ptrdiff_t>(random() % edge.wanted.size()));
      REQUIRE(sessions.apply(edge.name, {.unsubscribe = {gone->first}}));
      edge.wanted.erase(gone);
    } else {
      edge.wanted[step] =
          std::array{topic::hosts(0, any_hosts()), topic::hosts(0, any_hosts()), topic::mappings_of(any("e")),
                     topic::path(any_path()),      topic::paths_of(any("s")),    topic::paths_across(any("fw-")),
                     topic::instance(any("fw-")),  topic::instances_at(any("e"))}
              .at(random() % 8);
      REQUIRE(sessions.apply(edge.name, {.subscribe = {{step, edge.wanted[step]}}}));
    }
    for (auto& each : edges) {
      each.take(sessions);
      REQUIRE(each.held == each.due(rows));
    }
  }
  for (const auto& edge : edges)
    sessions.end(edge.name);
  CHECK(sessions.topics() == 0);
}

TEST_CASE("a change is news only to the edges that have subscribed to it") {
  row_index rows;
  resolver_sessions sessions{rows};
  const auto one = parse_prefix("10.1.0.7/32").value(), other = parse_prefix("10.1.0.8/32").value();
  (void)put(rows, host_row(one, "e3"));
  (void)put(rows, host_row(other, "e3"));
  REQUIRE(sessions.apply("e1", {.subscribe = {{1, topic::hosts(0, one)}}}));
  REQUIRE(sessions.apply("e2", {.subscribe = {{1, topic::hosts(0, other)}}}));
  CHECK(sessions.follow(put(rows, host_row(one, "e4")).value()) == std::set<std::string>{"e1"});
  CHECK_FALSE(sessions.apply("e1", {.subscribe = {{1, topic::edges()}}})); // the number is in use
}

} // namespace glocal::actors::testing
