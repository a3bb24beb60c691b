#include "dataplane/switch/tables/flow_table.hpp"

#include "base/memory.hpp"

namespace glocal::dataplane {
namespace {

/// Flows compared before one is given up: the best of sixteen is among the oldest fifth with 97 % probability.
constexpr std::uint32_t victims_compared = 16;
/// Each passes up to 64 kept flows: a million in all.
constexpr std::uint32_t most_victim_steps = 16'384;
/// For so long after its last packet a closed connection is not preferred: its last ACK may be on the way.
constexpr std::uint64_t last_ack_ns = 1'000'000'000;

std::uint64_t after(std::uint64_t since_ns, std::uint64_t wait_ns) noexcept {
  return since_ns > UINT64_MAX - wait_ns ? UINT64_MAX : since_ns + wait_ns;
}

std::uint64_t hard_end_of(const flow_identity& identity) noexcept {
  return identity.hard_ns != 0 ? after(identity.created_ns, identity.hard_ns) : UINT64_MAX;
}

/// In RFC 5382's established phase (section 5), which lasts until both ends have sent a FIN. Replies to a site may not
/// come by this edge, so there the first FIN ends it.
bool is_lasting(const flow& of) noexcept {
  return of.what == flow::kind::on_path && (of.is_established() || (of.is_half_closed() && !is_begun_by_site(of.ends)));
}

} // namespace

flow_table::flow_table(const switch_config& config, counters& counted, flow_file& file)
    : counted_{counted}, file_{file}, live_{file.live()}, tallies_{file.tallies()}, identities_{config.flows},
      places_{config.flows * config.entries_per_flow}, first_place_(config.flows, none),
      entries_{config.flows * config.entries_per_flow, config.hash_key}, names_{config.flows},
      timers_{config.flows, static_cast<std::uint64_t>(config.timer_tick.count())},
      shares_{config.flows, config.hash_key}, by_path_slot_(config.paths),
      // Of 3-tuples nobody knows whether a connection is left.
      established_ns_{config.projection == flow_projection::three_tuple
                          ? 0
                          : static_cast<std::uint64_t>(config.established_timeout.count())},
      evictable_ns_{to_ns(config.evictable_after)}, offloaded_{config.offloads_to, live_, tallies_, counted} {
  if (!config.takes_memory_at_start)
    return;
  populate(std::as_writable_bytes(live_));
  populate(std::as_writable_bytes(tallies_));
  identities_.populate();
  places_.populate();
}

flow_table::entry flow_table::find(const flow_key& key, std::uint32_t likely) const noexcept {
  if (likely != none && identities_[likely].forward == key.tuple)
    for (auto index = first_place_[likely]; index != none; index = places_[index].next)
      if (const auto& at = places_[index]; at.where == key.where && at.step.way == direction::forward)
        return {likely, at.step};
  return find(key);
}

std::uint32_t flow_table::find_connection(std::uint32_t tenant, const five_tuple& tuple,
                                          std::uint32_t name) const noexcept {
  return names_.find(name, [&](std::uint32_t candidate) {
    const auto& known = identities_[candidate];
    return known.tenant == tenant && (known.forward == tuple || known.forward == tuple.reversed());
  });
}

std::uint32_t flow_table::create(flow::kind what, std::uint32_t tenant, const five_tuple& forward, flow_origin from,
                                 std::uint64_t now_ns) noexcept {
  const auto index = identities_.acquire();
  if (index != none) {
    auto& made = *std::construct_at(&live_[index]);
    made.what = what;
    made.last_used_ns = now_ns;
    auto& identity = identities_[index];
    identity.tenant = tenant;
    identity.forward = forward;
    identity.created_ns = now_ns;
    identity.origin = from;
    shares_.note_begin(from);
    first_place_[index] = none;
  }
  return index;
}

bool flow_table::has_share_for(flow_origin from) const noexcept {
  // Where chains have several functions here, entries run out before flows do.
  const auto room = places_.capacity() * shares_.kept();
  return shares_.has_room(from, room < identities_.capacity() * kept_entries_ ? room / kept_entries_
                                                                              : identities_.capacity());
}

void flow_table::keep(std::uint32_t flow, port_id port) noexcept {
  auto& origin = identities_[flow].origin;
  origin.port = std::min(port, max_ports);
  shares_.add(flow, origin);
  kept_entries_ += entries_of(flow);
}

void flow_table::let_go(std::uint32_t flow) noexcept {
  if (!is_kept(flow))
    return;
  shares_.remove(flow, identities_[flow].origin);
  kept_entries_ -= entries_of(flow);
}

void flow_table::disown(std::uint32_t flow) noexcept {
  identities_[flow].owner = false;
  let_go(flow);
  count_on(flow, flow::no_account);
  save(flow);
}

std::size_t flow_table::entries_of(std::uint32_t flow) const noexcept {
  std::size_t count = 0;
  for (auto index = first_place_[flow]; index != none; index = places_[index].next)
    ++count;
  return count;
}

std::uint32_t flow_table::find_victim(flow_origin from, std::uint32_t spared, bool only_unused,
                                      std::uint64_t now_ns) noexcept {
  const bool has_dormant = counted_.flows_dormant.value() > 0;
  enum class rank : std::uint8_t { other, dormant_of_large, silent, scan, closed };
  const bool is_for_large = shares_.is_large(from);
  auto best = none;
  auto best_rank = rank::other;
  auto wanted = std::min<std::size_t>(victims_compared, size() - shares_.kept());
  for (std::uint32_t steps = 0; wanted > 0 && steps < most_victim_steps; ++steps) {
    if (++victim_hand_ >= high_water())
      victim_hand_ = 0;
    if (const auto kept = shares_.kept_from(victim_hand_); kept > 0) {
      victim_hand_ += kept - 1;
      continue;
    }
    const auto& candidate = live_[victim_hand_];
    if (candidate.what == flow::kind::free)
      continue;
    --wanted;
    const auto silence_ns = now_ns - candidate.last_used_ns;
    const bool is_closed = candidate.is_closed();
    const bool is_dormant = has_dormant && !is_closed && identities_[victim_hand_].is_dormant;
    const bool is_silent = !is_dormant && silence_ns >= evictable_ns_ && !is_lasting(candidate);
    const bool is_of_large = is_dormant && shares_.is_large(identities_[victim_hand_].origin);
    if (victim_hand_ == spared || (is_dormant ? is_for_large && !is_of_large : only_unused && !is_closed && !is_silent))
      continue;
    const auto its = is_closed && silence_ns >= last_ack_ns ? rank::closed
                     : candidate.packets <= 1               ? rank::scan
                     : is_silent                            ? rank::silent
                     : is_of_large                          ? rank::dormant_of_large
                                                            : rank::other;
    if (best == none || its > best_rank || (its == best_rank && candidate.last_used_ns < live_[best].last_used_ns)) {
      best = victim_hand_;
      best_rank = its;
    }
  }
  return best;
}

match_table::prepared flow_table::key_of(std::uint32_t flow, const entry_place& at) const noexcept {
  const auto& identity = identities_[flow];
  return entries_.prepare(
      {at.where.word(), at.step.way == direction::forward ? identity.forward : identity.forward.reversed()});
}

bool flow_table::name_connection(std::uint32_t flow, std::uint32_t name) noexcept {
  return identities_[flow].is_named = names_.insert(name, flow);
}

bool flow_table::add_entry(std::uint32_t flow, place where, path_step step, const match_table::prepared& key,
                           port_id counted_at) noexcept {
  const auto index = places_.acquire();
  if (index == none)
    return false;
  places_[index] = {where, step, counted_at, first_place_[flow]};
  if (!entries_.insert(key, flow, std::bit_cast<std::uint16_t>(step))) {
    places_.release(index);
    return false;
  }
  note_change(key);
  first_place_[flow] = index;
  kept_entries_ += is_kept(flow) ? 1 : 0;
  if (counted_at != no_port && identities_[flow].is_load)
    counted_.ports[counted_at].flows_now.add();
  return true;
}

bool flow_table::enters_by(std::uint32_t flow, const std::bitset<max_ports>& ports) const noexcept {
  for (auto index = first_place_[flow]; index != none; index = places_[index].next)
    if (const auto where = places_[index].where; where.is_port() && ports[where.port()])
      return true;
  return false;
}

void flow_table::erase_entry(std::uint32_t flow, std::uint32_t index) noexcept {
  const auto& gone = places_[index];
  if (gone.counted_at != no_port && identities_[flow].is_load)
    counted_.ports[gone.counted_at].flows_now.decrement();
  const auto key = key_of(flow, gone);
  entries_.erase(key);
  kept_entries_ -= is_kept(flow) ? 1 : 0;
  note_change(key);
  places_.release(index);
}

void flow_table::clear_entries(std::uint32_t flow, bool keeps_resteered) noexcept {
  end_shortcuts(flow);
  offloaded_.remove_flow(flow, keeps_resteered);
  for (auto next = std::exchange(first_place_[flow], none); next != none;) {
    const auto index = next;
    next = places_[index].next;
    erase_entry(flow, index);
  }
}

void flow_table::put_on(std::uint32_t flow, std::uint32_t path_slot) noexcept {
  auto& moved = live_[flow];
  if (moved.path_slot != none)
    --by_path_slot_[moved.path_slot];
  else if (identities_[flow].is_restored)
    counted_.flows_waiting_on_paths.add();
  if (moved.path_slot == none && (!identities_[flow].is_restored ||
                                  moved.what != flow::kind::on_path)) // flows of no service never touch this line
    tallies_[flow] = {};
  moved.what = flow::kind::on_path;
  moved.path_slot = path_slot;
  ++by_path_slot_[path_slot];
}

void flow_table::count_on(std::uint32_t flow, std::uint16_t account) noexcept {
  auto& counted = live_[flow];
  if (counted.account == account)
    return;
  if (counted.account != flow::no_account)
    counted_.paths[counted.account].flows_now.decrement();
  counted.account = account;
  if (account == flow::no_account)
    return;
  counted_.paths[account].flows_now.add();
  counted_.paths[account].flows.add();
}

void flow_table::count_here(std::uint32_t flow, std::uint16_t account) noexcept {
  const auto before = std::exchange(identities_[flow].account_here, account);
  if (before == account)
    return;
  const bool is_load = identities_[flow].is_load;
  if (before != flow::no_account) {
    counted_.paths[before].flows_here.decrement();
    if (!is_load)
      counted_.paths[before].idle_here.decrement();
  }
  if (account != flow::no_account) {
    counted_.paths[account].flows_here.add();
    if (!is_load)
      counted_.paths[account].idle_here.add();
  }
}

void flow_table::review_load(std::uint32_t flow) noexcept {
  auto& identity = identities_[flow];
  const bool is_load = !live_[flow].is_closed() && identity.role < tuple_role::translated;
  if (is_load == identity.is_load)
    return;
  const auto account = identity.account_here;
  count_here(flow, flow::no_account);
  identity.is_load = is_load;
  count_here(flow, account);
  for (auto index = first_place_[flow]; index != none; index = places_[index].next)
    if (const auto port = places_[index].counted_at; port != no_port)
      is_load ? counted_.ports[port].flows_now.add() : counted_.ports[port].flows_now.decrement();
}

void flow_table::remove(std::uint32_t flow) noexcept {
  count_here(flow, flow::no_account);
  let_go(flow);
  shares_.note_end(identities_[flow].origin);
  if (const auto slot = live_[flow].path_slot; slot != none)
    --by_path_slot_[slot];
  file_.erase_flow(flow);
  timers_.cancel(flow);
  count_on(flow, flow::no_account);
  clear_entries(flow);
  offloaded_.forget_flow(flow);
  if (identities_[flow].is_named)
    names_.erase(name_of(identities_[flow].tenant, identities_[flow].forward), flow);
  end_wait(flow);
  if (identities_[flow].is_dormant)
    counted_.flows_dormant.decrement();
  std::construct_at(&live_[flow]); // so that a scan up to high_water() tells free flows from used ones
  identities_.release(flow);
}

void flow_table::save(std::uint32_t flow) noexcept {
  file_.write_flow(flow, identities_[flow], live_[flow].what, live_[flow].account);
}

/// And sends for the lines of their names: to wait for each was a third of the time that an edge took to start.
void flow_table::read_ahead(std::uint32_t from, std::span<std::optional<flow_file::stored_flow>> out) const noexcept {
  lines_ahead lines;
  for (auto& stored : out.first(std::min<std::size_t>(out.size(), file_.flows_to_read() - from))) {
    stored = file_.read_flow(from++);
    if (stored)
      lines.add(line_of_name(name_of(stored->identity.tenant, stored->identity.forward)));
  }
  lines.send_for_all();
}

bool flow_table::restore(std::uint32_t index, const flow_file::stored_flow& stored, std::uint32_t path_slot,
                         std::uint64_t now_ns) noexcept {
  auto former = live_[index];
  former.what = stored.what;
  const auto& identity = stored.identity;
  // Times of another boot were ruled out; these are still those of a file.
  const bool is_past = former.last_used_ns <= now_ns && identity.created_ns <= now_ns;
  if (!is_past || now_ns - former.last_used_ns >= longest_silence(former, identity) ||
      find_connection(identity.tenant, identity.forward) != none)
    return false;
  auto& made = *std::construct_at(&live_[index]);
  made.what = stored.what;
  made.last_used_ns = former.last_used_ns;
  made.packets = former.packets;
  made.bytes = former.bytes;
  made.tcp_state = former.tcp_state;
  identities_[index] = identity;
  identities_[index].origin = origin_of(no_port, identity.tenant, identity.forward.source);
  if (!name_connection(index))
    return false;
  identities_[index].is_restored = true;
  identities_[index].is_load = !made.is_closed() && identity.role < tuple_role::translated;
  if (path_slot != none)
    put_on(index, path_slot);
  counted_.flows_waiting.add();
  if (identity.owner && !made.is_closed())
    keep(index, no_port);
  if (identity.owner && stored.account != flow::no_account)
    count_on(index, stored.account);
  schedule(index);
  return true;
}

void flow_table::schedule(std::uint32_t flow, std::uint64_t at_ns) noexcept {
  const auto& identity = identities_[flow];
  timers_.schedule(
      flow, std::min({at_ns, after(live_[flow].last_used_ns, evictable_after(identity)), hard_end_of(identity)}));
}

std::uint64_t flow_table::longest_silence(const flow& of, const flow_identity& identity) const noexcept {
  // One without an idle time-out has ended, and only waits until that can be told.
  const bool lasts = is_lasting(of) && identity.idle_ns != 0;
  return std::max(identity.idle_ns, lasts ? established_ns_ : 0);
}

void flow_table::lay_dormant(std::uint32_t flow, std::uint64_t now_ns, std::uint64_t ends_ns) noexcept {
  auto& identity = identities_[flow];
  if (established_ns_ != 0 && is_lasting(live_[flow]) && !std::exchange(identity.is_dormant, true))
    counted_.flows_dormant.add();
  let_go(flow);
  timers_.schedule(flow, std::min({after(now_ns, evictable_after(identity)), ends_ns, hard_end_of(identity)}));
}

bool flow_table::wake(std::uint32_t flow, std::uint64_t now_ns) noexcept {
  auto& identity = identities_[flow];
  review_load(flow);
  if (now_ns - live_[flow].last_used_ns >= evictable_after(identity))
    return false;
  // Or a source could have a share for each time that it lets its connections rest.
  if (identity.owner && !is_kept(flow) && !live_[flow].is_closed() && has_share_for(identity.origin))
    keep(flow, identity.origin.port);
  if (!std::exchange(identity.is_dormant, false))
    return false;
  counted_.flows_dormant.decrement();
  return true;
}

} // namespace glocal::dataplane
