#include "actors/mano/instance_table.hpp"

#include <catch2/catch.hpp>

namespace glocal::mano {

TEST_CASE("the pause after a failed step doubles up to 5 s, and begins anew after a success") {
  instance_table table{[] { return time_point{}; }, [](const std::string&) {}};
  const auto& known = table.add({"fw-1", "firewall", "dc1", {}});
  const auto pause_after_failure = [&] {
    table.settle("fw-1", "no answer");
    return (known.next_try - time_point{}) / std::chrono::milliseconds{1};
  };
  for (const auto expected_ms : {250, 500, 1000, 2000, 4000, 5000, 5000})
    CHECK(pause_after_failure() == expected_ms);
  table.settle("fw-1", "");
  CHECK(known.problem.empty());
  CHECK(pause_after_failure() == 250);
}

TEST_CASE("a row that puts an instance elsewhere without a move leaves a copy to end; an older row changes nothing") {
  instance_table table{[] { return time_point{}; }, [](const std::string&) {}};
  model::vnf_instance row{"fw-1", "firewall", "dc1", {}};
  REQUIRE(table.follow("fw-1", row, 5).value().empty());
  table.confirm("fw-1");
  row.node = "dc2";
  CHECK_FALSE(table.follow("fw-1", row, 5));
  CHECK(table.find("fw-1")->is_confirmed);
  SECTION("a restore") {
    const auto strays = table.follow("fw-1", row, 6).value();
    REQUIRE(strays.size() == 1);
    CHECK(strays.front().node == "dc1");
  }
  SECTION("a move") {
    row.former_nodes = {"dc1"};
    CHECK(table.follow("fw-1", row, 6).value().empty());
  }
  CHECK_FALSE(table.find("fw-1")->is_confirmed);
}

} // namespace glocal::mano
