#pragma once
// What a node that takes accounting asks the edges (edge_link.hpp, node/daemon/accounting_follower.hpp). On the wire
// they are those of schema/accounting.capnp.

#include "actors/sets/set_head.hpp"
#include "base/net.hpp"
#include "runtime/actor/message.hpp"

#include <chrono>
#include <map>

namespace glocal::actors::radius {

[[nodiscard]] inline std::string follower_name(const std::string& edge) {
  return "edge/" + edge + "/accounting";
}

/// A gateway's answer waits for the edges for no longer.
inline constexpr std::chrono::milliseconds longest_wait_for_edges{200};

/// Answered when the edge has these sets so far, or it is too late.
struct awaited_changes {
  static constexpr std::uint16_t kind = runtime::kind_ranges::edge + 64;
  std::map<std::string, set_position> sets{};
};

struct named_holder {
  ip_prefix address{};
  std::string label{};
};

/// A part of the list of holders that the sender's backlog names. A list replaces the sender's former one.
struct holder_news {
  static constexpr std::uint16_t kind = runtime::kind_ranges::edge + 65;
  /// Drawn for each list, and the place of the first of `holders` in it.
  std::uint64_t list = 0, first = 0;
  std::uint32_t tenant = 0;
  std::vector<named_holder> holders{};
};

struct edge_reply {
  static constexpr std::uint16_t kind = runtime::kind_ranges::edge + 66;
  bool has_changes = false;
  /// So many of the list it has.
  std::uint64_t holders = 0;
};

[[nodiscard]] runtime::wire_message message_of(const awaited_changes& body);
[[nodiscard]] runtime::wire_message message_of(const holder_news& body);
[[nodiscard]] runtime::wire_message message_of(const edge_reply& body);

// Each gives nothing for a message that is of another kind, or malformed.
[[nodiscard]] std::optional<awaited_changes> changes_in(const runtime::wire_message& message);
[[nodiscard]] std::optional<holder_news> news_in(const runtime::wire_message& message);
[[nodiscard]] std::optional<edge_reply> reply_in(const runtime::wire_message& message);

} // namespace glocal::actors::radius
