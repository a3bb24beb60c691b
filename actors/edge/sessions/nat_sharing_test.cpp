#include "actors/edge/sessions/nat_sharing.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace {

using namespace glocal;
using namespace glocal::actors;
using model::nat_member;
using model::nat_owners;

constexpr std::size_t test_groups = 8;

nat_outlook outlook_of(const std::string& name, std::uint64_t serial) {
  return {{name, "edge", serial, serial}, std::vector<std::set<std::string>>(test_groups)};
}

bool anybody(const nat_member&, bool) {
  return true;
}

/// A member that acts on the row as it has last read it.
struct sharer {
  nat_outlook seen;
  nat_owners row{};
  unsigned version = 0;

  [[nodiscard]] bool allocates(std::uint16_t group) const {
    return group < row.groups.size() && row.groups[group] == seen.self.instance && !seen.released.contains(group) &&
           std::ranges::contains(row.members, seen.self.serial, &nat_member::serial);
  }
};

struct shared_row {
  nat_owners row;
  unsigned version = 0;

  /// A compare-and-set, which answers with the winner.
  void step(sharer& who) {
    if (const auto gift = who.seen.released.empty() ? next_gift(who.row, who.seen, anybody) : std::nullopt)
      who.seen.released.emplace(gift->group, gift->heir);
    if (const auto next = next_owners(who.row, who.seen); who.version == version && next != row) {
      row = next;
      ++version;
    }
    who.row = row;
    who.version = version;
    std::erase_if(who.seen.released,
                  [&](const auto& each) { return row.groups[each.first] != who.seen.self.instance; });
  }
};

} // namespace

TEST_CASE("whoever comes, goes and dies, no group has two allocators, and in the end all have a fair share") {
  const auto seed = GENERATE(range(1U, 41U));
  CAPTURE(seed);
  std::mt19937 random{seed};
  shared_row store;
  std::map<std::string, sharer> running;
  std::set<std::uint64_t> dead;
  std::uint64_t serial = 0;
  for (int step = 0; step < 1000; ++step) {
    const auto name = "nat-" + std::to_string(random() % 4);
    const bool is_calm = step >= 600;
    if (!running.contains(name))
      running.emplace(name, outlook_of(name, ++serial));
    auto& who = running.at(name);
    if (random() % 20 == 0 && !is_calm) {
      dead.insert(who.seen.self.serial);
      running.erase(name);
      continue;
    }
    if (is_calm || random() % 20 == 0)
      who.seen.self.wants = is_calm ? nat_member::demand::fair_share : static_cast<nat_member::demand>(random() % 3);
    if (random() % 3 == 0)
      who.seen.dead = dead;
    store.step(who);
    for (std::uint16_t group = 0; group < test_groups; ++group)
      REQUIRE(std::ranges::count_if(running, [&](const auto& each) { return each.second.allocates(group); }) <= 1);
  }
  for (const auto& [name, who] : running)
    CHECK(std::ranges::count(store.row.groups, name) == 2);
}

TEST_CASE("a dead member's group goes where its paths have gone") {
  auto first = outlook_of("nat-1", 1), second = outlook_of("nat-2", 2), third = outlook_of("nat-3", 3);
  auto row = next_owners(next_owners(next_owners({}, first), second), third);
  REQUIRE(std::ranges::count(row.groups, "nat-1") == test_groups);
  second.dead = third.dead = {1};
  second.crossed = third.crossed = std::vector(test_groups, std::set<std::string>{"nat-1", "nat-3"});
  row = next_owners(row, second);
  CHECK(std::ranges::count(row.groups, "") == test_groups);
  CHECK(std::ranges::count(next_owners(row, third).groups, "nat-3") == test_groups);
}

TEST_CASE("a function keeps its groups through a reload of its edge, and another of its name waits for its death") {
  const auto row = next_owners({}, outlook_of("nat-1", 1));
  auto reloaded = outlook_of("nat-1", 2), remade = outlook_of("nat-1", 3);
  reloaded.self.function = 1;
  CHECK(next_owners(row, reloaded) == nat_owners{{reloaded.self}, row.groups});
  CHECK(next_owners(row, remade) == row);
  remade.dead = {1};
  CHECK(next_owners(row, remade) == nat_owners{{remade.self}, row.groups});
}
