#pragma once
// One answer of the API about table `flows` or `translations`: the rows that a query selects, or how many of them each
// path has (docs/api.md). A node looks at a million rows for a few of them, so none becomes a JSON value.
//
// Pure value.

#include "actors/model/model.hpp"
#include "base/net.hpp"
#include "node/http/http_api.hpp"
#include "store/api/types.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace glocal::node {

/// Of a query's `tuples`, which has commas between them. Throws api_refusal 400.
[[nodiscard]] std::vector<five_tuple> parse_tuple_list(std::string_view text);

class flow_listing {
public:
  /// Takes what selects and counts rows out of the query. Throws api_refusal 400.
  /// REQUIRES: `of` is flows or translations.
  flow_listing(store::table of, api_query& query);

  /// Leaves out a row that is not selected, and one that can't be decoded.
  void add(std::string_view value, store::revision version);
  [[nodiscard]] std::size_t rows_listed() const noexcept { return rows_listed_; }
  /// A JSON object, which has the members of `besides` too.
  [[nodiscard]] std::string text(nlohmann::json besides) const;

private:
  void take_conditions(api_query& query);
  [[nodiscard]] bool meets_conditions(const model::flow_record& flow) const;
  /// Whether the row is to be listed; else it is counted, if it is selected.
  [[nodiscard]] bool take(const five_tuple& tuple, const std::optional<five_tuple>& original, std::uint32_t path);
  [[nodiscard]] bool selects(const five_tuple& tuple, const std::optional<five_tuple>& original,
                             std::uint32_t path) const;

  store::table of_;
  std::optional<std::string> contained_;
  std::optional<std::uint32_t> path_;
  std::vector<ip_prefix> sources_;
  /// Canonical.
  std::set<five_tuple> tuples_;
  /// A flow must have each of these that is given.
  std::optional<std::string> service_, initiator_;
  std::optional<model::tenant_id> tenant_;
  bool counts_ = false;

  std::string rows_;
  std::size_t rows_listed_ = 0;
  std::map<std::uint32_t, std::uint64_t> by_path_;
};

} // namespace glocal::node
