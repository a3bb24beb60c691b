#pragma once
// The switch's entries for its tunnel port, and whether that port works: a probe takes the way of a miss through it,
// again and again, and has to come back unchanged.
//
// Threading: one thread.

#include "dataplane/offload/openflow/layout.hpp"
#include "dataplane/offload/openflow/numbered.hpp"
#include "dataplane/offload/openflow/table_mirror.hpp"

namespace glocal::dataplane::openflow {

class tunnel_entries {
public:
  struct peer_entries {
    explicit peer_entries(table_mirror& in) : behind{in, entry_kind::tunnel}, gate{in, entry_kind::tunnel} {}

    table_mirror::entry behind, gate;
  };
  using peers = numbered<tunnel_peer, peer_entries>;

  struct arrival_entries {
    arrival_entries(table_mirror& in, peers::reference sender)
        : from{std::move(sender)}, both{{{in, entry_kind::tunnel}, {in, entry_kind::tunnel}}} {}

    peers::reference from;
    std::array<table_mirror::entry, 2> both;
  };
  using arrivals = numbered<std::pair<std::uint32_t, tunnel_shim>, arrival_entries>;

  /// Both outlive it.
  tunnel_entries(table_mirror& mirror, const layout& tables) : mirror_{mirror}, layout_{tables} {}

  /// Null when there are too many.
  [[nodiscard]] peers::reference peer_for(const offload_action& into_tunnel);
  [[nodiscard]] arrivals::reference arrival_for(const offload_match& from_tunnel);

  /// After the layout has changed.
  void rewrite();
  /// Opens the gates for so long from now on; 0 closes them.
  void set_gates(std::uint16_t lease_s);
  void sweep();

  /// Sends a probe when one is due. REQUIRES: the mirror is synchronised over `to`.
  void probe(session& to, std::uint64_t now_ns);
  void follow(const returned_packet& packet);
  /// Of one of these entries.
  void note_refusal(const error_reply& error) { refusal_ = error; }
  /// The switch may be another: nothing is known of its tunnel port until the next probes.
  void probe_anew() noexcept;
  /// Nothing while that is not known.
  [[nodiscard]] std::optional<bool> works() const noexcept;
  /// Why it does not, for the operator.
  [[nodiscard]] std::string trouble() const;

private:
  void write(peers::item& peer);
  void write(arrivals::item& arrival);

  table_mirror& mirror_;
  const layout& layout_;
  std::vector<table_mirror::entry> basics_;
  peers inbound_{1, max_peer}, outbound_{1, max_peer};
  arrivals arrivals_{first_arrival, max_metadata_number};
  std::uint16_t lease_s_ = 0;

  std::optional<error_reply> refusal_;
  bytes last_probe_;
  std::uint64_t probe_at_ns_ = 0;
  /// In a row; the last may still be under way.
  unsigned unanswered_ = 0;
  bool has_answered_ = false;
};

} // namespace glocal::dataplane::openflow
