#include "node/api/drain_guard.hpp"

#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "base/log.hpp"
#include "base/random.hpp"
#include "node/api/catalogue_store.hpp"
#include "node/api/version_check.hpp"
#include "node/http/http_api.hpp"
#include "node/roles/mano_node.hpp"

#include <spdlog/fmt/fmt.h>

#include <thread>

namespace glocal::node {
namespace {

constexpr std::chrono::seconds drain_call_time{5};

api_refusal store_is_away(store::store_error why) {
  return {503, "the store does not answer: " + std::string{store::name(why)}, "unavailable"};
}

/// Holds the row that lets one drain at a time be judged and written.
class drain_turn {
public:
  explicit drain_turn(const store_caller& store) : store_{store} {
    // Longer than a holder may judge and then write, so that one has died.
    constexpr auto abandoned_after = 2 * drain_call_time;
    constexpr std::chrono::milliseconds pause{20};
    const auto token = std::to_string(random_bits());
    std::optional<store::revision> seen;
    for (auto seen_at = clock::now();;) {
      const auto row = call(store::get_op{store::table::placement, key_}).found;
      const auto version = row ? row->version : 0;
      if (row && row->value == token) {
        version_ = version;
        return;
      }
      if (std::exchange(seen, version) != version)
        seen_at = clock::now();
      if (row && clock::now() - seen_at < abandoned_after) {
        std::this_thread::sleep_for(pause);
        continue;
      }
      taken_at_ = clock::now();
      (void)call(store::compare_and_set_op{store::table::placement, key_, token, version, 0});
    }
  }
  drain_turn(const drain_turn&) = delete;
  drain_turn& operator=(const drain_turn&) = delete;
  ~drain_turn() {
    try {
      (void)call(store::erase_op{store::table::placement, key_, version_});
    } catch (const api_refusal& failure) {
      spdlog::warn("the next drain will wait some seconds for its turn: {}", failure.what());
    }
  }

  void require_held() const {
    if (clock::now() - taken_at_ > drain_call_time)
      throw api_refusal{503, "the store is too slow to judge the drain; nothing was changed", "unavailable"};
  }

private:
  using clock = std::chrono::steady_clock;

  [[nodiscard]] store::op_result call(store::operation operation) const {
    auto done = store_.execute({std::move(operation)}, drain_call_time);
    if (!done)
      throw store_is_away(done.error());
    return std::move(done->front());
  }

  const store_caller& store_;
  /// No edge has such a name.
  const std::string key_ = model::keys::drain_order("@turn");
  store::revision version_ = 0;
  clock::time_point taken_at_;
};

/// The classes with a scale that have room at an edge that stays.
std::set<std::string> renewable_without(const node_config& leaving, const cluster_config& config,
                                        const drain_judge& judge, const drain_facts& facts) {
  std::vector<mano::host_node> others;
  for (const auto* edge : config.nodes_with(role::edge))
    if (edge->name != leaving.name && judge.obstacle_at(edge->name).empty())
      others.push_back(host_node_of(*edge));
  const mano::occupancy taken{facts.instances, facts.classes};
  std::set<std::string> out;
  for (const auto& each : facts.classes)
    if (each.scale && taken.place(each, others) != nullptr)
      out.insert(each.name);
  return out;
}

} // namespace

void drain_guard::admit_edge(const node_config& edge, const order& write) const {
  drain_facts facts;
  if (std::ranges::any_of(edge.attachments, [](const auto& each) { return each.bgp.has_value(); }))
    facts.learnt = learnt_locators();
  const auto losses_of = [&](const drain_judge& judge, const drain_facts& now) {
    return judge.losses_without(edge, renewable_without(edge, config_, judge, now));
  };
  admit(std::move(facts), losses_of, "To drain it all the same, add --force", write);
}

void drain_guard::admit_instance(const std::string& instance, std::string_view advice, const order& write) const {
  const auto losses_of = [&](const drain_judge& judge, const drain_facts& now) {
    const auto row = std::ranges::find(now.instances, instance, &model::vnf_instance::name);
    return row == now.instances.end() ? std::vector<std::string>{} : judge.losses_without(*row);
  };
  admit({}, losses_of, advice, write);
}

void drain_guard::admit(drain_facts facts, const verdict& losses_of, std::string_view advice,
                        const order& write) const {
  require_right_to_ask();
  facts.reports = reports_();
  std::optional<drain_turn> turn;
  if (write)
    turn.emplace(store_);
  for (const auto rows = store_.read_tables({store::table::placement}); const auto& row : rows.front())
    if (row.key.starts_with(model::keys::all_drain_orders))
      facts.drained_edges.insert(row.key.substr(model::keys::all_drain_orders.size()));
  auto now = read_catalogue(store_, actors::catalogue_extent::in_force);
  facts.services = std::move(now.services);
  facts.classes = std::move(now.classes);
  facts.instances = std::move(now.instances);
  if (const auto losses = losses_of(drain_judge{config_, facts}, facts); !losses.empty())
    throw api_refusal{
        409,
        fmt::format("{}{}", fmt::join(losses, "; "), write ? fmt::format(". Nothing was changed. {}", advice) : ""),
        "conflict"};
  if (!turn)
    return;
  turn->require_held();
  write();
}

/// A node of 0.3.0 tells its status only to a MANO node.
void drain_guard::require_right_to_ask() const {
  if (self_.has(role::mano))
    return;
  try {
    require_version(store_, config_, "a drain at a node without the role mano", {0, 4, 0});
  } catch (const api_refusal& refusal) {
    if (refusal.code != "old_version")
      throw;
    throw api_refusal{403, std::string{refusal.what()} + ", or ask a MANO node", "wrong_role"};
  }
}

std::vector<model::eid_mapping> drain_guard::learnt_locators() const {
  namespace messages = actors::store_messages;
  std::vector<model::eid_mapping> out;
  std::string continuation;
  do {
    auto page = store_.ask<messages::scanned>(
        messages::scan{store::table::mappings, {}, std::move(continuation), 0, drain_call_time}, drain_call_time);
    if (!page)
      throw store_is_away(page.error());
    for (const auto& entry : page->entries)
      if (auto row = model::decode<model::eid_mapping>(entry.value); row && row->locator && row->locator->is_learnt)
        out.push_back(std::move(*row));
    continuation = std::move(page->continuation);
  } while (!continuation.empty());
  return out;
}

} // namespace glocal::node
