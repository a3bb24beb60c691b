#pragma once
// Carrier-grade NATs: their pools, who had a port, and forwards (docs/nat.md).

#include "node/answers/sets.hpp"

#include <array>

namespace glocal::api {

struct listed_nat {
  std::string class_;
  std::uint32_t tenant = 0;
  std::vector<ip_prefix> subscribers, pool;
  /// Of a block.
  std::uint16_t ports = 0;
  std::uint64_t blocks = 0, assigned_blocks = 0;
  /// The instance of each group of the pool; empty for a group without one.
  std::vector<std::string> owners;
};
struct nat_list {
  std::vector<listed_nat> nats;
};

/// When the holder had the address, seen from the time that was asked for.
enum class holder_time : std::uint8_t { unknown, then, before, after };
constexpr std::array<std::string_view, 4> words_of(holder_time) {
  return {"unknown", "then", "before", "after"};
}

struct nat_port_user {
  std::string address, class_;
  std::uint32_t tenant = 0;
  /// `198.51.100.7:1024-2047`
  std::string block;
  /// Its block had moved, and still had connections.
  bool moved = false;
  std::optional<std::string> label{};
  holder_time holder = holder_time::unknown;
  std::optional<holding_time> held{};

  static constexpr fields::key json_keys[] = {{"label", fields::shown::or_null}, {"held", fields::shown::inlined}};
};
struct nat_port_users {
  std::string public_;
  /// With `to_ms`, the beginning of a span.
  std::int64_t at_ms = 0;
  std::optional<std::int64_t> to_ms{};
  std::vector<nat_port_user> candidates{};
};

struct nat_port_use {
  std::uint64_t tcp = 0, udp = 0, icmp = 0;
};
struct nearly_full_block {
  std::string address;
  nat_port_use used_ports;
};
struct nat_instance_use {
  std::string instance, class_;
  std::uint64_t ports = 0, groups = 0, owned_groups = 0, blocks = 0, assigned_blocks = 0, used_blocks = 0;
  nat_port_use used_ports{};
  std::uint64_t exhaustions = 0, subscribers_near_limit = 0;
  /// The fullest 100.
  std::vector<nearly_full_block> near_limit{};
  /// Of the one that was asked for, if this instance has its block.
  std::optional<nat_port_use> subscriber{};
};
struct nats_at_edge {
  std::vector<nat_instance_use> instances;
};

struct listed_forward {
  std::string class_;
  std::uint32_t tenant = 0;
  std::string protocol, public_, to;
  /// Empty for one that was made for an address without a holder.
  std::string holder;
  bool in_force = false;
  std::string why_not{};

  static constexpr fields::key json_keys[] = {{"why_not", fields::shown::if_set}};
};
struct nat_forward_list {
  std::vector<listed_forward> forwards;
};
struct removed_forward {
  std::string protocol, public_;
};

inline constexpr struct {
  route<nat_list> list{{method::get, "nat", "", "Each NAT's subscribers and pool, and the `owners` of its groups."}};
  route<nat_port_users> who{{method::get, "nat/who", "`public=ADDRESS[:PORT]`; optional `at`, or `from` and `to`",
                             "Who may have had that port, or any port of that address. Times are milliseconds since "
                             "1970. `holder` is `then`, `before`, `after` or `unknown`."}};
  route<nats_at_edge> at_edge{{method::get, "nat/edge", "optional `address` of a subscriber",
                               "At an edge: the use of ports at its instances, and that of one `subscriber`."}};
  route<nat_forward_list> forwards{
      {method::get, "nat/forwards", "optional `to`: an address or a prefix, or `holder`",
       "The forwarded ports, each with its `holder`, and `why_not` if it is out of force."}};
  route<listed_forward> add_forward{{method::post, "nat/forwards/add", "`protocol`, `public`, `to`, `tenant`, `holder`",
                                     "At a store or MANO node: forwards a public port to a subscriber."}};
  route<removed_forward> remove_forward{{method::post, "nat/forwards/remove", "`protocol`, `public`, `tenant`",
                                         "At a store or MANO node: removes a forward."}};
} nat_routes;

} // namespace glocal::api
