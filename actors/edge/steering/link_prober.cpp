#include "actors/edge/steering/link_prober.hpp"

#include "actors/edge/shared/session_messages.hpp"

#include "actors/edge/service/chain_chooser.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "actors/policy/delay_table.hpp"
#include "base/events.hpp"
#include "base/log.hpp"
#include "runtime/actor/atoms.hpp"

#include <algorithm>
#include <cmath>
#include <ranges>
#include <utility>

namespace glocal::actors {

namespace {

/// Weight of the latest measurement (RFC 6298 section 2).
constexpr double newest = 0.125;
/// That of a link that is seldom pinged is greater, up to this: one late answer is still no new delay.
constexpr double most_weight = 0.5;

/// Less is published as none, or a link would stay dearer for ever for one ping that it has lost.
constexpr double traces_of_loss = 0.001;
/// Thousands at once would be ahead of new flows in the switch's ring, and their answers would overrun its port.
constexpr std::size_t pings_at_once = 64;

/// What a policy would notice.
bool is_other_delay(double now_us, double published_us) {
  constexpr double least_us = 100, least_share = 0.2;
  const auto change = std::abs(now_us - published_us);
  return change > least_us && change > least_share * published_us;
}

bool differs(const model::link_state& now, const model::link_state& published) {
  constexpr double least_loss = 0.01;
  return is_other_delay(now.delay_us, published.delay_us) || std::abs(now.loss - published.loss) > least_loss ||
         (now.loss == 0 && published.loss != 0);
}

} // namespace

link_prober::link_prober(caf::actor_config& config, link_prober_settings settings, const dataplane::counters& counters,
                         caf::actor store_client, std::shared_ptr<runtime::directory> directory)
    : runtime::observed_actor{config, "link prober", edge_names::link_prober(settings.node)},
      settings_{std::move(settings)}, counters_{counters}, directory_{std::move(directory)},
      store_{*this, std::move(store_client)} {}

caf::behavior link_prober::make_behavior() {
  auto slot = dataplane::max_checks;
  for (const auto& [port, gateway] : settings_.gateways)
    give_slot(gateways_.emplace_back(way{.to = gateway, .through = port}), --slot);
  for (const auto& each : settings_.uplinks)
    for (const auto& router : each.routers)
      give_slot(routers_.emplace_back(way{.to = router, .through = each.port}), --slot);
  state_.subscribe(topic::edges(), [this](const state_event& event) { follow_edge(event); });
  if (const auto agent = directory_->find(edge_names::switch_agent(settings_.node)))
    send(agent, which_edges{});
  measured_ = clock().now();
  look();
  return caf::message_handler{
      [this](runtime::tick_atom) { look(); },
      [this](runtime::sweep_atom) { ping_some(); },
      [this](caf::update_atom) { refresh_links(); },
      [this](const agent_started&) {
        crossed_.clear();
        tell_detours();
      },
      [this](const edges_crossed& news) {
        crossed_ = news.rlocs;
        // A path must not leave its functions because their edge did not answer when it last had its turn.
        const auto silent_before = silent_.size();
        for (auto& [node, to] : links_)
          if (to.pace.is_silent && !to.pace.is_steady && crossed_.contains(to.rloc)) {
            for (auto& way : to.ways)
              way.before = way.counted;
            to.pace.missed = 0;
            to.pace.is_silent = false;
            silent_.erase(node);
          }
        if (silent_.size() < silent_before)
          tell_silent();
      },
      // The lease took what was published with it.
      [this](const lease_regained&) {
        for (auto& [node, link] : links_)
          link.published.reset();
      },
  }
      .or_else(store_.handler())
      .or_else(state_.handler());
}

void link_prober::follow_edge(const state_event& event) {
  const auto* edge = event.about<known_edge>();
  if (edge == nullptr)
    return;
  if (!settings_.uplinks.empty())
    needed_.follow(edge->name, event.now<known_edge>());
  // Behind what is in the mailbox already: a snapshot's many edges make one refresh.
  if (targets_.follow(edge->name, event.now<known_edge>()) && !std::exchange(are_links_stale_, true))
    send(this, caf::update_atom::value);
}

std::map<std::string, link_prober::link> link_prober::wanted_links() {
  std::map<std::string, link> out;
  const auto routers = gateways_.size() + routers_.size();
  auto ways = routers;
  for (const auto& each : targets_.wanted(settings_.underlays.size() > 1)) {
    link made{.rloc = each.rloc, .ways = ways_to(each), .when = each.when, .is_locator = each.is_locator};
    if ((ways += made.ways.size()) > max_links) {
      note_error("more than " + std::to_string(max_links - routers) +
                 " links to other edges (underlay port and RLOC): the rest are not probed");
      break;
    }
    made.pace.rank = out.size();
    out.emplace(each.node, std::move(made));
  }
  return out;
}

void link_prober::refresh_links() {
  are_links_stale_ = false;
  auto wanted = wanted_links();
  bool had_detour = false;
  std::set<std::size_t> taken;
  for (auto known = links_.begin(); known != links_.end();) {
    auto& [node, to] = *known;
    const auto still = wanted.find(node);
    const bool is_over = still == wanted.end() || still->second.rloc != to.rloc;
    if (is_over) {
      had_detour |= to.used != 0;
      known = links_.erase(known);
      continue;
    }
    to.when = still->second.when;
    to.is_locator = still->second.is_locator;
    to.pace.rank = still->second.pace.rank;
    to.is_near &= to.when == link_targets::published::if_near;
    if (!to.is_published() || has_instances_ != targets_.has_instances())
      to.published.reset();
    for (const auto& way : to.ways)
      taken.insert(way.slot);
    wanted.erase(still);
    ++known;
  }
  has_instances_ = targets_.has_instances();
  if (had_detour)
    tell_detours(); // or the edge is still sent to that way when it comes back
  auto slot = first_link_slot;
  for (auto& [node, to] : wanted)
    for (auto& way : to.ways) {
      while (taken.contains(slot))
        ++slot;
      give_slot(way, slot++);
    }
  links_.merge(wanted);
  paces_.clear();
  for (auto& [node, to] : links_)
    paces_.push_back(&to.pace);
}

std::vector<link_prober::way> link_prober::ways_to(const link_targets::target& edge) const {
  std::vector<way> out;
  std::vector<ip_address> rlocs{edge.rloc};
  rlocs.append_range(edge.further_rlocs);
  for (const auto through : settings_.underlays)
    for (const auto& to : rlocs)
      out.push_back({.to = to, .through = through});
  return out;
}

void link_prober::give_slot(way& to, std::size_t slot) const {
  const auto& seen = counters_.checks[slot];
  to.slot = static_cast<std::uint16_t>(slot);
  to.counted = to.sent = to.before = seen.sent.value();
  to.next = static_cast<std::uint32_t>(to.before) + 1;
  to.answers = seen.answers.value();
  to.heard = seen.answered.value();
}

/// Nothing says to which edges the switch delivers, so a detour has to be ready for each that has one. An edge with
/// uplinks gives them up when it can't reach the landmarks (needed_edges.hpp).
bool link_prober::is_needed(const link& to) const {
  return to.is_locator || to.ways.size() > 1 || crossed_.contains(to.rloc) ||
         (!settings_.uplinks.empty() && to.when == link_targets::published::always);
}

void link_prober::look_at_links() {
  for (auto& [node, to] : links_) {
    const bool is_heard = count_pings(to.ways);
    const auto missed_by = [this](const way& way) { return missed(way); };
    to.pace.look(std::ranges::min(to.ways | std::views::transform(missed_by)), is_heard);
    to.pace.is_needed = is_needed(to);
    to.pace.is_published = to.is_published();
  }
}

/// What they miss while this edge is cut off would count against them afterwards, until their next turn.
void link_prober::forgive_unsteady_links() {
  for (auto& [node, to] : links_) {
    if (to.pace.is_steady || to.pace.is_silent || to.pace.missed < settings_.failures)
      continue;
    for (auto& way : to.ways)
      way.before = way.counted;
    to.pace.missed = to.pace.streak = 0;
  }
}

void link_prober::begin_pings() {
  const bool is_behind = !unpinged_.empty(); // this actor has hardly run, and the next turn is due already
  for (const auto& node : std::exchange(unpinged_, {}))
    ping(node);
  choose_pings(paces_, settings_.failures);
  for (const bool is_first : {true, false})
    for (const auto& [node, to] : links_)
      if (to.pace.is_due() && (to.when != link_targets::published::never) == is_first)
        unpinged_.push_back(node);
  if (!is_behind)
    ping_some();
}

/// `max_links` of them take half a period.
void link_prober::ping_some() {
  for (std::size_t sent = 0; sent < pings_at_once && !unpinged_.empty(); unpinged_.pop_front())
    sent += ping(unpinged_.front());
  if (!unpinged_.empty())
    delayed_send(this, std::chrono::microseconds{settings_.period} / 2 / (max_links / pings_at_once),
                 runtime::sweep_atom_v);
}

std::size_t link_prober::ping(const std::string& node) {
  const auto known = links_.find(node);
  if (known == links_.end())
    return 0;
  ping(known->second.ways);
  return known->second.ways.size();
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

bool link_prober::count_pings(std::vector<way>& ways) const {
  bool is_heard = false;
  for (auto& way : ways) {
    const auto& seen = counters_.checks[way.slot];
    const auto answered = seen.answered.value();
    way.counted = std::min(seen.sent.value(), std::max(way.counted, answered) + 1);
    is_heard |= std::exchange(way.heard, answered) != answered;
  }
  return is_heard;
}

std::uint64_t link_prober::missed(const way& way) const {
  return way.counted - std::min(way.counted, std::max(counters_.checks[way.slot].answered.value(), way.before));
}

bool link_prober::have_missed(const std::vector<way>& ways, std::uint32_t pings) const {
  return std::ranges::all_of(ways, [&](const way& way) { return missed(way) >= pings; });
}

/// A router need not answer pings at all.
bool link_prober::has_answered(const way& way) const {
  return counters_.checks[way.slot].answers.value() > 0;
}

bool link_prober::is_cut_off(std::uint32_t pings) const {
  if (!nobody_answers(paces_, pings))
    return false;
  const bool routers_answer = std::ranges::any_of(gateways_, [this](const way& way) { return has_answered(way); });
  return links_.size() > 1 || (links_.size() == 1 && routers_answer && have_missed(gateways_, pings));
}

void link_prober::look_at_locators() {
  const auto failures = settings_.locator_failures;
  if (looks_ < failures) // a former prober may have known more
    return;
  const auto now = clock().now();
  std::set<std::string> silent, silent_locators;
  for (auto& [node, to] : links_) {
    if (have_missed(to.ways, to.is_locator ? failures : settings_.failures))
      to.lost_at = now;
    if (!to.lost_at || now - *to.lost_at >= settings_.locator_settle)
      continue;
    silent.insert(node);
    if (to.is_locator)
      silent_locators.insert(node);
  }
  settings_.offers->set_silent_edges(std::move(silent_locators));
  for (const auto& each : settings_.uplinks)
    for (const auto family : {ip_family::v4, ip_family::v6})
      settings_.offers->set_missing(each.attachment.name, family, needed_.missing(each.attachment, family, silent));
  settings_.offers->set(&edge_standing::is_cut_off, is_cut_off(failures));
}

void link_prober::look_at_uplinks() {
  count_pings(routers_);
  for (const auto& each : settings_.uplinks) {
    settings_.offers->set_usable(each.attachment.name, "no carrier", each.has_carrier());
    std::map<ip_family, bool> answers;
    for (auto& router : routers_) {
      if (router.through != each.port || !has_answered(router))
        continue;
      if (missed(router) >= settings_.locator_failures)
        router.silent_at = clock().now();
      answers[router.to.family] = !router.silent_at || clock().now() - *router.silent_at >= settings_.locator_settle;
    }
    settings_.offers->set_usable(each.attachment.name, "its router does not answer", answers);
  }
  ping(routers_);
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
  log_event(event_kind::failover, spdlog::level::info,
            fmt::format("traffic to edge {} now goes to RLOC {}", node, to_string(best->to)));
  to.used = chosen;
  are_detours_new_ = true;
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
  count_pings(gateways_);
  look_at_links();
  if (settings_.offers) {
    look_at_locators();
    look_at_uplinks();
  }
  // With one ping to spare: as the link went, a near edge may just have answered and a far one not.
  if (is_cut_off(settings_.failures - 1))
    believed_from_ = looks_ + looks_to_know();
  if (looks_ < believed_from_)
    forgive_unsteady_links();
  std::set<std::string> silent;
  for (auto& [node, to] : links_)
    if (!choose(node, to))
      silent.insert(node);
  if (std::exchange(are_detours_new_, false))
    tell_detours();
  if (looks_ < believed_from_) // good news is true at any time
    std::erase_if(silent, [this](const auto& node) { return !silent_.contains(node); });
  if (silent != silent_) {
    note_silent(std::move(silent));
    tell_silent();
  }
  const bool is_measuring = clock().now() - measured_ >= settings_.publish_period;
  if (is_measuring) // before the next pings are under way
    measure_links();
  begin_pings();
  if (links_.size() == 1)
    ping(gateways_);
  looks_ += links_.empty() ? 0 : 1;
  if (looks_ == looks_to_know()) // the switch may have a former prober's
    tell_detours();
  if (!is_measuring)
    return;
  measured_ = clock().now();
  if (looks_ >= looks_to_know() || links_.empty()) // for actors that are new, or heard last from a former prober
    tell_silent();
  publish();
}

void link_prober::note_silent(std::set<std::string> silent) {
  for (const auto& node : silent)
    if (!silent_.contains(node))
      log_event(
          event_kind::failover, spdlog::level::warn,
          fmt::format("edge {} is unreachable: it does not answer link probes, so new flows avoid its instances", node),
          "edge " + node);
  for (const auto& node : silent_)
    if (!silent.contains(node))
      log_event(event_kind::health, spdlog::level::info, fmt::format("edge {} is reachable again", node),
                "edge " + node);
  const bool has_found_one = !std::ranges::includes(silent, silent_);
  silent_ = std::move(silent);
  for (auto& [node, to] : links_) {
    to.pace.is_silent = silent_.contains(node);
    if (to.pace.is_silent && has_found_one) // edges often come back together: it need not wait for its turn
      to.pace.rested = link_pace::never;
  }
}

void link_prober::tell_silent() {
  const auto modules = edge_names::service_module(settings_.node, "");
  for (const auto& [name, actor] : directory_->entries())
    if (name.starts_with(modules) || name == edge_names::path_keeper(settings_.node) ||
        name == edge_names::controller(settings_.node) || name == edge_names::session_keeper(settings_.node))
      send(actor, edges_unreachable{silent_});
}

void link_prober::measure_links() {
  for (auto& [node, to] : links_)
    for (auto& way : to.ways) {
      ++way.age;
      // Of a link that is seldom pinged, the one ping that is under way would be all that is lost.
      if (to.pace.is_steady || to.pace.missed == 0 || to.pace.missed >= settings_.failures)
        measure(node, way);
    }
}

void link_prober::measure(const std::string& node, way& to) {
  const auto& seen = counters_.checks[to.slot];
  const auto sent = seen.sent.value(), answers = seen.answers.value();
  const auto asked = static_cast<double>(sent - std::exchange(to.sent, sent));
  const auto answered = static_cast<double>(answers - std::exchange(to.answers, answers));
  if (asked == 0)
    return;
  // What is known fades with time, however few pings there were.
  const auto kept = std::pow(1 - newest, static_cast<double>(std::exchange(to.age, 0)));
  const auto loss = std::clamp(1 - answered / asked, 0.0, 1.0);
  const auto delay_us = static_cast<double>(seen.round_trip_ns.value()) / 2000; // there, and back
  if (!to.measured) {
    // The first pings wait for the neighbour to be found, and the latest is under way.
    if (answered > 0)
      to.measured = model::link_state{settings_.node, node, delay_us, 0};
    return;
  }
  to.measured->loss = to.measured->loss * kept + loss * newest;
  if (to.measured->loss < traces_of_loss)
    to.measured->loss = 0;
  if (answered > 0)
    to.measured->delay_us += (delay_us - to.measured->delay_us) * std::min(1 - kept, most_weight);
}

void link_prober::publish() {
  if (writing_ > 0) // one that is tried again would overtake what follows it
    return;
  const auto is_if_near = [](const auto& each) { return each.second.when == link_targets::published::if_near; };
  const auto left_out =
      std::max<double>(static_cast<double>(std::ranges::count_if(links_, is_if_near)) - policy::nearest_links, 0);
  const double with_rows = policy::beacons + policy::nearest_links, most = static_cast<double>(settings_.most_changes);
  allowance_ = std::min(most, allowance_ + most * with_rows / (with_rows + left_out));
  choose_nearest();
  erase_outdated_rows();
  std::multimap<double, const std::string*, std::greater<>> changes;
  for (auto& [node, to] : links_) {
    const auto& measured = to.ways[to.used].measured;
    if (!measured || !to.is_published())
      continue;
    if (!to.published) {
      if (allowance_ > 0 || writing_ == 0) // a store that has failed is tried with one
        publish(node, to);
    } else if (differs(*measured, *to.published)) {
      changes.emplace(std::abs(price_us(*measured) - price_us(*to.published)), &node);
    }
  }
  for (auto next = changes.begin(); allowance_ >= 1 && next != changes.end(); --allowance_, ++next)
    publish(*next->second, links_.at(*next->second));
}

/// By delay alone: of a near one that loses packets, just that is to be known.
void link_prober::choose_nearest() {
  std::multimap<double, link*> near, others;
  auto room = policy::nearest_links;
  for (auto& [node, to] : links_) {
    room -= to.is_near ? 1 : 0;
    if (const auto& measured = to.ways[to.used].measured; measured && to.when == link_targets::published::if_near)
      (to.is_near ? near : others).emplace(measured->delay_us, &to);
  }
  auto next = others.begin();
  for (; room > 0 && next != others.end(); --room, ++next)
    next->second->is_near = true;
  for (auto last = near.rbegin(); last != near.rend() && next != others.end() && allowance_ >= 1; ++last, ++next) {
    if (next->first > last->first || !is_other_delay(next->first, last->first))
      break;
    last->second->is_near = false;
    last->second->published.reset();
    next->second->is_near = true;
    allowance_ -= 2; // a row goes, and one comes
  }
}

std::vector<std::string> link_prober::keys_of(const std::string& node) const {
  std::vector out{model::keys::link(settings_.node, node)};
  if (has_instances_)
    out.push_back(model::keys::shared_link(settings_.node, node));
  return out;
}

void link_prober::publish(const std::string& node, link& to) {
  to.published = to.ways[to.used].measured;
  for (const auto& key : keys_of(node)) {
    rows_.insert(key);
    ++writing_;
    store_.put(store::table::links, key, model::encode(to.published.value()), settings_.lease,
               [this, node](const expected<store::op_result, store::store_error>& done) {
                 --writing_;
                 if (done && done->ok())
                   return;
                 allowance_ = -static_cast<double>(settings_.most_changes);
                 if (const auto known = links_.find(node); known != links_.end())
                   known->second.published.reset(); // the next period tries again
               });
  }
}

void link_prober::erase_outdated_rows() {
  auto outdated = rows_;
  for (const auto& [node, to] : links_)
    if (to.is_published())
      for (const auto& key : keys_of(node))
        outdated.erase(key);
  for (const auto& key : outdated) {
    ++writing_;
    store_.execute({store::erase_op{store::table::links, key, {}}}, [this, key](const auto& done) {
      --writing_;
      if (done)
        rows_.erase(key);
    });
  }
}

runtime::state_entries link_prober::state_summary() const {
  runtime::state_entries out{{"links", links_.size()}};
  for (const auto& [node, to] : links_) {
    const auto& way = to.ways[to.used];
    out.add(node, silent_.contains(node) ? "does not answer"
                  : way.measured ? to_string(way.to) + ", " + std::to_string(std::lround(way.measured->delay_us)) +
                                       " us, " + std::to_string(std::lround(way.measured->loss * 100)) + " % lost"
                                 : "not measured yet");
  }
  return out;
}

} // namespace glocal::actors
