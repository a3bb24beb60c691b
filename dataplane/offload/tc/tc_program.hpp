#pragma once
// The kernel's programs and maps (tc_program.bpf.c), loaded through libbpf and attached to devices.
//
// A device keeps its program, and the program its maps, when the process ends. The owner's next process finds the maps
// by way of a device, and goes on with them.
// Threading: one thread at a time. It acts on the network namespace of its caller.
// REQUIRES: CAP_BPF and CAP_NET_ADMIN of the machine's own user namespace; to find maps again, CAP_SYS_ADMIN.

#include "base/expected.hpp"
#include "dataplane/offload/tc/tc_maps.h"

#include <cstdint>
#include <memory>
#include <set>
#include <span>
#include <string>

struct bpf_object;

namespace glocal::dataplane {

class tc_program {
public:
  /// @param owner tells its program from others on the same device. @param entries a power of two, at least tc_ways.
  /// @param meters at least 1.
  /// @param interfaces where a former process may have left its program. If its maps are of another size or layout, it
  /// is removed from them. @error for the operator. Cost: some 20 ms.
  [[nodiscard]] static expected<std::unique_ptr<tc_program>, std::string>
  load(const std::string& owner, std::uint32_t entries, std::uint32_t meters, const std::set<std::string>& interfaces);
  /// Takes the owner's program off those of the interfaces that have it.
  static void detach(const std::string& owner, const std::set<std::string>& interfaces);
  tc_program(const tc_program&) = delete;
  tc_program& operator=(const tc_program&) = delete;
  ~tc_program();

  /// The kernel reads both while they are written. All zeros, unless they are a former process's.
  [[nodiscard]] tc_control& control() const noexcept { return *control_; }
  [[nodiscard]] std::span<tc_entry> entries() const noexcept { return entries_; }
  [[nodiscard]] std::span<subscriber_meter> meters() const noexcept { return meters_; }

  /// Whether this kernel lets a frame leave a tunnel before it is segmented. Cost: a system call.
  [[nodiscard]] bool probe_whole_frames() const;
  /// For SO_ATTACH_BPF. A packet socket without it would get the forwarded frames, too.
  [[nodiscard]] int socket_filter() const;
  /// To tc's ingress, in place of the owner's former program. @error for the operator.
  [[nodiscard]] expected<void, std::string> attach(unsigned ifindex);
  /// Frames that came in by the device and were left to the lcore, whether or not one ran, since the maps were made.
  [[nodiscard]] std::uint64_t frames_left_at(unsigned ifindex) const;

private:
  explicit tc_program(std::string owner) : owner_{std::move(owner)} {}
  [[nodiscard]] bool reuse_maps_at(unsigned ifindex);
  [[nodiscard]] bool map_memory();
  void forget_deleted_devices() const;

  const std::string owner_;
  bpf_object* object_ = nullptr;
  tc_control* control_ = nullptr;
  std::span<tc_entry> entries_;
  std::span<subscriber_meter> meters_;
};

/// What this machine and this process's privileges allow.
struct tc_abilities {
  /// They enter tunnels on every kernel. With this they also leave one, as they have to where the underlay is veths
  /// with their offloads on; without it the lcore gets such frames, and those with an unfinished checksum.
  bool whole_frames = false;
};
/// Loads the programs and unloads them. @error why there is no offload, for the operator.
[[nodiscard]] expected<tc_abilities, std::string> probe_tc();
/// For the operator.
[[nodiscard]] std::string to_string(const tc_abilities& abilities);

} // namespace glocal::dataplane
