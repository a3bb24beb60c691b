// subscriber show and disconnect: the sets, plan, usage, services, instances and flows of one address or label.

#include "actors/members/name_rule.hpp"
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
#include "tools/glocal/sets/record_commands.hpp"
#include "tools/glocal/sets/subscriber_problems.hpp"
#include "tools/glocal/table.hpp"

#include <iostream>
#include <set>

namespace glocal::cli {

namespace {

struct subscriber_facts : subscriber_membership {
  /// As the store spells it. Empty for an address without a holder.
  std::string name;
  /// Who holds those addresses now.
  std::vector<api::address_holder> holders;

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
  std::string name;
  std::vector<std::string> problems;
  std::optional<api::subscriber_record> record;
  /// Further inner addresses that may have the public port that was asked for.
  std::vector<std::string> other_candidates;
  std::vector<ip_prefix> addresses;
  std::vector<drop_at_edge> drops;
  std::vector<api::address_holder> holders;
  std::vector<metered_at_edges> subscribers;
  std::vector<api::subscriber_volume> usage;
  std::vector<subscriber_block> port_blocks;
  std::vector<api::listed_forward> forwards;
  std::vector<api::found_member> sets;
  std::vector<fitting_service> services;
  std::vector<crossed_instance> instances;
  std::vector<api::shown_flow> flows;
};

/// Whether another name holds all of an address that a set has under this label. @error an exit code.
expected<bool, int> is_held_by_another(store_nodes& nodes, const api::found_member& member) {
  const auto held = find_holders(nodes, member.member, std::chrono::system_clock::time_point::max());
  if (held.status != 200)
    return unexpected{complain_of(held)};
  const auto is_another = [&](const api::address_holder& each) {
    return each.address == member.member && !each.label.empty() && !members::name_rule{}.same(each.label, member.label);
  };
  return std::ranges::any_of(held.body.holders, is_another);
}

/// The members of a name, and the other members around each of its addresses. @error an exit code.
expected<std::vector<api::found_member>, int> members_of_subscriber(store_nodes& nodes, const std::string& wanted,
                                                                    subscriber_facts& facts) {
  constexpr std::size_t most_followed = 16;
  std::map<std::tuple<std::string, std::string, std::string>, api::found_member> all;
  std::vector<std::string> questions{wanted};
  if (const auto address = parse_prefix(wanted))
    facts.addresses.push_back(*address);
  const bool is_name = facts.addresses.empty();
  const auto is_news = [&](const std::string& member) {
    const auto address = parse_prefix(member);
    return address && is_name && !std::ranges::contains(facts.addresses, *address);
  };
  const auto follow = [&](const std::string& member) {
    if (is_news(member))
      questions.push_back(to_string(facts.addresses.emplace_back(parse_prefix(member).value())));
  };
  const auto held = find_holders(nodes, wanted, std::chrono::system_clock::time_point::max()); // clocks may differ
  if (held.status != 200)
    return unexpected{complain_of(held)};
  facts.holders = held.body.holders;
  facts.name = held.body.name.value_or(is_name ? wanted : "");
  for (const auto& one : facts.holders)
    follow(one.address);
  for (std::size_t i = 0; i < questions.size() && i <= most_followed; ++i) {
    const auto reply = find_members(nodes, questions[i]);
    if (reply.status != 200)
      return unexpected{complain_of(reply)};
    for (const auto& one : reply.body.members) {
      all[{one.label, one.member, one.set}] = one;
      facts.sets.insert(one.set);
      if (i > 0 || !is_news(one.member))
        continue;
      const auto is_taken = is_held_by_another(nodes, one);
      if (!is_taken)
        return unexpected{is_taken.error()};
      if (!*is_taken)
        follow(one.member);
    }
  }
  return all | std::views::values | std::ranges::to<std::vector>();
}

/// The inner addresses that may have a public port now, the one in whose block it is first. @error an exit code.
expected<std::vector<std::string>, int> addresses_behind(store_nodes& nodes, const std::string& outer) {
  auto reply = find_port_users(nodes, outer, {});
  if (reply.status != 200)
    return unexpected{complain_of(reply)};
  std::ranges::stable_sort(reply.body.candidates, {}, &api::nat_port_user::moved);
  std::vector<std::string> out;
  for (const auto& each : reply.body.candidates)
    if (!std::ranges::contains(out, each.address))
      out.push_back(each.address);
  if (!out.empty())
    return out;
  complain(outer + " is in no subscriber's block");
  return unexpected{int{no_match}};
}

struct record_finding {
  std::optional<api::subscriber_record> record{};
  /// It has none, and others of its tenant have one.
  bool is_missing = false;
};

/// @error an exit code.
expected<record_finding, int> record_of_subscriber(store_nodes& nodes, const std::string& name, std::uint32_t tenant) {
  if (!name.empty()) {
    const auto own = find_record(nodes, name, tenant);
    if (own.status == 200)
      return record_finding{own.body};
    if (own.status != 404 && own.status != 400) // a label that can be no record's name has none
      return unexpected{complain_of(own)};
  }
  const auto others = nodes.ask(api::record_routes.list, {"limit=1&tenant=" + std::to_string(tenant)}, true);
  return record_finding{.is_missing = others.status == 200 && others.body.total > 0};
}

/// Those that were made for its name, and those to its addresses. @error an exit code.
expected<std::vector<api::listed_forward>, int> forwards_of_subscriber(store_nodes& nodes, const std::string& name,
                                                                       const std::vector<subscriber_block>& blocks) {
  std::set<std::string> queries;
  if (!name.empty())
    queries.insert("holder=" + query_value(name));
  for (const auto& each : blocks)
    queries.insert("to=" + to_string(each.address));
  std::map<std::tuple<std::string, std::string, std::string>, api::listed_forward> all;
  for (const auto& query : queries) {
    const auto reply = nodes.ask(api::nat_routes.forwards, {query}, true);
    if (reply.status != 200)
      return unexpected{complain_of(reply)};
    for (const auto& each : reply.body.forwards)
      all[{each.class_, each.public_, each.protocol}] = each;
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
    if (facts.may_fit(service))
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

void print_subscriber(const shown_subscriber& it, const std::vector<api::listed_path>& paths) {
  for (const auto& each : it.problems)
    std::cout << "! " << each << '\n';
  if (!it.other_candidates.empty())
    std::cout << "That port may also be in use by " << cell_of(it.other_candidates) << "; see 'glocal nat who'.\n";
  std::cout << (it.problems.empty() && it.other_candidates.empty() ? "" : "\n")
            << (it.record ? records_table({*it.record}) + '\n' : "")
            << (it.holders.empty() ? "" : holders_table(it.holders) + '\n')
            << (it.sets.empty() ? "It is in no set.\n" : members_table(it.sets)) << '\n'
            << (it.subscribers.empty() ? "" : plans_table(it.subscribers) + '\n')
            << (it.usage.empty() ? "" : usage_table(it.usage) + '\n')
            << (it.port_blocks.empty() ? "" : blocks_table(it.port_blocks) + '\n')
            << (it.forwards.empty() ? "" : forwards_table(it.forwards) + '\n')
            << (it.drops.empty() ? "" : drops_table(it.drops) + '\n')
            << (it.services.empty() ? "No service takes its flows.\n"
                                    : table_of_fields({"SERVICE", "TENANT", "PRIORITY"}, it.services))
            << '\n'
            << (it.flows.empty() ? "It has no flows of a service now.\n"
                                 : table_of_fields({"INSTANCE", "CLASS", "EDGE", "FLOWS"}, it.instances) + '\n');
  print_flows(it.flows, paths);
}

} // namespace

int subscriber_show(const set_options& options, const std::string& given) {
  int code = done;
  auto nodes = reach_sets(options, code);
  if (!nodes)
    return code;
  const auto meant = is_public_socket(given) ? addresses_behind(*nodes, given) : std::vector<std::string>{given};
  if (!meant)
    return meant.error();
  const auto& wanted = meant->front();
  subscriber_facts facts;
  const auto found = members_of_subscriber(*nodes, wanted, facts);
  if (!found)
    return found.error();
  const auto& state = nodes->state();
  const auto metered = metered_subscribers(state, wanted);
  const auto record = record_of_subscriber(*nodes, facts.name, metered.empty() ? 0 : metered.front().subscriber.tenant);
  if (!record)
    return record.error();
  if (record->record) {
    facts.name = record->record->name;
    facts.sets.insert_range(record->record->sets);
  }
  const auto blocks = blocks_of_subscriber(*nodes, facts.addresses);
  if (!blocks)
    return blocks.error();
  const auto forwards = forwards_of_subscriber(*nodes, facts.name, *blocks);
  if (!forwards)
    return forwards.error();
  if (facts.addresses.empty() && found->empty() && !record->record && forwards->empty()) {
    complain("'" + wanted + "' is no address, and no record, member or session has it as its label");
    return no_match;
  }
  const auto used = recent_usage(*nodes, metered.empty() ? wanted : metered.front().subscriber.label);
  if (!used)
    return used.error();
  auto flows = flows_of_subscriber(state, facts);
  usage_book counted;
  counted.read(state, flows.records);
  for (auto& flow : flows.records)
    counted.add_to(flow);
  const auto paths = list_paths(state);
  const auto catalogue = said_by_any(state, api::catalogue_routes.list);
  const auto drops = drops_of_subscriber(state, facts.addresses, *blocks);
  const shown_subscriber shown{
      .name = facts.name,
      .problems = problems_of({facts, catalogue, record->is_missing, *blocks, *forwards, drops}),
      .record = record->record,
      .other_candidates = {meant->begin() + 1, meant->end()},
      .addresses = facts.addresses,
      .drops = drops,
      .holders = facts.holders,
      .subscribers = metered,
      .usage = *used,
      .port_blocks = *blocks,
      .forwards = *forwards,
      .sets = *found,
      .services = services_of_subscriber(catalogue, facts),
      .instances = instances_of_flows(flows.records, paths.records, said_by_any(state, api::instance_routes.list)),
      .flows = flows.records};
  if (options.how.format == output::json)
    std::cout << printed_json(shown);
  else
    print_subscriber(shown, paths.records);
  return worse(flows.code, paths.code);
}

int subscriber_disconnect(const set_options& options, const std::string& wanted, std::uint32_t tenant) {
  int code = done;
  auto nodes = reach_sets(options, code);
  if (!nodes)
    return code;
  subscriber_facts facts;
  const auto found = members_of_subscriber(*nodes, wanted, facts);
  if (!found)
    return found.error();
  if (facts.addresses.empty()) {
    complain("'" + wanted + "' is no address, and no name that holds one");
    return no_match;
  }
  // An address stands for all that its holder has, unless that is the label of a whole pool.
  const auto is_one_subscribers = [&](const api::address_holder& each) {
    const auto prefix = parse_prefix(each.address);
    return each.label == facts.name && prefix && prefix->length >= (prefix->address.is_v4() ? 24 : 48);
  };
  if (parse_prefix(wanted) && !facts.name.empty() && !parse_prefix(facts.name) &&
      std::ranges::any_of(facts.holders, is_one_subscribers)) {
    subscriber_facts all;
    if (const auto more = members_of_subscriber(*nodes, facts.name, all); !more)
      return more.error();
    facts.addresses.append_range(all.addresses);
  }
  return end_flows_and_wait(
      *nodes, {{tenant, facts.addresses}}, [&] { return flows_of_subscriber(nodes->state(), facts, tenant); },
      options.how.format);
}

} // namespace glocal::cli
