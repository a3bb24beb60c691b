#pragma once
// What an edge's cache and a resolver say to each other (schema/state.capnp; docs/formats.md, "Resolver").
//
// The edge asks, and each request gets one reply, in their order. The resolver keeps the last request of a session
// until it has news, the next request comes, or a second has passed. So a change leaves at once, an edge gets no more
// than it takes, and silence means a failure. After any failure the edge begins a new session. Decoding treats its
// input as hostile, as actors/model/codec.hpp does.

#include "actors/state/row_index.hpp"
#include "runtime/actor/message.hpp"

#include <chrono>
#include <optional>
#include <string_view>
#include <vector>

namespace glocal::actors {

inline constexpr std::string_view resolver_name = "store/resolver";

namespace resolver_kind {
inline constexpr std::uint16_t request = runtime::kind_ranges::edge + 3, reply = runtime::kind_ranges::edge + 4;
} // namespace resolver_kind

inline constexpr std::chrono::seconds resolver_heartbeat{1};
/// As long as a store's client waits for a silent watch.
inline constexpr std::chrono::seconds resolver_timeout{3};

struct resolver_request {
  /// Of each list.
  static constexpr std::size_t most_changes = 1024;

  struct subscription {
    /// Not 0, and not used again in the session.
    std::uint64_t id = 0;
    topic wanted;

    bool operator==(const subscription&) const = default;
  };

  /// 0: it only asks how the resolver stands. A new one ends the edge's former session.
  std::uint64_t session = 0;
  /// From 1.
  std::uint64_t sequence = 0;
  /// Without a session: the resolver is to have the tables ready.
  bool loads = false;
  std::vector<subscription> subscribe{};
  /// Carried out after those.
  std::vector<std::uint64_t> unsubscribe{};

  bool operator==(const resolver_request&) const = default;
};

struct resolver_item {
  enum class kind : std::uint8_t {
    put,
    /// Also of a row that no subscription has any more.
    erase,
    /// All rows of a subscription have come.
    answer
  };

  kind what = kind::put;
  /// Null for an answer.
  shared_row row{};
  std::uint64_t subscription = 0;
  /// As of state_event.
  ip_prefix cover{};
};

struct resolver_reply {
  std::uint64_t sequence = 0;
  /// It has had the whole tables. Until then it begins no session.
  bool is_loaded = false;
  /// Its watches run.
  bool is_current = false;
  /// As far as it has read them.
  state_size tables{};
  std::vector<resolver_item> items{};
};

[[nodiscard]] std::string encode(const resolver_request& value);
[[nodiscard]] std::string encode(const resolver_reply& value);
[[nodiscard]] std::string encode(const known_edge& value);
[[nodiscard]] std::string encode(const tenant_fact& value);
[[nodiscard]] std::optional<resolver_request> decode_resolver_request(std::string_view bytes);
[[nodiscard]] std::optional<resolver_reply> decode_resolver_reply(std::string_view bytes);
[[nodiscard]] std::optional<known_edge> decode_known_edge(std::string_view bytes);
[[nodiscard]] std::optional<tenant_fact> decode_tenant_fact(std::string_view bytes);

} // namespace glocal::actors
