#include "actors/policy/chain_planner.hpp"

#include <catch2/catch.hpp>

#include <map>
#include <set>

using namespace glocal::policy;

namespace {

const std::vector<std::string> classes{"a", "b", "c", "d", "e"};

struct choices {
  std::set<std::vector<std::string>> chains;
  std::map<std::string, int> flows;

  /// 64,000 flows, over the instances from `first` to `last` of each class.
  void make(chain_planner& planner, int first, int last) {
    for (const auto& name : classes) {
      std::vector<candidate> candidates;
      for (int i = 0; i <= std::abs(last - first); ++i)
        candidates.push_back({name + std::to_string(first < last ? first + i : first - i), "dc", 0, 2000});
      planner.update(name, candidates);
    }
    flow_request flow;
    flow.spares_paths = true;
    for (int i = 0; i < 64'000; ++i)
      for (const auto& instance : *chains.insert(planner.instances(planner.choose(flow).value())).first)
        ++flows[instance];
  }
};

} // namespace

TEST_CASE("edges that spare paths share some thousand chains, and load all instances alike") {
  choices made;
  chain_planner one{{}, classes, "e1", 1}, other{{}, classes, "e2", 2};
  made.make(one, 0, 63);
  made.make(other, 63, 0);
  CHECK(made.chains.size() <= repertoire::size);
  CHECK(made.flows.size() == 5 * 64);
  for (const auto& [instance, flows] : made.flows)
    CHECK(flows == Approx(2000).epsilon(0.01));

  made.flows.clear();
  made.make(one, 1, 64); // of each class one goes and one comes
  CHECK(made.chains.size() < repertoire::size * 6 / 5);
  CHECK_FALSE(made.flows.contains("a0"));
  CHECK(made.flows["a64"] >= 1000);
}
