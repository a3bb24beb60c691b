#include "dataplane/offload/tc/tc_offload.hpp"

#include "base/log.hpp"
#include "base/random.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstring>

namespace glocal::dataplane {
namespace {

static_assert(sizeof(tc_entry) == 384 && sizeof(tc_key) == sizeof(tc_key::of));
static_assert(tc_outer_bytes_v4 == offload_outer_bytes_v4 && tc_outer_bytes_v6 == offload_outer_bytes_v6);

/// No entry has it.
constexpr __u64 no_epoch = UINT64_MAX;

/// A word that the kernel or another lcore uses at the same time.
template <class Word>
std::atomic_ref<Word> shared(Word& word) noexcept {
  return std::atomic_ref<Word>{word};
}

std::uint32_t guard_of(std::optional<std::uint32_t> path) noexcept {
  return path ? 1 + *path / 2 % (tc_guards - 1) : 0; // ids are even
}

void write_ends(const five_tuple& tuple, __u32* addresses, __u32& ports) noexcept {
  const std::size_t address_bytes = tuple.source.bits() / 8U;
  ports = __builtin_bswap32(std::uint32_t{tuple.source_port} << 16 | tuple.destination_port);
  std::memcpy(addresses, tuple.source.octets.data(), address_bytes);
  std::memcpy(addresses + address_bytes / 4, tuple.destination.octets.data(), address_bytes);
}

std::uint64_t monotonic_now_ns() noexcept {
  return static_cast<std::uint64_t>(std::chrono::steady_clock::now().time_since_epoch().count());
}

} // namespace

expected<std::unique_ptr<tc_offload>, std::string> tc_offload::open(const settings& wanted) {
  const auto entries = static_cast<std::uint32_t>(std::bit_ceil(std::max<std::size_t>(wanted.entries, tc_ways)));
  auto program = tc_program::load(wanted.owner, entries, wanted.meters, wanted.interfaces);
  if (!program)
    return unexpected{program.error()};
  const bool whole_frames = wanted.wants_whole_frames && (*program)->probe_whole_frames();
  return std::unique_ptr<tc_offload>{new tc_offload{std::move(*program), whole_frames}};
}

tc_offload::tc_offload(std::unique_ptr<tc_program> program, bool whole_frames)
    : program_{std::move(program)}, control_{program_->control()}, entries_{program_->entries()},
      taken_(entries_.size()) {
  if (control_.layout != tc_layout) {
    control_.seed = random_bits();
    control_.bucket_mask = static_cast<std::uint32_t>(entries_.size() - tc_ways);
    control_.layout = tc_layout;
  }
  shared(control_.whole_frames) = whole_frames ? 1 : 0;
  // In this order the entries that hold go on without a gap, and none that has ended comes back.
  shared(control_.inherited.epoch) = no_epoch;
  shared(control_.inherited.until_ns) = control_.current.until_ns;
  if (control_.current.epoch != 0)
    shared(control_.inherited.epoch) = control_.current.epoch;
  ++shared(control_.current.epoch);
}

void tc_offload::add_port(port_id port, const std::string& name, unsigned ifindex, std::uint16_t vlan,
                          std::uint16_t outer_vlan) {
  const auto attached = program_->attach(ifindex);
  if (attached) {
    links_[port] = {ifindex, vlan, outer_vlan};
    return;
  }
  const auto why = "port " + name + " is not offloaded: tc refuses the program: " + attached.error();
  spdlog::warn("{}", why);
  const std::lock_guard lock{troubles_mutex_};
  troubles_[port] = why;
}

void tc_offload::remove_port(port_id port) {
  links_[port] = link{};
  const std::lock_guard lock{troubles_mutex_};
  troubles_.erase(port);
}

std::string tc_offload::trouble() const {
  const std::lock_guard lock{troubles_mutex_};
  return troubles_.empty() ? std::string{} : troubles_.begin()->second;
}

std::array<std::uint16_t, 2> tc_offload::link::tags_with(std::uint16_t path_vlan) const noexcept {
  const auto tag = [](int kind, std::uint16_t id) { return static_cast<std::uint16_t>(id != 0 ? kind | id : 0); };
  if (outer_vlan != 0)
    return {tag(tc_service_tag, outer_vlan), tag(tc_customer_tag, vlan)};
  if (vlan != 0)
    return {tag(tc_customer_tag, vlan), tag(tc_customer_tag, path_vlan)};
  return {tag(tc_customer_tag, path_vlan), 0};
}

tc_key tc_offload::key_of(const offload_match& match) const noexcept {
  tc_key key{};
  const auto by = links_[match.port].load();
  const auto& tuple = match.tuple;
  key.of.ifindex = by.ifindex;
  std::ranges::copy(by.tags_with(match.path_vlan), key.of.tags);
  std::ranges::copy(match.station.octets, key.of.station);
  key.of.ip_version = tuple.source.is_v4() ? 4 : 6;
  key.of.protocol = tuple.protocol;
  write_ends(tuple, key.of.addresses, key.of.ports);
  key.of.outer_bytes = bytes_of(match.outer);
  if (match.outer) {
    const auto* shim = match.outer->data() + key.of.outer_bytes - tc_shim_bytes;
    const std::size_t both_addresses_bytes = key.of.outer_bytes == tc_outer_bytes_v4 ? 8 : 32;
    std::memcpy(key.of.outer_addresses, shim - udp_header_bytes - both_addresses_bytes, both_addresses_bytes);
    std::memcpy(key.of.shim, shim, tc_shim_bytes);
  }
  return key;
}

tc_action tc_offload::action_of(const offload_action& action) const noexcept {
  tc_action out{};
  const auto by = links_[action.port].load();
  out.ifindex = by.ifindex;
  std::ranges::copy(by.tags_with(action.path_vlan), out.tags);
  std::ranges::copy(action.source.octets, std::ranges::copy(action.destination.octets, out.macs).out);
  out.mtu = action.mtu;
  out.decrements_ttl = action.decrements_ttl ? 1 : 0;
  out.outer_bytes = bytes_of(action.outer);
  if (action.outer)
    std::memcpy(out.outer, action.outer->data(), sizeof out.outer);
  if (action.translated) {
    out.translates = 1;
    write_ends(*action.translated, out.addresses, out.ports);
  }
  return out;
}

/// The slot that has the key; else a free one, which is taken.
std::optional<offload::handle> tc_offload::slot_for(const tc_key& key, std::uint64_t hash) noexcept {
  const auto first = static_cast<handle>(hash >> 32 & control_.bucket_mask);
  for (auto slot = first; slot < first + tc_ways; ++slot)
    if (taken_[slot] == hash && std::ranges::equal(entries_[slot].key.words, key.words))
      return slot;
  for (auto slot = first; slot < first + tc_ways; ++slot) {
    auto& entry = entries_[slot];
    const bool is_inherited =
        shared(entry.epoch) == control_.inherited.epoch && monotonic_now_ns() < shared(control_.inherited.until_ns);
    if (std::uint64_t free = 0; !is_inherited && taken_[slot].compare_exchange_strong(free, hash)) {
      shared(entry.packets) = 0;
      shared(entry.ip_bytes) = 0;
      shared(entry.policed) = 0;
      return slot;
    }
  }
  return std::nullopt;
}

std::optional<offload::handle> tc_offload::put(const offload_entry& wanted) noexcept {
  const auto key = key_of(wanted.match);
  const auto action = action_of(wanted.action);
  const auto hash = tc_hash(&key, control_.seed);
  // Another thread may have taken a port away since the caller has asked.
  const auto slot = key.of.ifindex != 0 && action.ifindex != 0 ? slot_for(key, hash) : std::nullopt;
  if (!slot)
    return std::nullopt;
  auto& entry = entries_[*slot];
  const auto guard = guard_of(wanted.path);
  const auto stamp = shared(control_.guards[guard]).load(), epoch = shared(control_.current.epoch).load();
  if (entry.hash == hash && shared(entry.epoch) == epoch && entry.guard == guard && entry.stamp == stamp &&
      std::memcmp(&entry.action, &action, sizeof action) == 0 &&
      std::ranges::equal(entry.meters, wanted.action.meters)) {
    extend(*slot, wanted.action.until_ns);
    return slot;
  }
  shared(entry.version) |= 1; // it is odd already where a process died while it wrote
  entry.key = key;
  entry.action = action;
  std::ranges::copy(wanted.action.meters, entry.meters);
  extend(*slot, wanted.action.until_ns);
  entry.guard = guard;
  entry.stamp = stamp;
  entry.hash = hash;
  shared(entry.epoch) = epoch;
  ++shared(entry.version);
  return slot;
}

void tc_offload::extend(handle entry, std::uint64_t until_ns) noexcept {
  shared(entries_[entry].until_ns) = until_ns != 0 ? until_ns : UINT64_MAX;
}

bool tc_offload::stop(handle entry) noexcept {
  shared(entries_[entry].hash) = 0;
  shared(entries_[entry].epoch) = 0;
  return true;
}

offload_counts tc_offload::read(handle entry) const noexcept {
  return {shared(entries_[entry].packets), shared(entries_[entry].ip_bytes), shared(entries_[entry].policed)};
}

void tc_offload::revoke(std::optional<std::uint32_t> path) noexcept {
  ++shared(control_.guards[guard_of(path)]);
}

void tc_offload::revoke_all() noexcept {
  ++shared(control_.current.epoch);
}

void tc_offload::renew(std::uint64_t until_ns) noexcept {
  shared(control_.current.until_ns) = until_ns;
}

void tc_offload::end_inherited(std::uint64_t at_ns) noexcept {
  const auto until = shared(control_.inherited.until_ns);
  auto known = until.load();
  while (at_ns < known && !until.compare_exchange_weak(known, at_ns)) {
  }
}

} // namespace glocal::dataplane
