#pragma once
// A row of table `sets` as the JSON of a declared struct (base/fields/fields.hpp).

#include "base/fields/json.hpp"

#include <optional>

namespace glocal::actors {

/// Nothing for a row that is not the JSON of such a value. fields::to_json() writes one.
template <class Row>
[[nodiscard]] std::optional<Row> row_in(std::string_view value) {
  auto read = fields::from_json<Row>(value);
  return read ? std::optional{std::move(*read)} : std::nullopt;
}

} // namespace glocal::actors
