#include "actors/edge/link_prober.hpp"

#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "base/log.hpp"
#include "runtime/atoms.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace glocal::actors {

using store::watch_event;

namespace {

/// Weight of the latest measurement (RFC 6298 section 2).
constexpr double newest = 0.125;

/// What a policy would notice.
bool differs(const model::link_state& now, const model::link_state& published) {
  constexpr double least_us = 100, least_share = 0.2, least_loss = 0.01;
  const auto change = std::abs(now.delay_us - published.delay_us);
  return (change > least_us && change > least_share * published.delay_us) ||
         std::abs(now.loss - published.loss) > least_loss;
}

} // namespace

link_prober::link_prober(caf::actor_config& config, link_prober_settings settings, const dataplane::counters& counters,
                         caf::actor store_client, std::shared_ptr<runtime::directory> directory)
    : runtime::observed_actor{config, "link prober", edge_names::link_prober(settings.node)}, settings_{std::move(
                                                                                                  settings)},
      counters_{counters}, directory_{std::move(directory)}, store_{*this, std::move(store_client)} {}

caf::behavior link_prober::make_behavior() {
  auto slot = dataplane::max_checks;
  for (const auto& [port, gateway] : settings_.gateways)
    give_slot(gateways_.emplace_back(way{.to = gateway, .through = port}), --slot);
  watch_global_state();
  measured_ = clock().now();
  look();
  return caf::message_handler{
      [this](runtime::tick_atom) { look(); },
      [this](const agent_started&) { tell_detours(); },
      // The lease took what was published with it.
      [this](const lease_regained&) {
        for (auto& [node, link] : links_)
          link.published.reset();
      },
  }
      .or_else(store_.handler());
}

void link_prober::watch_global_state() {
  (void)store_.watch(store::table::instances, "", [this](const watch_event& event) {
    const auto instance =
        event.what == watch_event::kind::put ? model::decode<model::vnf_instance>(event.entry.value) : std::nullopt;
    if (instance)
      follow("instance/" + event.entry.key, instance->node, instance->rloc);
    else if (event.what == watch_event::kind::erase)
      follow("instance/" + event.entry.key, {}, {});
  });
  (void)store_.watch(store::table::mappings, "", [this](const watch_event& event) {
    const auto mapping =
        event.what == watch_event::kind::put ? model::decode<model::eid_mapping>(event.entry.value) : std::nullopt;
    if (mapping)
      follow("mapping/" + event.entry.key, mapping->node, mapping->rloc);
    else if (event.what == watch_event::kind::erase)
      follow("mapping/" + event.entry.key, {}, {});
  });
}

void link_prober::follow(const std::string& key, const std::string& node, const ip_address& rloc) {
  const bool is_edge = !node.empty() && node != settings_.node && !rloc.is_unspecified();
  const auto known = edge_of_row_.find(key);
  if (!is_edge && known == edge_of_row_.end())
    return;
  const auto former = known != edge_of_row_.end() ? known->second : node;
  const auto before = std::pair{rloc_of(former), rloc_of(node)};
  if (known != edge_of_row_.end()) {
    edge_of_row_.erase(known);
    if (auto& rows = places_.at(former); rows.erase(key) > 0 && rows.empty())
      places_.erase(former);
  }
  if (is_edge) {
    edge_of_row_.emplace(key, node);
    places_[node].emplace(key, rloc);
  }
  // Each host that roams has a row: hardly any of them is news of an edge.
  if (before != std::pair{rloc_of(former), rloc_of(node)})
    refresh_links();
}

std::optional<ip_address> link_prober::rloc_of(const std::string& node) const {
  const auto rows = places_.find(node);
  return rows == places_.end() ? std::nullopt : std::optional{rows->second.rbegin()->second};
}

void link_prober::refresh_links() {
  std::map<std::string, ip_address> wanted;
  for (const auto& [node, rows] : places_)
    wanted.emplace(node, rows.rbegin()->second);
  bool had_detour = false;
  std::erase_if(links_, [&](const auto& entry) {
    const auto still = wanted.find(entry.first);
    const bool is_over = still == wanted.end() || still->second != entry.second.rloc;
    if (is_over && entry.second.published)
      store_.execute({store::erase_op{store::table::links, model::keys::link(settings_.node, entry.first), {}}},
                     [](const auto&) {});
    had_detour |= is_over && entry.second.used != 0;
    return is_over;
  });
  if (had_detour)
    tell_detours(); // or the edge is still sent to that way when it comes back
  std::set<std::uint16_t> taken;
  for (const auto& [node, link] : links_)
    for (const auto& way : link.ways)
      taken.insert(way.slot);
  auto slot = static_cast<std::uint16_t>(first_link_slot);
  for (const auto& [node, rloc] : wanted) {
    if (links_.contains(node))
      continue;
    link made{rloc, ways_to(node, rloc)};
    for (auto& way : made.ways) {
      while (taken.contains(slot))
        ++slot;
      if (slot >= dataplane::max_checks - gateways_.size())
        return note_error("more than " + std::to_string(max_links - gateways_.size()) +
                          " ways to edges: the others are not measured");
      give_slot(way, slot);
      taken.insert(slot);
    }
    links_.emplace(node, std::move(made));
  }
}

std::vector<link_prober::way> link_prober::ways_to(const std::string& node, const ip_address& rloc) const {
  std::vector<way> out;
  std::vector<ip_address> rlocs{rloc};
  if (const auto others = settings_.further_rlocs.find(node); others != settings_.further_rlocs.end())
    rlocs.insert(rlocs.end(), others->second.begin(), others->second.end());
  for (const auto through : settings_.underlays)
    for (const auto& to : rlocs)
      out.push_back({.to = to, .through = through});
  return out;
}

void link_prober::give_slot(way& to, std::size_t slot) const {
  const auto& seen = counters_.checks[slot];
  to.slot = static_cast<std::uint16_t>(slot);
  to.sent = to.before = seen.sent.value();
  to.next = static_cast<std::uint32_t>(to.before) + 1;
  to.answers = seen.answers.value();
}

void link_prober::ping(std::vector<way>& ways) {
  const auto agent = directory_->find(edge_names::switch_agent(settings_.node));
  for (auto& way : ways) {
    dataplane::send_check order;
    order.slot = way.slot;
    order.rloc = way.to;
    order.through = way.through;
    order.sequence = way.next++;
    if (agent)
      send(agent, order);
  }
}

std::uint64_t link_prober::missed(const way& way) const {
  const auto& seen = counters_.checks[way.slot];
  const auto sent = seen.sent.value();
  return sent - std::min(sent, std::max(seen.answered.value(), way.before));
}

/// With one ping to spare: as the link went, a near edge may just have answered and a far one not.
bool link_prober::is_cut_off() const {
  const auto are_fading = [this](const std::vector<way>& ways) {
    return std::ranges::all_of(ways, [this](const way& way) { return missed(way) + 1 >= settings_.failures; });
  };
  if (!std::ranges::all_of(links_, [&](const auto& each) { return are_fading(each.second.ways); }))
    return false;
  // A router need not answer pings at all.
  const auto has_answered = [this](const way& way) { return counters_.checks[way.slot].answers.value() > 0; };
  return links_.size() > 1 ||
         (links_.size() == 1 && std::ranges::any_of(gateways_, has_answered) && are_fading(gateways_));
}

bool link_prober::choose(const std::string& node, link& to) {
  const auto now = clock().now();
  for (auto& way : to.ways)
    if (missed(way) >= settings_.failures)
      way.silent_at = now;
  const auto answers = [&](const way& way) { return way.silent_at != now; };
  const auto is_settled = [&](const way& way) { return !way.silent_at || now - *way.silent_at >= settings_.settle; };
  auto best = std::find_if(to.ways.begin(), to.ways.end(), is_settled);
  if (best == to.ways.end()) {
    if (answers(to.ways[to.used]))
      return true;
    best = std::find_if(to.ways.begin(), to.ways.end(), answers);
  }
  if (best == to.ways.end())
    return false;
  const auto chosen = static_cast<std::size_t>(best - to.ways.begin());
  if (chosen == to.used || (chosen > to.used && answers(to.ways[to.used])))
    return true;
  spdlog::info("edge {} is sent to at {} now", node, to_string(best->to));
  to.used = chosen;
  tell_detours();
  return true;
}

void link_prober::tell_detours() {
  use_detours news;
  for (const auto& [node, link] : links_)
    if (const auto& way = link.ways[link.used]; link.used != 0)
      news.ways.push_back({link.rloc, way.to, way.through});
  if (const auto agent = directory_->find(edge_names::switch_agent(settings_.node)))
    send(agent, news);
}

void link_prober::look() {
  delayed_send(this, settings_.period, runtime::tick_atom_v);
  if (is_cut_off())
    believed_from_ = looks_ + looks_to_know();
  std::set<std::string> silent;
  for (auto& [node, to] : links_) {
    if (!choose(node, to))
      silent.insert(node);
    ping(to.ways);
  }
  if (links_.size() == 1)
    ping(gateways_);
  if (looks_ < believed_from_) // good news is true at any time
    std::erase_if(silent, [this](const auto& node) { return !silent_.contains(node); });
  if (silent != silent_) {
    note_silent(std::move(silent));
    tell_silent();
  }
  looks_ += links_.empty() ? 0 : 1;
  if (looks_ == looks_to_know()) // the switch may have a former prober's
    tell_detours();
  if (clock().now() - measured_ < settings_.publish_period)
    return;
  measured_ = clock().now();
  if (looks_ >= looks_to_know() || links_.empty()) // for actors that are new, or heard last from a former prober
    tell_silent();
  for (auto& [node, to] : links_)
    for (auto& way : to.ways)
      measure(node, way);
  publish();
}

void link_prober::note_silent(std::set<std::string> silent) {
  for (const auto& node : silent)
    if (!silent_.contains(node))
      spdlog::warn("edge {} does not answer", node);
  for (const auto& node : silent_)
    if (!silent.contains(node))
      spdlog::info("edge {} answers again", node);
  silent_ = std::move(silent);
}

void link_prober::tell_silent() {
  const auto modules = edge_names::service_module(settings_.node, "");
  for (const auto& [name, actor] : directory_->entries())
    if (name.starts_with(modules) || name == edge_names::path_keeper(settings_.node))
      send(actor, edges_unreachable{silent_});
}

void link_prober::measure(const std::string& node, way& to) {
  const auto& seen = counters_.checks[to.slot];
  const auto sent = seen.sent.value(), answers = seen.answers.value();
  const auto asked = static_cast<double>(sent - std::exchange(to.sent, sent));
  const auto answered = static_cast<double>(answers - std::exchange(to.answers, answers));
  if (asked == 0)
    return;
  const auto loss = std::clamp(1 - answered / asked, 0.0, 1.0);
  const auto delay_us = static_cast<double>(seen.round_trip_ns.value()) / 2000; // there, and back
  if (!to.measured) {
    // The first pings wait for the neighbour to be found, and the latest is under way.
    if (answered > 0)
      to.measured = model::link_state{settings_.node, node, delay_us, 0};
    return;
  }
  to.measured->loss += (loss - to.measured->loss) * newest;
  if (answered > 0)
    to.measured->delay_us += (delay_us - to.measured->delay_us) * newest;
}

void link_prober::publish() {
  for (auto& [node, to] : links_) {
    const auto& measured = to.ways[to.used].measured;
    if (!measured || (to.published && !differs(*measured, *to.published)))
      continue;
    to.published = measured;
    store_.put(store::table::links, model::keys::link(settings_.node, node), model::encode(*measured), settings_.lease,
               [this, node = node](const expected<store::op_result, store::store_error>& done) {
                 if (const auto known = links_.find(node); known != links_.end() && !(done && done->ok()))
                   known->second.published.reset(); // the next period tries again
               });
  }
}

runtime::state_entries link_prober::state_summary() const {
  runtime::state_entries out{{"links", std::to_string(links_.size())}};
  for (const auto& [node, to] : links_) {
    const auto& way = to.ways[to.used];
    out.emplace_back(node, silent_.contains(node) ? "does not answer"
                           : way.measured
                               ? to_string(way.to) + ", " + std::to_string(std::lround(way.measured->delay_us)) +
                                     " us, " + std::to_string(std::lround(way.measured->loss * 100)) + " % lost"
                               : "not measured yet");
  }
  return out;
}

} // namespace glocal::actors
