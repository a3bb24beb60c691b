#include "tools/glocal/sets/subscriber_problems.hpp"

#include "tools/glocal/table.hpp"

#include <spdlog/fmt/fmt.h>

namespace glocal::cli {
namespace {

/// A match of a service's descriptor.
struct match_of_sources {
  std::optional<std::string> set, source_set;
  /// A prefix, or a list of them.
  fields::json_text source;
  fields::json_text except;
  /// These narrow it to some of a subscriber's flows.
  fields::json_text destination, destination_set, protocol, source_ports, destination_ports, dscp, icmp_type;

  [[nodiscard]] std::vector<ip_prefix> sources() const {
    if (const auto one = fields::from_json<std::optional<ip_prefix>>(source.text).value_or(std::nullopt))
      return {*one};
    return fields::from_json<std::vector<ip_prefix>>(source.text).value_or(std::vector<ip_prefix>{});
  }
  [[nodiscard]] static bool is_given(const fields::json_text& key) { return !key.text.empty() && key.text != "null"; }
  [[nodiscard]] bool takes_all_flows() const {
    return std::ranges::none_of(
        std::array{destination, destination_set, protocol, source_ports, destination_ports, dscp, icmp_type}, is_given);
  }
};
struct matches_of_service {
  std::vector<match_of_sources> match;
};

std::vector<match_of_sources> fitting_matches(const subscriber_membership& of, const api::listed_service& service) {
  auto out = fields::from_json<matches_of_service>(service.other_keys.text).value_or(matches_of_service{}).match;
  const auto is_its = [&](const ip_prefix& source) {
    return std::ranges::any_of(of.addresses, [&](const auto& own) { return source.overlaps(own); });
  };
  std::erase_if(out, [&](const match_of_sources& match) {
    const auto sources = match.sources();
    return (match.set && !of.sets.contains(*match.set)) || (match.source_set && !of.sets.contains(*match.source_set)) ||
           (!sources.empty() && std::ranges::none_of(sources, is_its));
  });
  return out;
}

/// A list of blocked destinations is no problem of one subscriber. What it drops is among the drops.
void add_blocking_services(std::vector<std::string>& to, const subscriber_findings& found) {
  auto services = found.catalogue.services;
  std::ranges::stable_sort(services, std::greater{}, &api::listed_service::priority);
  std::set<std::uint32_t> served_tenants;
  for (const auto& service : services) {
    const auto matches = fitting_matches(found.membership, service);
    const auto whole = std::ranges::find_if(matches, &match_of_sources::takes_all_flows);
    if (whole == matches.end() || served_tenants.contains(service.tenant))
      continue;
    const auto& set = whole->source_set ? whole->source_set : whole->set;
    const bool has_exceptions = match_of_sources::is_given(whole->except);
    if (service.action == "drop" || service.action == "reject")
      to.push_back(fmt::format("It is blocked: service {} {}s its flows{}{}.", service.name, *service.action,
                               has_exceptions ? " but for some exceptions" : "",
                               set ? ", as it is in set " + *set : ""));
    else if (!has_exceptions && whole->sources().empty()) // or it may leave an IP version to a lower one
      served_tenants.insert(service.tenant);
  }
}

void add_full_blocks(std::vector<std::string>& to, const std::vector<subscriber_block>& blocks) {
  for (const auto& block : blocks) {
    const auto used = block.used_ports.value_or(api::nat_port_use{});
    const std::uint64_t ports = block.last_port - block.first_port + 1U;
    for (const auto& [protocol, count] : {std::pair{"TCP", used.tcp}, {"UDP", used.udp}, {"ICMP", used.icmp}})
      if (count * 5 >= ports * 4) // as `nat ls` counts it
        to.push_back(fmt::format("The port block of {} is {}: {} uses {} of its {} ports.", to_string(block.address),
                                 count >= ports ? "full" : "nearly full", protocol, count, ports));
  }
}

/// REQUIRES: the latest first.
void add_dropped_packets(std::vector<std::string>& to, const std::vector<drop_at_edge>& drops) {
  std::map<std::string, std::uint64_t> packets;
  for (const auto& each : drops)
    packets[each.row.reason] += each.row.packets;
  for (const auto& [node, latest] : drops)
    if (const auto sum = packets.extract(latest.reason))
      to.push_back(fmt::format("{} {} dropped as {}, the last {} ago at {}.", sum.mapped(),
                               sum.mapped() == 1 ? "packet was" : "packets were", latest.reason,
                               shown_seconds(latest.age_s), node));
}

} // namespace

bool subscriber_membership::may_fit(const api::listed_service& service) const {
  return !fitting_matches(*this, service).empty();
}

std::vector<std::string> problems_of(const subscriber_findings& found) {
  std::vector<std::string> out;
  add_blocking_services(out, found);
  if (found.membership.addresses.empty())
    out.emplace_back("It has no address at present.");
  if (found.lacks_record)
    out.emplace_back("It has no record, so billing has given it no plan and no sets.");
  add_full_blocks(out, found.blocks);
  for (const auto& each : found.forwards)
    if (!each.in_force)
      out.push_back(fmt::format("The forward of {} {} to {} is not in force: {}.", each.protocol, each.public_, each.to,
                                each.why_not));
  add_dropped_packets(out, found.drops);
  return out;
}

} // namespace glocal::cli
