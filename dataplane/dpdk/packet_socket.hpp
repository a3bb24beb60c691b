#pragma once
// Frames from and to an interface of the kernel, by a packet socket with a ring (packet(7)).
//
// Not DPDK's net_af_packet: each of those is one of 32 ethdevs, which leaves an edge room for 15 functions; it has the
// kernel put IPv4 fragments together, passes on unfinished checksums and cuts long frames off (offloaded_frame.hpp).
//
// Threading: receive on one thread, send on one at a time; the rest on any.

#include "base/expected.hpp"
#include "base/net.hpp"
#include "dataplane/dpdk/socket_closer.hpp"
#include "dataplane/southbound/counters.hpp"
#include "dataplane/southbound/port_config.hpp"
#include "dataplane/switch/pipeline/tx_sink.hpp"
#include "dataplane/wire/merged_frame.hpp"

#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

struct tpacket2_hdr;

namespace glocal::dataplane {

class packet_socket {
public:
  /// Frames that may wait: what 20 TCP connections send at 100 kpps while the lcore waits 20 ms for a core. With 512,
  /// Figure 3 on two cores lost a percent of its segments here, and now and then a SYN. 4 MiB of kernel memory.
  static constexpr std::uint16_t ring_frames = 2048;

  /// Turns the interface's LRO off, and its GRO on only with a filter. Cost: 15 ms of waiting for the kernel, unless it
  /// was prepared. @param filter the descriptor of the kernel offload's program that says which frames it gets; -1:
  /// all.
  [[nodiscard]] static expected<std::unique_ptr<packet_socket>, std::error_code> open(const std::string& interface,
                                                                                      int filter = -1);
  /// So many are about to be opened: they wait for the kernel side by side, from now on.
  static void prepare(std::size_t count);
  packet_socket(const packet_socket&) = delete;
  packet_socket& operator=(const packet_socket&) = delete;
  ~packet_socket();

  /// Readable while frames wait.
  [[nodiscard]] int number() const noexcept { return socket_.get(); }
  [[nodiscard]] const mac_address& mac() const noexcept { return mac_; }
  [[nodiscard]] unsigned ifindex() const noexcept { return static_cast<unsigned>(index_); }
  /// Its interface was deleted, and it hears nothing any more. Cost: a system call.
  [[nodiscard]] bool is_lost() const noexcept;
  /// Of its interface, now; nothing if that was deleted. Cost: two system calls.
  [[nodiscard]] std::optional<std::uint32_t> mtu() const noexcept;
  /// Frames to all addresses and of all VLANs, until it is closed.
  [[nodiscard]] bool enable_promiscuous() const noexcept;
  /// What is worth merging for a port of this kind, by the offloads that the interface has now. The arms of a function
  /// that reads packets have none.
  [[nodiscard]] merging merging_for(port_kind kind) const;

  struct kernel_count {
    /// Of its index and MAC address.
    std::uint64_t interface = 0;
    /// Frames, since the interface was made.
    std::uint64_t received = 0;
  };
  [[nodiscard]] const std::optional<kernel_count>& count_at_start() const noexcept { return count_at_start_; }
  /// Frames that the ring had no room for since the last call. Cost: a system call.
  [[nodiscard]] std::uint64_t take_missed() const noexcept;
  /// Frames that have left the ring since the last call, as the kernel counts them: one that was cut is one.
  [[nodiscard]] std::uint64_t take_finished() noexcept { return std::exchange(finished_, 0); }

  /// The next frame as it would have been on a wire, in a buffer of `buffers`. False: none waits, or no buffer is free.
  [[nodiscard]] bool receive(packet& out, tx_sink& buffers, counters& drops) noexcept;
  /// Gives `take` up to `most` packets of receive(), and returns how many. A long frame that does not fit behind others
  /// begins the next burst: one that is cut by a burst's end stays two frames for good.
  [[nodiscard]] std::size_t receive_burst(std::size_t most, tx_sink& buffers, counters& drops,
                                          const auto& take) noexcept {
    std::size_t count = 0;
    for (packet frame; count < most && receive(frame, buffers, drops);) {
      take(frame);
      if (++count + packets_of_next() > most)
        break;
    }
    return count;
  }
  /// About how many packets receive() will make of the next frame; 0 if none waits, or it has begun with it.
  [[nodiscard]] std::size_t packets_of_next() const noexcept;
  /// Copies. @return how many from the front are done with: sent, or refused by the interface and counted.
  /// A kernel that refuses merged frames, as those of UDP before Linux 6.2, gets their packets, and none from then on.
  /// Cost: a system call for 64.
  [[nodiscard]] std::size_t send(std::span<const packet> burst, port_tags tags, merging what, counters& drops) noexcept;

private:
  packet_socket();
  /// Of no interface yet.
  [[nodiscard]] static expected<std::unique_ptr<packet_socket>, std::error_code> make();
  /// False with errno.
  [[nodiscard]] bool attach(const std::string& interface, bool has_offload);
  [[nodiscard]] std::optional<offloaded_frame> read(const tpacket2_hdr& slot) noexcept;
  void give_back(tpacket2_hdr& slot) noexcept;

  const slow_descriptor socket_;
  std::byte* ring_ = nullptr;
  std::size_t head_ = 0;
  std::uint64_t finished_ = 0;
  /// Of the slot at the head.
  std::optional<offloaded_frame> current_;
  /// For a frame that fits no slot.
  const std::unique_ptr<std::byte[]> long_frame_;
  int index_ = 0;
  bool has_offload_ = false;
  merging refused_ = merging::none;
  mac_address mac_;
  std::optional<kernel_count> count_at_start_;
};

} // namespace glocal::dataplane
