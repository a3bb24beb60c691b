#pragma once
// VRRP links that have several masters, as when the cable between two access switches breaks. The other edges then
// spread a prefix's flows over all of them, and each reaches only some of its hosts. So an edge passes a packet for a
// host that has not answered on to the next master. The NSH TTL makes the last one keep it.
//
// Threading: one thread, the lcore. Only the constructor allocates.

#include "dataplane/switch/pipeline/link_layer.hpp"
#include "dataplane/switch/pipeline/resolve.hpp"

#include <bitset>

namespace glocal::dataplane {

class split_links {
public:
  split_links(const forwarding_tables& tables, link_layer& link) : tables_{tables}, link_{link} {}

  /// After each change of the mappings. The neighbours of a link that has just split may be on its other part.
  void follow_mappings() noexcept;

  /// What takes the place of delivering the packet here; nothing if it is to be delivered. Asks for its neighbour.
  [[nodiscard]] std::optional<forwarding_action> detour(const arrival& in, const forwarding_query& query) noexcept {
    if (is_split_.none()) [[likely]]
      return std::nullopt;
    return to_next_master(in, query);
  }

private:
  [[nodiscard]] std::optional<forwarding_action> to_next_master(const arrival& in,
                                                                const forwarding_query& query) noexcept;

  const forwarding_tables& tables_;
  link_layer& link_;
  std::bitset<max_ports> is_split_;
};

} // namespace glocal::dataplane
