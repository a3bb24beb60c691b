#include "tools/glocal/sets/nat_commands.hpp"

#include "actors/model/nat_pool.hpp"
#include "tools/glocal/clusters.hpp"
#include "tools/glocal/table.hpp"

#include <spdlog/fmt/fmt.h>

#include <iostream>

namespace glocal::cli {
namespace {

std::optional<model::nat_pool> pool_in(const api::listed_nat& nat) {
  model::nat_pool out{.ports = nat.ports, .groups = static_cast<std::uint16_t>(nat.owners.size())};
  out.subscribers = nat.subscribers;
  out.addresses = nat.pool;
  return out.is_valid() ? std::optional{out} : std::nullopt;
}

using nat_instance_at_edge = row_of_node<api::nat_instance_use>;
struct shown_nats {
  std::vector<api::listed_nat> nats;
  std::optional<std::vector<nat_instance_at_edge>> instances{};
};

struct forward_request {
  std::string protocol, public_, to;
  std::uint32_t tenant = 0;
  std::optional<std::string> holder;
};

std::vector<nat_instance_at_edge> nat_instances(const node::cluster_state& state, const std::string& query = {}) {
  std::vector<nat_instance_at_edge> out;
  for (const auto& edge : ask_nodes(state, state.nodes, api::nat_routes.at_edge, {query}))
    for (const auto& each : edge.body.instances)
      out.push_back({edge.node, each});
  return out;
}

std::vector<std::string> with_use(std::vector<std::string> cells, const std::optional<api::nat_port_use>& used) {
  for (const auto protocol : {&api::nat_port_use::tcp, &api::nat_port_use::udp, &api::nat_port_use::icmp})
    cells.push_back(used ? cell_of((*used).*protocol) : "-");
  return cells;
}

/// Asks, and prints the answer as JSON or by `print(nodes, answer, stream)`, which may add to it and gives the exit
/// code.
template <class Answer>
int show_nat_answer(const set_options& options, const api::route<Answer>& route, const request& sent,
                    const auto& print) {
  int code = done;
  auto nodes = reach_sets(options, code);
  if (!nodes)
    return code;
  auto reply = nodes->ask(route, sent, !std::is_same_v<Answer, api::removed_forward>);
  if (reply.status != 200)
    return complain_of(reply);
  std::ostream nowhere{nullptr};
  code = print(*nodes, reply.body, options.how.format == output::json ? nowhere : std::cout);
  if (options.how.format == output::json)
    std::cout << printed_json(reply.body);
  return code;
}

} // namespace

bool is_public_socket(const std::string& text) {
  const auto colon = text.find(':');
  return colon != std::string::npos && colon + 1 < text.size() && parse_ip(text.substr(0, colon)) &&
         text.find_first_not_of("0123456789", colon + 1) == std::string::npos;
}

std::string forwards_table(const std::vector<api::listed_forward>& forwards) {
  table out{{"PROTOCOL", "PUBLIC", "TO", "HOLDER", "CLASS", "TENANT", "STATE"}};
  for (const auto& each : forwards)
    out.add({each.protocol, each.public_, each.to, cell_of(each.holder), each.class_, cell_of(each.tenant),
             each.in_force ? "in force" : "not in force: " + each.why_not});
  return out.text();
}

int nat_list(const set_options& options) {
  constexpr api::route<shown_nats> route{api::nat_routes.list};
  return show_nat_answer(options, route, {}, [](store_nodes& nodes, shown_nats& body, std::ostream& out) {
    if (body.nats.empty()) {
      out << "No class has 'nat'.\n";
      return done;
    }
    table pools{{"CLASS", "TENANT", "SUBSCRIBERS", "POOL", "PORTS", "ASSIGNED BLOCKS"}};
    for (const auto& each : body.nats)
      pools.add({each.class_, cell_of(each.tenant), cell_of(each.subscribers), cell_of(each.pool), cell_of(each.ports),
                 fmt::format("{} of {}", each.assigned_blocks, each.blocks)});
    table instances{{"INSTANCE", "CLASS", "EDGE", "GROUPS", "USED BLOCKS", "TCP", "UDP", "ICMP"}};
    table full{{"NEAR THE LIMIT", "CLASS", "PORTS", "TCP", "UDP", "ICMP"}};
    bool has_full = false;
    for (const auto& [node, each] : body.instances.emplace(nat_instances(nodes.state()))) {
      instances.add(with_use({each.instance, each.class_, node, fmt::format("{} of {}", each.owned_groups, each.groups),
                              cell_of(each.used_blocks)},
                             each.used_ports));
      for (const auto& one : each.near_limit) {
        has_full = true;
        full.add(with_use({one.address, each.class_, cell_of(each.ports)}, one.used_ports));
      }
    }
    out << pools.text() << '\n' << instances.text() << (has_full ? '\n' + full.text() : "");
    return done;
  });
}

int nat_export(const set_options& options) {
  const auto print = [&](store_nodes&, const api::nat_list& body, std::ostream& out) {
    bool has_any = false;
    for (const auto& nat : body.nats) {
      const auto pool = pool_in(nat);
      if (!pool || (!options.name.empty() && nat.class_ != options.name))
        continue;
      if (!std::exchange(has_any, true))
        out << "class,tenant,address,public_address,first_port,last_port\n";
      for (std::uint64_t number = 0, count = pool->subscriber_count(); number < count; ++number)
        if (const auto subscriber = pool->subscriber(number); const auto block = pool->block_of(subscriber))
          out << fmt::format("{},{},{},{},{},{}\n", nat.class_, nat.tenant, to_string(subscriber),
                             to_string(block->address), block->first, block->last);
    }
    if (!has_any)
      complain(options.name.empty() ? "no class has 'nat'" : "there is no class '" + options.name + "' with 'nat'");
    return has_any ? done : no_match;
  };
  return show_nat_answer(options, api::nat_routes.list, {}, print);
}

int nat_list_forwards(const set_options& options) {
  return show_nat_answer(options, api::nat_routes.forwards, {}, [](store_nodes&, const auto& body, std::ostream& out) {
    out << (body.forwards.empty() ? "No port is forwarded.\n" : forwards_table(body.forwards));
    return done;
  });
}

int nat_change_forward(const set_options& options, const forward_options& wanted) {
  const request sent{
      .body = fields::to_json(forward_request{wanted.protocol, wanted.outer, wanted.to, wanted.tenant, wanted.holder})};
  const auto print = [](store_nodes&, const auto& body, std::ostream& out) {
    out << body.protocol << ' ' << body.public_;
    if constexpr (requires { body.to; })
      out << " is forwarded to " << body.to << " while " << (body.holder.empty() ? "nobody" : body.holder)
          << " holds that address" << (body.in_force ? "" : "; at present " + body.why_not) << '\n';
    else
      out << " is no longer forwarded\n";
    return done;
  };
  return wanted.to.empty() ? show_nat_answer(options, api::nat_routes.remove_forward, sent, print)
                           : show_nat_answer(options, api::nat_routes.add_forward, sent, print);
}

expected<std::vector<subscriber_block>, int> blocks_of_subscriber(store_nodes& nodes,
                                                                  const std::vector<ip_prefix>& addresses) {
  const auto reply = nodes.ask(api::nat_routes.list, {}, true);
  if (reply.status != 200)
    return unexpected{complain_of(reply)};
  std::vector<subscriber_block> out;
  for (const auto& nat : reply.body.nats)
    for (const auto pool = pool_in(nat); const auto& own : addresses) {
      const auto block = pool && own.length == own.address.bits() ? pool->block_of(own.address) : std::nullopt;
      if (!pool || !block)
        continue;
      auto& row = out.emplace_back(own.address, nat.class_, block->address, block->first, block->last,
                                   nat.owners.at(pool->group_of(block->address)));
      for (const auto& each : nat_instances(nodes.state(), "address=" + to_string(own.address)))
        if (each.row.instance == row.instance)
          row.used_ports = each.row.subscriber;
    }
  return out;
}

std::string blocks_table(const std::vector<subscriber_block>& blocks) {
  table out{{"ADDRESS", "PORT BLOCK", "NAT", "TCP", "UDP", "ICMP"}};
  for (const auto& each : blocks)
    out.add(with_use({to_string(each.address),
                      fmt::format("{}:{}-{}", to_string(each.public_address), each.first_port, each.last_port),
                      each.instance},
                     each.used_ports));
  return out.text();
}

} // namespace glocal::cli
