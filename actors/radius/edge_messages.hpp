#pragma once
// What a node that takes accounting asks the edges (edge_link.hpp, node/daemon/accounting_follower.hpp). Each body is
// the JSON of one of these structs.

#include "actors/sets/declared_row.hpp"
#include "actors/sets/set_head.hpp"
#include "runtime/actor/message.hpp"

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

template <class Body>
[[nodiscard]] runtime::wire_message message_of(const Body& body) {
  constexpr std::size_t word_bytes = 8;
  auto text = fields::to_json(body);
  text.resize((text.size() + word_bytes - 1) / word_bytes * word_bytes, ' ');
  return runtime::make_message(Body::kind, text);
}

/// Nothing if it is of another kind, or malformed.
template <class Body>
[[nodiscard]] std::optional<Body> body_in(const runtime::wire_message& message) {
  return message.kind == Body::kind ? row_in<Body>(message.text()) : std::nullopt;
}

} // namespace glocal::actors::radius
