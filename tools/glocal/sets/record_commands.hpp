#pragma once
// The commands about subscribers' records: subscriber load, set, rm, ls and export (node/answers/records.hpp).

#include "node/answers/records.hpp"
#include "tools/glocal/sets/set_commands.hpp"
#include "tools/shared/command_line.hpp"

namespace glocal::cli {

/// The body of `subscribers/set`.
struct record_edit_request {
  std::string name{};
  std::uint32_t tenant = 0;
  std::optional<std::string> down{}, up{}, site{};
  std::optional<std::vector<std::string>> sets{}, addresses{};
  std::vector<std::string> add_sets{}, remove_sets{}, add_addresses{}, remove_addresses{};
};

struct record_options {
  std::uint32_t tenant = 0;
  bool allows_removals = false;
  record_edit_request edit{};
  /// To remove.
  std::vector<std::string> names{};
  /// Of a listing.
  std::optional<std::string> set{}, site{};
  std::uint64_t limit = 1000;
  bool lists_unknown = false;
};

/// REQUIRES: `options` live as long as the command line.
void add_record_commands(command subscriber, set_options& options);

int record_load(const set_options& options, const record_options& wanted);
int record_set(const set_options& options, const record_options& wanted);
int record_remove(const set_options& options, const record_options& wanted);
int record_list(const set_options& options, const record_options& wanted);
int record_export(const set_options& options, const record_options& wanted);

/// `GET subscribers/record`; the status is 404 without one.
[[nodiscard]] replied<api::subscriber_record> find_record(store_nodes& nodes, const std::string& name,
                                                          std::uint32_t tenant);
[[nodiscard]] std::string records_table(const std::vector<api::subscriber_record>& records);

} // namespace glocal::cli
