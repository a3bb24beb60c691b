#pragma once
// The controller of an edge's OpenFlow switch: it wires the edge's ports to the software switch, and has the switch
// forward what the lcores put into their slots, as far as the switch can (docs/openflow.md).
//
// Invariant: whatever the switch refuses of the offload, its wiring stays, so no flow is lost.
// Pure: bytes and the time come in, bytes go out. Threading: one thread.

#include "dataplane/offload/openflow/offload_tables.hpp"

namespace glocal::dataplane::openflow {

struct switch_status {
  /// The session is open, and the switch's tables have been read.
  bool is_connected = false;
  std::uint64_t datapath_id = 0;
  /// It takes entries of flows; and those into and out of the overlay.
  bool offloads = false, offloads_overlay = false;
  /// Entries of flows in the switch, and those that wait for room.
  std::size_t entries = 0, waiting = 0;
  /// Sessions that were opened, and changes of its tables that were sent.
  std::uint64_t sessions = 0, changes = 0;
  /// For the operator; empty if there is nothing to say.
  std::string problem{};
};

class controller {
public:
  struct settings {
    /// Names the edge among the switch's controllers, the same after a restart.
    std::string owner;
    /// The switch's ports to the software switch and for VXLAN-GPE; the latter may be empty.
    std::string software_port, tunnel_port{};
    std::uint8_t first_table = 1;
    std::size_t most_entries = SIZE_MAX;
    /// False: only the wiring is written.
    bool offloads = true;
  };
  /// After a refusal that has ended the offload, it is tried again so much later.
  static constexpr std::uint64_t retry_delay_ns = 30 * second_ns;

  /// @param slots outlives it. @param seed differs from that of a former process.
  controller(settings wanted, entry_slots& slots, std::uint64_t seed);

  /// A connection has been made.
  void connect(std::uint64_t now_ns);
  void disconnect();
  /// REQUIRES: connect(). @error for the operator; the caller closes the connection, and calls disconnect().
  [[nodiscard]] expected<void, std::string> receive(byte_view stream, std::uint64_t now_ns);
  /// Does what is due, also without a connection. @error as receive().
  [[nodiscard]] expected<void, std::string> advance(std::uint64_t now_ns);
  /// How soon advance() has to be called again, if neither bytes nor a slot wake the caller.
  [[nodiscard]] std::uint64_t rest_ns() const noexcept;
  [[nodiscard]] bytes take_output();

  /// All packets go to the software switch until then.
  void pause_until(std::uint64_t until_ns) noexcept { paused_until_ns_ = until_ns; }
  /// The edge stops for good: all its entries are deleted. Only receive() and take_output() may follow.
  void withdraw() { mirror_.delete_all(); }
  /// The switch has confirmed all that was sent.
  [[nodiscard]] bool is_settled() const noexcept { return mirror_.unconfirmed() == 0; }
  [[nodiscard]] switch_status status() const;

private:
  void follow(const message& heard, std::uint64_t now_ns);
  void follow_ports();
  void confirm_wiring();
  /// Empty if the switch can be an offload now.
  [[nodiscard]] std::string why_no_offload() const;

  const settings settings_;
  entry_slots& slots_;
  std::optional<session> session_;
  table_mirror mirror_;
  std::map<port_id, switch_port> ports_;
  /// Of `ports_`; and the mirror's changes() when this session had been sent their wiring.
  std::uint64_t ports_version_ = 0;
  std::optional<std::uint64_t> wiring_sent_;
  layout layout_;
  std::map<port_id, std::array<table_mirror::entry, 2>> wiring_;
  std::optional<offload_tables> tables_;
  bool is_open_ = false;
  /// Of the session's ports, what the layout has been made of.
  std::optional<std::uint64_t> port_changes_;
  std::string missing_port_, wiring_refusal_, offload_refusal_;
  std::uint64_t sessions_ = 0, retry_at_ns_ = 0, paused_until_ns_ = 0, list_asked_ns_ = 0, list_at_ns_ = 0;
};

} // namespace glocal::dataplane::openflow
