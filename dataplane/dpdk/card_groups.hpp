#pragma once
// The multicast groups that a card lets in. Neighbour solicitations go to groups (RFC 4861 section 7.2.1).
//
// A card takes all of them, but a virtual function is told each: its PF may refuse all multicast to one that it does
// not trust, and need not say so.
// Threading: join() on any thread, and it waits for no driver; apply() on the one that may call the card's.

#include "base/net.hpp"
#include "dataplane/southbound/port_config.hpp"

#include <atomic>
#include <cstdint>
#include <mutex>
#include <set>

namespace glocal::dataplane {

class card_groups {
public:
  card_groups(std::uint16_t ethdev, bool is_virtual) : ethdev_{ethdev}, is_virtual_{is_virtual} {}

  /// Adds those of a port on the card. REQUIRES: as of port_groups.
  void join(const port_config& port);
  /// Tells the card, if it does not know them all.
  void apply();
  /// The card has forgotten them.
  void note_reset() noexcept { is_applied_ = false; }

private:
  std::uint16_t ethdev_;
  bool is_virtual_;
  std::atomic<bool> is_applied_ = false;
  /// Guards `joined_`.
  std::mutex mutex_;
  std::set<mac_address> joined_;
};

} // namespace glocal::dataplane
