// subscriber usage: the bytes of all subscribers in a month or a day, or of one by day or by hour.

#include "tools/glocal/clusters.hpp"
#include "tools/glocal/sets/set_commands.hpp"
#include "tools/glocal/table.hpp"

#include <format>
#include <iostream>
#include <ranges>

namespace glocal::cli {
namespace {

/// In powers of 1,000, as traffic is billed.
std::string volume_text(std::uint64_t bytes) {
  constexpr std::array units{"kB", "MB", "GB", "TB", "PB", "EB"};
  if (bytes < 1000)
    return std::format("{} B", bytes);
  auto value = static_cast<double>(bytes) / 1000;
  std::size_t unit = 0;
  for (; value >= 1000; ++unit)
    value /= 1000;
  return std::format("{:.1f} {}", value, units.at(unit));
}

void print_usage_csv(const std::vector<api::subscriber_volume>& rows) {
  std::cout << "subscriber,tenant,period,down_bytes,up_bytes\r\n";
  for (const auto& row : rows)
    std::cout << std::format("{},{},{},{},{}\r\n", spreadsheet_cell(row.label), cell_of(row.tenant), row.period,
                             row.down_bytes, row.up_bytes);
}

replied<api::subscriber_volume_list> find_usage(store_nodes& nodes, const std::string& label,
                                                const std::string& period) {
  auto query = label.empty() ? "" : "label=" + query_value(label);
  if (!period.empty())
    query += (query.empty() ? "period=" : "&period=") + query_value(period);
  return nodes.ask(api::set_routes.usage, {query}, true);
}

/// @param volume_of gives a row's api::subscriber_volume. @return an exit code.
template <class List>
int print_usage(replied<List> reply, output format, const usage_options& wanted, const auto& volume_of) {
  if (reply.status != 200)
    return complain_of(reply);
  // They come by label, and then by time.
  auto& rows = reply.body.usage;
  if (wanted.order != "label" && wanted.label.empty())
    std::ranges::stable_sort(rows, std::greater{},
                             [&, down = wanted.order != "up", up = wanted.order != "down"](const auto& row) {
                               const api::subscriber_volume& its = std::invoke(volume_of, row);
                               return (down ? its.down_bytes : 0) + (up ? its.up_bytes : 0);
                             });
  if (wanted.top != 0 && rows.size() > wanted.top)
    rows.resize(wanted.top);
  const auto volumes = [&] { return rows | std::views::transform(volume_of) | std::ranges::to<std::vector>(); };
  if (wanted.is_csv)
    print_usage_csv(volumes());
  else
    std::cout << (format == output::json ? printed_json(reply.body) : usage_table(volumes()));
  if (!std::cout.flush()) {
    complain("the usage could not all be written");
    return failed;
  }
  if (!rows.empty())
    return done;
  complain(wanted.label.empty()
               ? "no subscriber has had traffic in that time; only addresses with a label or a plan are counted"
               : "no subscriber with the label '" + wanted.label + "' has had traffic in that time");
  return no_match;
}

} // namespace

expected<std::vector<api::subscriber_volume>, int> recent_usage(store_nodes& nodes, const std::string& label) {
  const auto reply = find_usage(nodes, label, "");
  if (reply.status != 200)
    return unexpected{complain_of(reply)};
  std::vector<api::subscriber_volume> out;
  std::map<std::uint32_t, api::subscriber_volume> months;
  for (const auto& day : reply.body.usage) {
    if (day.period == reply.body.today)
      out.push_back(day);
    const auto month = day.period.substr(0, day.period.rfind('-'));
    auto& sum = months.try_emplace(day.tenant, day.label, day.tenant, month).first->second;
    sum.down_bytes += day.down_bytes;
    sum.up_bytes += day.up_bytes;
  }
  out.append_range(months | std::views::values);
  return out;
}

std::string usage_table(const std::vector<api::subscriber_volume>& found) {
  table out{{"SUBSCRIBER", "TENANT", "PERIOD", "DOWN", "UP"}};
  for (const auto& row : found)
    out.add({row.label, cell_of(row.tenant), row.period, volume_text(row.down_bytes), volume_text(row.up_bytes)});
  return out.text();
}

int subscriber_usage(const set_options& options, const usage_options& wanted) {
  int code = done;
  auto nodes = reach_sets(options, code);
  if (!nodes)
    return code;
  if (wanted.is_by_hour)
    return print_usage(nodes->ask(api::set_routes.hours, {"label=" + query_value(wanted.label)}, true),
                       options.how.format, wanted, &api::subscriber_hour::volume);
  return print_usage(find_usage(*nodes, wanted.label, wanted.period), options.how.format, wanted, std::identity{});
}

} // namespace glocal::cli
