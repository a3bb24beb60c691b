// subscriber show --at: who held an address when.

#include "base/net.hpp"
#include "tools/glocal/clusters.hpp"
#include "tools/glocal/sets/nat_commands.hpp"
#include "tools/glocal/table.hpp"

#include <format>
#include <iostream>

namespace glocal::cli {
namespace {

std::string utc_text(wall_ms when) {
  return std::format("{:%FT%TZ}", std::chrono::floor<std::chrono::seconds>(when));
}

} // namespace

replied<api::address_holder_list> find_holders(store_nodes& nodes, const std::string& wanted,
                                               std::chrono::system_clock::time_point at) {
  return nodes.ask(api::set_routes.holders,
                   {std::format("{}={}&at={}", parse_prefix(wanted) ? "address" : "label", query_value(wanted),
                                std::chrono::floor<std::chrono::milliseconds>(at).time_since_epoch().count())},
                   true);
}

std::string utc_cell(std::optional<std::int64_t> ms) {
  return ms ? utc_text(wall_ms{std::chrono::milliseconds{*ms}}) : "-";
}

std::string holders_table(const std::vector<api::address_holder>& found) {
  table out{{"ADDRESS", "HOLDER", "SINCE", "UNTIL"}};
  for (const auto& one : found)
    out.add({one.address, one.label, utc_cell(one.held.since_ms), utc_cell(one.held.until_ms)});
  return out.text();
}

int subscriber_history(const set_options& options, const std::string& wanted, const std::string& time) {
  if (is_public_socket(wanted))
    return nat_who(options, {.outer = wanted, .at = time});
  const auto when = time_in(time, clock_zone::local());
  if (!when) {
    complain(when.error());
    return usage;
  }
  int code = done;
  auto nodes = reach_sets(options, code);
  if (!nodes)
    return code;
  const auto reply = find_holders(*nodes, wanted, *when);
  if (reply.status != 200)
    return complain_of(reply);
  const auto& holders = reply.body.holders;
  if (options.how.format == output::json)
    std::cout << printed_json(reply.body);
  else if (!holders.empty())
    std::cout << holders_table(holders);
  if (holders.empty())
    complain(std::format("the history has nothing of '{}' at {}", wanted, utc_text(*when)));
  return holders.empty() ? no_match : done;
}

} // namespace glocal::cli
