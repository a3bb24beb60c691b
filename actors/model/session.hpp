#pragma once
// A session: what a stateful function knows of one connection, as a row of table `sessions` (docs/sessions.md).

#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace glocal::model {

/// A tuple in a conntrack zone. No two entries of one function have the same.
struct zoned_tuple {
  five_tuple tuple;
  std::uint16_t zone = 0;

  auto operator<=>(const zoned_tuple&) const = default;
};

struct hash_of_zoned_tuple {
  std::size_t operator()(const zoned_tuple& of) const noexcept { return hash_value(of.tuple) + of.zone; }
};

/// Numbers are those of linux/netfilter/nf_conntrack_tcp.h.
enum class tcp_state : std::uint8_t {
  none,
  syn_sent,
  syn_received,
  established,
  fin_wait,
  close_wait,
  last_ack,
  time_wait,
  closed
};
[[nodiscard]] constexpr bool is_closed(tcp_state state) noexcept {
  return state == tcp_state::time_wait || state == tcp_state::closed;
}

/// A conntrack entry of TCP or UDP, with all that another kernel needs to go on with it.
struct connection {
  /// Of the first packet as it came, and of the replies as they come.
  zoned_tuple original, reply;
  /// The kernel's IPS_ bits.
  std::uint32_t status = 0;
  /// What was left of it when the entry was read.
  std::chrono::seconds timeout{0};
  std::uint32_t mark = 0;
  tcp_state state = tcp_state::none;
  /// By direction, the original one first.
  std::array<std::uint8_t, 2> window_scales{};
  /// The labels' bits, and the helper's name.
  std::string labels{}, helper{};
  /// The original tuple of the connection whose helper has expected this one.
  std::optional<five_tuple> master{};
  /// Where a helper has changed the length of the stream: by direction the position, and the offsets before and after.
  std::optional<std::array<std::uint32_t, 6>> sequence_shifts{};

  [[nodiscard]] bool is_translated() const noexcept { return reply.tuple != original.tuple.reversed(); }
  bool operator==(const connection&) const = default;
};

struct session {
  std::string vnf_class;
  /// Tells the function that has it from others that have had its name.
  std::uint64_t holder = 0;
  /// The instance that chose its translation.
  std::string origin;
  /// Its flow's row in table `flows`, and the version that this had.
  tenant_id tenant = 0;
  five_tuple flow{};
  std::uint64_t flow_version = 0;
  path_id path = 0;
  /// Of the path, at an instance that rewrites.
  std::uint16_t tag = 0;
  connection entry{};
  /// A function before it has rewritten the flow, and not said of what. Then `flow` names a row of table
  /// `translations`.
  bool is_of_translation = false;

  /// Whether a row of table `flows` under its key still stands for the same connection. One of UDP lasts as long as its
  /// entry, also when an ICMP error ends its flow. A flow may have got another path, unless a zone ties it to this one.
  [[nodiscard]] bool is_of(const flow_record& row, std::uint64_t version) const noexcept {
    return (row.path == path || (entry.original.zone == 0 && entry.reply.zone == 0)) &&
           (flow.protocol == ip_protocol::udp || version == flow_version || row.is_resumed);
  }
  bool operator==(const session&) const = default;
};
[[nodiscard]] std::string encode(const session& value);

namespace keys {

/// Table `sessions`: those that an instance holds. Only its edge writes them.
[[nodiscard]] inline std::string sessions_of(std::string_view instance) {
  return std::string{instance} + "/";
}
/// @param tuple as it enters the function, in either direction.
[[nodiscard]] inline std::string session(std::string_view instance, tenant_id tenant, const five_tuple& tuple) {
  return sessions_of(instance) + flow(tenant, tuple);
}

/// Table `sessions`: copies of the sessions that others hold with a translation which `origin` could make again.
[[nodiscard]] inline std::string sessions_lent_by(std::string_view origin) {
  return "@" + sessions_of(origin);
}
[[nodiscard]] inline std::string lent_session(std::string_view origin, std::string_view holder,
                                              const model::session& row) {
  return sessions_lent_by(origin) + session(holder, row.tenant, row.entry.reply.tuple);
}

} // namespace keys
} // namespace glocal::model
