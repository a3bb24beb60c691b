// set ls, show, find, export, plan and delete.

#include "base/net.hpp"
#include "node/config/config.hpp"
#include "node/launcher/node_client.hpp"
#include "tools/glocal/clusters.hpp"
#include "tools/glocal/request_body.hpp"
#include "tools/glocal/sets/set_commands.hpp"
#include "tools/glocal/table.hpp"

#include <iostream>

namespace glocal::cli {

namespace {

/// Runs `show(nodes, answer)` on the answer of `ask(nodes)`.
int with_set_answer(const set_options& options, const auto& ask, const auto& show) {
  int code = done;
  auto nodes = reach_sets(options, code);
  if (!nodes)
    return code;
  const auto reply = ask(*nodes);
  return reply.status == 200 ? show(*nodes, reply.body) : complain_of(reply);
}

replied<api::set_list> ask_for_set(store_nodes& nodes, const std::string& name) {
  return nodes.ask(api::set_routes.list, {name.empty() ? "" : "name=" + query_value(name)}, true);
}

std::string sets_table(const std::vector<api::listed_set>& sets) {
  table out{{"SET", "MEMBERS", "SERVICES", "PLAN"}};
  for (const auto& set : sets) {
    const auto by_records = set.records == 0 ? "" : " and " + cell_of(set.records) + " by records";
    out.add({set.name, set.exists ? cell_of(set.members) + by_records : "never loaded", cell_of(set.services),
             plan_cell(set.plan)});
  }
  return out.text();
}

struct set_state_at_edge {
  std::optional<api::set_at_edge> has;
  std::string state;

  static constexpr fields::key json_keys[] = {{"has", fields::shown::inlined}};
};
struct shown_set {
  api::listed_set set;
  std::map<std::string, set_state_at_edge> edges{};

  static constexpr fields::key json_keys[] = {{"set", fields::shown::inlined}};
};

struct set_plan_request {
  std::string name, down, up;
};

/// Copies the members to standard output. @param query further parameters.
int print_members(store_nodes& nodes, const set_options& options, const std::string& query) {
  return print_list(nodes, options.how, api::set_routes.members.target("name=" + query_value(options.name) + query),
                    "members");
}

set_state_at_edge state_at_edge(const said<api::sets_at_edge>& edge, const api::listed_set& set) {
  if (!edge.body.sets.contains(set.name))
    return {std::nullopt, edge.reachable ? "reading" : "does not answer"};
  const auto& its = edge.body.sets.at(set.name);
  if (!its.problem.empty())
    return {its, its.problem};
  if (!its.position || !set.position || its.position->load != set.position->load)
    return {its, "reading"};
  return {its, its.position->covers(*set.position) ? "in force" : "behind"};
}

} // namespace

std::optional<store_nodes> reach_sets(const set_options& options, int& code) {
  auto briefly = options.how;
  briefly.timeout_s = std::min(briefly.timeout_s, store_options{}.timeout_s);
  auto nodes = store_nodes::find(briefly, code);
  if (!nodes)
    return {};
  if (const auto reply = nodes->send("/api/v1/store/get?table=sets&key=head", std::nullopt, true);
      reply.status != 200 && reply.status != 404) {
    code = complain_of(reply);
    return {};
  }
  return store_nodes::find(options.how, code);
}

int print_list(store_nodes& nodes, const store_options& how, const std::string& target, const std::string& what) {
  const auto said =
      node::fetch_from_node(nodes.address(), target,
                            std::chrono::ceil<std::chrono::milliseconds>(std::chrono::duration<double>{how.timeout_s}),
                            [](std::string_view piece) { return static_cast<bool>(std::cout << piece); });
  if (!std::cout.flush()) {
    complain("the " + what + " could not all be written");
    return failed;
  }
  if (!said)
    return complain_of({{.error = "the " + what + " are incomplete: " + said.error().reason}});
  return said->status == 200 ? done : complain_of(reply_of(*said, nodes.name()));
}

std::vector<said<api::sets_at_edge>> ask_edges_for_sets(const node::cluster_state& state) {
  auto all = ask_nodes(state, state.nodes, api::set_routes.at_edge);
  std::erase_if(all, [](const outcome& one) { return one.reachable && !one.is_given(); });
  if (std::ranges::all_of(all, &outcome::reachable))
    return all;
  if (const auto config = node::load_cluster_file(state.config.string()))
    std::erase_if(all, [&](const outcome& one) {
      const auto* known = config->find_node(one.node);
      return !one.reachable && known != nullptr && !known->has(node::role::edge);
    });
  return all;
}

replied<api::found_member_list> find_members(store_nodes& nodes, const std::string& wanted) {
  return nodes.ask(api::set_routes.find, {(parse_prefix(wanted) ? "address=" : "label=") + query_value(wanted)}, true);
}

std::string plan_cell(const std::optional<members::rate_plan>& plan) {
  return plan ? members::plan_text(*plan) : "-";
}

std::string members_table(const std::vector<api::found_member>& found) {
  table out{{"SET", "MEMBER", "LABEL"}};
  for (const auto& one : found)
    out.add({one.set, one.member + (one.by_record ? " (record)" : ""), one.label.empty() ? "-" : one.label});
  return out.text();
}

int set_list(const set_options& options) {
  return with_set_answer(
      options, [](store_nodes& nodes) { return ask_for_set(nodes, ""); },
      [&](store_nodes&, const api::set_list& body) {
        std::cout << (options.how.format == output::json ? printed_json(body) : sets_table(body.sets));
        return done;
      });
}

int set_show(const set_options& options) {
  const auto show = [&](store_nodes& nodes, const api::set_list& body) -> int {
    const auto& sets = body.sets;
    if (sets.empty()) {
      complain("there is no set '" + options.name + "'");
      return no_match;
    }
    const auto& set = sets.front();
    shown_set shown{set};
    table edges{{"EDGE", "MEMBERS", "STATE"}};
    if (set.position)
      for (const auto& edge : ask_edges_for_sets(nodes.state())) {
        const auto& [has, state] = shown.edges[edge.node] = state_at_edge(edge, set);
        edges.add({edge.node, has ? cell_of(has->members) : "-",
                   state + (has && has->partial ? ", without the members behind other edges" : "")});
      }
    if (options.how.format == output::json) {
      std::cout << printed_json(shown);
      return done;
    }
    std::cout << sets_table(sets) << (set.position ? "\n" : "") << edges.text();
    if (set.records > 0)
      std::cout << "\n'glocal subscriber ls --set " << set.name << "' lists the records that name it.\n";
    if (set.members == 0)
      return done;
    std::cout << "\nThe first members ('glocal set export' prints all):\n";
    return print_members(nodes, options, "&limit=10");
  };
  return with_set_answer(options, [&](store_nodes& nodes) { return ask_for_set(nodes, options.name); }, show);
}

int set_export(const set_options& options) {
  int code = done;
  auto nodes = reach_sets(options, code);
  return nodes ? print_members(*nodes, options, "") : code;
}

int set_find(const set_options& options, const std::string& wanted) {
  return with_set_answer(
      options, [&](store_nodes& nodes) { return find_members(nodes, wanted); },
      [&](store_nodes&, const api::found_member_list& body) {
        const auto& found = body.members;
        std::cout << (options.how.format == output::json ? printed_json(body) : members_table(found));
        if (found.empty())
          complain(parse_prefix(wanted) ? "no set has " + wanted
                                        : "'" + wanted + "' is no address, and no set has it as a name or a label");
        return found.empty() ? no_match : done;
      });
}

int set_plan(const set_options& options) {
  const auto body = request_body(set_plan_request{options.name, options.down, options.up});
  return with_set_answer(
      options, [&](store_nodes& nodes) { return nodes.ask(api::set_routes.plan, {.body = body}, false); },
      [&](store_nodes&, const api::changed_set_plan& answer) {
        std::cout << "set " << options.name
                  << (answer.plan ? " has the plan " + plan_cell(answer.plan) : " has no plan")
                  << (answer.exists ? "" : "; it was never loaded") << '\n';
        return done;
      });
}

int set_delete(const set_options& options) {
  const auto body = request_body(api::deleted_set{options.name});
  return with_set_answer(
      options, [&](store_nodes& nodes) { return nodes.ask(api::set_routes.erase, {.body = body}, false); },
      [&](store_nodes&, const api::deleted_set&) {
        std::cout << "set " << options.name << " is deleted\n";
        return done;
      });
}

} // namespace glocal::cli
