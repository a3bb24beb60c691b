#pragma once
// The threads of one edge, an edge_switch over its ports on each, and the southbound border to program them as one.
//
// The loop of each: commands; rx burst → process → tx burst, for each queue; then time. When nothing happened it blocks
// in epoll on the ports' descriptors, an eventfd for commands and other lcores, and the switch's next deadline, so an
// idle edge costs nothing; a port without a descriptor is looked at every `blind_poll_interval`. `polling::busy` never
// blocks.
//
// With several lcores each owns the flows whose addresses hash to it (dataplane/switch/lcores/rss.hpp). Devices that
// hash have a queue for each lcore; the queue of others is one lcore's, which hands over what is not its own.
//
// Where there are cards, the lcores' tables and rings are on the socket (NUMA node) of the first.
//
// Ports are opened and closed on the agent's thread, because that takes milliseconds and allocates; lcores are only
// told of them. A closed port is given back by all lcores first.
//
// Threading: construct, destroy and the southbound half on the agent's thread (one at a time); statistics on any.

#include "base/os/realtime_threads.hpp"
#include "dataplane/dpdk/buffer_pools.hpp"
#include "dataplane/dpdk/eal.hpp"
#include "dataplane/switch/lcores/lcore_group.hpp"
#include "dataplane/switch/tables/eid_file.hpp"
#include "dataplane/switch/tables/switch_config.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

namespace glocal::dataplane {

class lcore_loop;
class tc_offload;
namespace openflow {
class entry_slots;
}

enum class polling : std::uint8_t { adaptive, busy };

struct lcore_config {
  /// Thread name, and part of DPDK's names.
  std::string name = "lcore0";
  polling poll = polling::adaptive;
  /// Which the lcores join; null: they are ordinary threads.
  std::shared_ptr<realtime_threads> realtime;
  /// Threads, 1 to max_lcores. Each has its share of the flows and of the new ones a port or tenant may begin.
  std::size_t lcores = 1;
  /// The processor that each is pinned to; empty: they run wherever their process does.
  std::vector<unsigned> cpus;
  /// Of all lcores together where it says how much, but for holds and neighbours, which each has.
  switch_config tables;
  /// Takes over established flows between ports on `af_packet` devices; null: nothing does.
  std::shared_ptr<tc_offload> kernel_offload;
  /// Of an OpenFlow switch; null: there is none. Ports whose device is `switch:NAME` are that switch's, and their
  /// frames come and go by the device `switch_link`, each port's with a VLAN tag of its own. Not with `kernel_offload`.
  std::shared_ptr<openflow::entry_slots> openflow_switch;
  std::string switch_link;
  /// Of the edge's own ports. Routes that a former process kept are believed only where it is the same.
  std::uint64_t ports_fingerprint = 0;
  /// Of each lcore, besides those of `tables.held_packets`: for what waits for anything else, and a burst per port on
  /// its way.
  unsigned other_buffers = 3072;
  /// As eal_config::cards.
  std::vector<std::string> cards;
  /// No port has a greater MTU. Packet buffers are sized for it.
  std::uint16_t greatest_mtu = standard_buffer_mtu;

  [[nodiscard]] buffer_pools::sizes buffers() const noexcept;
  /// About what packet buffers and the ports' rings take, where all cards are on one socket.
  [[nodiscard]] unsigned memory_mb() const noexcept;
};

enum class lcore_error {
  /// Not enough memory for the packet buffers: eal_config::memory_mb is too small, or too few huge pages are free.
  no_buffers,
  /// The kernel or DPDK has no descriptor or thread slot left.
  no_resources
};

/// What a loop does with its time.
struct lcore_activity {
  counter rounds, blocks;
};

class lcores final : public southbound {
public:
  /// Starts the threads. @param environment outlives them. @param wake_agent as of lcore_channel.
  [[nodiscard]] static expected<std::unique_ptr<lcores>, lcore_error>
  start(eal& environment, const lcore_config& config, const std::function<void()>& wake_agent);
  lcores(const lcores&) = delete;
  lcores& operator=(const lcores&) = delete;
  /// Stops the threads, gives back what is held, closes the ports.
  ~lcores() override;

  /// As of southbound. add_port opens `device` (see port.hpp) before it returns; `busy` also while a port of this id is
  /// still closing. For a port that is there it changes the description, but not the device or VLAN. Ports of one
  /// device in different VLANs share it. An all-zero MAC address becomes the device's, and an MTU is cut to the
  /// device's.
  [[nodiscard]] expected<void, submit_error> submit(command&& order) override;
  [[nodiscard]] std::size_t poll(std::span<event> out) override;
  [[nodiscard]] std::size_t poll_traces(std::span<trace_record> out) override;
  void arm() override;
  [[nodiscard]] bool empty() const override;
  [[nodiscard]] port_state state_of(port_id port) const override;
  void follow_devices() override;
  [[nodiscard]] bool has_mappings() const override { return eids_.routes != nullptr; }
  [[nodiscard]] eid_coverage coverage() const override { return {eids_.covered}; }
  /// As of lcore_group.
  [[nodiscard]] const counters& statistics() const override;
  /// Whether a port on a card or a switch had its link at the last follow_devices(); nothing for other ports. Any
  /// thread.
  [[nodiscard]] std::optional<bool> has_link(port_id port) const noexcept { return links_[port].load(); }
  [[nodiscard]] std::size_t size() const noexcept { return loops_.size(); }
  [[nodiscard]] const lcore_activity& activity(std::size_t lcore = 0) const;
  /// Whether the flows of a flow file were taken over at the start, or why not.
  [[nodiscard]] cold_start cold() const;

private:
  class ports;

  lcores();
  [[nodiscard]] expected<void, submit_error> submit_port(command&& order);
  /// The port with the device and VLAN that its frames have on this machine.
  [[nodiscard]] port_config as_carried(port_config port) const;
  [[nodiscard]] expected<void, submit_error> submit_eids(command&& order);
  void restore_eids(const std::string& path, std::uint64_t ports_fingerprint);

  std::shared_ptr<tc_offload> offload_;
  std::shared_ptr<openflow::entry_slots> switch_;
  std::string switch_link_;
  /// A former process has left its flows and routes, so it had the same ports.
  bool has_former_ports_ = false;
  std::optional<buffer_pools> buffers_;
  std::uint16_t greatest_mtu_ = 0;
  std::unique_ptr<rss_stage> stage_;
  std::unique_ptr<lcore_group> border_;
  std::vector<std::unique_ptr<lcore_loop>> loops_;
  std::unique_ptr<ports> ports_;
  /// What the lcores were told last, and where it is kept, if anywhere.
  eid_tables eids_;
  std::optional<eid_file> eid_file_;
  std::vector<std::thread> threads_;
  /// Why each port could last not be opened: who tries again and again fills no log.
  std::array<std::string, max_ports> refusals_;
  std::array<std::atomic<std::optional<bool>>, max_ports> links_{};
};

} // namespace glocal::dataplane
