#pragma once
// Every bound and clock of one switch, with its reason. All memory they imply is reserved at construction.

#include "base/net.hpp"
#include "dataplane/overlay/secrets.hpp"
#include "dataplane/switch/tables/flow_file.hpp"
#include "dataplane/wire/flow_projection.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

namespace glocal::dataplane {

class drop_log;

class offload;
class packet_digests;

struct switch_config {
  /// What a flow is. Of the 3-tuple, the rules see a flow's first packet only, so none may ask for ports.
  flow_projection projection = flow_projection::five_tuple;
  /// No flow begins before the first set_classifier: it would go past the services, and stay there.
  bool awaits_rules = false;

  /// Connections at once. One takes about 260 bytes, 100 more in a flow file, and 62 per entry (107 of IPv6); four
  /// edges share a small machine.
  std::size_t flows = std::size_t{64} * 1024;
  /// Otherwise the first flow in each page waits for the kernel to provide that.
  bool takes_memory_at_start = true;
  /// Exact-match entries a flow may need on average: both directions in and out of one local VNF.
  std::size_t entries_per_flow = 4;
  /// Paths this edge sees at once. The agent makes room among those that no flow uses
  /// (switch_agent::forget_idle_paths).
  std::size_t paths = 4096;

  /// A host opens a connection with one packet and retransmits after a second; UDP may burst before its first answer.
  std::size_t held_packets_per_flow = 32;
  /// A path new to this edge may be many flows' first: a page load opens dozens of connections on it at once.
  std::size_t held_packets_per_path = 256;
  /// Packets held in all. Each pins a packet buffer (lcore_config::buffers).
  std::size_t held_packets = 1024;
  /// Flows and paths that wait at once. Each has a packet-in outstanding, which bounds those too.
  std::size_t holds = 1024;
  /// Packets in pieces at once (1.2 KB each), fragments that came before the first of their packet, and how long both
  /// are remembered: fragments of a packet leave their source together.
  std::size_t fragmented_packets = 1024, held_fragments = 256;
  std::chrono::nanoseconds fragment_timeout = std::chrono::seconds{2};
  /// Of each table of fragment_history: 3 MB in all.
  std::size_t fragment_history_cells = std::size_t{64} * 1024;
  /// New flows per second of one port and of one tenant, over all its ports, that are put to the agent: a subscriber
  /// who scans must not keep others from being served. 0: no bound. Besides, a port has at most as many holds as are
  /// free, so that some are left whoever asks (dynamic thresholds, Choudhury and Hahne 1998).
  std::uint32_t packet_ins_per_port = 20'000, packet_ins_per_tenant = 50'000;
  /// How long a port or tenant that was quiet may ask as fast as it likes, at its rate's expense: a page load is a
  /// burst.
  std::chrono::nanoseconds packet_in_burst = std::chrono::milliseconds{100};
  /// A source that begins no more flows a second than this, but for a burst, is *modest*. Others get what the bounds
  /// above allow; modest ones have a reserve beyond, so that they go first on a port that they share. 0: none is.
  std::uint32_t packet_ins_of_modest = 200;
  std::chrono::nanoseconds modest_burst = std::chrono::milliseconds{500};
  /// Lookups of mappings a second for all sources together that are not modest: each costs the store a subscription,
  /// and the cache a place. 0: no bound.
  std::uint32_t lookups_of_others = 500;
  /// From so many packet-ins a second on, the agent is woken once in `packet_in_delay` (wake_moderation.hpp). A
  /// round of the store has to fit in, with time to spare. With a delay of 0 it is always woken at once.
  std::uint32_t packet_ins_of_busy = 10'000;
  std::chrono::nanoseconds packet_in_delay = std::chrono::milliseconds{2};
  /// Flows that hosts may begin in one burst of a port that is behind: each costs as much as tens of other packets.
  std::size_t new_flows_when_behind = 4;
  /// ICMP errors a second in the name of one port (RFC 1812 section 4.3.2.8, RFC 4443 section 2.4 f).
  std::uint32_t icmp_errors_per_port = 100;
  std::chrono::nanoseconds icmp_error_burst = std::chrono::milliseconds{500};
  /// Longest wait for an answer. The agent's own bound is shorter: it refuses, by the policy of the service. This one
  /// only keeps packets from staying when there is no agent. Below TCP's 3 s, so that the next SYN asks afresh.
  std::chrono::nanoseconds hold_timeout = std::chrono::milliseconds{2500};
  /// How long a refusal stands before the flow's next packet asks again: less than the first retransmission of a SYN.
  std::chrono::nanoseconds refusal_linger = std::chrono::milliseconds{900};

  /// A flow that nothing used for so long ends: its next packet is decided anew.
  std::chrono::nanoseconds idle_timeout = std::chrono::seconds{60};
  /// A flow that nothing used for so long gives way in a full table: else one DNS query would keep its place for all of
  /// a long `idle_timeout`.
  std::chrono::nanoseconds evictable_after = std::chrono::seconds{60};
  /// An established TCP connection on a path stays for so long, while there is room: its functions still know it, and
  /// others would not (RFC 5382 section 5, REQ-5).
  std::chrono::nanoseconds established_timeout = std::chrono::minutes{124};
  /// An owned flow ends so long after it began, whatever comes, unless its order says otherwise. 0: never.
  std::chrono::nanoseconds hard_timeout{0};
  /// After both FINs and the last ACK, or a RST, for last acknowledgements and retransmissions.
  std::chrono::nanoseconds closed_linger = std::chrono::seconds{2};
  /// A flow that goes on has a record so often, and each has one at its end (flow_usage). 0: there are no records.
  std::chrono::nanoseconds record_interval{0};
  /// A flow ends up to one tick late.
  std::chrono::nanoseconds timer_tick = std::chrono::milliseconds{64};
  /// Flows ended or programmed anew between two bursts: each takes up to a microsecond where there are millions.
  std::size_t flows_at_once = 32;
  /// What a full table does for one flow more.
  enum class eviction : std::uint8_t {
    /// Ends a closed or dormant connection, or nothing: its packets are dropped or, by EID, forwarded without an entry.
    refuse,
    /// Ends one that nobody decided, or a closed or dormant one (flow_table::find_victim): scans before connections,
    /// the longest
    /// unused before others.
    oldest
  };
  /// Traffic of no service gets entries as well. Without, each of its packets is classified again: right where the
  /// classifier is faster than a table that does not fit the caches.
  bool entries_by_eid = true;
  eviction when_full = eviction::oldest;

  /// Outlives the switch; nothing is kept without a path.
  flow_file_config file = {};

  /// Packets at once, and for how long, that wait for two edges to agree on where their path goes. Both hear of a
  /// change within tens of milliseconds; a packet lives for some 60 hops between them, which were over in 4 ms.
  std::size_t disputed_packets = 256;
  std::chrono::nanoseconds dispute_wait = std::chrono::milliseconds{2};

  /// Next hops at once, those being resolved included; 80 bytes each. More take the place of others.
  std::size_t neighbours = std::size_t{64} * 1024;
  /// RFC 4861 section 7.2.2 asks for at least one; a function that was just started is the next hop of all its flows.
  std::size_t held_packets_per_neighbour = 256;
  std::size_t held_for_neighbours = 1024;
  /// Time between two questions, and how many, before a next hop counts as absent: all within TCP's first second.
  std::chrono::nanoseconds solicit_interval = std::chrono::milliseconds{150};
  std::uint32_t solicit_attempts = 5;
  /// Confirmed neighbours are asked again after so long, while they go on being used (RFC 4861: REACHABLE_TIME 30 s).
  std::chrono::nanoseconds reachable_time = std::chrono::seconds{30};
  /// All lcores learn from a neighbour's question, and one answers it.
  bool answers_neighbours = true;

  /// Remote RLOCs at once, in both encapsulation formats.
  std::size_t tunnels = 4096;
  /// Edges that are spoken to in VXLAN-GPE, because their switch knows no LISP.
  std::vector<ip_address> vxlan_rlocs{};

  /// Packets as most are (dataplane/wire/simple_packet.hpp) take the fast path. Without, all take the slow one, which
  /// does the same to them: for tests that compare, and to measure.
  bool simple_lane = true;

  /// Takes over established flows, and outlives the switch; nullptr: nothing does.
  offload* offloads_to = nullptr;
  /// Shared by an edge's lcores; null: drops are only counted.
  std::shared_ptr<drop_log> notes_drops_in{};
  /// Shared likewise; null: the switch has its own.
  std::shared_ptr<packet_digests> digests{};

  /// Tells the time of one step of a traced packet, CLOCK_MONOTONIC; nullptr: the time of the burst. noexcept.
  std::uint64_t (*trace_clock)() noexcept = nullptr;

  /// Until a `set_secrets`. Without any, nothing goes to another edge or is taken from one.
  overlay_secrets secrets{};
  /// Keys the hash of tuples, so that nobody outside can choose collisions. 0: drawn at random.
  std::uint64_t hash_key = 0;
};

/// One of these durations as an lcore counts time.
constexpr std::uint64_t to_ns(std::chrono::nanoseconds duration) noexcept {
  return static_cast<std::uint64_t>(duration.count());
}

} // namespace glocal::dataplane
