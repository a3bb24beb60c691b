#pragma once
// The commands about sets and subscribers, each a function from its options to an exit code. They use the nodes' HTTP
// API (node/answers/sets.hpp).

#include "actors/members/member_file.hpp"
#include "node/answers/sets.hpp"
#include "tools/glocal/answers.hpp"
#include "tools/glocal/store/store.hpp"

#include <chrono>

namespace glocal::cli {

struct set_options {
  store_options how;
  std::string name;
  /// `-`: standard input. Empty: `members` are all.
  std::string file;
  members::csv_columns columns;
  std::vector<std::string> members;
  /// For each of `members`.
  std::string label;
  /// For each of `members` too, or for set_plan().
  std::string down = "unlimited", up = "unlimited";
  bool allows_empty = false, is_dry_run = false;
  /// Returns when the store has the change, and not when the edges do.
  bool skips_edges = false;
};

struct usage_options {
  /// Empty: all subscribers; this month.
  std::string label, period;
  /// `total`, `down`, `up` or `label`.
  std::string order = "total";
  /// 0: all.
  std::size_t top = 0;
  bool is_csv = false;
  /// The last hours of `label`, and no period.
  bool is_by_hour = false;
};

/// @param verb `load`, `add` or `remove`.
int set_send(const set_options& options, const std::string& verb);
int set_delete(const set_options& options);
int set_plan(const set_options& options);
int set_list(const set_options& options);
int set_show(const set_options& options);
int set_export(const set_options& options);
/// @param wanted an address, a prefix or a label.
int set_find(const set_options& options, const std::string& wanted);
int subscriber_show(const set_options& options, const std::string& wanted);
/// Who held the address, or what the label held, at that time.
int subscriber_history(const set_options& options, const std::string& wanted, const std::string& time);
int subscriber_usage(const set_options& options, const usage_options& wanted);
int subscriber_disconnect(const set_options& options, const std::string& wanted, std::uint32_t tenant);

/// The cluster's nodes, if the store answers within some seconds; else the reason is printed. A command may then wait
/// for its whole timeout, as a large set takes minutes.
[[nodiscard]] std::optional<store_nodes> reach_sets(const set_options& options, int& code);
/// Of milliseconds since 1970; `-` for none.
[[nodiscard]] std::string utc_cell(std::optional<std::int64_t> ms);
/// Copies an answer of plain text to standard output. @param what it has, for messages: `members`.
int print_list(store_nodes& nodes, const store_options& how, const std::string& target, const std::string& what);
/// `GET sets/find` for an address, a prefix or a label.
[[nodiscard]] replied<api::found_member_list> find_members(store_nodes& nodes, const std::string& wanted);
/// `GET subscribers/holders` for the same, at that time.
[[nodiscard]] replied<api::address_holder_list> find_holders(store_nodes& nodes, const std::string& wanted,
                                                             std::chrono::system_clock::time_point at);
/// Of the cluster's present day and month, for each tenant that has the label. @error an exit code.
[[nodiscard]] expected<std::vector<api::subscriber_volume>, int> recent_usage(store_nodes& nodes,
                                                                              const std::string& label);
[[nodiscard]] std::string usage_table(const std::vector<api::subscriber_volume>& found);
[[nodiscard]] std::string plan_cell(const std::optional<members::rate_plan>& plan);
[[nodiscard]] std::string holders_table(const std::vector<api::address_holder>& found);
[[nodiscard]] std::string members_table(const std::vector<api::found_member>& found);
/// What each edge says of its sets. Other nodes are left out.
[[nodiscard]] std::vector<said<api::sets_at_edge>> ask_edges_for_sets(const node::cluster_state& state);

} // namespace glocal::cli
