#pragma once
// Sets of addresses, and the subscribers that are their members (docs/subscribers.md).

#include "actors/members/rate_plan.hpp"
#include "node/answers/route.hpp"

namespace glocal::api {

struct set_log_position {
  /// A number as text: not every reader of JSON has numbers of 64 bits.
  std::string load;
  std::uint64_t offset = 0;

  /// Whether an edge that is here has the change that ended at `change`.
  [[nodiscard]] bool covers(const set_log_position& change) const {
    return load == change.load && offset >= change.offset;
  }
};

struct listed_set {
  std::string name;
  /// False for one that has only a plan, or is only named by a service.
  bool exists = false;
  /// Besides its members, so many subscribers' records name it.
  std::uint64_t members = 0, records = 0;
  std::vector<std::string> services{};
  std::optional<members::rate_plan> plan{};
  std::optional<set_log_position> position{};

  static constexpr fields::key json_keys[] = {{"records", fields::shown::if_set}};
};
struct set_list {
  std::vector<listed_set> sets;
};

struct found_member {
  std::string set, member, label;
  std::optional<members::rate_plan> plan{};
  /// The member is a name whose record names the set.
  bool by_record = false;

  static constexpr fields::key json_keys[] = {{"by_record", fields::shown::if_set}};
};
struct found_member_list {
  std::vector<found_member> members;
};

struct set_at_edge {
  std::optional<set_log_position> position;
  std::uint64_t members = 0;
  /// It lacks the members behind other edges.
  bool partial = false;
  std::uint64_t builds = 0, warm_starts = 0;
  bool lost = false;
  std::string problem{};

  static constexpr fields::key json_keys[] = {{"position", fields::shown::or_null}};
};
struct sets_at_edge {
  std::map<std::string, set_at_edge> sets;
  std::uint64_t room_bytes = 0;
};

struct set_upload {
  std::string upload;
  /// Of all its pieces so far.
  std::uint64_t members = 0;
};
/// The lines of a load that are left out, because a session of another name has or had their address.
struct void_line_list {
  std::uint64_t void_lines = 0;
  /// At most ten.
  std::vector<std::string> first_void_lines{};

  static constexpr fields::key json_keys[] = {{"first_void_lines", fields::shown::if_set}};
};
/// A load has all counts, of the members that differ. Any other change has `added` and `removed`, of its request.
struct set_change {
  std::string name;
  std::optional<std::uint64_t> members{}, added{}, changed{}, removed{};
  std::optional<void_line_list> left_out{};
  /// Of the names that are removed, those whose records still name the set.
  std::vector<std::string> kept_by_records{};
  bool dry_run = false;
  set_log_position position{};

  static constexpr fields::key json_keys[] = {{"left_out", fields::shown::inlined},
                                              {"kept_by_records", fields::shown::if_set},
                                              {"dry_run", fields::shown::if_set}};
};
struct changed_set_plan {
  std::string name;
  bool exists = false;
  std::optional<members::rate_plan> plan;

  static constexpr fields::key json_keys[] = {{"plan", fields::shown::or_null}};
};
struct deleted_set {
  std::string name;
};
/// With the status 422.
struct refused_set_line {
  std::string error, code;
  /// From 1.
  std::size_t line = 0;
  std::string cause;
};

struct subscriber_volume {
  std::string label;
  std::uint32_t tenant = 0;
  /// `2027-01` or `2027-01-08`.
  std::string period;
  std::uint64_t down_bytes = 0, up_bytes = 0;
};
struct subscriber_volume_list {
  std::vector<subscriber_volume> usage;
  /// The cluster's, and its date there.
  std::string time_zone{}, today{};
};
struct subscriber_hour {
  /// Its period is the hour's beginning: `2027-01-08T15:00+01:00`.
  subscriber_volume volume;
  /// The same, in milliseconds since 1970.
  std::int64_t since_ms = 0;

  static constexpr fields::key json_keys[] = {{"volume", fields::shown::inlined}};
};
struct subscriber_hour_list {
  std::vector<subscriber_hour> usage;
  std::string time_zone;
};

struct metered_subscriber {
  std::string label;
  std::uint32_t tenant = 0;
  std::vector<std::string> addresses;
  std::optional<members::rate_plan> plan;

  static constexpr fields::key json_keys[] = {{"plan", fields::shown::or_null}};
  bool operator==(const metered_subscriber&) const = default;
};
struct metered_subscriber_list {
  std::vector<metered_subscriber> subscribers;
};

/// In milliseconds since 1970.
struct holding_time {
  std::int64_t since_ms = 0;
  /// None while it lasts.
  std::optional<std::int64_t> until_ms;

  static constexpr fields::key json_keys[] = {{"until_ms", fields::shown::or_null}};
};
struct address_holder {
  std::string address, label;
  holding_time held;

  static constexpr fields::key json_keys[] = {{"held", fields::shown::inlined}};
};
struct address_holder_list {
  std::vector<address_holder> holders;
  /// With `at`: the address's one holder then, or the name as it was spelt.
  std::optional<std::string> name{};
};

inline constexpr struct {
  route<set_list> list{{method::get, "sets", "optional `name`", "The sets, and the services that name each."}};
  route<std::string> members{{method::get, "sets/members", "`name`, optional `limit`",
                              "The [list](subscribers.md#files), streamed as plain text and not as JSON.",
                              readers_get::what_handler_shows}};
  route<found_member_list> find{
      {method::get, "sets/find", "`address` or `label`",
       "The members of all sets around that address, or with that label; at most 10,000. First come the "
       "sets that the subscriber is in by its name or its record."}};
  route<sets_at_edge> at_edge{
      {method::get, "sets/edge", "", "At an edge: what it has of each set, and whether the store has `lost` the set."}};
  route<set_change> change{{method::post, "sets/change", "`name`, `add`, `remove`",
                            "Removes and adds as one step, and gives the new `position`."}};
  route<set_change> load{{method::post, "sets/load", "`name`, `members`, `upload`, `allow_empty`, `dry_run`",
                          "Replaces the set's members with those of the body and of an upload."}};
  route<set_change> add{
      {method::post, "sets/add", "`name`, `members`, `upload`", "Adds the members of the body and of an upload."}};
  route<set_change> remove{{method::post, "sets/remove", "`name`, `members`, `upload`",
                            "Removes the members of the body and of an upload."}};
  route<set_upload> upload{{method::post, "sets/upload", "`members`, `upload`",
                            "Takes one piece of a list beyond a body's 1 MiB. Send the `upload` of the first answer "
                            "with the others, to the same node."}};
  route<changed_set_plan> plan{{method::post, "sets/plan", "`name`, `down`, `up`",
                                "Takes rates as texts. In the answer's `plan`, a rate of 0 is no limit."}};
  route<deleted_set> erase{{method::post, "sets/delete", "`name`", "Deletes the set and its plan."}};
  route<subscriber_volume_list> usage{{method::get, "subscribers/usage", "optional `period`, `label`",
                                       "The bytes of all subscribers in a month or a day, or of one by day."}};
  route<subscriber_hour_list> hours{{method::get, "subscribers/hours", "`label`",
                                     "Its bytes in each of the last 48 hours; none if it had no traffic in them."}};
  route<metered_subscriber_list> metered{{method::get, "subscribers/edge", "`wanted`: an address or a label",
                                          "At an edge: those of the subscribers that it meters."}};
  route<address_holder_list> holders{
      {method::get, "subscribers/holders", "`address` or `label`, optional `at`",
       "All holders that are kept, or those at that time. Times are milliseconds since 1970."}};
} set_routes;

} // namespace glocal::api
