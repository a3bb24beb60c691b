#pragma once
// What the actors of one edge share, and what outlives a restart of any or all of them, as the switch and the VNF
// instances do.
//
// Invariants: no pointer is null, and a copy refers to the same objects. There is no default constructor, and each
// actor's settings are made from it, so no actor gets objects of its own by accident.
// Threading: as each of the objects says; only the VNF host uses `hosted`.

#include "actors/edge/shared/edge_offers.hpp"
#include "actors/edge/shared/edge_sets.hpp"
#include "actors/edge/shared/flow_memory.hpp"
#include "actors/edge/shared/left_rows.hpp"
#include "actors/edge/shared/path_accounts.hpp"
#include "actors/edge/shared/path_tags.hpp"
#include "actors/edge/shared/talkers.hpp"
#include "actors/edge/shared/trace_book.hpp"
#include "actors/model/model.hpp"
#include "dataplane/southbound/port_config.hpp"

#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <utility>

namespace glocal::actors {

/// An instance that is here or about to be, and its arms in the switch.
struct hosted_instance {
  model::vnf_instance instance;
  /// Of the class that it was made from.
  std::uint64_t recipe = 0;
  model::health_check health;
  bool rewrites = false;
  dataplane::port_config in, out;
  bool running = false, is_on_trial = false;
};
/// By name.
using hosted_instances = std::map<std::string, hosted_instance>;

struct edge_shared_state {
  /// @param reserved_flows how many flows the controller takes memory for in advance.
  /// @param tags_directory where VLAN tags are kept for the edge's next process; empty: nowhere.
  explicit edge_shared_state(std::size_t reserved_flows, std::filesystem::path tags_directory = {})
      : tags{std::make_shared<path_tags>(std::move(tags_directory))},
        reserve{std::make_shared<flow_reserve>(reserved_flows)} {}

  std::shared_ptr<trace_book> traces = std::make_shared<trace_book>();
  /// Tells which counters are a path's. A restarted agent goes on counting where the last one stopped.
  std::shared_ptr<path_accounts> accounts = std::make_shared<path_accounts>();
  std::shared_ptr<actors::talkers> talkers = std::make_shared<actors::talkers>();
  std::shared_ptr<hosted_instances> hosted = std::make_shared<hosted_instances>();
  std::shared_ptr<actors::left_rows> left_rows = std::make_shared<actors::left_rows>();
  std::shared_ptr<edge_offers> offers = std::make_shared<edge_offers>();
  /// The sets that this edge has read, and the labels of its subscribers.
  std::shared_ptr<edge_sets> sets = std::make_shared<edge_sets>();
  /// Tells which paths have a VLAN just now.
  std::shared_ptr<path_tags> tags;
  /// Filled by the controller, between its other work.
  std::shared_ptr<flow_reserve> reserve;
};

} // namespace glocal::actors
