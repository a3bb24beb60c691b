#include "dataplane/offload/openflow/flow_entries.hpp"

#include <algorithm>
#include <unordered_set>
#include <utility>

namespace glocal::dataplane::openflow {
namespace {

/// New entries wait while so many changes are unconfirmed, so that a revocation is not far behind in the session.
constexpr std::size_t window = 1024;
constexpr std::uint64_t look_interval_ns = 10 * millisecond_ns;
/// A switch takes a moment to add its last packets to an entry's counters.
constexpr std::uint64_t counting_delay_ns = 100 * millisecond_ns;
/// Entries that change places after one list; and the room that is made for an entry that is no flow's.
constexpr std::size_t swaps_at_once = 256, spare_room = 8;

std::uint32_t ingress_of(const offload_match& match, const tunnel_entries::arrivals::reference& arrival) noexcept {
  return arrival != nullptr ? arrival->number : tag_of(match.port);
}

} // namespace

flow_entries::flow_entries(entry_slots& slots, table_mirror& mirror, const layout& tables, tunnel_entries& tunnels,
                           std::size_t limit)
    : slots_{slots}, mirror_{mirror}, layout_{tables}, tunnels_{tunnels}, limit_{limit}, room_{limit} {}

void flow_entries::follow_slots(std::uint64_t now_ns) {
  slots_.take_changed([&](offload::handle at, const auto& wanted) { follow(at, wanted, now_ns); });
  // After the slots and before their steps are written: else flows in doubt would follow a step's new action.
  const auto revocations = slots_.revocations();
  if (std::exchange(revocations_, revocations) != revocations || (has_doubts_ && now_ns >= look_at_ns_))
    look_for_doubts(now_ns);
  for (const auto& step : std::exchange(changed_steps_, {}))
    write(*step);
  admit();
}

void flow_entries::follow(offload::handle at, const entry_slots::wanted_entry& wanted, std::uint64_t now_ns) {
  const auto [found, is_new] = flows_.try_emplace(at, mirror_);
  auto& known = found->second;
  if (wanted.is_stopped) {
    if (!known.entry.is_set() || !mirror_.is_synchronised()) {
      forget(found);
      slots_.finish(at);
    } else if (known.step != nullptr) { // it stays without a step until its last counts are read
      known.step = nullptr;
      known.since_ns = now_ns;
      write(at, known);
    }
    return;
  }
  const auto& match = wanted.entry.match;
  if (wanted.made != slots_.stamp_now(wanted.entry.path)) { // revoked since; it will be put again, or not hold
    if (is_new || known.step == nullptr)
      forget(found);
    return;
  }
  known.wanted = wanted;
  known.since_ns = 0;
  known.arrival = match.outer ? tunnels_.arrival_for(match) : nullptr;
  known.step = !match.outer || known.arrival ? step_for(wanted.entry, ingress_of(match, known.arrival)) : nullptr;
  if (known.step == nullptr)
    forget(found);
  else if (known.entry.is_set())
    write(at, known);
  else if (is_new)
    queue_.push_back(at);
}

flow_entries::steps::reference flow_entries::step_for(const offload_entry& entry, std::uint32_t ingress) {
  const auto& wanted = entry.action;
  step_action action{.decrements_ttl = wanted.decrements_ttl, .port = wanted.port};
  tunnel_entries::peers::reference peer;
  if (wanted.outer) {
    peer = tunnels_.peer_for(wanted);
    if (peer == nullptr)
      return nullptr;
    action.peer = peer->number;
    action.shim = shim_of(*wanted.outer);
  } else {
    action.source = wanted.source;
    if (wanted.hop) // there may be as many hosts as flows, so their addresses make no steps
      action.destination = wanted.destination;
  }
  const step_ingress from{entry.match.outer ? no_port : entry.match.port, !entry.match.tuple.source.is_v4()};
  const auto [step, is_new] =
      steps_.find_or_make({entry.path, ingress, from, wanted.hop, wanted.hop ? step_action{} : action}, mirror_);
  if (step != nullptr && (is_new || step->value.action != action)) {
    step->value.action = action;
    step->value.peer = std::move(peer);
    changed_steps_.push_back(step);
  }
  return step;
}

void flow_entries::look_for_doubts(std::uint64_t now_ns) {
  std::unordered_set<const steps::item*> closed;
  has_doubts_ = needs_closed_gates_ = false;
  for (auto at = flows_.begin(); at != flows_.end();) {
    auto& known = at->second;
    const auto now = slots_.stamp_now(known.wanted.entry.path);
    if (known.step == nullptr || known.wanted.made == now) {
      ++at;
      continue;
    }
    known.since_ns = known.since_ns != 0 ? known.since_ns : now_ns;
    if (!known.entry.is_set() || now_ns - known.since_ns >= grace_ns) {
      at = forget(at);
      continue;
    }
    has_doubts_ = true;
    if (known.wanted.made.of_all != now.of_all)
      needs_closed_gates_ = true;
    if (known.wanted.made.of_path != now.of_path)
      closed.insert(known.step.get());
    ++at;
  }
  look_at_ns_ = now_ns + look_interval_ns;
  mirror_.fence(); // what was deleted is gone before its step or a gate opens
  steps_.for_each([&](steps::item& step) {
    if (std::exchange(step.value.is_closed, closed.contains(&step)) != step.value.is_closed)
      write(step);
  });
}

void flow_entries::admit() {
  for (; !queue_.empty() && in_switch_ < room_ && mirror_.is_synchronised() && mirror_.unconfirmed() < window;
       queue_.pop_front())
    if (const auto found = flows_.find(queue_.front()); found != flows_.end() && !found->second.entry.is_set()) {
      ++in_switch_;
      write(found->first, found->second);
    }
}

void flow_entries::write(offload::handle at, flow& changed) {
  const auto& [match, action, path] = changed.wanted.entry;
  const bool has_own_destination = changed.step != nullptr && !action.outer && !action.hop;
  changed.entry.set(layout_.flow(match, ingress_of(match, changed.arrival),
                                 changed.step != nullptr ? changed.step->number : 0,
                                 has_own_destination ? std::optional{action.destination} : std::nullopt),
                    at);
}

void flow_entries::write(steps::item& step) {
  auto wanted = step.value.is_closed ? std::nullopt : layout_.step(step.number, step.key.from, step.value.action);
  if (wanted && (step.value.action.peer == 0 || layout_.tunnel != 0))
    step.value.entry.set(std::move(*wanted));
  else
    step.value.entry.clear();
}

void flow_entries::rewrite() {
  steps_.for_each([this](steps::item& step) { write(step); });
}

void flow_entries::take_out(flow& of) {
  in_switch_ -= of.entry.is_set() ? 1 : 0;
  of.entry.clear();
  of.counted = {};
  of.lists = 0;
}

flow_entries::flow_map::iterator flow_entries::forget(flow_map::iterator gone) {
  take_out(gone->second);
  return flows_.erase(gone);
}

void flow_entries::note_table_full(std::optional<offload::handle> refused) {
  if (const auto found = refused ? flows_.find(*refused) : flows_.end(); found != flows_.end()) {
    take_out(found->second);
    if (found->second.step == nullptr)
      forget(found); // the lcore asks again
  }
  room_ = std::min(room_, in_switch_ - (refused ? 0 : std::min(in_switch_, spare_room)));
}

void flow_entries::follow_list(std::uint64_t asked_ns) {
  for (auto at = flows_.begin(); at != flows_.end();) {
    auto& [handle, known] = *at;
    known.rate = slots_.take_misses(handle);
    if (known.entry.is_set()) {
      const auto total = known.entry.counts();
      const auto packets = total.packets - known.counted.packets, bytes = total.frame_bytes - known.counted.frame_bytes;
      const auto port = layout_.ports.find(known.wanted.entry.match.port);
      const bool is_tagged = port != layout_.ports.end() && port->second.vlan != 0;
      // What comes out of a tunnel is counted before it has an Ethernet header.
      const auto headers = known.arrival ? 0 : packets * (ethernet_header_bytes + (is_tagged ? vlan_tag_bytes : 0));
      slots_.count(handle, {packets, bytes - std::min(bytes, headers)});
      known.counted = total;
      known.rate = std::max(known.rate, packets);
      ++known.lists;
    }
    if (known.step != nullptr || known.since_ns + counting_delay_ns > asked_ns) {
      ++at;
      continue;
    }
    const auto finished = handle;
    at = forget(at);
    slots_.finish(finished);
  }
  give_room_to_busiest();
}

void flow_entries::give_room_to_busiest() {
  queue_.clear();
  if (waiting() == 0 && in_switch_ <= room_)
    return;
  std::vector<std::pair<std::uint64_t, offload::handle>> outside, inside;
  for (const auto& [handle, known] : flows_)
    if (!known.entry.is_set())
      outside.emplace_back(known.rate, handle);
    else if (known.step != nullptr && known.lists >= 2) // the first may have seen only a moment of it
      inside.emplace_back(known.rate, handle);
  std::ranges::sort(outside, std::greater{});
  std::ranges::sort(inside);
  for (const auto& [rate, handle] : outside)
    queue_.push_back(handle);
  // The free room goes to the first of the queue. Twice as busy, so that two flows do not take turns.
  auto next = std::min(room_ - std::min(room_, in_switch_), outside.size());
  for (std::size_t i = 0; i < std::min(inside.size(), swaps_at_once); ++i) {
    if (in_switch_ <= room_ && (next == outside.size() || outside[next++].first <= 2 * inside[i].first + 2))
      break;
    take_out(flows_.at(inside[i].second));
  }
  mirror_.fence();
  // Another controller may have made room meanwhile.
  if (in_switch_ + queue_.size() > room_ && mirror_.lists() % 8 == 0)
    room_ = std::min(limit_, room_ + room_ / 8 + 1);
}

} // namespace glocal::dataplane::openflow
