#include "tools/glocal/sets/nat_commands.hpp"

#include "actors/model/nat_pool.hpp"

#include <format>
#include <iostream>
#include <map>

namespace glocal::cli {
namespace {

using nlohmann::json;

/// Of a row of `GET nat`.
std::optional<model::nat_pool> pool_in(const json& nat) {
  model::nat_pool out{.ports = nat.value("ports", std::uint16_t{0}),
                      .groups = static_cast<std::uint16_t>(list(at(nat, {"owners"})).size())};
  for (const auto& [key, prefixes] : {std::pair{"subscribers", &out.subscribers}, {"pool", &out.addresses}})
    for (const auto& each : list(at(nat, {key})))
      if (const auto prefix = parse_prefix(cell(each)))
        prefixes->push_back(*prefix);
  return out.is_valid() ? std::optional{out} : std::nullopt;
}

/// What the edges say of their instances, each with `node`.
json nat_instances(const node::cluster_state& state, const std::string& query = {}) {
  auto out = json::array();
  for (const auto& edge : ask_all(state, "/api/v1/nat/edge" + query))
    for (const auto& each : list(at(edge.body, {"instances"})))
      if (each.is_object())
        out.emplace_back(each)["node"] = edge.node;
  return out;
}

std::vector<std::string> with_use(std::vector<std::string> cells, const json& used) {
  for (const auto* protocol : {"tcp", "udp", "icmp"})
    cells.push_back(cell(at(used, {protocol})));
  return cells;
}

/// Asks, and prints the answer as JSON or by `print`, which gives the exit code.
int show_nat_answer(const set_options& options, const std::string& target, const std::optional<std::string>& body,
                    const std::function<int(store_nodes&, json&, std::ostream&)>& print) {
  int code = done;
  auto nodes = reach_sets(options, code);
  if (!nodes)
    return code;
  auto reply = nodes->call("/api/v1/" + target, body, !target.ends_with("remove"));
  if (reply.status != 200)
    return complain_of(reply);
  std::ostream nowhere{nullptr};
  code = print(*nodes, reply.body, options.how.format == output::json ? nowhere : std::cout);
  if (options.how.format == output::json)
    std::cout << dump(reply.body, false);
  return code;
}

std::string remark_on(const json& candidate) {
  const auto& holder = at(candidate, {"holder"});
  std::string out = holder == "before"     ? "held the address before that time"
                    : holder == "after"    ? "held the address after that time"
                    : holder == "labelled" ? "a set's label today; no gateway has reported a holder"
                    : holder == "unknown"  ? "no gateway has reported a holder"
                                           : "";
  if (at(candidate, {"moved"}) == true)
    out += std::string{out.empty() ? "" : "; "} + "its block had moved, and still had connections";
  return out;
}

std::string forwards_table(const json& forwards) {
  table out{{"PROTOCOL", "PUBLIC", "TO", "CLASS", "TENANT", "STATE"}};
  for (const auto& each : list(forwards))
    out.add({cell(at(each, {"protocol"})), cell(at(each, {"public"})), cell(at(each, {"to"})),
             cell(at(each, {"class"})), cell(at(each, {"tenant"})),
             at(each, {"in_force"}) == true ? "in force" : "outside the block"});
  return out.text();
}

} // namespace

int nat_list(const set_options& options) {
  return show_nat_answer(options, "nat", {}, [](store_nodes& nodes, json& body, std::ostream& out) {
    if (list(at(body, {"nats"})).empty()) {
      out << "No class has 'nat'.\n";
      return done;
    }
    body["instances"] = nat_instances(nodes.state());
    table pools{{"CLASS", "TENANT", "SUBSCRIBERS", "POOL", "PORTS", "ASSIGNED BLOCKS"}};
    for (const auto& each : list(at(body, {"nats"})))
      pools.add({cell(at(each, {"class"})), cell(at(each, {"tenant"})), cell(at(each, {"subscribers"})),
                 cell(at(each, {"pool"})), cell(at(each, {"ports"})),
                 cell(at(each, {"assigned_blocks"})) + " of " + cell(at(each, {"blocks"}))});
    table instances{{"INSTANCE", "CLASS", "EDGE", "GROUPS", "USED BLOCKS", "TCP", "UDP", "ICMP"}};
    table full{{"NEAR THE LIMIT", "CLASS", "PORTS", "TCP", "UDP", "ICMP"}};
    bool has_full = false;
    for (const auto& each : body["instances"]) {
      instances.add(with_use({cell(at(each, {"instance"})), cell(at(each, {"class"})), cell(at(each, {"node"})),
                              cell(at(each, {"owned_groups"})) + " of " + cell(at(each, {"groups"})),
                              cell(at(each, {"used_blocks"}))},
                             at(each, {"used_ports"})));
      for (const auto& one : list(at(each, {"near_limit"}))) {
        has_full = true;
        full.add(with_use({cell(at(one, {"address"})), cell(at(each, {"class"})), cell(at(each, {"ports"}))},
                          at(one, {"used_ports"})));
      }
    }
    out << pools.text() << '\n' << instances.text() << (has_full ? '\n' + full.text() : "");
    return done;
  });
}

int nat_who(const set_options& options, const std::string& outer, const std::optional<std::string>& time) {
  auto target = "nat/who?public=" + query_value(outer);
  if (time) {
    const auto when = read_past_time(*time);
    if (!when)
      return usage;
    target += std::format("&at={}", when->time_since_epoch().count());
  }
  return show_nat_answer(options, target, {}, [](store_nodes& nodes, json& body, std::ostream& out) {
    auto& candidates = body["candidates"];
    if (list(candidates).empty()) {
      complain(std::format("{} was in no subscriber's block at {}", cell(at(body, {"public"})),
                           utc_cell(at(body, {"at_ms"}))));
      return no_match;
    }
    table found{{"ADDRESS", "SUBSCRIBER", "SINCE", "UNTIL", "BLOCK", "CLASS", "REMARK"}};
    for (auto& each : candidates) {
      if (at(each, {"holder"}) == "unknown")
        for (const auto members = find_members(nodes, cell(at(each, {"address"})));
             const auto& member : list(at(members.body, {"members"})))
          if (!member.value("label", "").empty())
            each.update({{"label", member["label"]}, {"holder", "labelled"}});
      found.add({cell(at(each, {"address"})), cell(at(each, {"label"})), utc_cell(at(each, {"since_ms"})),
                 utc_cell(at(each, {"until_ms"})), cell(at(each, {"block"})), cell(at(each, {"class"})),
                 remark_on(each)});
    }
    out << found.text();
    if (candidates.size() > 1)
      out << "\nThe history can't tell which of these " << candidates.size() << " had the port.\n";
    return done;
  });
}

int nat_export(const set_options& options) {
  return show_nat_answer(options, "nat", {}, [&](store_nodes&, const json& body, std::ostream& out) {
    bool has_any = false;
    for (const auto& nat : list(at(body, {"nats"}))) {
      const auto name = cell(at(nat, {"class"})), tenant = cell(at(nat, {"tenant"}));
      const auto pool = pool_in(nat);
      if (!pool || (!options.name.empty() && name != options.name))
        continue;
      if (!std::exchange(has_any, true))
        out << "class,tenant,address,public_address,first_port,last_port\n";
      for (std::uint64_t number = 0, count = pool->subscriber_count(); number < count; ++number)
        if (const auto subscriber = pool->subscriber(number); const auto block = pool->block_of(subscriber))
          out << std::format("{},{},{},{},{},{}\n", name, tenant, to_string(subscriber), to_string(block->address),
                             block->first, block->last);
    }
    if (!has_any)
      complain(options.name.empty() ? "no class has 'nat'" : "there is no class '" + options.name + "' with 'nat'");
    return has_any ? done : no_match;
  });
}

int nat_list_forwards(const set_options& options) {
  return show_nat_answer(options, "nat/forwards", {}, [](store_nodes&, const json& body, std::ostream& out) {
    out << (list(at(body, {"forwards"})).empty() ? "No port is forwarded.\n" : forwards_table(at(body, {"forwards"})));
    return done;
  });
}

int nat_change_forward(const set_options& options, const forward_options& wanted) {
  const json order{
      {"protocol", wanted.protocol}, {"public", wanted.outer}, {"to", wanted.to}, {"tenant", wanted.tenant}};
  return show_nat_answer(
      options, wanted.to.empty() ? "nat/forwards/remove" : "nat/forwards/add",
      order.dump(-1, ' ', false, json::error_handler_t::replace),
      [&](store_nodes&, const json& body, std::ostream& out) {
        out << cell(at(body, {"protocol"})) << ' ' << cell(at(body, {"public"}))
            << (wanted.to.empty() ? " is no longer forwarded" : " is forwarded to " + cell(at(body, {"to"}))) << '\n';
        return done;
      });
}

expected<json, int> blocks_of_subscriber(store_nodes& nodes, const std::vector<ip_prefix>& addresses) {
  const auto reply = nodes.call("/api/v1/nat", std::nullopt, true);
  if (reply.status != 200)
    return unexpected{complain_of(reply)};
  auto out = json::array();
  for (const auto& nat : list(at(reply.body, {"nats"})))
    for (const auto pool = pool_in(nat); const auto& own : addresses) {
      const auto block = pool && own.length == own.address.bits() ? pool->block_of(own.address) : std::nullopt;
      if (!pool || !block)
        continue;
      auto& row = out.emplace_back(json{{"address", to_string(own.address)},
                                        {"class", at(nat, {"class"})},
                                        {"public_address", to_string(block->address)},
                                        {"first_port", block->first},
                                        {"last_port", block->last},
                                        {"instance", nat.at("owners").at(pool->group_of(block->address))},
                                        {"used_ports", nullptr}});
      for (const auto& each : nat_instances(nodes.state(), "?address=" + to_string(own.address)))
        if (at(each, {"instance"}) == row["instance"])
          row["used_ports"] = at(each, {"subscriber"});
    }
  return out;
}

std::string blocks_table(const json& blocks) {
  table out{{"ADDRESS", "PORT BLOCK", "NAT", "TCP", "UDP", "ICMP"}};
  for (const auto& each : blocks)
    out.add(with_use({cell(at(each, {"address"})),
                      std::format("{}:{}-{}", cell(at(each, {"public_address"})), cell(at(each, {"first_port"})),
                                  cell(at(each, {"last_port"}))),
                      cell(at(each, {"instance"}))},
                     at(each, {"used_ports"})));
  return out.text();
}

} // namespace glocal::cli
