#pragma once
// Subscribers' records (docs/subscribers.md).

#include "node/answers/sets.hpp"

namespace glocal::api {

struct subscriber_record {
  std::string name;
  std::uint32_t tenant = 0;
  std::optional<members::rate_plan> plan{};
  std::vector<std::string> sets{};
  std::string site{};
  /// The fixed ones.
  std::vector<ip_prefix> addresses{};
};
struct subscriber_record_list {
  std::vector<subscriber_record> records;
  /// All that fit, also beyond the limit.
  std::uint64_t total = 0;
};

struct unknown_subscriber {
  std::string name;
  std::vector<ip_prefix> addresses{};
};
struct unknown_subscriber_list {
  std::vector<unknown_subscriber> subscribers;
  std::uint64_t total = 0;
};

struct record_upload {
  std::string upload;
  /// Of all its pieces so far.
  std::uint64_t lines = 0;
};

struct record_change {
  /// Of a load: how many the tenant has after it.
  std::optional<std::uint64_t> records{};
  /// Of a change of one: as it is afterwards.
  std::optional<std::string> name{};
  std::uint64_t added = 0, changed = 0, removed = 0;
  std::optional<void_line_list> left_out{};
  bool dry_run = false;
  /// The set by which edges get the records, as `sets/edge` names it. It has no position before the first record.
  std::string set{};
  std::optional<set_log_position> position{};

  static constexpr fields::key json_keys[] = {{"left_out", fields::shown::inlined}, {"dry_run", fields::shown::if_set}};
};

inline constexpr struct {
  route<subscriber_record> one{{method::get, "subscribers/record", "`name`, optional `tenant`",
                                "One subscriber's [record](subscribers.md#records), or 404."}};
  route<subscriber_record_list> list{{method::get, "subscribers/records", "optional `tenant`, `set`, `site`, `limit`",
                                      "The records with that set and site: the first 1,000, or up to 100,000."}};
  route<unknown_subscriber_list> unknown{{method::get, "subscribers/unknown", "optional `tenant`, `limit`",
                                          "The names of live RADIUS sessions and DHCP leases that have no record."}};
  route<std::string> all{{method::get, "subscribers/export", "optional `tenant`",
                          "All records as a list, streamed as plain text and not as JSON.",
                          readers_get::what_handler_shows}};
  route<record_change> load{
      {method::post, "subscribers/load",
       "`records`, `upload`, `tenant`, `dry_run`, `allow_removals`, `ends_within_line`",
       "Replaces the tenant's records with the list of the body and of an upload. Lines count through all pieces."}};
  route<record_upload> upload{{method::post, "subscribers/upload", "`records`, `upload`",
                               "Takes one piece of a list of records, as `sets/upload` does of members."}};
  route<record_change> change{{method::post, "subscribers/set",
                               "`name`, `tenant`, `down`, `up`, `site`; the lists `sets`, `add_sets`, `remove_sets`, "
                               "`addresses`, `add_addresses`, `remove_addresses`",
                               "Changes what the body names, and makes the record if there is none."}};
  route<record_change> remove{{method::post, "subscribers/remove", "the list `names`, `tenant`",
                               "Removes these records, or none and gives 404."}};
} record_routes;

} // namespace glocal::api
