#pragma once
// Which spellings are one subscriber's name. RADIUS servers take a login in any case of letters, and gateways account
// it as it was typed, so by default the case does not count.
//
// Threading: a plain value.

#include <string>
#include <string_view>

namespace glocal::members {

struct name_rule {
  bool is_case_sensitive = false;

  /// Equal for the spellings of one name: in lower case, by Unicode's simple mapping. What is no UTF-8 stays.
  [[nodiscard]] std::string fold(std::string_view name) const;
  [[nodiscard]] bool same(std::string_view one, std::string_view other) const {
    return one == other || (!is_case_sensitive && fold(one) == fold(other));
  }
  bool operator==(const name_rule&) const = default;
};

} // namespace glocal::members
