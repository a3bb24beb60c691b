// subscriber show and disconnect: the sets, plan, usage, services, instances and flows of one address or label.

#include "base/net.hpp"
#include "node/answers/catalogue.hpp"
#include "node/answers/instances.hpp"
#include "tools/glocal/clusters.hpp"
#include "tools/glocal/flows/flow_ending.hpp"
#include "tools/glocal/flows/flow_search.hpp"
#include "tools/glocal/flows/flow_table.hpp"
#include "tools/glocal/flows/flow_usage.hpp"
#include "tools/glocal/flows/flows.hpp"
#include "tools/glocal/sets/nat_commands.hpp"
#include "tools/glocal/sets/recent_drops.hpp"
#include "tools/glocal/sets/set_commands.hpp"
#include "tools/glocal/table.hpp"

#include <format>
#include <iostream>
#include <set>

namespace glocal::cli {

namespace {

/// The keys of a service's descriptor that say whose flows it takes.
struct match_of_sources {
  std::optional<std::string> set, source_set;
  /// A prefix, or a list of them.
  fields::json_text source;
};
struct matches_of_service {
  std::vector<match_of_sources> match;
};

struct subscriber_facts {
  std::vector<ip_prefix> addresses;
  std::set<std::string> sets;
  /// What gateways say of those addresses now.
  std::vector<api::address_holder> holders;

  /// Whether a match of a descriptor may take flows that the subscriber begins.
  [[nodiscard]] bool may_fit(const match_of_sources& match) const {
    if ((match.set && !sets.contains(*match.set)) || (match.source_set && !sets.contains(*match.source_set)))
      return false;
    const auto source = fields::from_json<std::optional<ip_prefix>>(match.source.text).value_or(std::nullopt);
    return !source || std::ranges::any_of(addresses, [&](const auto& own) { return source->overlaps(own); });
  }

  [[nodiscard]] bool has_flow(const api::listed_flow& flow) const {
    const auto tuple = parse_five_tuple(flow.tuple);
    return tuple && std::ranges::any_of(addresses, [&](const auto& own) { return own.contains(tuple->source); });
  }
};

struct metered_at_edges {
  api::metered_subscriber subscriber;
  std::vector<std::string> edges{};

  static constexpr fields::key json_keys[] = {{"subscriber", fields::shown::inlined}};
};
struct fitting_service {
  std::string name;
  std::uint32_t tenant = 0, priority = 0;
};
struct crossed_instance {
  std::string name, class_, node;
  std::size_t flows = 0;
};
struct shown_subscriber {
  std::vector<ip_prefix> addresses;
  std::vector<drop_at_edge> drops;
  std::vector<api::address_holder> holders;
  std::vector<metered_at_edges> subscribers;
  std::vector<api::subscriber_volume> usage;
  std::vector<subscriber_block> port_blocks;
  std::vector<api::found_member> sets;
  std::vector<fitting_service> services;
  std::vector<crossed_instance> instances;
  std::vector<api::shown_flow> flows;
};

/// The members of a label, and the other members around each of their addresses. @error an exit code.
expected<std::vector<api::found_member>, int> members_of_subscriber(store_nodes& nodes, const std::string& wanted,
                                                                    subscriber_facts& facts) {
  constexpr std::size_t most_followed = 16;
  std::map<std::tuple<std::string, std::string, std::string>, api::found_member> all;
  std::vector<std::string> questions{wanted};
  if (const auto address = parse_prefix(wanted))
    facts.addresses.push_back(*address);
  const bool is_label = facts.addresses.empty();
  const auto follow = [&](const std::string& member) {
    if (const auto address = parse_prefix(member);
        address && is_label && !std::ranges::contains(facts.addresses, *address)) {
      facts.addresses.push_back(*address);
      questions.push_back(to_string(*address));
    }
  };
  const auto held = find_holders(nodes, wanted, std::chrono::system_clock::time_point::max()); // clocks may differ
  if (held.status != 200)
    return unexpected{complain_of(held)};
  facts.holders = held.body.holders;
  for (const auto& one : facts.holders)
    follow(one.address);
  for (std::size_t i = 0; i < questions.size() && i <= most_followed; ++i) {
    const auto reply = find_members(nodes, questions[i]);
    if (reply.status != 200)
      return unexpected{complain_of(reply)};
    for (const auto& one : reply.body.members) {
      all[{one.label, one.member, one.set}] = one;
      facts.sets.insert(one.set);
      if (i == 0)
        follow(one.member);
    }
  }
  if (facts.addresses.empty() && all.empty()) {
    complain("'" + wanted + "' is no address, and no member or session has it as its label");
    return unexpected{int{no_match}};
  }
  return all | std::views::values | std::ranges::to<std::vector>();
}

/// As the edges meter it. @param wanted an address or a label.
std::vector<metered_at_edges> metered_subscribers(const node::cluster_state& state, const std::string& wanted) {
  std::vector<metered_at_edges> out;
  for (const auto& edge : ask_nodes(state, state.nodes, api::set_routes.metered, {"wanted=" + query_value(wanted)}))
    for (const auto& one : edge.body.subscribers) {
      const auto known = std::ranges::find(out, one, &metered_at_edges::subscriber);
      (known != out.end() ? *known : out.emplace_back(one)).edges.push_back(edge.node);
    }
  std::ranges::stable_sort(out, {},
                           [](const auto& each) { return std::tie(each.subscriber.addresses, each.subscriber.label); });
  return out;
}

std::string plans_table(const std::vector<metered_at_edges>& metered) {
  table out{{"SUBSCRIBER", "ADDRESSES", "PLAN", "EDGES"}};
  for (const auto& [one, edges] : metered)
    out.add({one.label, cell_of(one.addresses), plan_cell(one.plan), cell_of(edges)});
  return out.text();
}

/// @param tenant nothing: of all.
flow_listing flows_of_subscriber(const node::cluster_state& state, const subscriber_facts& facts,
                                 std::optional<std::uint32_t> tenant = {}) {
  std::vector<std::string> sources;
  std::ranges::transform(facts.addresses, std::back_inserter(sources), [](const auto& own) { return to_string(own); });
  const auto has_flow = [&](const api::listed_flow& flow) {
    return facts.has_flow(flow) && (!tenant || flow.tenant == *tenant);
  };
  return sources.empty() ? flow_listing{} : list_flows(state, query_list("sources", sources), has_flow);
}

std::vector<fitting_service> services_of_subscriber(const api::catalogue_listing& catalogue,
                                                    const subscriber_facts& facts) {
  std::vector<fitting_service> out;
  for (const auto& service : catalogue.services)
    if (const auto keys = fields::from_json<matches_of_service>(service.other_keys.text);
        keys && std::ranges::any_of(keys->match, [&](const auto& match) { return facts.may_fit(match); }))
      out.push_back({service.name, service.tenant, service.priority});
  std::ranges::stable_sort(out, std::greater{}, &fitting_service::priority);
  return out;
}

std::vector<crossed_instance> instances_of_flows(const std::vector<api::shown_flow>& flows,
                                                 const std::vector<api::listed_path>& paths,
                                                 const api::instance_list& all) {
  std::map<std::string, std::size_t> by_path, by_instance;
  for (const auto& flow : flows)
    ++by_path[flow.row.path];
  for (const auto& path : paths)
    for (const auto& name : path.instances)
      by_instance[name] += by_path[path.id];
  std::vector<crossed_instance> out;
  for (const auto& one : all.instances)
    if (const auto count = by_instance[one.row.name]; count > 0)
      out.push_back({one.row.name, one.row.vnf_class, one.row.node, count});
  return out;
}

/// With a column for each member.
template <class Row>
std::string table_of_fields(std::vector<std::string> header, const std::vector<Row>& rows) {
  table out{std::move(header)};
  for (const auto& row : rows) {
    std::vector<std::string> cells;
    for (const auto& member : fields::type_of<Row>().fields)
      cells.push_back(cell_of(member.of(), member.in(&row)));
    out.add(std::move(cells));
  }
  return out.text();
}

} // namespace

int subscriber_show(const set_options& options, const std::string& wanted) {
  int code = done;
  auto nodes = reach_sets(options, code);
  if (!nodes)
    return code;
  subscriber_facts facts;
  const auto found = members_of_subscriber(*nodes, wanted, facts);
  if (!found)
    return found.error();
  const auto& state = nodes->state();
  auto flows = flows_of_subscriber(state, facts);
  usage_book counted;
  counted.read(state, flows.records);
  for (auto& flow : flows.records)
    counted.add_to(flow);
  const auto paths = list_paths(state);
  const auto services = services_of_subscriber(said_by_any(state, api::catalogue_routes.list), facts);
  const auto instances =
      instances_of_flows(flows.records, paths.records, said_by_any(state, api::instance_routes.list));
  const auto metered = metered_subscribers(state, wanted);
  const auto used = recent_usage(*nodes, metered.empty() ? wanted : metered.front().subscriber.label);
  if (!used)
    return used.error();
  const auto blocks = blocks_of_subscriber(*nodes, facts.addresses);
  if (!blocks)
    return blocks.error();
  const auto drops = drops_of_subscriber(state, facts.addresses, *blocks);
  if (options.how.format == output::json)
    std::cout << printed_json(shown_subscriber{facts.addresses, drops, facts.holders, metered, *used, *blocks, *found,
                                               services, instances, flows.records});
  else {
    std::cout << (facts.holders.empty() ? "" : holders_table(facts.holders) + '\n')
              << (found->empty() ? "It is in no set.\n" : members_table(*found)) << '\n'
              << (metered.empty() ? "" : plans_table(metered) + '\n')
              << (used->empty() ? "" : usage_table(*used) + '\n')
              << (blocks->empty() ? "" : blocks_table(*blocks) + '\n')
              << (services.empty() ? "No service takes its flows.\n"
                                   : table_of_fields({"SERVICE", "TENANT", "PRIORITY"}, services))
              << '\n'
              << (flows.records.empty() ? "It has no flows of a service now.\n"
                                        : table_of_fields({"INSTANCE", "CLASS", "EDGE", "FLOWS"}, instances) + '\n');
    print_flows(flows.records, paths.records);
    std::cout << (drops.empty() ? "" : '\n' + drops_table(drops));
  }
  return worse(flows.code, paths.code);
}

int subscriber_disconnect(const set_options& options, const std::string& wanted, std::uint32_t tenant) {
  int code = done;
  auto nodes = reach_sets(options, code);
  if (!nodes)
    return code;
  subscriber_facts facts;
  if (const auto found = members_of_subscriber(*nodes, wanted, facts); !found)
    return found.error();
  // An address stands for all that its holder has.
  if (parse_prefix(wanted) && !facts.holders.empty())
    if (const auto label = facts.holders.back().label; !label.empty() && !parse_prefix(label)) {
      subscriber_facts all;
      if (const auto found = members_of_subscriber(*nodes, label, all); !found)
        return found.error();
      facts.addresses.append_range(all.addresses);
    }
  return end_flows_and_wait(
      *nodes, {{tenant, facts.addresses}}, [&] { return flows_of_subscriber(nodes->state(), facts, tenant); },
      options.how.format);
}

} // namespace glocal::cli
