#include "actors/edge/steering/instance_mover.hpp"

#include "actors/edge/shared/messages.hpp"
#include "actors/edge/shared/watched_link.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "actors/model/move_request.hpp"
#include "base/log.hpp"
#include "runtime/actor/atoms.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace glocal::actors {

using store::watch_event;

namespace {

/// Flows looked at each time.
constexpr std::size_t page = 128;
/// A page that is not filled has asked each slot: an idle store would get a request a second for each, from each edge.
constexpr unsigned rests_after_all = 9;

} // namespace

instance_mover::instance_mover(caf::actor_config& config, instance_mover_settings settings, caf::actor store_client,
                               caf::actor cache)
    : runtime::observed_actor{config, "instance mover", edge_names::instance_mover(settings.node)},
      settings_{std::move(settings)}, store_{*this, std::move(store_client)}, state_{*this, std::move(cache)} {}

caf::behavior instance_mover::make_behavior() {
  state_.subscribe(topic::held(store::table::instances), [this](const state_event& event) { follow_instance(event); });
  return caf::message_handler{[this](runtime::tick_atom) { look(); }}
      .or_else(store_.handler())
      .or_else(state_.handler());
}

void instance_mover::follow_instance(const state_event& event) {
  auto row = event.copy<model::vnf_instance>();
  if (!row) {
    if (event.what == watch_event::kind::erase)
      instances_.erase(event.entry.key);
    return;
  }
  auto& known = instances_[event.entry.key];
  if (known.row.node != row->node)
    known.place = {};
  known.row = std::move(*row);
  known.version = event.entry.version;
  if (model::is_movable_by(known.row, settings_.node) && !std::exchange(watches_flows_, true))
    watch_flows();
}

void instance_mover::watch_flows() {
  state_.subscribe(topic::held(store::table::paths), [this](const state_event& event) {
    const auto id = model::keys::parse_path(event.entry.key);
    if (auto path = event.copy<model::service_path>(); path && id)
      paths_.insert_or_assign(*id, std::move(*path));
    else if (event.what == watch_event::kind::erase && id)
      paths_.erase(*id);
  });
  state_.subscribe(topic::prefix(store::table::links, ""), [this](const state_event& event) {
    if (event.entry.key.starts_with(model::keys::all_shared_links)) // a copy
      return;
    if (const auto* link = event.now<model::link_state>())
      delays_.set(delays_.number(link->from), delays_.number(link->to), static_cast<float>(link->delay_us));
    else if (const auto gone = erased_link(event))
      delays_.set(delays_.find(gone->from), delays_.find(gone->to), -1);
  });
  state_.subscribe(topic::held(store::table::mappings), [this](const state_event& event) {
    if (const auto* mapping = event.now<model::eid_mapping>(); mapping != nullptr && !mapping->node.empty())
      homes_.insert_or_assign(event.entry.key, mapping->node);
    else if (event.what == watch_event::kind::erase)
      homes_.erase(event.entry.key);
  });
  delayed_send(this, settings_.pace.period, runtime::tick_atom_v);
}

void instance_mover::look() {
  delayed_send(this, settings_.pace.period, runtime::tick_atom_v);
  const auto here = delays_.number(settings_.node);
  // One of a class at a time: it may have to be drained, and the others would all want to go with it.
  std::set<std::string> moving;
  for (const auto& [name, known] : instances_)
    if (!known.row.next_node.empty() || !known.row.former_nodes.empty())
      moving.insert(known.row.vnf_class);
  bool is_needed = false;
  for (auto& [name, known] : instances_) {
    if (!model::is_movable_by(known.row, settings_.node))
      continue;
    is_needed = true;
    if (moving.contains(known.row.vnf_class))
      continue;
    if (const auto to = known.place.wanted(here, delays_, clock().now(), settings_.pace);
        to && knows_all_of(known.row.vnf_class) && !would_gather_class(known.row, delays_.name(*to))) {
      moving.insert(known.row.vnf_class);
      ask(name, known, *to);
    }
  }
  if (rests_ > 0)
    --rests_;
  else if (is_needed)
    read_flows();
}

bool instance_mover::knows_all_of(const std::string& vnf_class) {
  if (state_.mode().is_whole)
    return true;
  const auto [read, is_new] = read_classes_.try_emplace(vnf_class, false);
  if (is_new)
    state_.hold(topic::instances_of(vnf_class), [&has_all = read->second](const state_event&) { has_all = true; });
  return read->second;
}

/// Who has several instances wants one to be left when an edge fails.
bool instance_mover::would_gather_class(const model::vnf_instance& row, std::string_view to) const {
  std::set<std::string_view> others;
  for (const auto& [name, known] : instances_)
    if (known.row.vnf_class == row.vnf_class && known.row.name != row.name && known.row.takes_flows())
      others.insert(known.row.node);
  return others == std::set{to};
}

void instance_mover::read_flows() {
  store_.scan(store::table::flows, "", page, continuation_, [this](expected<store::scan_page, store::store_error> got) {
    if (got && continuation_.empty() && got->continuation.empty())
      rests_ = rests_after_all;
    continuation_ = got ? std::move(got->continuation) : std::string{};
    for (const auto& entry : got ? got->entries : std::vector<store::entry>{})
      if (const auto flow = model::decode<model::flow_record>(entry.value))
        see(*flow);
  });
}

void instance_mover::see(const model::flow_record& flow) {
  const auto path = paths_.find(flow.path);
  if (path == paths_.end())
    return;
  ++flows_seen_;
  std::vector<std::string> edges{flow.initiator}; // where it is, hop by hop
  std::vector<std::string> crossed{""};
  for (const auto& name : path->second.instances)
    if (const auto at = instances_.find(name); at != instances_.end()) {
      edges.push_back(at->second.row.node);
      crossed.push_back(name);
    }
  edges.push_back(edge_of(flow.tenant, flow.forward.destination));
  for (std::size_t i = 1; i < crossed.size(); ++i)
    if (model::is_movable_by(instances_.at(crossed[i]).row, settings_.node) && !edges[i + 1].empty())
      instances_.at(crossed[i]).place.saw(delays_.number(edges[i - 1]), delays_.number(edges[i + 1]));
}

std::string instance_mover::edge_of(model::tenant_id tenant, const ip_address& address) const {
  for (int length = static_cast<int>(address.bits()); length >= 0; --length) {
    const auto key = model::keys::mapping(tenant, ip_prefix::make(address, static_cast<std::uint8_t>(length)));
    // Of several edges, the first stands for all.
    if (const auto home = homes_.lower_bound(key);
        home != homes_.end() && (home->first == key || home->first.starts_with(key + "/")))
      return home->second;
  }
  return {};
}

void instance_mover::ask(const std::string& name, known_instance& about, policy::edge_id to) {
  const model::move_request wish{settings_.node, name, about.version, std::string{delays_.name(to)}};
  spdlog::info("requesting that instance {} move to {}, closer to its flows", name, wish.to);
  ++asked_;
  store_.put(store::table::catalogue, wish.key(), wish.value(), 0,
             [this, name](const expected<store::op_result, store::store_error>& done) {
               if (!done)
                 note_error("cannot write the move request for instance " + name +
                            " to the store: " + std::string{store::name(done.error())});
             });
}

runtime::state_entries instance_mover::state_summary() const {
  return {
      {"instances_here", std::count_if(instances_.begin(), instances_.end(),
                                       [this](const auto& each) { return each.second.row.node == settings_.node; })},
      {"flows_seen", flows_seen_},
      {"moves_asked_for", asked_}};
}

} // namespace glocal::actors
