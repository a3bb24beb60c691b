#pragma once
// The offload that lcores see of an OpenFlow switch: slots in memory that say what each entry should be. The thread of
// the switch's session reads the slots that have changed, programs the switch, and writes the counts back.
//
// A slot is taken whether or not the switch has room. The packets that still reach the lcore are counted in it, so the
// room can go to the busiest.
// Threading: the offload's half on the lcores, without a lock that they would wait for; ports on the switch agent's
// thread; the rest on the session's.

#include "dataplane/offload/offload.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <vector>

namespace glocal::dataplane::openflow {

/// The VLAN of a port's frames between the switch and the software switch.
[[nodiscard]] constexpr std::uint16_t tag_of(port_id port) noexcept {
  return static_cast<std::uint16_t>(port + 1);
}

/// A port of the edge that is a port of the switch, or one VLAN of it.
struct switch_port {
  std::string name;
  std::uint16_t vlan = 0, mtu = 0;
  bool is_underlay = false;

  bool operator==(const switch_port&) const = default;
};

class entry_slots final : public offload {
public:
  /// Says which revocations an entry has been put() after.
  struct stamp {
    std::uint32_t of_all = 0, of_path = 0;

    bool operator==(const stamp&) const = default;
  };
  struct wanted_entry {
    offload_entry entry;
    stamp made;
    bool is_stopped = false;
  };

  /// @param capacity rounded up to a power of two. @param longest_packet that may come out of a tunnel, in bytes of IP.
  /// @param wake is called on any thread when the session's has work, at most once between two take_changed().
  entry_slots(std::size_t capacity, std::uint16_t longest_packet, std::function<void()> wake);

  [[nodiscard]] std::size_t capacity() const noexcept override { return slots_.size(); }
  [[nodiscard]] bool serves(port_id port) const noexcept override { return is_allowed_ && mtus_[port] != 0; }
  /// Also refuses an action whose MTU a packet could exceed, since OpenFlow can't ask for a packet's length.
  [[nodiscard]] std::optional<handle> put(const offload_entry& entry) noexcept override;
  [[nodiscard]] bool stop(handle entry) noexcept override;
  void release(handle entry) noexcept override { slots_[entry].hash = 0; }
  [[nodiscard]] offload_counts read(handle entry) const noexcept override;
  void revoke(std::optional<std::uint32_t> path) noexcept override;
  [[nodiscard]] bool awaits_action(handle entry) const noexcept override;
  [[nodiscard]] bool redirect(handle entry, const offload_action& action) noexcept override;
  void revoke_all() noexcept override;
  void renew(std::uint64_t until_ns) noexcept override { lease_ns_ = until_ns; }
  void end_inherited(std::uint64_t at_ns) noexcept override;

  // The agent's half.
  void add_port(port_id port, switch_port described);
  void remove_port(port_id port);
  /// Whether the switch has confirmed the wiring of the ports as they are now. Until then a port's tag may lead to the
  /// one that had its id before. Waits for that, but no longer than `timeout` after the first change that is
  /// unconfirmed.
  [[nodiscard]] bool await_wiring(std::chrono::milliseconds timeout);
  /// As the switch has last told; nothing for a port that is not the switch's.
  [[nodiscard]] std::optional<bool> has_link(port_id port) const noexcept;

  // The session's half.
  /// Copies the ports into `to`, unless they are still those of version `known`. @return their version; 0 at first.
  [[nodiscard]] std::uint64_t read_ports(std::uint64_t known, std::map<port_id, switch_port>& to);
  void confirm_wiring(std::uint64_t version);
  void note_link(port_id port, bool is_up) noexcept { lacks_link_[port] = !is_up; }
  /// Whether lcores may put() entries, and those into or out of a tunnel.
  void allow(bool entries, bool tunnels) noexcept;
  /// Calls `look(handle, wanted_entry)` for each slot that was put or stopped since the last call.
  void take_changed(const std::function<void(handle, const wanted_entry&)>& look);
  [[nodiscard]] stamp stamp_now(std::optional<std::uint32_t> path) const noexcept;
  /// Rises with each revocation.
  [[nodiscard]] std::uint64_t revocations() const noexcept { return revocations_; }
  [[nodiscard]] std::uint64_t lease_ns() const noexcept { return lease_ns_; }
  [[nodiscard]] std::uint64_t inherited_until_ns() const noexcept { return inherited_until_ns_; }
  void count(handle entry, offload_counts more) noexcept;
  /// The entry's packets that the lcore has forwarded since the last call.
  [[nodiscard]] std::uint64_t take_misses(handle entry) noexcept { return slots_[entry].misses.exchange(0); }
  /// A stopped entry is gone from the switch, and counted. The slot must not be touched until it has changed again.
  void finish(handle entry) noexcept;

private:
  enum class phase : std::uint8_t { finished, wanted, stopping };
  struct slot {
    /// Of the match; 0: the slot is free.
    std::atomic<std::uint64_t> hash{0};
    std::atomic<phase> state{phase::finished};
    /// Held by the lcore that writes the next two, and by the session's thread that reads them.
    std::atomic_flag is_locked{};
    offload_entry entry;
    stamp made;
    std::atomic<std::uint64_t> packets{0}, ip_bytes{0}, misses{0};
  };

  [[nodiscard]] bool can_forward(const offload_entry& entry) const noexcept;
  [[nodiscard]] std::uint64_t hash_of(const offload_match& match) const noexcept;
  /// False if the session's thread is reading the slot.
  [[nodiscard]] bool write(handle at, const offload_entry& entry, stamp made) noexcept;
  void note_change(handle at) noexcept;
  void wake() noexcept;
  /// REQUIRES: `ports_mutex_` is held.
  void note_new_ports();

  const std::uint16_t longest_packet_;
  const std::uint64_t seed_;
  const std::function<void()> wake_;
  std::vector<slot> slots_;
  /// A bit for each slot.
  std::vector<std::atomic<std::uint64_t>> changed_;
  std::atomic<bool> is_woken_{false}, is_allowed_{false}, allows_tunnels_{false};
  std::atomic<std::uint64_t> revocations_{0}, lease_ns_{0}, inherited_until_ns_{UINT64_MAX};
  std::atomic<std::uint32_t> epoch_{0};
  /// The first is for traffic of no service; paths share the others.
  std::array<std::atomic<std::uint32_t>, 4096> path_epochs_{};
  /// 0 for a port that is not the switch's.
  std::array<std::atomic<std::uint16_t>, max_ports> mtus_{};
  std::array<std::atomic<bool>, max_ports> lacks_link_{};
  /// Guards what follows.
  std::mutex ports_mutex_;
  std::condition_variable wired_;
  std::map<port_id, switch_port> ports_;
  std::uint64_t ports_version_ = 0, wired_version_ = 0;
  std::chrono::steady_clock::time_point unwired_since_;
};

} // namespace glocal::dataplane::openflow
