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

void nat_books::set_pool(model::nat_pool pool) {
  pool_ = std::move(pool);
  // Without events: a block that has moved is in the class's history.
  const auto groups = std::exchange(groups_, {});
  outward_.clear();
  for (const auto key : mappings_ | std::views::keys | std::ranges::to<std::vector>()) {
    auto& its = mappings_.at(key);
    its.fits = is_in_block(pool_, its.sockets) && !its.is_closed;
    if (its.fits)
      outward_.emplace(key_of_socket(its.sockets.inner), key);
    else
      its.held_until = {};
    settle(key);
  }
  set_forwards(std::exchange(forwards_, {}));
  groups_ = groups;
  has_lingering_changed_ = true;
}

void nat_books::set_forwards(std::vector<nat_mapping> forwards) {
  forwards_ = std::move(forwards);
  std::vector<socket_key> changed;
  for (auto& [key, its] : mappings_)
    if (std::exchange(its.is_forward, false))
      changed.push_back(key);
  for (const auto& each : forwards_)
    if (is_in_block(pool_, each)) {
      force(each).is_forward = true;
      changed.push_back(key_of_socket(each.outer));
    }
  for (const auto key : changed) {
    if (const auto known = mappings_.find(key); known != mappings_.end())
      set_closed(known->second, !known->second.is_forward);
    settle(key);
  }
}

void nat_books::set_closed(known_mapping& its, bool is_closed) {
  if (std::exchange(its.is_closed, is_closed) == is_closed)
    return;
  list_elements(its, [this](set_element each) { edits_.push_back({element_edit::kind::erase, std::move(each)}); });
  its.fits = is_in_block(pool_, its.sockets) && !is_closed;
  if (is_closed)
    leave_socket(its);
  list_elements(its, [this](set_element each) { edits_.push_back({element_edit::kind::add, std::move(each)}); });
}

void nat_books::adopt(std::uint16_t group, const std::vector<nat_mapping>& stored, time_point now) {
  for (const auto& each : stored) {
    const auto key = key_of_socket(each.outer);
    if (const auto known = mappings_.find(key);
        !is_in_block(pool_, each) || (known != mappings_.end() && known->second.is_forward))
      continue;
    auto& its = force(each);
    its.is_worth_storing = true;
    its.held_until = holds_.emplace_back(now + holding_time, key).first;
    settle(key);
  }
  for (const auto& its : mappings_ | std::views::values)
    if (its.is_told && pool_ && pool_->group_of(its.sockets.outer.address) == group)
      news_.mappings.emplace_back(its.sockets, true);
}

nat_books::known_mapping& nat_books::make(const nat_mapping& sockets) {
  const auto key = key_of_socket(sockets.outer);
  const auto [at, is_new] = mappings_.try_emplace(key, sockets);
  auto& its = at->second;
  if (!is_new)
    return its;
  its.fits = is_in_block(pool_, sockets);
  if (its.fits)
    outward_.emplace(key_of_socket(sockets.inner), key);
  // The kernel has them as a rule. It has not for a restored session, or when they were erased this very moment.
  list_elements(its, [this](set_element each) { edits_.push_back({element_edit::kind::add, std::move(each)}); });
  return its;
}

nat_books::known_mapping& nat_books::force(const nat_mapping& sockets) {
  const auto key = key_of_socket(sockets.outer);
  auto& its = make(sockets);
  if (its.sockets != sockets) { // its connections keep the port all the same
    const auto connections = std::exchange(its.connections, 0);
    its.is_forward = false;
    its.held_until = {};
    settle(key);
    make(sockets).connections = connections;
  }
  set_closed(mappings_.at(key), false);
  // A forward keeps its socket.
  auto& chosen = outward_.try_emplace(key_of_socket(sockets.inner), key).first->second;
  if (!mappings_.at(chosen).is_forward)
    chosen = key;
  return mappings_.at(key);
}

void nat_books::began(const conntrack_entry& entry) {
  const auto sockets = mapping_used_by(entry);
  if (!sockets)
    return;
  const known_entry now{key_of_socket(sockets->outer), entry.id, dumps_};
  const auto [at, is_new] = entries_.try_emplace(entry.original, now);
  const auto former = std::exchange(at->second, now);
  if (!is_new && former.outer == now.outer)
    return;
  constexpr std::uint16_t dns_port = 53;
  auto& its = make(*sockets);
  ++its.connections;
  its.is_worth_storing |= sockets->outer.protocol == ip_protocol::udp && entry.original.destination_port != dns_port;
  settle(now.outer);
  if (!is_new)
    release(former);
}

void nat_books::ended(const conntrack_entry& entry) {
  const auto known = entries_.find(entry.original);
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

void nat_books::end_holds(time_point now) {
  for (; !holds_.empty() && holds_.front().first <= now; holds_.pop_front())
    if (const auto known = mappings_.find(holds_.front().second);
        known != mappings_.end() && known->second.held_until <= now) {
      known->second.held_until = {};
      settle(holds_.front().second);
    }
}

void nat_books::settle(socket_key outer) {
  const auto known = mappings_.find(outer);
  if (known == mappings_.end())
    return;
  auto& its = known->second;
  const bool is_used = its.connections > 0 || its.held_until != time_point{};
  if (const bool is_counted = is_used && its.fits; std::exchange(its.is_counted, is_counted) != is_counted)
    count(its.sockets, is_counted);
  if (const bool is_told = its.is_counted && its.is_worth_storing && !its.is_forward;
      std::exchange(its.is_told, is_told) != is_told)
    news_.mappings.emplace_back(its.sockets, is_told);
  if (const bool is_lingering = is_used && pool_ && !is_in_block(pool_, its.sockets);
      std::exchange(its.is_lingering, is_lingering) != is_lingering) {
    const std::pair addresses{its.sockets.inner.address, its.sockets.outer.address};
    if (is_lingering)
      ++lingering_[addresses];
    else if (--lingering_.at(addresses) == 0)
      lingering_.erase(addresses);
    has_lingering_changed_ = true;
  }
  if (is_used || its.is_forward)
    return;
  list_elements(its, [this](set_element each) { edits_.push_back({element_edit::kind::erase, std::move(each)}); });
  leave_socket(its);
  mappings_.erase(known);
}

void nat_books::leave_socket(const known_mapping& of) {
  if (const auto own = outward_.find(key_of_socket(of.sockets.inner));
      own != outward_.end() && own->second == key_of_socket(of.sockets.outer))
    outward_.erase(own);
}

void nat_books::count(const nat_mapping& sockets, bool is_taken) {
  const auto [at, is_first] = use_.try_emplace(sockets.inner.address.v4_value());
  const auto protocol = sockets.inner.protocol;
  auto& ports = at->second[protocol == ip_protocol::tcp ? 0 : protocol == ip_protocol::udp ? 1 : 2];
  ports = is_taken ? ports + 1 : ports - 1;
  const bool was_last = at->second == block_use{};
  if (was_last)
    use_.erase(at);
  if ((!is_first && !was_last) || !pool_ || !groups_.contains(pool_->group_of(sockets.outer.address)))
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

void nat_books::list_elements(const known_mapping& of, const std::function<void(set_element)>& take) const {
  const auto& [inner, outer] = of.sockets;
  const auto holder = pool_ ? pool_->subscriber_at(outer.address, outer.port) : std::nullopt;
  if (!pool_ || !holder)
    return;
  take(used_element(*pool_, *holder, outer));
  if (!of.fits)
    return;
  if (outer.protocol != ip_protocol::icmp)
    take(mapping_element(nat_sets::inward, outer, inner));
  if (const auto own = outward_.find(key_of_socket(inner));
      own != outward_.end() && own->second == key_of_socket(outer))
    take(mapping_element(nat_sets::outward, inner, outer));
}

std::vector<set_element> nat_books::elements() const {
  std::vector<set_element> out;
  for (const auto& its : mappings_ | std::views::values)
    list_elements(its, [&](set_element each) { out.push_back(std::move(each)); });
  return out;
}

} // namespace glocal::node
