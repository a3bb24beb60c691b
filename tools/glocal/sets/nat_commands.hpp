// The commands about carrier-grade NATs, each a function from its options to an exit code (node/answers/nat.hpp).
#pragma once

#include "node/answers/nat.hpp"
#include "tools/glocal/sets/past_time.hpp"
#include "tools/glocal/sets/set_commands.hpp"

namespace glocal::cli {

struct forward_options {
  /// `to` is empty for a removal.
  std::string protocol, outer, to;
  std::uint32_t tenant = 0;
  /// Nothing: the address's present one.
  std::optional<std::string> holder{};
};

struct who_options {
  /// One of them is empty. `file` has questions; `-` is standard input.
  std::string outer{}, file{};
  /// Without any: now.
  std::optional<std::string> at{}, from{}, to{};
  std::optional<std::string> zone{};
  bool is_csv = false;
};

int nat_list(const set_options& options);
int nat_who(const set_options& options, const who_options& wanted);
/// Of the class `options.name`, or of all.
int nat_export(const set_options& options);
int nat_list_forwards(const set_options& options);
int nat_change_forward(const set_options& options, const forward_options& wanted);

/// Whether it is like `198.51.100.7:40001`.
[[nodiscard]] bool is_public_socket(const std::string& text);
/// `GET nat/who`. @param span nothing: now.
[[nodiscard]] replied<api::nat_port_users> find_port_users(store_nodes& nodes, const std::string& outer,
                                                           std::optional<std::pair<wall_ms, wall_ms>> span);
[[nodiscard]] std::string forwards_table(const std::vector<api::listed_forward>& forwards);

struct subscriber_block {
  ip_address address;
  std::string class_;
  ip_address public_address;
  std::uint16_t first_port = 0, last_port = 0;
  std::string instance;
  std::optional<api::nat_port_use> used_ports{};

  static constexpr fields::key json_keys[] = {{"used_ports", fields::shown::or_null}};
};

/// The blocks of these addresses, with their use. @error an exit code.
[[nodiscard]] expected<std::vector<subscriber_block>, int>
blocks_of_subscriber(store_nodes& nodes, const std::vector<ip_prefix>& addresses);
[[nodiscard]] std::string blocks_table(const std::vector<subscriber_block>& blocks);

} // namespace glocal::cli
