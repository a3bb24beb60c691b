// The nftables table of a carrier-grade NAT's instance, and the elements of its sets.
//
// Plain `snat` keeps a socket's port only where that happens to be free for the destination. So the rules choose: a
// socket without a mapping draws ports of its block until one is unused, and the mapping goes into the sets before the
// packet leaves. The kernel never takes one out; nat_books.hpp says when. Threading: any thread.
#pragma once

#include "actors/model/nat_rows.hpp"
#include "node/drivers/nftables.hpp"

#include <array>

namespace glocal::node {

inline constexpr auto nat_table_name = "glocal_nat";

namespace nat_sets {
/// The groups whose ports may be drawn. Its elements time out.
inline constexpr std::string_view owned = "owned";
/// Of mappings: the taken ports of each block, a subscriber's socket to its public one, and the way back.
inline constexpr std::string_view used = "used", outward = "outward", inward = "inward";
/// Subscribers that have found no port lately, with the protocol.
inline constexpr std::string_view refused = "refused";
} // namespace nat_sets

/// Makes the table in a namespace, or replaces its rules, and keeps its mappings. @param forgets_blocks empties what
/// block_elements() has filled. @error text for the operator.
[[nodiscard]] expected<void, std::string> load_nat_rules(const std::string& network_namespace,
                                                         const model::nat_pool& pool, bool forgets_blocks);
/// The same for a new instance, with the time-outs that the RFCs ask of conntrack.
[[nodiscard]] expected<void, std::string> prepare_nat(const std::string& network_namespace,
                                                      const model::nat_pool& pool);

/// What tells the rules of one subscriber's block.
[[nodiscard]] std::array<set_element, 2> block_elements(const ip_address& subscriber, const model::port_block& block);
/// The port that a draw stands for. REQUIRES: it is in a block.
[[nodiscard]] set_element port_element(const model::nat_pool& pool, std::uint16_t port);
[[nodiscard]] set_element owned_element(std::uint16_t group);

/// Keeps `holder`, in whose block the port is, from drawing it.
[[nodiscard]] set_element used_element(const model::nat_pool& pool, const ip_address& holder,
                                       const model::nat_socket& outer);
/// @param set `outward` or `inward`.
[[nodiscard]] set_element mapping_element(std::string_view set, const model::nat_socket& from,
                                          const model::nat_socket& to);
/// Without a port. Nothing for a key of another size.
[[nodiscard]] std::optional<model::nat_socket> refused_socket(const set_element& element);

} // namespace glocal::node
