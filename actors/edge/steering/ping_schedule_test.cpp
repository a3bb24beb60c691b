#include "actors/edge/steering/ping_schedule.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <vector>

using namespace glocal::actors;

namespace {

constexpr std::uint32_t failures = 3;

/// Links by rank, which have all answered their first ping.
struct answering_links {
  explicit answering_links(std::size_t count) : links(count) {
    for (auto& link : links) {
      link.rank = all.size();
      all.push_back(&link);
    }
    period();
  }

  /// @return how many are pinged in it. The last link's state is the caller's, if `but_last`.
  std::size_t period(bool but_last = false) {
    for (auto& link : links)
      if (!but_last || &link != &links.back())
        link.look(0, link.is_due());
    choose_pings(all, failures);
    return static_cast<std::size_t>(std::ranges::count_if(links, &link_pace::is_due));
  }

  std::vector<link_pace> links;
  std::vector<link_pace*> all;
};

} // namespace

TEST_CASE("few links are all pinged in every period") {
  answering_links few{few_links};
  for (int i = 0; i < 5; ++i)
    CHECK(few.period() == few_links);
}

TEST_CASE("of many links the most important are pinged in every period, and each other once in a round") {
  answering_links many{100};
  std::vector<std::size_t> pings(100);
  for (std::size_t i = 0; i < 100 - witnesses; ++i) {
    many.period();
    for (const auto& link : many.links)
      pings[link.rank] += link.is_due() ? 1 : 0;
  }
  for (std::size_t rank = 0; rank < pings.size(); ++rank)
    CHECK(pings[rank] == (rank < witnesses ? 100 - witnesses : 1));
}

TEST_CASE("a link that has missed a ping is pinged until there is a verdict, but not for being far away") {
  const auto [missed, is_heard, is_pinged] = GENERATE(table<std::uint32_t, bool, bool>(
      {{1, false, true}, {failures - 1, false, true}, {failures, false, false}, {1, true, false}, {0, true, false}}));
  answering_links many{100};
  many.period();
  many.links.back().look(missed, is_heard);
  many.period(true);
  CHECK(many.links.back().is_due() == is_pinged);
}
