#pragma once
// Subscribers' records as the store has them: the members of the set model::own_sets::of_records()
// (actors/members/member.hpp).
//
// What takes `rows` blocks, and throws set_error. Threading: plain values, and thread-safe functions.

#include "actors/model/model.hpp"
#include "actors/sets/set_reading.hpp"

namespace glocal::actors {

struct subscriber_record {
  /// As it was first written.
  std::string name;
  members::rate_plan plan{};
  members::record_terms terms{};
  /// The keys of its fixed addresses and prefixes, in order.
  std::vector<std::string> addresses{};

  /// The members that stand for it.
  void put_into(members::member_list& to, members::name_rule names) const;
  /// The lines of a list that say it.
  void append_lines(std::string& to) const;
};

/// The members with these keys. Cost: a row for each, and the log.
[[nodiscard]] members::member_list read_keys(const set_rows& rows, const set_head& head, std::vector<std::string> keys);

enum class fixed_addresses : std::uint8_t { left_out, read };
/// Those of these names that have one, by their folded names. Cost: as read_keys(); for their addresses, all addresses.
[[nodiscard]] std::map<std::string, subscriber_record> read_records(const set_rows& rows, const set_head& head,
                                                                    const std::vector<std::string>& wanted,
                                                                    members::name_rule names, fixed_addresses with);

/// The heads of all tenants' records, among those of all sets.
[[nodiscard]] std::map<model::tenant_id, set_head> heads_of_records(const std::map<std::string, set_head>& heads);
/// By set, how many records of any tenant name it. Cost: the records that have sets or a site.
[[nodiscard]] std::map<std::string, std::uint64_t> sets_of_records(const set_rows& rows,
                                                                   const std::map<std::string, set_head>& heads);
/// The names of RADIUS sessions and DHCP leases that have no record, with their addresses alone, in the order of their
/// folded names. Cost: all sessions, leases and names.
[[nodiscard]] std::vector<subscriber_record> names_without_record(const set_rows& rows, model::tenant_id tenant,
                                                                  members::name_rule names);

/// All records of a tenant at one moment.
class record_table {
public:
  record_table(const set_rows& rows, model::tenant_id tenant, members::name_rule names);
  record_table(const record_table&) = delete;
  record_table& operator=(const record_table&) = delete;

  /// Visits records while `visit` says true, shorter names first. @param after empty at first; is moved past each.
  void each(std::string& after, const std::function<bool(const subscriber_record&)>& visit) const;

private:
  members::member_list all_;
  /// The key of a name and that of one of its addresses, in order.
  std::vector<std::pair<std::string, std::string_view>> addresses_;
};

} // namespace glocal::actors
