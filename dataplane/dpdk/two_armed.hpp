#pragma once
// A network function as a DPDK process of its own: what comes in by one arm leaves by the other, unless it says no.
//
// The arms are shared-memory ports (net_memif) whose other ends are an edge's. The edge resolves the function's
// addresses by ARP, which is answered here; frames leave with the edge's address on that arm, so the function needs no
// tables.
//
// An arm takes nothing until the edge has connected and looked at it once, nor while its ring is full. Nothing is read
// from the other one then: frames wait in the ring, and what finds no room there the edge counts as `tx_full`.
//
// Threading: run() has the thread; stop() from any, and from signal handlers.

#include "base/bytes.hpp"
#include "base/net.hpp"
#include "dataplane/dpdk/eal.hpp"

#include <atomic>
#include <functional>
#include <string>

namespace glocal::dataplane {

struct function_arm {
  /// Unix socket to listen at, which the edge connects to.
  std::string socket;
  ip_address address;
  mac_address own_mac, edge_mac;
};

class two_armed {
public:
  /// Says whether a frame goes on. @param initiators_side it came in by `in`.
  using decision = std::function<bool(byte_view frame, bool initiators_side, std::uint64_t now_ns)>;

  two_armed(eal& environment, function_arm in, function_arm out);

  /// Forwards until stop(). False when the arms can't be opened; DPDK said why.
  /// @param is_ready called once, when an edge can connect.
  [[nodiscard]] bool run(const decision& lets_pass, const std::function<void()>& is_ready);
  void stop() noexcept { stopping_ = true; }

private:
  const function_arm arms_[2];
  std::atomic<bool> stopping_{false};
};

} // namespace glocal::dataplane
