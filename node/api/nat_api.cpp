#include "node/api/nat_api.hpp"

#include "actors/edge/shared/nat_class.hpp"
#include "actors/members/member.hpp"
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

/// The histories of inner addresses, each read once.
class address_histories {
public:
  address_histories(const store_caller& caller, members::name_rule names) : rows_{set_rows_of(caller)}, names_{names} {}

  [[nodiscard]] const std::vector<actors::held_address>& of(model::tenant_id tenant, const ip_address& address) {
    const std::pair key{tenant, address};
    if (!known_.contains(key))
      known_.emplace(key, actors::history_of(rows_, ip_prefix::make(address, address.bits()), {names_, tenant}));
    return known_.at(key);
  }
  /// Empty if it has none. What has no end counts, as clocks may differ.
  [[nodiscard]] std::string present_holder(model::tenant_id tenant, const ip_address& address) {
    return actors::holder_at(of(tenant, address), INT64_MAX).value_or(actors::held_address{}).held.label;
  }

private:
  const actors::set_rows rows_;
  const members::name_rule names_;
  std::map<std::pair<model::tenant_id, ip_address>, std::vector<actors::held_address>> known_;
};

api::listed_forward forward_shown(const actors::nat_class& nat, const model::nat_forward& forward,
                                  const std::string& present, members::name_rule names) {
  const auto own = forward.holder.value_or(present);
  std::string why_not;
  if (nat.pool.subscriber_at(forward.outer.address, forward.outer.port) != forward.inner.address)
    why_not = "its port is outside the address's block";
  else if (!names.same(own, present))
    why_not = fmt::format("{} holds the address", present.empty() ? "nobody" : present);
  return {.class_ = nat.name,
          .tenant = nat.tenant,
          .protocol = name_of_protocol(forward.outer.protocol),
          .public_ = text_of_socket(forward.outer),
          .to = text_of_socket(forward.inner),
          .holder = own,
          .in_force = why_not.empty(),
          .why_not = why_not};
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

/// Of the request's `at`, or its `from` and `to`.
actors::time_span span_asked_for(const api_call& call) {
  const auto at = time_asked_for(call), from = time_asked_for(call, "from"), to = time_asked_for(call, "to");
  if (from.has_value() != to.has_value() || (at && from) || to < from)
    throw api_refusal{400, "give either 'at', or 'from' and a 'to' that is not before it", "invalid"};
  const auto moment = at.value_or(actors::unix_now());
  return {from.value_or(moment), to.value_or(moment)};
}

/// What the history of its address adds to a user of a port.
void add_holders(std::vector<api::nat_port_user>& to, const api::nat_port_user& user,
                 const std::vector<actors::held_address>& history, actors::time_span when) {
  const auto holders = actors::holders_during(history, when);
  if (holders.empty())
    to.push_back(user);
  for (const auto& [prefix, held, from] : holders) {
    auto& row = to.emplace_back(user);
    using enum api::holder_time;
    row.label = held.label;
    row.held = time_held(held);
    row.holder = held.since > when.to ? after : held.is_open() || held.until > when.from ? then : before;
  }
}

/// Writes the forward. Only one that names its holder takes the place of another holder's. @throws api_refusal
void put_forward(const actors::set_rows& rows, const std::string& key, const model::nat_forward& forward,
                 bool names_holder, members::name_rule names) {
  const auto value = model::encode(forward);
  const auto found = rows.execute({store::put_if_absent_op{store::table::sets, key, value}}).front().found;
  const auto other = found ? model::decode<model::nat_forward>(found->value) : std::nullopt;
  const auto refusal = [&](const std::string& why) {
    return api_refusal{409, fmt::format("{} is forwarded {}", text_of_socket(forward.outer), why), "conflict"};
  };
  if (!found || !other || other->inner != forward.inner)
    throw refusal(fmt::format("to {} already; remove that forward first",
                              other ? text_of_socket(other->inner) : "another socket"));
  if (other->holder && names.same(*other->holder, forward.holder.value_or("")))
    return;
  if (other->holder && !names_holder)
    throw refusal(fmt::format("for {} already; to give it to another holder, name that with --holder",
                              other->holder->empty() ? "an address without a holder" : *other->holder));
  if (!rows.execute({store::compare_and_set_op{store::table::sets, key, value, found->version, 0}}).front().ok())
    throw refusal("by another command at this moment; try again");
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
  const auto text = call.query.contains("public") ? call.query.at("public") : "";
  const auto alone = parse_ip(text);
  const auto wanted = alone && alone->is_v4() ? model::nat_socket{*alone} : socket_in(text);
  const auto port = wanted.port != 0 ? std::optional{wanted.port} : std::nullopt;
  const auto when = span_asked_for(call);
  api::nat_port_users out{port ? text_of_socket(wanted) : to_string(wanted.address), when.from,
                          when.to != when.from ? std::optional{when.to} : std::nullopt};
  address_histories histories{caller, names};
  for (const auto& [name, history] : read_pool_histories(caller))
    for (const auto& user : actors::users_of_port(history, wanted.address, port, when))
      add_holders(out.candidates,
                  {to_string(user.inner), name, user.tenant, text_of_block(user.block), user.is_lingering},
                  histories.of(user.tenant, user.inner), user.during);
  return out;
}

api::nat_forward_list answer_with_forwards(const store_caller& caller, members::name_rule names, const api_call& call) {
  const auto within = parse_prefix(call.query.contains("to") ? call.query.at("to") : "0.0.0.0/0");
  if (!within)
    throw api_refusal{400, "'to' must be an address or a prefix", "invalid"};
  const auto holder = call.query.find("holder");
  const auto is_wanted = [&](const model::nat_forward& each) {
    return within->contains(each.inner.address) &&
           (holder == call.query.end() || names.same(each.holder.value_or(""), holder->second));
  };
  api::nat_forward_list out;
  address_histories histories{caller, names};
  for (const auto& nat : read_nats(caller)) {
    std::vector<model::nat_forward> all;
    for (const auto& row : set_rows_of(caller).scan(model::nat_keys::forwards_of(nat.name)))
      if (const auto forward = model::decode<model::nat_forward>(row.value); forward && is_wanted(*forward))
        all.push_back(*forward);
    std::ranges::sort(all, {}, &model::nat_forward::outer);
    for (const auto& each : all)
      out.forwards.push_back(forward_shown(nat, each, histories.present_holder(nat.tenant, each.inner.address), names));
  }
  return out;
}

void give_forwards_their_holders(const store_caller& caller, members::name_rule names,
                                 const std::function<void()>& complete_history) {
  // A subscriber that is offline just now keeps its forward.
  constexpr std::chrono::milliseconds longest_absence = std::chrono::days{7};
  const auto rows = set_rows_of(caller);
  auto found = rows.scan(model::nat_keys::all_forwards);
  std::erase_if(found, [](const store::entry& row) {
    const auto forward = model::decode<model::nat_forward>(row.value);
    return !forward || forward->holder;
  });
  address_histories histories{caller, names};
  bool is_complete = false;
  for (const auto& nat : found.empty() ? std::vector<actors::nat_class>{} : read_nats(caller))
    for (const auto& row : found) {
      auto forward = model::decode<model::nat_forward>(row.value);
      if (!forward || row.key != forward_key(nat, forward->outer))
        continue;
      if (!std::exchange(is_complete, true))
        complete_history();
      const auto& inner = forward->inner.address;
      auto& holder = forward->holder.emplace(histories.present_holder(nat.tenant, inner));
      for (const auto& [prefix, held, from] : actors::held_around(histories.of(nat.tenant, inner), INT64_MAX))
        if (holder.empty() && held.until > actors::unix_now() - longest_absence.count())
          holder = held.label;
      (void)rows.execute(
          {store::compare_and_set_op{store::table::sets, row.key, model::encode(*forward), row.version, 0}});
    }
}

api_answer add_forward(const store_caller& caller, members::name_rule names, const api_call& call) {
  const auto body = read_body(call.body);
  const auto outer = forwarded_socket(body);
  model::nat_forward forward{socket_in(text_in(body, "to"), outer.protocol), outer};
  const bool names_holder = body.contains("holder") && !body.at("holder").is_null();
  if (names_holder && forward.holder.emplace(text_in(body, "holder")).size() > members::max_label_bytes)
    throw api_refusal{400, fmt::format("a holder's name has at most {} bytes", members::max_label_bytes), "invalid"};
  std::string blocks;
  for (const auto& nat : nats_of_tenant(caller, call)) {
    const auto block = nat.pool.block_of(forward.inner.address);
    if (block && !block->contains(outer.address, outer.port))
      blocks += (blocks.empty() ? "" : " or ") + text_of_block(*block);
    if (!block || !block->contains(outer.address, outer.port))
      continue;
    const auto present = address_histories{caller, names}.present_holder(nat.tenant, forward.inner.address);
    forward.holder = forward.holder.value_or(present);
    put_forward(set_rows_of(caller), forward_key(nat, outer), forward, names_holder, names);
    return {.body = fields::to_json(forward_shown(nat, forward, present, names)),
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
