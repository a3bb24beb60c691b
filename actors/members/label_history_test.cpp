#include "actors/members/label_history.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace glocal::members {

TEST_CASE("labels are told as they were at any time") {
  const auto seed = Catch::rngSeed();
  INFO("seed " << seed);
  std::mt19937 dice{seed};
  const auto any_address = [&] { return ip_address::v4(0x0a01'0000 + static_cast<std::uint32_t>(dice() % 8)); };
  const auto time_of = [](std::size_t step) { return label_history::time_point{std::chrono::seconds{step}}; };
  std::vector<member_list> states{{}};
  label_history history;
  while (states.size() < 200) {
    dataplane::rule_match member;
    member.source = ip_prefix::make(any_address(), static_cast<std::uint8_t>(30 + dice() % 3));
    const auto key = key_of(member);
    auto next = states.back();
    history.note(key, next.find(key).value_or(record{}).label, time_of(states.size()));
    const auto label = std::string(dice() % 4, 'a');
    dice() % 4 == 0 ? next.erase(key) : next.put({key, label});
    states.push_back(std::move(next));
  }
  for (std::size_t step = 0; step < states.size(); ++step) {
    const auto host = any_address();
    const ip_prefix address{host, host.bits()};
    REQUIRE(history.label_at(states.back(), address, time_of(step)).label ==
            states[step].labelled_around(address).value_or(record{}).label);
  }
}

} // namespace glocal::members
