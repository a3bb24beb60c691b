#pragma once
// Flows as the rows of a table.

#include <nlohmann/json.hpp>

#include <map>
#include <string>
#include <vector>

namespace glocal::cli {

/// Those that not every table has.
struct flow_columns {
  bool usage = false, translations = false, subscriber = false, survival = false, bypass = false;

  /// Those in which any of the flows has a value.
  [[nodiscard]] static flow_columns of(const nlohmann::json& flows);
};

class flow_table {
public:
  flow_table(flow_columns columns, const nlohmann::json& paths);

  /// Prints more rows on standard output, the first ones under the header.
  void print(const nlohmann::json& flows);

private:
  [[nodiscard]] std::vector<std::string> header() const;
  [[nodiscard]] std::vector<std::string> row_of(const nlohmann::json& flow) const;

  flow_columns columns_;
  /// By path.
  std::map<nlohmann::json, std::string> chains_;
  bool has_header_ = false;
};

/// A whole table.
void print_flows(const nlohmann::json& flows, const nlohmann::json& paths);

/// `fw-1 > opt-2`, of a path's instances.
[[nodiscard]] std::string chain_text(const nlohmann::json& instances);

} // namespace glocal::cli
