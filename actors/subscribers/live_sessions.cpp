#include "actors/subscribers/live_sessions.hpp"

#include "actors/model/subscriber_keys.hpp"

#include <algorithm>

namespace glocal::actors {

bool live_sessions::follow(const set_rows& rows) {
  return !tenants_.empty() && sets_.follow(rows, [&](const std::string& name) {
    return std::ranges::contains(tenants_, name, model::own_sets::of_accounting);
  });
}

std::string_view live_sessions::name_at(std::string_view key) const {
  const auto address = members::address_of(key);
  return address ? sets_.label_around(*address) : std::string_view{};
}

} // namespace glocal::actors
