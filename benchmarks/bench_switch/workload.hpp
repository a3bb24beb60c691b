#pragma once
// Rules and packets of one case: N rules of mixed masks, F flows whose headers some rule accepts, as frames in a pcap.

#include "base/bytes.hpp"
#include "dataplane/classify/rule.hpp"

#include <cstddef>
#include <string>
#include <vector>

namespace glocal::bench {

struct workload {
  std::vector<dataplane::rule> rules;
  std::vector<five_tuple> flows;
};

/// Sources are of 10.0.0.0/9, destinations of 10.128.0.0/9. With `mixed` prefix lengths and ports vary, else all rules
/// are destination /24s. Every rule lets pass. The same for the same seed.
[[nodiscard]] workload make_workload(std::size_t rules, std::size_t flows, bool mixed, std::uint64_t seed);

/// The sources in VLAN `vlan` of 1 to `vlans`, which is a power of two.
[[nodiscard]] ip_prefix sources_of(std::uint16_t vlan, std::size_t vlans);

/// UDP frames of `frame_bytes` (checksum included, but not there), one per flow, to the station
/// `dataplane::testing::edge_mac`. With `vlans` each has a tag more: that of its source.
[[nodiscard]] std::vector<bytes> frames_of(const std::vector<five_tuple>& flows, std::size_t frame_bytes,
                                           std::size_t vlans = 0);

/// False when the file can't be written.
[[nodiscard]] bool write_pcap(const std::string& path, const std::vector<bytes>& frames);

/// The same rules for `ovs-ofctl add-flows`: to port 1, a range of ports as the masks that make it up. False when the
/// file can't be written.
[[nodiscard]] bool write_openflow(const std::string& path, const std::vector<dataplane::rule>& rules);

} // namespace glocal::bench
