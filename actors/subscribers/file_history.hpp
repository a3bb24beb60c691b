#pragma once
// What the labels of sets and the fixed addresses of records have been, as rows of table `sets` (docs/formats.md).
//
// A row has the changes that one step has made to one bucket of a set's addresses. So a load of a million lines takes
// some hundred rows, and the question about an address reads a 64th of them.
// Each function blocks, and throws set_error. Threading: thread-safe.

#include "actors/members/member_list.hpp"
#include "actors/subscribers/holder_history.hpp"

namespace glocal::actors {

/// What has become of an address's label. The values are those in the rows.
enum class line_change : char { claimed = '+', removed = '-', voided = '!' };

/// Of one step.
class label_changes {
public:
  /// It ignores members that are no addresses.
  void add(line_change what, members::record of);
  /// @param tenants whose subscribers the set's labels name; none: as its history says already.
  void write(const set_rows& rows, const std::string& set, const std::vector<model::tenant_id>& tenants,
             std::chrono::system_clock::time_point when = cluster_clock::now()) const;

private:
  /// By bucket, the values of its rows.
  std::map<unsigned, std::vector<std::string>> rows_;
};

/// The labelled addresses that were last given for a set.
struct given_lines {
  members::member_list in_force{}, voided{};
};
/// Cost: all history of the set.
[[nodiscard]] given_lines read_given_lines(const set_rows& rows, const std::string& set);

[[nodiscard]] bool has_label_history(const set_rows& rows, const std::string& set);
/// By set that has such a history, also one that is deleted, its tenants.
[[nodiscard]] std::map<std::string, std::vector<model::tenant_id>> sets_with_label_history(const set_rows& rows);

/// Each claim from when it was made until the next change of its line. Those of all
/// prefixes around `address`; or those of a name.
[[nodiscard]] std::vector<held_address> claims_of_files(const set_rows& rows, const ip_prefix& address,
                                                        const history_scope& scope);
[[nodiscard]] std::vector<held_address> claims_of_files(const set_rows& rows, const std::string& name,
                                                        const history_scope& scope);

/// Erases the changes that another one has followed before that time.
void forget_label_history(const set_rows& rows, unix_ms before);

} // namespace glocal::actors
