// Hosts that roam to an edge, and the mappings that it publishes.

#include "actors/edge/edge_world_test.hpp"

#include "actors/model/delegation.hpp"

using namespace glocal;
using namespace glocal::actors;
using namespace glocal::actors::testing;

TEST_CASE("a visitor is local from when the store says so until it says otherwise") {
  world w;
  const auto host = parse_prefix("10.2.0.7/32").value();
  const auto route = [&] {
    const auto* found = w.fast_path.all<dataplane::set_mappings>().back().table->lookup(0, host.address);
    return found != nullptr ? *found : dataplane::eid_route{};
  };
  w.tell(dataplane::host_appeared{1, 0, host.address});
  CHECK(route().port == 1);
  w.tell(dataplane::host_appeared{2, 0, host.address});
  CHECK(route().port == 2);
  w.put(store::table::mappings, model::keys::mapping(0, host),
        model::encode(model::eid_mapping{0, host, "dc", rloc_of_dc}));
  CHECK(route() == dataplane::eid_route{0, host, dataplane::no_port, rloc_of_dc});
}

TEST_CASE("a switch that was too far behind for more commands still hears where EIDs are, and whom to trust") {
  world w;
  const auto eid = parse_prefix("10.2.0.0/24").value();
  const auto rloc = parse_ip("172.16.9.2").value();
  w.fast_path.is_busy = true;
  program_flows many;
  many.refusals.resize(max_waiting_commands);
  caf::anon_send(w.e1.directory->find(edge_names::switch_agent("e1")), std::move(many));
  w.put(store::table::mappings, model::keys::mapping(0, eid), model::encode(model::eid_mapping{0, eid, "far", rloc}));
  w.fast_path.is_busy = false;
  w.pass(10ms);
  CHECK(w.fast_path.all<dataplane::set_mappings>().back().table->lookup(0, eid.address) != nullptr);
  CHECK(w.fast_path.all<dataplane::set_known_rlocs>().back().table->lookup(0, rloc) != nullptr);
}

TEST_CASE("more mappings than a batch holds are published again after their lease ran out") {
  world w;
  const auto eid = [](std::size_t number) {
    return ip_prefix::make(ip_address::v4(0xc612'0000 + static_cast<std::uint32_t>(number)), 32);
  };
  const auto version = [&](std::size_t number) {
    const auto found = w.execute(store::get_op{store::table::mappings, model::keys::mapping(0, eid(number))}).found;
    return found ? found->version : 0;
  };
  constexpr auto count = store::limits::batch_operations + 1;
  model::lisp_registration registration;
  registration.site = model::found_elsewhere;
  for (std::size_t i = 0; i < count; ++i) {
    const model::eid_mapping found{0, eid(i), "", rloc_of_dc, registration};
    caf::anon_send(w.e1.directory->find(edge_names::controller("e1")), mapping_news{found, true});
  }
  w.pass(1s);
  std::map<std::size_t, store::revision> before;
  for (std::size_t i = 0; i < count; i += 64)
    before[i] = version(i);
  w.simulation.network().partition({{"e1"}, {"s1"}});
  w.pass(30s);
  w.simulation.network().heal();
  w.pass(10s);
  CHECK(std::ranges::all_of(before, [&](const auto& row) { return version(row.first) > row.second; }));
}
