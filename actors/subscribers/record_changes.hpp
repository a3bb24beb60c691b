#pragma once
// The three ways in which a tenant's records change. Each is one step, and writes nothing if it changes nothing.
//
// Each function blocks, and throws set_error. Threading: thread-safe.

#include "actors/subscribers/file_claims.hpp"
#include "actors/subscribers/record_reading.hpp"

namespace glocal::actors {

struct record_load {
  model::tenant_id tenant = 0;
  /// As members::record_list::members() gives them.
  members::member_list all{};
  bool is_dry_run = false;
  /// Else a load that looks like that of a cut-off file is refused.
  bool allows_removals = false;
  /// The folded name in the file's last line, if that has no end; else empty.
  std::string unfinished{};
};

/// Of a list in a record: what replaces it, and what then goes and comes.
struct list_edit {
  std::optional<std::vector<std::string>> all{};
  std::vector<std::string> added{}, removed{};
};

/// What has no value stays as it is.
struct record_edit {
  model::tenant_id tenant = 0;
  std::string name{};
  std::optional<std::uint32_t> down_kbps{}, up_kbps{};
  std::optional<std::string> site{};
  /// Of the addresses, their keys.
  list_edit sets{}, addresses{};
};

struct record_removal {
  model::tenant_id tenant = 0;
  std::vector<std::string> names{};
};

struct record_outcome {
  enum class refusal : std::uint8_t { none, cut_off, not_found, invalid };

  /// Its `load` is 0 while the tenant has never had a record.
  set_position at{};
  /// Of records. `records` are those after a load.
  std::uint64_t records = 0, added = 0, changed = 0, removed = 0;
  members::member_list void_lines{};
  /// Of an edit: the name as the record has it.
  std::string name{};
  refusal refused = refusal::none;
  /// Of a refusal, for the user.
  std::string why{};
};

/// Cost: linear in the records.
[[nodiscard]] record_outcome change_records(const file_claims& claims, record_load wanted);
/// Makes the record if there is none. Cost: a few rows; to replace the addresses, those of all records.
[[nodiscard]] record_outcome change_records(const file_claims& claims, const record_edit& wanted);
/// Cost: the addresses of all records.
[[nodiscard]] record_outcome change_records(const file_claims& claims, const record_removal& wanted);

} // namespace glocal::actors
