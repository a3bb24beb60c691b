// Runs in the namespaces that conntrack_translations_test.cpp enters for the whole program.
#include "node/drivers/instance_conntrack.hpp"
#include "node/drivers/named_namespace.hpp"
#include "node/process.hpp"

#include <catch2/catch.hpp>

#include <future>
#include <ranges>
#include <thread>

namespace glocal::node {
namespace {

/// An instance of a carrier-grade NAT without arms, which has its pool.
struct bare_cgnat {
  static constexpr const char* name = "cgnat";
  using clock = std::chrono::steady_clock;

  bare_cgnat() {
    REQUIRE(create_namespace(name));
    REQUIRE(load_nat_rules(name, pool));
    start();
  }
  bare_cgnat(const bare_cgnat&) = delete;
  bare_cgnat& operator=(const bare_cgnat&) = delete;
  ~bare_cgnat() {
    conntrack->close();
    (void)delete_namespace(name);
  }

  void start() {
    conntrack = instance_conntrack::open(name, {}, lost, {.sessions = true, .translations = true, .nat = true}).value();
    std::promise<std::string> refusal;
    table().set_pool(pool, [&](std::string said) { refusal.set_value(std::move(said)); });
    REQUIRE(refusal.get_future().get().empty());
  }
  [[nodiscard]] actors::nat_table& table() const { return *conntrack->nat(); }
  /// Returns when all calls before it are done too.
  void allocate(std::set<std::uint16_t> groups, clock::duration lease = std::chrono::hours{1}) const {
    std::promise<void> done;
    table().renew(1, clock::now() + lease);
    table().allocate(std::move(groups), 1, [&] { done.set_value(); });
    done.get_future().get();
  }
  static std::vector<set_element> listed(std::string_view set) {
    return set_elements::open(name, nat_table_name).value().list(set).value_or(std::vector<set_element>{});
  }
  static bool comes_true(const std::function<bool()>& condition) {
    for (const auto end = clock::now() + std::chrono::seconds{30}; !condition() && clock::now() < end;)
      std::this_thread::sleep_for(std::chrono::milliseconds{5});
    return condition();
  }

  const model::nat_pool pool{{parse_prefix("10.1.0.0/24").value()}, {parse_prefix("198.51.100.0/28").value()}, 4032};
  const model::nat_mapping forward{{parse_ip("10.1.0.0").value(), 22, ip_protocol::tcp},
                                   {parse_ip("198.51.100.0").value(), 1024, ip_protocol::tcp}};
  std::atomic<std::uint64_t> lost = 0;
  std::shared_ptr<instance_conntrack> conntrack;
};

} // namespace

TEST_CASE_METHOD(bare_cgnat, "a renewal and a stop wait for no job of the NAT's thread, and a further group does") {
  allocate({0, 1}, {});
  REQUIRE(table().groups_served() == 0);
  std::promise<void> end_of_job;
  conntrack->edit({}, [ended = end_of_job.get_future().share()](const auto&) { ended.wait(); });
  table().renew(1, clock::now() + std::chrono::hours{1});
  CHECK(comes_true([&] { return table().groups_served() == 2; }));
  table().allocate({1, 2, 3}, 1, {});
  CHECK(comes_true([&] { return table().groups_served() == 1; }));
  CHECK(listed(nat_sets::owned) == std::vector{owned_element(1)});
  end_of_job.set_value();
  CHECK(comes_true([&] { return table().groups_served() == 3; }));
}

TEST_CASE_METHOD(bare_cgnat, "a lease under a new serial does not renew the groups of the former one") {
  allocate({0, 1});
  REQUIRE(table().groups_served() == 2);
  table().renew(2, clock::now() + std::chrono::hours{1});
  CHECK(comes_true([&] { return table().groups_served() == 0; }));
  CHECK(listed(nat_sets::owned).empty());
}

TEST_CASE_METHOD(bare_cgnat, "the kernel has all adopted mappings before their group's ports are given out") {
  std::vector<model::nat_mapping> stored;
  for (std::uint16_t port = 1024; port < 11'024; ++port) {
    const model::nat_socket outer{forward.outer.address, port, ip_protocol::udp};
    stored.push_back({{pool.subscriber_at(outer.address, port).value(), port, ip_protocol::udp}, outer});
  }
  table().adopt(0, stored);
  allocate({0});
  for (const auto set : {nat_sets::kept.used, nat_sets::kept.inward, nat_sets::kept.outward})
    CHECK((listed(set) | std::ranges::to<std::set>()).size() == stored.size());
}

TEST_CASE_METHOD(bare_cgnat, "a forward that was removed while no edge ran is gone when the next one has the pool") {
  table().set_forwards({.open = {forward}});
  allocate({0});
  conntrack->close();
  REQUIRE(listed(nat_sets::kept.inward).size() == 1);
  start();
  CHECK(listed(nat_sets::kept.inward).empty());
}

TEST_CASE_METHOD(bare_cgnat, "a NAT whose table was deleted makes it anew, with its forwards") {
  table().set_forwards({.open = {forward}});
  allocate({0});
  REQUIRE(run_checked({.argv = {"nsenter", "--net=" + namespace_path(name), "nft", "flush", "ruleset"}}));
  allocate({0});
  CHECK(comes_true([&] { return table().groups_served() == 1 && !listed(nat_sets::owned).empty(); }));
  CHECK(listed(nat_sets::kept.inward) ==
        std::vector{mapping_element(nat_sets::kept.inward, forward.outer, forward.inner)});
}

} // namespace glocal::node
