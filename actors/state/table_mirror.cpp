#include "actors/state/table_mirror.hpp"

#include "actors/state/resolver_protocol.hpp"
#include "base/log.hpp"

#include <algorithm>
#include <ranges>

namespace glocal::actors {

table_mirror::table_mirror(store::store& from, listener tell) : store_{from}, tell_{std::move(tell)} {
  for (const auto of : mirrored_tables)
    watches_[of].id = store_.watch(of, "", [this, of](const store::watch_event& event) { follow(of, event); });
}

table_mirror::~table_mirror() {
  for (const auto& each : watches_ | std::views::values)
    store_.unwatch(each.id);
}

bool table_mirror::is_live() const {
  return std::ranges::all_of(watches_ | std::views::values, &watch::was_live);
}

bool table_mirror::is_current() const {
  return std::ranges::all_of(watches_ | std::views::values, &watch::is_live);
}

void table_mirror::follow(store::table of, const store::watch_event& event) {
  using kind = store::watch_event::kind;
  const auto& row = event.entry;
  const bool is_forged = of == store::table::mappings && is_derived(row.key);
  if (event.what == kind::put) {
    if (auto value = is_forged ? nullptr : decode_row(row))
      take(rows_.put(std::make_shared<const store::entry>(row), std::move(value)));
    else
      spdlog::error("table {}: ignoring key '{}': its value is malformed, or is for another key", store::name(of),
                    row.key);
  } else if (event.what == kind::erase) {
    if (!is_forged)
      take(rows_.erase(of, row.key));
  } else if (event.what != kind::progress) {
    auto& its = watches_.at(of);
    its.is_live = event.what == kind::live;
    its.was_live |= its.is_live;
    tell_.turned();
  }
}

void table_mirror::take(const std::optional<row_change>& change) {
  if (!change)
    return;
  const auto derived = census_.follow(*change);
  for (const auto& [key, value] : derived)
    if (value) {
      const auto* edge = std::get_if<known_edge>(&*value);
      store::entry row{store::table::mappings, key,
                       edge != nullptr ? encode(*edge) : encode(std::get<tenant_fact>(*value))};
      if (const auto made = rows_.put(std::make_shared<const store::entry>(std::move(row)),
                                      std::make_shared<const row_value>(*value)))
        tell_.changed(*made);
    }
  tell_.changed(*change);
  for (const auto& [key, value] : derived)
    if (const auto gone = value ? std::nullopt : rows_.erase(store::table::mappings, key))
      tell_.changed(*gone);
}

} // namespace glocal::actors
