#include "dataplane/switch/tables/neighbour_table.hpp"

#include "base/hash.hpp"

namespace glocal::dataplane {

neighbour_table::neighbour_table(const switch_config& config)
    : interval_ns_{to_ns(config.solicit_interval)}, reachable_ns_{to_ns(config.reachable_time)},
      secret_{config.hash_key != 0 ? config.hash_key : private_hash_seed()}, max_attempts_{config.solicit_attempts},
      max_held_{config.held_packets_per_neighbour}, table_{config.neighbours}, index_{config.neighbours},
      holds_{{.holds = config.held_for_neighbours, .items = config.held_for_neighbours, .timeout_ns = 0}} {}

std::uint64_t neighbour_table::hash(port_id port, const ip_address& address) const noexcept {
  return hash_bytes(address.octets.data(), address.octets.size(), secret_ ^ port);
}

std::uint32_t neighbour_table::find(port_id port, const ip_address& address) const noexcept {
  return index_.find(hash(port, address), [&](std::uint32_t candidate) {
    return table_[candidate].address == address && table_[candidate].port == port;
  });
}

std::uint32_t neighbour_table::create(port_id port, const ip_address& address) noexcept {
  if (table_.used() == table_.capacity())
    if (const auto oldest = std::ranges::max_element(known_, {}, &queue::size)->oldest; oldest != none)
      remove(oldest);
  const auto index = table_.acquire();
  if (index == none)
    return none;
  if (!index_.insert(hash(port, address), index)) {
    table_.release(index);
    return none;
  }
  auto& made = table_[index];
  made.port = port;
  made.address = address;
  enqueue(index);
  return index;
}

void neighbour_table::remove(std::uint32_t index) noexcept {
  changes_ += table_[index].resolved ? 1 : 0;
  dequeue(index);
  if (table_[index].hold != none)
    holds_.close(table_[index].hold);
  index_.erase(hash(table_[index].port, table_[index].address), index);
  table_.release(index);
}

void neighbour_table::enqueue(std::uint32_t index) noexcept {
  auto& one = table_[index];
  auto& into = queue_of(one);
  one.older = std::exchange(into.newest, index);
  one.newer = none;
  (one.older == none ? into.oldest : table_[one.older].newer) = index;
  ++into.size;
}

void neighbour_table::dequeue(std::uint32_t index) noexcept {
  const auto& one = table_[index];
  auto& from = queue_of(one);
  (one.older == none ? from.oldest : table_[one.older].newer) = one.newer;
  (one.newer == none ? from.newest : table_[one.newer].older) = one.older;
  --from.size;
}

void neighbour_table::requeue(std::uint32_t index, bool resolved) noexcept {
  dequeue(index);
  table_[index].resolved = resolved;
  enqueue(index);
}

void neighbour_table::doubt(port_id port, std::uint64_t now_ns) noexcept {
  ++changes_;
  for (auto index = known_[port].oldest; index != none; index = table_[index].newer)
    table_[index].confirmed_ns = now_ns - reachable_ns_;
}

neighbour_table::answer neighbour_table::use(port_id port, const ip_address& address, std::uint64_t now_ns,
                                             bool create_it) noexcept {
  auto index = find(port, address);
  const bool is_new = index == none;
  if (is_new && (!create_it || (index = create(port, address)) == none))
    return {};
  auto& found = table_[index];
  const bool stale = found.resolved && now_ns - found.confirmed_ns >= reachable_ns_;
  if (stale && found.attempts >= max_attempts_ && now_ns - found.asked_ns >= interval_ns_) {
    requeue(index, false); // unreachable by now: resolve it as if it were new
    found.attempts = 0;
  }
  const bool ask = found.attempts == 0 ? is_new || stale : stale && now_ns - found.asked_ns >= interval_ns_;
  if (ask) {
    ++found.attempts;
    found.asked_ns = now_ns;
  }
  return {index, ask};
}

const mac_address* neighbour_table::find_ready(port_id port, const ip_address& address, std::uint64_t now_ns,
                                               recent_find& keep) const noexcept {
  const auto index = find(port, address);
  if (index == none || !table_[index].resolved || now_ns - table_[index].confirmed_ns >= reachable_ns_)
    return nullptr;
  keep = {address.is_v4() ? address.v4_value() : 0, port, table_[index].mac, changes_,
          table_[index].confirmed_ns + reachable_ns_};
  return &keep.mac;
}

neighbour_table::holds::outcome neighbour_table::hold(std::uint32_t neighbour, const packet& waiting,
                                                      std::uint64_t now_ns) noexcept {
  auto& target = table_[neighbour];
  // The rest is for first packets, without which nobody is asked for: a few streams to hosts that are gone would take
  // it.
  if (target.hold != none && std::size_t{2} * held_by_port_[target.port] > holds_.free_items())
    return holds::outcome::hold_full;
  if (target.hold == none && (target.hold = holds_.open(neighbour, now_ns, max_held_)) == none)
    return holds::outcome::buffer_full;
  const auto outcome = holds_.append(target.hold, waiting);
  held_by_port_[target.port] += outcome == holds::outcome::held ? 1 : 0;
  return outcome;
}

std::optional<packet> neighbour_table::take_held(std::uint32_t neighbour) noexcept {
  auto& target = table_[neighbour];
  if (target.hold == none)
    return std::nullopt;
  auto taken = holds_.take(target.hold);
  if (taken)
    --held_by_port_[target.port];
  else {
    holds_.close(target.hold);
    target.hold = none;
  }
  return taken;
}

std::uint32_t neighbour_table::learn(port_id port, const ip_address& address, const mac_address& mac,
                                     std::uint64_t now_ns, bool create_it) noexcept {
  auto index = find(port, address);
  if (index == none && create_it)
    index = create(port, address);
  if (index == none)
    return none;
  auto& learned = table_[index];
  changes_ += learned.resolved && learned.mac != mac ? 1 : 0;
  learned.mac = mac;
  requeue(index, true);
  learned.attempts = 0;
  learned.confirmed_ns = now_ns;
  return index;
}

} // namespace glocal::dataplane
