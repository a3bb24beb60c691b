#pragma once
// One DPDK ethdev, made at run time and gone with its object. It has a queue in and out for each lcore where the device
// spreads by hash (RSS), else one, whose way out lcores share.
//
// Device words: `af_packet:IFACE` takes frames from an existing interface, `tap:IFACE` makes a new one, `vdev:ARGS` is
// any other virtual device in the words of DPDK's --vdev, as `vdev:net_null0` or `vdev:net_pcap0,rx_pcap=a.pcap`.
// `pci:CARD` is one of eal_config::cards.
//
// Sleeping until a frame comes: net_tap gives its descriptor as the rx interrupt. net_af_packet has none, but its rx
// ring belongs to an AF_PACKET socket of this process, which epoll can wait on: readable exactly while a frame is in
// the ring. It is found as the process's packet socket that is bound to the interface. Other devices have to be polled.
//
// Threading: open and close on any one thread at a time (they take milliseconds); receive and send on the lcore only.

#include "base/expected.hpp"
#include "base/net.hpp"
#include "dataplane/wire/port_id.hpp"

#include <atomic>
#include <memory>
#include <optional>
#include <string>

struct rte_mempool;

namespace glocal::dataplane {

/// DPDK has no port of this number.
inline constexpr std::uint16_t no_ethdev = 0xffff;

/// Bytes of frame a packet buffer and a slot of net_af_packet's rings hold; longer ones arrive cut off and are dropped
/// as truncated_ip.
inline constexpr std::uint16_t max_port_mtu = 1900;

/// How an lcore sends by a port.
struct tx_way {
  std::uint16_t ethdev = no_ethdev, queue = 0;
  /// Held while sending where others use the queue too: devices with one way out take a system call a burst anyway.
  std::atomic_flag* shared = nullptr;
  bool offloads_checksum = false;
  /// The tag that frames get; 0: none.
  std::uint16_t vlan = 0;
};

struct port_open_error {
  enum class code : std::uint8_t { unknown_driver, no_such_interface, driver_refused };

  code what = code::driver_refused;
  /// What to tell the operator.
  std::string message;
};

class port {
public:
  /// @param id tells it from the others that are open. @param lcores that will use it. @param buffers where received
  /// frames go; outlives the port.
  [[nodiscard]] static expected<std::unique_ptr<port>, port_open_error> open(port_id id, const std::string& device,
                                                                             std::size_t lcores, rte_mempool& buffers,
                                                                             std::uint16_t mtu = max_port_mtu);
  port(const port&) = delete;
  port& operator=(const port&) = delete;
  /// Stops, closes and unplugs. REQUIRES: no lcore uses it any more.
  ~port();

  [[nodiscard]] port_id id() const noexcept { return id_; }
  /// DPDK's number for it.
  [[nodiscard]] std::uint16_t ethdev() const noexcept { return ethdev_; }
  /// In each direction: one, or as many as there are lcores.
  [[nodiscard]] std::size_t queues() const noexcept { return queues_; }
  /// For one of the lcores.
  [[nodiscard]] tx_way way_out(std::size_t lcore) noexcept;
  /// The address for the edge to speak under: the device's own. A tap's belongs to the kernel's end of the link, so the
  /// edge takes the one next to it.
  [[nodiscard]] mac_address mac() const noexcept;
  /// Frames to other MAC addresses than mac() too.
  [[nodiscard]] bool enable_promiscuous() noexcept;
  /// Frames of all VLANs: a card of the kernel keeps back those that it has no device for.
  void take_all_vlans() const noexcept;
  /// Of the only queue: readable while frames wait; -1 when the port has to be polled.
  [[nodiscard]] int wake_descriptor() const noexcept { return wake_descriptor_; }
  /// A card takes seconds for it after its start; others have it. Cost: a look at the device.
  [[nodiscard]] bool has_link() const noexcept;
  /// Of `af_packet`: its interface was deleted, and its socket hears nothing any more. Cost: a system call.
  [[nodiscard]] bool is_lost() const noexcept { return is_af_packet_ && bound_interface() <= 0; }
  /// Whether it fills in checksums of IPv4 headers that it sends.
  [[nodiscard]] bool offloads_checksum() const noexcept { return offloads_checksum_; }

  /// Frames it had no room for since the last call; net_tap and net_memif leave that to the sender. Any lcore.
  /// Cost: a system call, or a look at the device.
  [[nodiscard]] std::uint64_t take_missed() noexcept;

  struct kernel_count {
    /// Of its index and MAC address.
    std::uint64_t interface = 0;
    /// Frames, since the interface was made.
    std::uint64_t received = 0;
  };
  /// As it was when the port was opened; of `af_packet` only, whose interface outlives the process.
  [[nodiscard]] const std::optional<kernel_count>& count_at_start() const noexcept { return count_at_start_; }

private:
  port(port_id id, std::string name, bool is_tap, bool is_card)
      : id_{id}, name_{std::move(name)}, is_tap_{is_tap}, is_card_{is_card} {}
  /// Of `af_packet`, once it is started.
  void take_over(const std::string& interface);
  /// Its index; -1 when it is gone.
  [[nodiscard]] int bound_interface() const noexcept;
  /// A packet socket hears every interface of its namespace until it is bound: what waits by now is not this port's.
  void discard_waiting();
  /// 0, or a negative errno.
  [[nodiscard]] int start(std::size_t lcores, rte_mempool& buffers, std::uint16_t mtu);

  port_id id_;
  std::string name_;
  bool is_tap_, is_card_;
  std::uint16_t ethdev_ = 0;
  std::size_t lcores_ = 1, queues_ = 1;
  /// Of the only way out, while several lcores use it.
  std::atomic_flag sending_{};
  /// Of `missed_`, which is what the device had counted when it was last asked.
  std::atomic_flag counting_{};
  std::uint64_t missed_ = 0;
  std::optional<kernel_count> count_at_start_;
  bool is_plugged_ = false, is_af_packet_ = false, offloads_checksum_ = false;
  int wake_descriptor_ = -1;
};

} // namespace glocal::dataplane
