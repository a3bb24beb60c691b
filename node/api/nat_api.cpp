#include "node/api/nat_api.hpp"

#include "actors/edge/shared/nat_class.hpp"
#include "actors/subscribers/holder_history.hpp"
#include "dataplane/southbound/port_config.hpp"
#include "node/api/body_fields.hpp"
#include "node/api/catalogue_store.hpp"
#include "node/api/nat_history.hpp"
#include "node/api/set_api.hpp"
#include "node/api/subscriber_api.hpp"
#include "node/http/request_body.hpp"

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <charconv>

namespace glocal::node {
namespace {

std::vector<actors::nat_class> read_nats(const store_caller& caller) {
  std::vector<actors::nat_class> out;
  for (const auto& each : read_catalogue(caller, actors::catalogue_extent::classes).classes)
    if (auto nat = actors::as_nat(each))
      out.push_back(std::move(*nat));
  return out;
}

model::nat_socket socket_in(const std::string& text, std::uint8_t protocol = 0) {
  const auto colon = std::min(text.find(':'), text.size());
  const auto address = parse_ip(text.substr(0, colon));
  std::uint16_t port = 0;
  const auto* end = text.data() + text.size();
  if (const auto read = std::from_chars(text.data() + std::min(colon + 1, text.size()), end, port);
      !address || !address->is_v4() || read.ec != std::errc{} || read.ptr != end || port == 0)
    throw api_refusal{400, fmt::format("'{}' is not an IPv4 address with a port, such as 198.51.100.7:40001", text),
                      "invalid"};
  return {*address, port, protocol};
}

std::string text_of_socket(const model::nat_socket& of) {
  return fmt::format("{}:{}", to_string(of.address), of.port);
}

std::string text_of_block(const model::port_block& of) {
  return fmt::format("{}:{}-{}", to_string(of.address), of.first, of.last);
}

const char* name_of_protocol(std::uint8_t protocol) {
  return protocol == ip_protocol::tcp ? "tcp" : "udp";
}

api::listed_forward forward_shown(const actors::nat_class& nat, const model::nat_mapping& forward) {
  return {.class_ = nat.name,
          .tenant = nat.tenant,
          .protocol = name_of_protocol(forward.outer.protocol),
          .public_ = text_of_socket(forward.outer),
          .to = text_of_socket(forward.inner),
          .in_force = nat.pool.subscriber_at(forward.outer.address, forward.outer.port) == forward.inner.address};
}

/// The public socket of a request.
model::nat_socket forwarded_socket(const nlohmann::ordered_json& body) {
  const auto protocol = text_in(body, "protocol");
  if (protocol != "tcp" && protocol != "udp")
    throw api_refusal{400, "'protocol' must be tcp or udp", "invalid"};
  return socket_in(text_in(body, "public"), protocol == "tcp" ? ip_protocol::tcp : ip_protocol::udp);
}

std::vector<actors::nat_class> nats_of_tenant(const store_caller& caller, const api_call& call) {
  const auto tenant = bounded_number(read_body<nlohmann::json>(call.body), "tenant", dataplane::max_tenant, 0);
  auto out = read_nats(caller);
  std::erase_if(out, [&](const auto& each) { return each.tenant != tenant; });
  return out;
}

std::string forward_key(const actors::nat_class& nat, const model::nat_socket& outer) {
  return model::nat_keys::forwards_of(nat.name) + model::nat_keys::socket(outer);
}

/// What the history of its address adds to a user of a port.
void add_holders(std::vector<api::nat_port_user>& to, const api::nat_port_user& user,
                 const std::vector<actors::held_address>& holders, actors::unix_ms when) {
  if (holders.empty())
    to.push_back(user);
  for (const auto& [prefix, held, from] : holders) {
    auto& row = to.emplace_back(user);
    using enum api::holder_time;
    row.label = held.label;
    row.held = time_held(held);
    row.holder = held.covers(when) ? then : held.since > when ? after : before;
  }
}

} // namespace

api::nat_list answer_with_nats(const store_caller& caller) {
  api::nat_list out;
  for (const auto& [name, tenant, pool] : read_nats(caller)) {
    const auto row = set_rows_of(caller)
                         .execute({store::get_op{store::table::placement, model::nat_keys::owners(name)}})
                         .front()
                         .found;
    auto owners = (row ? model::decode<model::nat_owners>(row->value) : std::nullopt).value_or(model::nat_owners{});
    owners.groups.resize(pool.groups);
    out.nats.push_back({.class_ = name,
                        .tenant = tenant,
                        .subscribers = pool.subscribers,
                        .pool = pool.addresses,
                        .ports = pool.ports,
                        .blocks = pool.block_count(),
                        .assigned_blocks = pool.subscriber_count(),
                        .owners = std::move(owners.groups)});
  }
  return out;
}

api::nat_port_users answer_with_port_users(const store_caller& caller, members::name_rule names, const api_call& call) {
  const auto wanted = socket_in(call.query.contains("public") ? call.query.at("public") : "");
  const auto when = time_asked_for(call).value_or(actors::unix_now());
  const auto rows = set_rows_of(caller);
  api::nat_port_users out{text_of_socket(wanted), when};
  for (const auto& [name, history] : read_pool_histories(caller))
    for (const auto& user : actors::users_of_port(history, wanted.address, wanted.port, when))
      add_holders(
          out.candidates, {to_string(user.inner), name, user.tenant, text_of_block(user.block), user.is_lingering},
          actors::held_around(
              actors::history_of(rows, ip_prefix::make(user.inner, user.inner.bits()), {names, user.tenant}), when),
          when);
  return out;
}

api::nat_forward_list answer_with_forwards(const store_caller& caller) {
  api::nat_forward_list out;
  for (const auto& nat : read_nats(caller)) {
    std::vector<model::nat_mapping> all;
    for (const auto& row : set_rows_of(caller).scan(model::nat_keys::forwards_of(nat.name)))
      if (const auto forward = model::decode<model::nat_mapping>(row.value))
        all.push_back(*forward);
    std::ranges::sort(all, {}, &model::nat_mapping::outer);
    for (const auto& each : all)
      out.forwards.push_back(forward_shown(nat, each));
  }
  return out;
}

api_answer add_forward(const store_caller& caller, const api_call& call) {
  const auto body = read_body(call.body);
  const auto outer = forwarded_socket(body);
  const model::nat_mapping forward{socket_in(text_in(body, "to"), outer.protocol), outer};
  std::string blocks;
  for (const auto& nat : nats_of_tenant(caller, call)) {
    const auto block = nat.pool.block_of(forward.inner.address);
    if (block && !block->contains(outer.address, outer.port))
      blocks += (blocks.empty() ? "" : " or ") + text_of_block(*block);
    if (!block || !block->contains(outer.address, outer.port))
      continue;
    const auto rows = set_rows_of(caller);
    const auto value = model::encode(forward);
    const auto done =
        rows.execute({store::put_if_absent_op{store::table::sets, forward_key(nat, outer), value}}).front();
    if (const auto other = done.found ? model::decode<model::nat_mapping>(done.found->value) : std::nullopt;
        other != forward)
      throw api_refusal{409,
                        fmt::format("{} is forwarded to {} already; remove that forward first", text_of_socket(outer),
                                    other ? text_of_socket(other->inner) : "another socket"),
                        "conflict"};
    return {.body = fields::to_json(forward_shown(nat, forward)),
            .subject = fmt::format("{} {} to {}", name_of_protocol(outer.protocol), text_of_socket(outer),
                                   text_of_socket(forward.inner))};
  }
  const auto subscriber = to_string(forward.inner.address);
  throw api_refusal{422,
                    blocks.empty()
                        ? subscriber + " is no subscriber of a NAT of that tenant; 'glocal nat ls' shows their prefixes"
                        : fmt::format("{} is outside the block of {}; choose a port of {}", text_of_socket(outer),
                                      subscriber, blocks),
                    "invalid"};
}

api_answer remove_forward(const store_caller& caller, const api_call& call) {
  const auto outer = forwarded_socket(read_body(call.body));
  store::batch erasures;
  for (const auto& nat : nats_of_tenant(caller, call))
    erasures.emplace_back(store::erase_op{store::table::sets, forward_key(nat, outer)});
  const auto name = fmt::format("{} {}", name_of_protocol(outer.protocol), text_of_socket(outer));
  if (std::ranges::none_of(set_rows_of(caller).execute_all(std::move(erasures)), &store::op_result::ok))
    throw api_refusal{404, name + " is not forwarded", "not_found"};
  return {.body = fields::to_json(api::removed_forward{name_of_protocol(outer.protocol), text_of_socket(outer)}),
          .subject = name};
}

} // namespace glocal::node
