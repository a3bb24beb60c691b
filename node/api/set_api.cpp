#include "node/api/set_api.hpp"

#include "actors/edge/shared/set_rules.hpp"
#include "actors/model/subscriber_keys.hpp"
#include "actors/sets/set_plans.hpp"
#include "actors/subscribers/holder_history.hpp"
#include "actors/subscribers/record_reading.hpp"
#include "base/os/thread_watch.hpp"
#include "node/answers/flows.hpp"
#include "node/api/catalogue_store.hpp"
#include "node/api/nat_api.hpp"
#include "node/api/record_api.hpp"
#include "node/api/set_handlers.hpp"
#include "node/api/subscriber_api.hpp"
#include "node/api/usage_api.hpp"
#include "node/api/version_check.hpp"
#include "node/config/config_names.hpp"
#include "node/http/request_body.hpp"
#include "node/sets/set_bounds.hpp"

#include <ranges>

namespace glocal::node {

namespace {

using set_json = nlohmann::ordered_json;

constexpr std::chrono::seconds set_call_time{10};

std::string checked_set_name(std::string name) {
  if (!is_name(name))
    throw api_refusal{400, "a set's name has at most 31 lower-case letters, digits and '-', which must not be first",
                      "invalid"};
  return name;
}

void read_lines(members::member_list& into, const set_json& body, const char* field, members::name_rule names) {
  if (body.contains("down") || body.contains("up"))
    throw api_refusal{400, "a member's plan is no field: end its line as in 'down=50M up=10M', or use sets/plan",
                      "invalid"};
  if (body.contains(field))
    if (auto bad = actors::add_lines(into, text_in(body, field), names))
      throw refused_line{field, std::move(*bad)};
}

std::vector<model::service> services_in_force(const store_caller& caller) {
  return read_catalogue(caller, actors::catalogue_extent::in_force).services;
}

/// By set, the services that name it.
std::map<std::string, std::vector<std::string>> users_of_sets(const store_caller& caller) {
  std::map<std::string, std::vector<std::string>> out;
  for (const auto& service : services_in_force(caller))
    for (const auto& [name, use] : actors::uses_of_sets({{0, service}}))
      out[name].push_back(service.name);
  return out;
}

/// RADIUS asks for each batch of requests, so an answer is kept for a moment. Threading: thread-safe.
class recent_set_uses {
public:
  explicit recent_set_uses(store_caller caller) : caller_{std::move(caller)} {}

  actors::set_uses get() try {
    const auto now = std::chrono::steady_clock::now();
    if (const std::lock_guard lock{mutex_}; now < until_)
      return known_;
    std::vector<actors::service_binding> services;
    for (auto& each : services_in_force(caller_))
      services.push_back({0, std::move(each)});
    const std::lock_guard lock{mutex_};
    until_ = now + std::chrono::milliseconds{250};
    return known_ = actors::uses_of_sets(services);
  } catch (const api_refusal& failure) {
    throw actors::set_error{actors::set_error::kind::unavailable, failure.what()};
  }

private:
  const store_caller caller_;
  std::mutex mutex_;
  actors::set_uses known_;
  std::chrono::steady_clock::time_point until_;
};

/// The GETs.
class set_queries {
public:
  set_queries(const store_caller& caller, const cluster_config& config)
      : caller_{caller}, config_{config}, rows_{set_rows_of(caller)} {}

  api::set_list list(const api_call& call) const {
    const auto heads = heads_of_users();
    auto records = actors::sets_of_records(rows_, rows_.heads());
    auto plans = actors::read_plans(rows_);
    auto users = users_of_sets(caller_);
    for (const auto& [name, head] : heads)
      users.try_emplace(name);
    for (const auto& [name, plan] : plans)
      users.try_emplace(name);
    for (const auto& [name, count] : records)
      users.try_emplace(name);
    api::set_list out;
    for (const auto& [name, its] : users) {
      if (call.query.contains("name") && call.query.at("name") != name)
        continue;
      const auto head = heads.find(name);
      auto& row = out.sets.emplace_back(api::listed_set{
          .name = name, .exists = head != heads.end() || records[name] > 0, .records = records[name], .services = its});
      if (plans.contains(name))
        row.plan = plan_if_limited(plans.at(name));
      if (head != heads.end()) {
        row.members = actors::count_members(rows_, head->second);
        row.position = position_shown(head->second.end);
      }
    }
    return out;
  }

  api_answer members(const api_call& call) const {
    const auto name = checked_set_name(call.query.contains("name") ? call.query.at("name") : "");
    auto limit = number_in(call.query, "limit", UINT64_MAX, UINT64_MAX);
    const auto stored = rows_.head_of(name);
    if (!stored && !actors::sets_of_records(rows_, rows_.heads()).contains(name))
      throw api_refusal{404, "there is no set '" + name + "'", "not_found"};
    api_answer out{.type = "text/plain; charset=utf-8"};
    out.more = [all = stored ? first_members(stored->head, limit) : std::make_shared<const members::member_list>(),
                limit, after = std::string{}](std::string& text) mutable {
      constexpr std::size_t piece_bytes = 256 << 10;
      bool goes_on = false;
      all->each_after(std::string{after}, [&](members::record one) {
        if (limit == 0 || (goes_on = text.size() >= piece_bytes))
          return false;
        members::append_line(text, one);
        after = one.key;
        --limit;
        return true;
      });
      return goes_on;
    };
    return out;
  }

  api::found_member_list find(const api_call& call) const {
    if (call.query.size() != 1 || (!call.query.contains("address") && !call.query.contains("label")))
      throw api_refusal{400, "ask for sets/find?address=ADDRESS or sets/find?label=LABEL", "invalid"};
    const auto& [by, wanted] = *call.query.begin();
    const auto address = parse_prefix(wanted);
    if (by == "address" ? !address : wanted.empty())
      throw api_refusal{400, "'" + wanted + "' is not " + (by == "label" ? "a label" : "an address or a prefix"),
                        "invalid"};
    constexpr std::size_t most_found = 10'000;
    const auto names = config_.subscribers.names;
    const auto folded = names.fold(wanted);
    auto found = sets_of_name([&, &by = by, &wanted = wanted](std::optional<model::tenant_id> tenant) {
      return by == "label" ? wanted : holder_of(*address, tenant);
    });
    for (const auto& [name, head] : heads_of_users()) {
      const auto add = [&, &name = name](members::record one) {
        if (found.size() < most_found)
          found.push_back({name, members::text_of(one.key), std::string{one.label}, plan_if_limited(one.plan)});
      };
      if (by == "address")
        each_around(head, *address, add);
      else
        actors::read_members(rows_, head).each([&](members::record one) {
          if (!members::name_in(one.key) && !one.label.empty() && names.fold(one.label) == folded)
            add(one);
        });
    }
    return {std::move(found)};
  }

  auto holders(const api_call& call) const { return answer_with_holders(rows_, config_.subscribers.names, call); }
  auto usage(const api_call& call) const { return answer_with_usage(rows_, config_.subscribers, call); }
  auto hours(const api_call& call) const { return answer_with_hours(rows_, config_.subscribers, call); }
  auto nats(const api_call&) const { return answer_with_nats(caller_); }
  auto port_users(const api_call& call) const {
    return answer_with_port_users(caller_, config_.subscribers.names, call);
  }
  auto forwards(const api_call& call) const { return answer_with_forwards(caller_, config_.subscribers.names, call); }

private:
  [[nodiscard]] std::map<std::string, actors::set_head> heads_of_users() const {
    auto out = rows_.heads();
    std::erase_if(out, [](const auto& each) { return model::own_sets::is_one(each.first); });
    return out;
  }

  [[nodiscard]] std::string holder_of(const ip_prefix& address, std::optional<model::tenant_id> tenant) const {
    const auto holder =
        actors::holder_at(actors::history_of(rows_, address, {config_.subscribers.names, tenant}), actors::unix_now());
    return holder ? holder->held.label : std::string{};
  }

  /// The sets that have a name as a member, and those of its records. @param name_in of a tenant, or of any.
  [[nodiscard]] std::vector<api::found_member>
  sets_of_name(const std::function<std::string(std::optional<model::tenant_id>)>& name_in) const {
    const auto names = config_.subscribers.names;
    const auto is_usable = [](const std::string& name) { return members::parse_name(name).has_value(); };
    const auto heads = rows_.heads();
    std::vector<api::found_member> out;
    const auto add = [&](const std::string& set, std::string_view name, members::rate_plan plan, bool by_record) {
      out.push_back(
          {set, std::string{members::name_prefix}.append(name), std::string{name}, plan_if_limited(plan), by_record});
    };
    if (const auto name = name_in({}); is_usable(name))
      for (const auto& [set, head] : heads)
        if (!model::own_sets::is_one(set))
          actors::read_keys(rows_, head, {members::name_key(names.fold(name))}).each([&](members::record one) {
            add(set, members::spelling_of(one), one.plan, false);
          });
    for (const auto& [tenant, head] : actors::heads_of_records(heads))
      if (const auto name = name_in(tenant); is_usable(name))
        for (const auto& [folded, its] :
             actors::read_records(rows_, head, {name}, names, actors::fixed_addresses::left_out))
          for (const auto& set : its.terms.sets)
            add(set, its.name, {}, true);
    return out;
  }

  /// At least the first `count`.
  [[nodiscard]] std::shared_ptr<const members::member_list> first_members(const actors::set_head& head,
                                                                          std::uint64_t count) const {
    // A row has at least 400 members, and a removal takes at least 8 bytes of the log.
    auto rows_left = count / 400 + 1 + (head.end.offset - head.log_start + 3199) / 3200;
    return std::make_shared<const members::member_list>(
        actors::read_members(rows_, head, {.row = [&](auto, auto) { return rows_left > 0 && rows_left-- > 0; }}));
  }

  /// The prefixes that contain the address, and the other members whose source does.
  void each_around(const actors::set_head& head, const ip_prefix& address,
                   const std::function<void(members::record)>& visit) const {
    std::vector<std::string> keys;
    for (int length = 0; length <= address.length; ++length)
      keys.push_back(members::key_of(ip_prefix::make(address.address, static_cast<std::uint8_t>(length))));
    std::ranges::sort(keys);
    auto wanted = actors::rows_with(keys);
    // Matches lie between addresses and names.
    wanted.row = [has_key = wanted.row](std::string_view first, std::string_view next) {
      return has_key(first, next) || (!members::address_of(next) && first < members::before_names);
    };
    wanted.member = [&](std::string_view key) {
      const auto match = members::match_of(key);
      return match && match->source && match->source->contains(address);
    };
    actors::read_members(rows_, head, wanted).each(visit);
  }

  const store_caller caller_;
  const cluster_config& config_;
  const actors::set_rows rows_;
};

/// The POSTs.
class set_commands {
public:
  set_commands(store_caller caller, const cluster_config& config, const set_tools& tools)
      : caller_{std::move(caller)}, config_{config}, claims_{tools.claims}, uploads_{tools.uploads} {}

  api_answer upload(const api_call& call) {
    const auto body = read_body(call.body);
    auto all = members_of(body);
    const auto count = all.size(), bytes = all.bytes();
    const auto id = keep_upload(body, *uploads_, std::move(all), count, bytes);
    return {.body = fields::to_json(api::set_upload{id, count}), .is_routine = true};
  }

  api_answer load(const api_call& call) {
    const auto body = read_body(call.body);
    const auto name = checked_set_name(text_in(body, "name"));
    auto all = members_of(body);
    const auto count = all.size();
    if (count == 0 && !flag_in(body, "allow_empty"))
      throw api_refusal{
          422, "there are no members, so this would empty the set; to mean that, pass --allow-empty (allow_empty)",
          "empty"};
    require_version_for(all);
    const bool is_dry_run = strict_flag_in(body, "dry_run");
    const auto done = claims_->load(name, std::move(all), {is_dry_run});
    const api::set_change made{.name = name,
                               .members = count,
                               .added = done.added,
                               .changed = done.changed,
                               .removed = done.removed,
                               .left_out = void_lines_shown(done.void_lines),
                               .dry_run = is_dry_run,
                               .position = position_shown(done.at)};
    return {.body = fields::to_json(made),
            .subject = fmt::format("set {}, {} members{}", name, count, is_dry_run ? ", dry run" : "")};
  }

  api_answer add(const api_call& call) {
    const auto body = read_body(call.body);
    return commit(body, {.added = members_of(body)});
  }

  api_answer remove(const api_call& call) {
    const auto body = read_body(call.body);
    return commit(body, {.removed = members_of(body)});
  }

  api_answer change(const api_call& call) {
    const auto body = read_body(call.body);
    members::member_list added, removed;
    read_lines(added, body, "add", config_.subscribers.names);
    read_lines(removed, body, "remove", config_.subscribers.names);
    return commit(body, {std::move(added), std::move(removed)});
  }

  api_answer erase(const api_call& call) {
    const auto name = checked_set_name(text_in(read_body(call.body), "name"));
    if (const auto users = users_of_sets(caller_)[name]; !users.empty())
      throw api_refusal{409, "service " + users.front() + " names set " + name + "; change or delete the service first",
                        "in_use"};
    if (const auto count = actors::sets_of_records(claims_->rows(), claims_->rows().heads())[name]; count > 0)
      throw api_refusal{409,
                        fmt::format("the records of {} subscribers name set {}; 'glocal subscriber ls --set {}' lists "
                                    "them. Change those first",
                                    count, name, name),
                        "in_use"};
    const bool has_plan = actors::read_plans(claims_->rows()).contains(name), was_there = claims_->erase(name);
    if (has_plan)
      actors::write_plan(claims_->rows(), name, {});
    if (!was_there && !has_plan)
      throw api_refusal{404, "there is no set '" + name + "'", "not_found"};
    return {.body = fields::to_json(api::deleted_set{name}), .subject = "set " + name};
  }

  api_answer plan(const api_call& call) {
    const auto body = read_body(call.body);
    const auto name = checked_set_name(text_in(body, "name"));
    const auto down = members::parse_rate(text_in(body, "down")), up = members::parse_rate(text_in(body, "up"));
    if (!down || !up)
      throw api_refusal{422, down ? up.error() : down.error(), "invalid"};
    const members::rate_plan wanted{*down, *up};
    actors::write_plan(claims_->rows(), name, wanted);
    const api::changed_set_plan made{
        name,
        claims_->rows().head_of(name) ||
            actors::sets_of_records(claims_->rows(), claims_->rows().heads()).contains(name),
        plan_if_limited(wanted)};
    return {.body = fields::to_json(made), .subject = "set " + name + ", " + plan_text(wanted)};
  }

  api_answer end_flows(const api_call& call) { return order_ending_of_flows(claims_->rows(), call); }
  api_answer forward(const api_call& call) { return add_forward(caller_, config_.subscribers.names, call); }
  api_answer unforward(const api_call& call) { return remove_forward(caller_, call); }

private:
  /// Those of the request's upload, which is used up, and its own.
  members::member_list members_of(const set_json& body) {
    if (!body.contains("upload") && !body.contains("members"))
      throw api_refusal{400, "the body needs the string field 'members' or 'upload'", "invalid"};
    auto out = upload_in<members::member_list>(body, *uploads_);
    read_lines(out, body, "members", config_.subscribers.names);
    return out;
  }

  void require_version_for(const members::member_list& added) const {
    if (added.names() > 0)
      require_version(caller_, config_, "a name as a member of a set", {0, 4, 0});
  }

  /// Of the names among these members, those whose records name the set.
  [[nodiscard]] std::vector<std::string> kept_by_records(const std::string& set,
                                                         const members::member_list& removed) const {
    std::vector<std::string> names, out;
    removed.each_after(members::before_names, [&](members::record one) {
      names.emplace_back(members::spelling_of(one));
      return true;
    });
    if (!names.empty())
      for (const auto& head : actors::heads_of_records(claims_->rows().heads()) | std::views::values)
        for (const auto& [folded, its] : actors::read_records(claims_->rows(), head, names, config_.subscribers.names,
                                                              actors::fixed_addresses::left_out))
          if (std::ranges::contains(its.terms.sets, set))
            out.push_back(its.name);
    return out;
  }

  api_answer commit(const set_json& body, const actors::member_changes& changes) {
    const auto& [added, removed] = changes;
    const auto name = checked_set_name(text_in(body, "name"));
    if (added.size() + removed.size() == 0)
      throw api_refusal{422, "there are no members to add or to remove", "empty"};
    if (strict_flag_in(body, "dry_run"))
      throw api_refusal{400, "only a load has a dry run; nothing was changed", "invalid"};
    require_version_for(added);
    const auto kept = kept_by_records(name, removed);
    if (added.size() == 0 && !claims_->rows().head_of(name))
      throw api_refusal{404,
                        kept.empty()
                            ? "there is no set '" + name + "'"
                            : fmt::format("set {} has no members, and the record of '{}' names it; change that "
                                          "with 'glocal subscriber set --remove-set'",
                                          name, kept.front()),
                        "not_found"};
    const api::set_change made{.name = name,
                               .added = added.size(),
                               .removed = removed.size(),
                               .kept_by_records = kept,
                               .position = position_shown(claims_->change(name, changes))};
    return {.body = fields::to_json(made), .subject = "set " + name, .is_routine = true};
  }

  const store_caller caller_;
  const cluster_config& config_;
  const std::shared_ptr<const actors::file_claims> claims_;
  const std::shared_ptr<actors::set_uploads> uploads_;
};

} // namespace

actors::set_rows set_rows_of(const store_caller& caller) {
  namespace messages = actors::store_messages;
  return {[caller](store::batch operations) {
            try {
              return while_idle([&] { return caller.execute(std::move(operations), set_call_time); });
            } catch (const api_refusal& forbidden) { // as by store nodes whose cluster file differs
              throw actors::set_error{actors::set_error::kind::unavailable, forbidden.what()};
            }
          },
          [caller](std::string prefix, std::string continuation) {
            messages::scan wanted{store::table::sets, std::move(prefix), std::move(continuation), 0, set_call_time};
            return while_idle([&] { return caller.ask<messages::scanned>(std::move(wanted), set_call_time); });
          }};
}

set_tools make_set_tools(const store_caller& caller, const cluster_config& config) {
  actors::claim_rules rules{config.subscribers.names,
                            std::bind_front(&recent_set_uses::get, std::make_shared<recent_set_uses>(caller))};
  for (const auto& node : config.nodes)
    if (node.radius) {
      rules.sets_of_gateways.insert_range(node.radius->sets);
      rules.sets_of_gateways.insert(node.radius->default_set);
    }
  const auto needs_all = [uses = rules.uses](const std::string& name) { return uses()[name].needs_all; };
  const auto rows = set_rows_of(caller);
  const auto editor = std::make_shared<actors::set_editor>(rows, checks_of_edges(rows, config, needs_all));
  return {editor, std::make_shared<actors::set_uploads>(),
          std::make_shared<actors::file_claims>(editor, std::move(rules))};
}

void add_set_api(api_handlers& to, const store_caller& caller, const cluster_config& config, const own_rights& rights,
                 const set_tools* tools) {
  const auto queries = std::make_shared<const set_queries>(caller, config);
  serve_set_route(to, api::set_routes.list, queries, &set_queries::list);
  serve_set_route(to, api::set_routes.members, queries, &set_queries::members);
  serve_set_route(to, api::set_routes.find, queries, &set_queries::find);
  serve_set_route(to, api::set_routes.holders, queries, &set_queries::holders);
  serve_set_route(to, api::set_routes.usage, queries, &set_queries::usage);
  serve_set_route(to, api::set_routes.hours, queries, &set_queries::hours);
  serve_set_route(to, api::nat_routes.list, queries, &set_queries::nats);
  serve_set_route(to, api::nat_routes.who, queries, &set_queries::port_users);
  serve_set_route(to, api::nat_routes.forwards, queries, &set_queries::forwards);
  const auto commands = tools != nullptr ? std::make_shared<set_commands>(caller, config, *tools) : nullptr;
  const auto refuse = [rights](const api_call&) -> api_answer { refuse_change_of_sets(rights); };
  const auto serve_command = [&](const auto& route, api_answer (set_commands::*method)(const api_call&)) {
    if (commands)
      serve_set_route(to, route, commands, method);
    else
      to.serve(route, refuse);
  };
  serve_command(api::set_routes.upload, &set_commands::upload);
  serve_command(api::set_routes.load, &set_commands::load);
  serve_command(api::set_routes.add, &set_commands::add);
  serve_command(api::set_routes.remove, &set_commands::remove);
  serve_command(api::set_routes.change, &set_commands::change);
  serve_command(api::set_routes.plan, &set_commands::plan);
  serve_command(api::set_routes.erase, &set_commands::erase);
  serve_command(api::nat_routes.add_forward, &set_commands::forward);
  serve_command(api::nat_routes.remove_forward, &set_commands::unforward);
  serve_command(api::flow_routes.end, &set_commands::end_flows);
  add_record_api(to, caller, config, rights, tools);
}

void add_edge_set_api(api_handlers& to, std::shared_ptr<const set_followers> followers) {
  to.serve(api::set_routes.at_edge, [followers = std::move(followers)](const api_call&) {
    api::sets_at_edge out{.sets = {}, .room_bytes = followers->room()};
    const auto states = followers->states();
    const bool are_in_force = followers->await_names(std::chrono::milliseconds{500});
    for (const auto& [name, state] : states)
      out.sets[name] = {.position = are_in_force ? state.at.transform(position_shown) : std::nullopt,
                        .members = state.members,
                        .partial = state.is_partial,
                        .builds = state.builds,
                        .warm_starts = state.warm_starts,
                        .lost = state.is_lost,
                        .problem = state.problem};
    return out;
  });
}

} // namespace glocal::node
