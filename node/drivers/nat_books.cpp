#include "node/drivers/nat_books.hpp"

#include <algorithm>
#include <ranges>

namespace glocal::node {
namespace {

using model::nat_mapping;
using model::nat_socket;

std::uint64_t key_of_socket(const nat_socket& of) {
  return std::uint64_t{of.address.v4_value()} << 24 | std::uint64_t{of.port} << 8 | of.protocol;
}

nat_socket socket_of_key(std::uint64_t key) {
  return {ip_address::v4(static_cast<std::uint32_t>(key >> 24)), static_cast<std::uint16_t>(key >> 8),
          static_cast<std::uint8_t>(key)};
}

std::pair<std::uint64_t, std::uint64_t> key_of_entry(const five_tuple& of) {
  return {key_of_socket({of.source, of.source_port, of.protocol}),
          key_of_socket({of.destination, of.destination_port, of.protocol})};
}

/// Nothing for one that is not translated, or that has come from outside and is not answered.
std::optional<nat_mapping> mapping_used_by(const conntrack_entry& entry) {
  const auto &original = entry.original, &reply = entry.reply;
  if (!original.source.is_v4())
    return std::nullopt;
  if (reply.destination != original.source)
    return nat_mapping{{original.source, original.source_port, original.protocol},
                       {reply.destination, reply.destination_port, original.protocol}};
  if (reply.source != original.destination && entry.is_answered)
    return nat_mapping{{reply.source, reply.source_port, original.protocol},
                       {original.destination, original.destination_port, original.protocol}};
  return std::nullopt;
}

bool is_in_block(const std::optional<model::nat_pool>& pool, const nat_mapping& sockets) {
  return pool && pool->subscriber_at(sockets.outer.address, sockets.outer.port) == sockets.inner.address;
}

} // namespace

void nat_books::set_pool(model::nat_pool pool, bool is_kernel_empty) {
  former_pool_ = std::exchange(pool_, std::move(pool));
  if (is_kernel_empty) {
    ++table_;
    edits_.clear();
  } else {
    walks_.push_back({walk::kind::withdraw});
  }
  walks_.push_back({walk::kind::add});
  walks_.push_back({walk::kind::strand});
  set_forwards(forwards_);
  has_lingering_changed_ = true;
}

bool nat_books::step(std::size_t most) {
  if (walks_.empty())
    return false;
  if (auto& first = walks_.front();
      !(first.what == walk::kind::strand ? walk_entries(first, most) : walk_mappings(first, most)))
    walks_.pop_front();
  return !walks_.empty();
}

bool nat_books::walk_mappings(walk& which, std::size_t most) {
  auto at = mappings_.lower_bound(which.next.first);
  for (; most > 0 && at != mappings_.end(); --most) {
    const auto& [key, its] = *at++;
    if (which.what != walk::kind::report) {
      settle(key, false);
    } else if (!pool_ || pool_->group_of(its.sockets.outer.address) != which.group) {
      at = mappings_.lower_bound(((key >> 24) + 1) << 24); // the next address
    } else if (its.is_told) {
      news_.mappings.emplace_back(its.sockets, true);
    }
  }
  if (at != mappings_.end())
    which.next.first = at->first;
  return at != mappings_.end();
}

bool nat_books::walk_entries(walk& which, std::size_t most) {
  auto at = entries_.lower_bound(which.next);
  for (; most > 0 && at != entries_.end(); --most, ++at)
    strand_if_outside(at->first, at->second.outer);
  if (at != entries_.end())
    which.next = at->first;
  return at != entries_.end();
}

/// What the class's own rules translate, such as a redirection to a local resolver, is no subscriber's mapping.
void nat_books::strand_if_outside(const entry_key& entry, socket_key outer) {
  if (!pool_ || pool_->has_address(socket_of_key(outer).address))
    return;
  const auto& inner = mappings_.at(outer).sockets.inner;
  if (!pool_->block_of(inner.address) && !(former_pool_ && former_pool_->block_of(inner.address)))
    return;
  const auto from = socket_of_key(entry.first), to = socket_of_key(entry.second);
  const auto [near, far] = entry.second == outer ? std::pair{inner, from} : std::pair{from, to};
  stranded_.push_back({{from.address, to.address, from.port, to.port, from.protocol}});
  news_.stranded.push_back({near.address, far.address, near.port, far.port, near.protocol});
}

void nat_books::set_forwards(actors::forward_lists forwards) {
  std::vector<socket_key> changed;
  const auto former = std::exchange(forwards_, std::move(forwards));
  for (const auto* list : {&former.open, &former.barred})
    for (const auto& each : *list)
      if (const auto known = mappings_.find(key_of_socket(each.outer));
          known != mappings_.end() && (known->second.is_forward || known->second.is_barred)) {
        known->second.is_forward = known->second.is_barred = false;
        changed.push_back(known->first);
      }
  for (const auto& each : forwards_.open)
    if (is_in_block(pool_, each)) {
      force(each).is_forward = true;
      changed.push_back(key_of_socket(each.outer));
    }
  for (const auto& each : forwards_.barred)
    if (is_in_block(pool_, each)) {
      make(each).is_barred = true;
      changed.push_back(key_of_socket(each.outer));
    }
  for (const auto key : changed) {
    if (const auto known = mappings_.find(key); known != mappings_.end())
      known->second.is_closed = !known->second.is_forward;
    settle(key);
  }
}

std::vector<nat_socket> nat_books::close(const actors::ended_addresses& which) {
  std::vector<nat_socket> closed;
  if (!pool_)
    return closed;
  for (const auto& [ended, before] : which.prefixes())
    for (const auto& own : pool_->subscribers) {
      if (!own.overlaps(ended))
        continue;
      const auto& both = own.length > ended.length ? own : ended;
      for (std::uint32_t number = 0; number < std::uint32_t{1} << (32 - both.length); ++number)
        if (const auto block = pool_->block_of(ip_address::v4(both.address.v4_value() + number)))
          close_block(*block, before, closed);
    }
  return closed;
}

void nat_books::close_block(const model::port_block& block, time_point before, std::vector<nat_socket>& closed) {
  const auto last = key_of_socket({block.address, block.last, UINT8_MAX});
  for (auto at = mappings_.lower_bound(key_of_socket({block.address, block.first}));
       at != mappings_.end() && at->first <= last;) {
    auto& [key, its] = *at++;
    if (its.is_forward || its.is_lingering || (its.since >= before && !its.is_closed))
      continue;
    closed.push_back(its.sockets.outer);
    its.is_closed = true;
    its.held_until = {};
    settle(key);
  }
}

void nat_books::adopt(std::span<const nat_mapping> stored, time_point now) {
  for (const auto& each : stored) {
    const auto key = key_of_socket(each.outer);
    if (const auto known = mappings_.find(key);
        !is_in_block(pool_, each) ||
        (known != mappings_.end() && (known->second.is_forward || known->second.is_closed)))
      continue;
    auto& its = force(each);
    if (its.since == time_point::max())
      its.since = {};
    its.is_worth_storing = true;
    its.held_until = holds_.emplace_back(now + holding_time, key).first;
    settle(key);
  }
}

nat_books::known_mapping& nat_books::make(const nat_mapping& sockets) {
  return mappings_.try_emplace(key_of_socket(sockets.outer), sockets).first->second;
}

nat_books::known_mapping& nat_books::force(const nat_mapping& sockets) {
  const auto key = key_of_socket(sockets.outer);
  if (auto& its = make(sockets); its.sockets != sockets) { // its connections keep the port all the same
    const auto connections = std::exchange(its.connections, 0);
    its.is_forward = false;
    its.held_until = {};
    settle(key);
    make(sockets).connections = connections;
  }
  // A forward keeps its socket.
  if (auto& chosen = outward_.try_emplace(key_of_socket(sockets.inner), key).first->second;
      chosen != key && !mappings_.at(chosen).is_forward)
    settle(std::exchange(chosen, key));
  auto& out = mappings_.at(key);
  out.is_closed = false;
  return out;
}

void nat_books::began(const conntrack_entry& entry, time_point now) {
  const auto sockets = mapping_used_by(entry);
  if (!sockets)
    return;
  const known_entry next{key_of_socket(sockets->outer), entry.id, dumps_};
  const auto [at, is_new] = entries_.try_emplace(key_of_entry(entry.original), next);
  const auto former = std::exchange(at->second, next);
  if (is_new || former.outer != next.outer) {
    constexpr std::uint16_t dns_port = 53;
    auto& its = make(*sockets);
    const bool was_drawn = its.connections++ == 0 || its.sockets != *sockets;
    its.is_worth_storing |= sockets->outer.protocol == ip_protocol::udp && entry.original.destination_port != dns_port;
    its.since = std::min(its.since, entry.began(now));
    settle(next.outer);
    if (was_drawn)
      discard_drawn(*sockets);
    if (!is_new)
      release(former);
  }
  if (is_new || former.outer != next.outer || former.id != next.id)
    strand_if_outside(at->first, next.outer);
}

void nat_books::ended(const conntrack_entry& entry) {
  const auto known = entry.original.source.is_v4() ? entries_.find(key_of_entry(entry.original)) : entries_.end();
  if (known == entries_.end() || known->second.id != entry.id)
    return;
  release(known->second);
  entries_.erase(known);
}

void nat_books::dump_ended() {
  std::erase_if(entries_, [this](const auto& each) {
    if (each.second.dump != dumps_)
      release(each.second);
    return each.second.dump != dumps_;
  });
}

void nat_books::release(const known_entry& entry) {
  --mappings_.at(entry.outer).connections;
  settle(entry.outer);
}

bool nat_books::end_holds(time_point now, std::size_t most) {
  const auto has_due = [&] { return !holds_.empty() && holds_.front().first <= now; };
  for (; most > 0 && has_due(); --most, holds_.pop_front())
    if (const auto known = mappings_.find(holds_.front().second);
        known != mappings_.end() && known->second.held_until <= now) {
      known->second.held_until = {};
      settle(holds_.front().second);
    }
  return has_due();
}

void nat_books::settle(socket_key outer, bool has_events) {
  const auto known = mappings_.find(outer);
  if (known == mappings_.end())
    return;
  auto& its = known->second;
  const auto draw = pool_ ? draw_of(*pool_, its.sockets.outer) : std::nullopt;
  const bool is_in_place = draw && draw->address == its.sockets.inner.address, fits = is_in_place && !its.is_closed;
  if (!is_in_place)
    its.held_until = {};
  const bool is_used = its.connections > 0 || its.held_until != time_point{},
             stays = is_used || its.is_forward || its.is_barred;
  if (const bool is_counted = is_used && fits; std::exchange(its.is_counted, is_counted) != is_counted)
    count(its.sockets, is_counted, has_events);
  if (const bool is_told = its.is_counted && its.is_worth_storing && !its.is_forward;
      std::exchange(its.is_told, is_told) != is_told)
    news_.mappings.emplace_back(its.sockets, is_told);
  if (const bool is_lingering = is_used && pool_ && !is_in_place;
      std::exchange(its.is_lingering, is_lingering) != is_lingering) {
    const std::pair addresses{its.sockets.inner.address, its.sockets.outer.address};
    if (is_lingering)
      ++lingering_[addresses];
    else if (--lingering_.at(addresses) == 0)
      lingering_.erase(addresses);
    has_lingering_changed_ = true;
  }
  keep(its, {.draw = stays && draw ? key_of_socket(*draw) : 0,
             .inward = stays && fits && its.sockets.outer.protocol != ip_protocol::icmp,
             .outward = claim_socket(its.sockets, stays && fits),
             .table = table_});
  if (!stays)
    mappings_.erase(known);
}

bool nat_books::claim_socket(const nat_mapping& sockets, bool wants_it) {
  const auto inner = key_of_socket(sockets.inner), outer = key_of_socket(sockets.outer);
  if (wants_it)
    return outward_.try_emplace(inner, outer).first->second == outer;
  if (const auto own = outward_.find(inner); own != outward_.end() && own->second == outer)
    outward_.erase(own);
  return false;
}

void nat_books::keep(known_mapping& its, kept_elements wanted) {
  using enum element_edit::kind;
  const auto had = its.kept.table == table_ ? its.kept : kept_elements{};
  if (!walks_.empty() && walks_.front().what == walk::kind::withdraw && wanted.draw != had.draw)
    wanted.draw = 0;
  its.kept = wanted;
  const auto& [inner, outer] = its.sockets;
  if (had.draw != wanted.draw && wanted.draw != 0)
    edits_.push_back({add, used_element(nat_sets::kept.used, socket_of_key(wanted.draw))});
  if (had.inward != wanted.inward)
    edits_.push_back({wanted.inward ? add : erase, mapping_element(nat_sets::kept.inward, outer, inner)});
  if (had.outward != wanted.outward)
    edits_.push_back({wanted.outward ? add : erase, mapping_element(nat_sets::kept.outward, inner, outer)});
  if (had.draw != wanted.draw && had.draw != 0)
    edits_.push_back({erase, used_element(nat_sets::kept.used, socket_of_key(had.draw))});
}

/// They are missing for a restored session, and for a mapping that was held or forwarded.
void nat_books::discard_drawn(const nat_mapping& sockets) {
  if (!pool_)
    return;
  constexpr auto discard = element_edit::kind::discard;
  const auto& [inner, outer] = sockets;
  edits_.push_back({discard, mapping_element(nat_sets::drawn.outward, inner, outer)});
  if (outer.protocol != ip_protocol::icmp)
    edits_.push_back({discard, mapping_element(nat_sets::drawn.inward, outer, inner)});
  if (const auto draw = draw_of(*pool_, outer); draw && draw->address == inner.address)
    edits_.push_back({discard, used_element(nat_sets::drawn.used, *draw)});
}

void nat_books::count(const nat_mapping& sockets, bool is_taken, bool has_events) {
  const auto [at, is_first] = use_.try_emplace(sockets.inner.address.v4_value());
  const auto protocol = sockets.inner.protocol;
  auto& ports = at->second[protocol == ip_protocol::tcp ? 0 : protocol == ip_protocol::udp ? 1 : 2];
  ports = is_taken ? ports + 1 : ports - 1;
  const bool was_last = at->second == block_use{};
  if (was_last)
    use_.erase(at);
  if ((!is_first && !was_last) || !has_events || !pool_ || !groups_.contains(pool_->group_of(sockets.outer.address)))
    return;
  using enum actors::block_event::kind;
  if (const auto block = pool_->block_of(sockets.inner.address))
    news_.events.push_back({is_first ? first_use : unused, sockets.inner.address, *block});
}

void nat_books::note_refusal(const nat_socket& inner) {
  if (const auto block = pool_ ? pool_->block_of(inner.address) : std::nullopt)
    news_.events.push_back({actors::block_event::kind::exhausted, inner.address, *block, inner.protocol});
}

actors::nat_news nat_books::take_news() {
  if (std::exchange(has_lingering_changed_, false)) {
    auto& lingering = news_.lingering.emplace();
    for (const auto& [inner, outer] :
         lingering_ | std::views::keys | std::views::take(model::nat_heartbeat::most_lingering + 1))
      lingering.push_back({{inner}, {outer}});
  }
  return std::exchange(news_, {});
}

} // namespace glocal::node
