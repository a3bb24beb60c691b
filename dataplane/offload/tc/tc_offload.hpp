#pragma once
// The offload in the kernel, for ports on its devices: entries in memory that a tc-eBPF program reads (tc_maps.h).
//
// To change an entry is to write that memory. So the lcore does it between two packets, and nothing has to wait for the
// kernel to confirm. The entries of the edge's former process go on under their own lease, as inherited ones.
//
// Threading: the offload's half on the lcores; trouble() on any thread; the rest on one thread at a time.

#include "dataplane/offload/offload.hpp"
#include "dataplane/offload/tc/tc_program.hpp"

#include <atomic>
#include <map>
#include <mutex>
#include <vector>

namespace glocal::dataplane {

class tc_offload final : public offload {
public:
  struct settings {
    /// As of tc_program::load().
    std::string owner;
    std::set<std::string> interfaces;
    /// Rounded up to a power of two. Each takes 320 bytes of the kernel's memory.
    std::size_t entries = 0;
    /// False: works as on a kernel that can't take them out of a tunnel.
    bool wants_whole_frames = true;
    /// At least 1. Each takes 64 bytes of the kernel's memory.
    std::uint32_t meters = 1;
  };

  /// @error why there is no offload, for the operator.
  [[nodiscard]] static expected<std::unique_ptr<tc_offload>, std::string> open(const settings& wanted);

  [[nodiscard]] tc_abilities abilities() const noexcept { return {control_.whole_frames != 0}; }
  /// For each packet socket on a device that has the program, or had it from a former process; before it is bound.
  [[nodiscard]] int socket_filter() const { return program_->socket_filter(); }
  /// Serves the port from now on; if that fails, trouble() says why. The VLANs are as of port_config.
  /// REQUIRES: no entry names the port.
  void add_port(port_id port, const std::string& name, unsigned ifindex, std::uint16_t vlan,
                std::uint16_t outer_vlan = 0);
  /// Its device keeps the program, which does nothing without entries.
  void remove_port(port_id port);
  /// Of a port that it should serve and does not, for the operator; empty if there is none.
  [[nodiscard]] std::string trouble() const;

  /// Those that actions name. They are as the former process has left them, if its entries go on.
  [[nodiscard]] std::span<subscriber_meter> meters() const noexcept { return program_->meters(); }

  /// As of tc_program. These counts last as long as identity() stays the same.
  [[nodiscard]] std::uint64_t frames_left_at(unsigned ifindex) const { return program_->frames_left_at(ifindex); }
  [[nodiscard]] std::uint64_t identity() const noexcept { return control_.seed; }

  [[nodiscard]] offload_traits traits() const noexcept override {
    return {.is_immediate = true, .takes_rewriters = true, .takes_ipv6_underlay = true, .takes_meters = true};
  }
  [[nodiscard]] std::size_t capacity() const noexcept override { return entries_.size(); }
  [[nodiscard]] bool serves(port_id port) const noexcept override { return links_[port].load().ifindex != 0; }
  [[nodiscard]] std::optional<handle> put(const offload_entry& entry) noexcept override;
  [[nodiscard]] bool stop(handle entry) noexcept override;
  void extend(handle entry, std::uint64_t until_ns) noexcept override;
  void release(handle entry) noexcept override { taken_[entry] = 0; }
  [[nodiscard]] offload_counts read(handle entry) const noexcept override;
  void revoke(std::optional<std::uint32_t> path) noexcept override;
  void revoke_all() noexcept override;
  void renew(std::uint64_t until_ns) noexcept override;
  void end_inherited(std::uint64_t at_ns) noexcept override;

private:
  struct link {
    std::uint32_t ifindex;
    std::uint16_t vlan, outer_vlan;

    /// As tc_key has them. REQUIRES: not all three VLANs are there.
    [[nodiscard]] std::array<std::uint16_t, 2> tags_with(std::uint16_t path_vlan) const noexcept;
  };

  tc_offload(std::unique_ptr<tc_program> program, bool whole_frames);
  [[nodiscard]] tc_key key_of(const offload_match& match) const noexcept;
  [[nodiscard]] tc_action action_of(const offload_action& action) const noexcept;
  [[nodiscard]] std::optional<handle> slot_for(const tc_key& key, std::uint64_t hash) noexcept;

  const std::unique_ptr<tc_program> program_;
  tc_control& control_;
  const std::span<tc_entry> entries_;
  /// By slot, the hash of the entry that an lcore of this process has there; 0: none has.
  std::vector<std::atomic<std::uint64_t>> taken_;
  std::array<std::atomic<link>, max_ports> links_{};
  mutable std::mutex troubles_mutex_;
  std::map<port_id, std::string> troubles_;
};

} // namespace glocal::dataplane
