#include "dataplane/offload/openflow/entry_slots.hpp"

#include "base/hash.hpp"
#include "base/random.hpp"
#include "dataplane/overlay/encapsulation.hpp"

#include <algorithm>
#include <bit>
#include <thread>

namespace glocal::dataplane::openflow {
namespace {

/// Slots in which a match may stand.
constexpr std::size_t ways = 8;
constexpr std::size_t udp_offset = ipv4_header_bytes, addresses_offset = 12;

std::size_t epoch_index(std::optional<std::uint32_t> path, std::size_t count) noexcept {
  return path ? 1 + *path / 2 % (count - 1) : 0; // ids are even
}

/// Leaves the addresses, the destination port and the shim: the rest differs from packet to packet, or flow to flow.
void keep_tunnel_only(std::optional<offload_outer_headers>& outer) noexcept {
  if (!outer)
    return;
  std::fill_n(outer->begin(), addresses_offset, std::byte{});
  std::fill_n(outer->begin() + udp_offset, 2, std::byte{});
  std::fill_n(outer->begin() + udp_offset + 4, 4, std::byte{});
}

} // namespace

entry_slots::entry_slots(std::size_t capacity, std::uint16_t longest_packet, std::function<void()> wake)
    : longest_packet_{longest_packet}, seed_{random_bits()}, wake_{std::move(wake)},
      slots_(std::bit_ceil(std::max<std::size_t>(capacity, 64))), changed_(slots_.size() / 64) {}

bool entry_slots::can_forward(const offload_entry& entry) const noexcept {
  const auto& outer = entry.match.outer;
  if ((outer || entry.action.outer) && !allows_tunnels_)
    return false;
  if (!outer)
    return entry.action.mtu >= mtus_[entry.match.port];
  return entry.action.mtu >= longest_packet_ && load_be16(outer->data() + udp_offset + 2) == vxlan_gpe_port;
}

std::uint64_t entry_slots::hash_of(const offload_match& match) const noexcept {
  const auto& tuple = match.tuple;
  const auto source = tuple.source.words(), destination = tuple.destination.words();
  const std::array words{source[0], source[1], destination[0], destination[1],
                         std::uint64_t{match.port} << 40 | std::uint64_t{tuple.protocol} << 32 |
                             std::uint64_t{tuple.source_port} << 16 | tuple.destination_port};
  const auto hash = hash_bytes(words.data(), sizeof words, seed_);
  return (match.outer ? hash_bytes(match.outer->data(), match.outer->size(), hash) : hash) | 1;
}

std::optional<offload::handle> entry_slots::put(const offload_entry& wanted) noexcept {
  if (!can_forward(wanted))
    return std::nullopt;
  auto entry = wanted;
  keep_tunnel_only(entry.match.outer);
  keep_tunnel_only(entry.action.outer);
  const auto hash = hash_of(entry.match);
  const auto made = stamp_now(entry.path);
  const auto first = static_cast<handle>(hash >> 32 & (slots_.size() - ways));
  for (auto at = first; at < first + ways; ++at)
    if (auto& own = slots_[at]; own.hash == hash && own.entry.match == entry.match) {
      own.misses.fetch_add(1, std::memory_order_relaxed);
      const bool is_unchanged = own.state == phase::wanted && own.made == made && own.entry == entry;
      return is_unchanged || write(at, entry, made) ? std::optional{at} : std::nullopt;
    }
  for (auto at = first; at < first + ways; ++at)
    if (std::uint64_t free = 0; slots_[at].hash.compare_exchange_strong(free, hash)) {
      slots_[at].packets = slots_[at].ip_bytes = slots_[at].misses = 0;
      if (write(at, entry, made))
        return at;
      release(at);
    }
  return std::nullopt;
}

bool entry_slots::write(handle at, const offload_entry& entry, stamp made) noexcept {
  auto& own = slots_[at];
  if (own.is_locked.test_and_set(std::memory_order_acquire))
    return false;
  own.entry = entry;
  own.made = made;
  own.state = phase::wanted;
  own.is_locked.clear(std::memory_order_release);
  note_change(at);
  return true;
}

bool entry_slots::stop(handle entry) noexcept {
  auto was = phase::wanted;
  if (!slots_[entry].state.compare_exchange_strong(was, phase::stopping) && was == phase::finished)
    return true;
  note_change(entry); // each time: the session's thread may have forgotten all entries meanwhile
  return false;
}

void entry_slots::finish(handle entry) noexcept {
  auto was = phase::stopping;
  (void)slots_[entry].state.compare_exchange_strong(was, phase::finished);
}

offload_counts entry_slots::read(handle entry) const noexcept {
  return {slots_[entry].packets, slots_[entry].ip_bytes};
}

void entry_slots::count(handle entry, offload_counts more) noexcept {
  slots_[entry].ip_bytes += more.ip_bytes; // first: who sees the packets has their bytes
  slots_[entry].packets += more.packets;
}

entry_slots::stamp entry_slots::stamp_now(std::optional<std::uint32_t> path) const noexcept {
  return {epoch_, path_epochs_[epoch_index(path, path_epochs_.size())]};
}

void entry_slots::revoke(std::optional<std::uint32_t> path) noexcept {
  ++path_epochs_[epoch_index(path, path_epochs_.size())];
  ++revocations_;
  wake();
}

void entry_slots::revoke_all() noexcept {
  ++epoch_;
  ++revocations_;
  wake();
}

bool entry_slots::awaits_action(handle entry) const noexcept {
  const auto& own = slots_[entry];
  const auto now = stamp_now(own.entry.path);
  return own.state == phase::wanted && own.entry.path && own.made.of_all == now.of_all && own.made != now;
}

bool entry_slots::redirect(handle entry, const offload_action& action) noexcept {
  auto next = slots_[entry].entry;
  next.action = action;
  keep_tunnel_only(next.action.outer);
  // With the epoch that it has, so that a revoke_all() by another lcore just now is not undone.
  return can_forward(next) && write(entry, next, {slots_[entry].made.of_all, stamp_now(next.path).of_path});
}

void entry_slots::end_inherited(std::uint64_t at_ns) noexcept {
  auto known = inherited_until_ns_.load();
  while (at_ns < known && !inherited_until_ns_.compare_exchange_weak(known, at_ns)) {
  }
  wake();
}

void entry_slots::note_change(handle at) noexcept {
  changed_[at / 64] |= std::uint64_t{1} << at % 64;
  wake();
}

void entry_slots::wake() noexcept {
  if (!is_woken_.exchange(true))
    wake_();
}

void entry_slots::take_changed(const std::function<void(handle, const wanted_entry&)>& look) {
  is_woken_ = false;
  for (std::size_t word = 0; word < changed_.size(); ++word)
    for (auto bits = changed_[word] != 0 ? changed_[word].exchange(0) : 0; bits != 0; bits &= bits - 1) {
      const auto at = static_cast<handle>(word * 64 + static_cast<std::size_t>(std::countr_zero(bits)));
      auto& changed = slots_[at];
      while (changed.is_locked.test_and_set(std::memory_order_acquire))
        std::this_thread::yield();
      const phase state = changed.state;
      const wanted_entry copy{changed.entry, changed.made, state == phase::stopping};
      changed.is_locked.clear(std::memory_order_release);
      if (state != phase::finished)
        look(at, copy);
    }
}

void entry_slots::allow(bool entries, bool tunnels) noexcept {
  is_allowed_ = entries;
  allows_tunnels_ = tunnels;
}

void entry_slots::note_new_ports() {
  if (ports_version_++ == wired_version_)
    unwired_since_ = std::chrono::steady_clock::now();
  wake();
}

void entry_slots::add_port(port_id port, switch_port described) {
  mtus_[port] = described.mtu;
  const std::lock_guard lock{ports_mutex_};
  if (auto& known = ports_[port]; known != described) {
    known = std::move(described);
    note_new_ports();
  }
}

void entry_slots::remove_port(port_id port) {
  mtus_[port] = 0;
  lacks_link_[port] = false;
  const std::lock_guard lock{ports_mutex_};
  if (ports_.erase(port) > 0)
    note_new_ports();
}

bool entry_slots::await_wiring(std::chrono::milliseconds timeout) {
  std::unique_lock lock{ports_mutex_};
  return wired_.wait_until(lock, unwired_since_ + timeout, [this] { return wired_version_ == ports_version_; });
}

std::optional<bool> entry_slots::has_link(port_id port) const noexcept {
  return mtus_[port] != 0 ? std::optional{!lacks_link_[port]} : std::nullopt;
}

std::uint64_t entry_slots::read_ports(std::uint64_t known, std::map<port_id, switch_port>& to) {
  const std::lock_guard lock{ports_mutex_};
  if (known != ports_version_)
    to = ports_;
  return ports_version_;
}

void entry_slots::confirm_wiring(std::uint64_t version) {
  const std::lock_guard lock{ports_mutex_};
  wired_version_ = version;
  wired_.notify_all();
}

} // namespace glocal::dataplane::openflow
