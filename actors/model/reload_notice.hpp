#pragma once
// Table `placement`: the row that an edge writes anew just before each reload. Its value is a new number.

#include <string>
#include <string_view>

namespace glocal::model::reload_notice {

inline constexpr std::string_view all = "reload/";

[[nodiscard]] inline std::string key(std::string_view edge) {
  return std::string{all} + std::string{edge};
}

} // namespace glocal::model::reload_notice
