#include "node/api/record_api.hpp"

#include "actors/members/member_errors.hpp"
#include "actors/members/member_forms.hpp"
#include "actors/model/subscriber_keys.hpp"
#include "actors/sets/set_plans.hpp"
#include "actors/subscribers/record_keeper.hpp"
#include "base/os/thread_watch.hpp"
#include "node/answers/records.hpp"
#include "node/api/catalogue_store.hpp"
#include "node/api/set_handlers.hpp"
#include "node/api/version_check.hpp"
#include "node/config/set_names.hpp"

#include <spdlog/fmt/fmt.h>

#include <ranges>

namespace glocal::node {

namespace {

using record_json = nlohmann::ordered_json;

/// A tenant is an instance id of LISP, which has 24 bits.
constexpr std::uint64_t highest_record_tenant = (1U << 24) - 1;

api_refusal invalid_record(const std::string& why) {
  return {422, why + "; nothing was changed", "invalid"};
}

/// A misspelt `dry_run` or `add_sets` must not pass for a request without it.
record_json record_body(const api_call& call, std::initializer_list<std::string_view> keys) {
  auto out = read_body(call.body);
  for (const auto& each : out.items())
    if (!std::ranges::contains(keys, std::string_view{each.key()}))
      throw api_refusal{400,
                        fmt::format("the body has the field {}; it may have {}", members::in_quotes(each.key()),
                                    fmt::join(keys, ", ")),
                        "invalid"};
  return out;
}

model::tenant_id tenant_of_records(const record_json& body) {
  const auto found = body.find("tenant");
  if (found != body.end() && (!found->is_number_unsigned() || found->get<std::uint64_t>() > highest_record_tenant))
    throw api_refusal{400, fmt::format("'tenant' must be a number from 0 to {}", highest_record_tenant), "invalid"};
  return found == body.end() ? 0 : found->get<model::tenant_id>();
}

model::tenant_id tenant_of_records(const api_call& call) {
  return static_cast<model::tenant_id>(number_in(call.query, "tenant", highest_record_tenant, 0));
}

std::optional<std::vector<std::string>> texts_in_record_body(const record_json& body, const std::string& key) {
  const auto found = body.find(key);
  if (found == body.end())
    return {};
  if (!found->is_array() || !std::all_of(found->begin(), found->end(), [](const auto& one) { return one.is_string(); }))
    throw api_refusal{400, "'" + key + "' must be a list of strings", "invalid"};
  return found->get<std::vector<std::string>>();
}

/// @param read appends what one text stands for.
actors::list_edit list_edit_in(const record_json& body, const std::string& key, const auto& read) {
  const auto list = [&](const std::string& field) {
    return texts_in_record_body(body, field).transform([&](const auto& texts) {
      std::vector<std::string> out;
      for (const auto& text : texts)
        read(text, out);
      return out;
    });
  };
  const std::vector<std::string> none;
  return {list(key), list("add_" + key).value_or(none), list("remove_" + key).value_or(none)};
}

std::string record_name_of(std::string_view text) {
  if (const auto problem = members::problem_of_record_name(members::trimmed(text)))
    throw invalid_record(*problem);
  return std::string{members::trimmed(text)};
}

actors::record_edit record_edit_in(const record_json& body) {
  const auto checked = [](auto read) {
    if (!read)
      throw invalid_record(read.error());
    return std::move(*read);
  };
  const auto rate = [&](const char* key) {
    return body.contains(key) ? std::optional{checked(members::parse_rate(text_in(body, key)))} : std::nullopt;
  };
  const auto read_sets = [&](const std::string& text, std::vector<std::string>& to) {
    to.append_range(checked(members::parse_terms(text, {})).sets);
  };
  const auto read_addresses = [](const std::string& text, std::vector<std::string>& to) {
    const auto read = members::each_member_of_cell(text, {}, [&](const members::member& one) {
      if (!members::address_of(one.key))
        throw invalid_record(members::in_quotes(text) + " is not an address or a prefix");
      to.push_back(one.key);
    });
    if (!read)
      throw invalid_record(read.error());
  };
  return {tenant_of_records(body),
          record_name_of(text_in(body, "name")),
          rate("down"),
          rate("up"),
          body.contains("site") ? std::optional{checked(members::parse_terms({}, text_in(body, "site"))).site}
                                : std::nullopt,
          list_edit_in(body, "sets", read_sets),
          list_edit_in(body, "addresses", read_addresses)};
}

api::subscriber_record record_shown(const actors::subscriber_record& one, model::tenant_id tenant) {
  api::subscriber_record out{one.name, tenant, std::nullopt, one.terms.sets, one.terms.site};
  if (one.plan.has_limit())
    out.plan = one.plan;
  for (const auto& key : one.addresses)
    if (const auto address = members::address_of(key))
      out.addresses.push_back(*address);
  return out;
}

/// The GETs.
class record_queries {
public:
  record_queries(const store_caller& caller, members::name_rule names) : rows_{set_rows_of(caller)}, names_{names} {}

  api::subscriber_record one(const api_call& call) const {
    if (!call.query.contains("name"))
      throw api_refusal{400, "ask for subscribers/record?name=NAME", "invalid"};
    const auto& name = call.query.at("name");
    const auto tenant = tenant_of_records(call);
    if (const auto stored = rows_.head_of(model::own_sets::of_records(tenant)); stored && members::parse_name(name))
      if (const auto found = actors::read_records(rows_, stored->head, {name}, names_, actors::fixed_addresses::read);
          !found.empty())
        return record_shown(found.begin()->second, tenant);
    throw api_refusal{404, "there is no record of " + members::in_quotes(name), "not_found"};
  }

  api::subscriber_record_list list(const api_call& call) const {
    const auto tenant = tenant_of_records(call);
    const auto limit = limit_of(call);
    const auto set = call.query.find("set"), site = call.query.find("site"), none = call.query.end();
    api::subscriber_record_list out;
    std::string after;
    actors::record_table{rows_, tenant, names_}.each(after, [&](const actors::subscriber_record& each) {
      if ((set == none || std::ranges::contains(each.terms.sets, set->second)) &&
          (site == none || each.terms.site == site->second) && out.total++ < limit)
        out.records.push_back(record_shown(each, tenant));
      return true;
    });
    return out;
  }

  api::unknown_subscriber_list unknown(const api_call& call) const {
    const auto limit = limit_of(call);
    const auto found = actors::names_without_record(rows_, tenant_of_records(call), names_);
    api::unknown_subscriber_list out{{}, found.size()};
    for (const auto& each : found | std::views::take(limit))
      out.subscribers.push_back({each.name, record_shown(each, 0).addresses});
    return out;
  }

  api_answer all(const api_call& call) const {
    api_answer out{.type = "text/plain; charset=utf-8"};
    out.more = [table = std::make_shared<const actors::record_table>(rows_, tenant_of_records(call), names_),
                after = std::string{}](std::string& text) mutable {
      constexpr std::size_t piece_bytes = 256 << 10;
      table->each(after, [&](const actors::subscriber_record& each) {
        each.append_lines(text);
        return text.size() < piece_bytes;
      });
      return text.size() >= piece_bytes;
    };
    return out;
  }

private:
  static std::uint64_t limit_of(const api_call& call) { return number_in(call.query, "limit", 100'000, 1000); }

  const actors::set_rows rows_;
  const members::name_rule names_;
};

/// The POSTs.
class record_commands {
public:
  record_commands(store_caller caller, const cluster_config& config, std::shared_ptr<actors::set_uploads> uploads)
      : caller_{std::move(caller)}, config_{config}, uploads_{std::move(uploads)} {}

  api_answer upload(const api_call& call) const {
    const auto body = record_body(call, {"records", "upload"});
    auto all = lines_of(body);
    const auto lines = all.lines(), bytes = all.bytes();
    const auto id = keep_upload(body, *uploads_, std::move(all), lines, bytes);
    return {.body = fields::to_json(api::record_upload{id, lines}), .is_routine = true};
  }

  api_answer load(const api_call& call) const {
    const auto body =
        record_body(call, {"records", "upload", "tenant", "dry_run", "allow_removals", "ends_within_line"});
    const auto tenant = tenant_of_records(body);
    const bool is_dry_run = strict_flag_in(body, "dry_run");
    const auto done = ask_keeper(load_in(body));
    auto out = change_shown(done, tenant);
    out.records = done.records;
    out.left_out = void_lines_shown(done.void_lines);
    out.dry_run = is_dry_run;
    return {.body = fields::to_json(out),
            .subject = fmt::format("{} records of tenant {}: {} added, {} changed, {} removed{}", done.records, tenant,
                                   done.added, done.changed, done.removed, is_dry_run ? ", dry run" : "")};
  }

  api_answer change(const api_call& call) const {
    const auto wanted =
        record_edit_in(record_body(call, {"name", "tenant", "down", "up", "site", "sets", "add_sets", "remove_sets",
                                          "addresses", "add_addresses", "remove_addresses"}));
    // A misspelt set that is to be removed would leave the subscriber suspended.
    members::record_terms named{wanted.sets.all.value_or(std::vector<std::string>{}), wanted.site.value_or("")};
    named.sets.append_range(wanted.sets.added);
    named.sets.append_range(wanted.sets.removed);
    if (const auto problem = first_unknown([&](const members::known_terms& known) { return known.problem_of(named); }))
      throw invalid_record(*problem);
    const auto done = ask_keeper(wanted);
    auto out = change_shown(done, wanted.tenant);
    out.name = done.name;
    return {
        .body = fields::to_json(out), .subject = "the record of " + members::in_quotes(done.name), .is_routine = true};
  }

  api_answer remove(const api_call& call) const {
    const auto body = record_body(call, {"names", "tenant"});
    actors::record_removal wanted{tenant_of_records(body)};
    for (const auto& name : texts_in_record_body(body, "names").value_or(std::vector<std::string>{}))
      wanted.names.push_back(record_name_of(name));
    if (wanted.names.empty())
      throw api_refusal{400, "the body needs the list 'names'", "invalid"};
    const auto done = ask_keeper(wanted);
    return {.body = fields::to_json(change_shown(done, wanted.tenant)),
            .subject =
                fmt::format("{} records, the first of {}", done.removed, members::in_quotes(wanted.names.front()))};
  }

private:
  static api::record_change change_shown(const actors::record_outcome& done, model::tenant_id tenant) {
    return {.added = done.added,
            .changed = done.changed,
            .removed = done.removed,
            .set = model::own_sets::of_records(tenant),
            .position = done.at == actors::set_position{} ? std::nullopt : std::optional{position_shown(done.at)}};
  }

  /// Those of the request's upload, which is used up, and its own.
  [[nodiscard]] members::record_list lines_of(const record_json& body) const {
    if (!body.contains("upload") && !body.contains("records"))
      throw api_refusal{400, "the body needs the string field 'records' or 'upload'", "invalid"};
    auto out = upload_in<members::record_list>(body, *uploads_);
    if (body.contains("records"))
      if (auto bad = out.add_lines(text_in(body, "records"), config_.subscribers.names))
        throw refused_line{"records", std::move(*bad)};
    return out;
  }

  [[nodiscard]] actors::record_load load_in(const record_json& body) const {
    const auto lines = lines_of(body);
    note_progress(actors::longest_work_on(lines.lines()));
    auto all = lines.members();
    auto bad = first_unknown([&](const members::known_terms& known) { return lines.first_unknown(known); });
    if (!all && (!bad || all.error().line < bad->line))
      bad = all.error();
    if (bad)
      throw refused_line{"records", std::move(*bad)};
    return {tenant_of_records(body), std::move(*all), strict_flag_in(body, "dry_run"),
            strict_flag_in(body, "allow_removals"),
            std::string{strict_flag_in(body, "ends_within_line") ? lines.last_name() : std::string_view{}}};
  }

  /// What `look` finds that is not known. Sets are known as they are to `service apply`. What takes longer to read is
  /// read only while something is missing.
  template <class Look>
  [[nodiscard]] std::invoke_result_t<Look, const members::known_terms&> first_unknown(const Look& look) const {
    members::known_terms known{sets_declared_in(config_), {std::from_range, config_.subscribers.sites}};
    if (!look(known))
      return {};
    const auto now = read_catalogue(caller_, actors::catalogue_extent::in_force);
    for (const auto& service : now.services)
      known.sets.merge(sets_named_by(service));
    const auto rows = set_rows_of(caller_);
    known.sets.insert_range(actors::read_plans(rows) | std::views::keys);
    known.sets.insert_range(rows.heads() | std::views::keys);
    if (!look(known))
      return {};
    known.sets.merge(now.stored_sets());
    return look(known);
  }

  [[nodiscard]] actors::record_outcome ask_keeper(actors::record_request::change wanted) const {
    constexpr std::chrono::minutes longest_change{30};
    require_version(caller_, config_, "a subscriber's record", {0, 4, 0});
    const auto keeper = caller_.find(actors::record_keeper::usual_name);
    if (!keeper)
      throw api_refusal{503, "this node's record keeper is starting; nothing was changed", "unavailable"};
    expected<actors::record_outcome, actors::set_error> done =
        unexpected{actors::set_error{actors::set_error::kind::unknown_outcome,
                                     "the record keeper has failed; the change was made wholly or not at all"}};
    const caf::scoped_actor self{keeper.home_system()};
    while_idle([&] {
      self->request(keeper, longest_change,
                    actors::record_request{std::make_shared<actors::record_request::change>(std::move(wanted))})
          .receive([&](actors::record_reply& reply) { done = std::move(reply.outcome); }, [](const caf::error&) {});
    });
    if (!done)
      throw refusal_of(done.error());
    switch (done->refused) {
    case actors::record_outcome::refusal::none: return std::move(*done);
    case actors::record_outcome::refusal::not_found:
      throw api_refusal{404, done->why + "; nothing was changed", "not_found"};
    case actors::record_outcome::refusal::invalid: throw invalid_record(done->why);
    case actors::record_outcome::refusal::cut_off: break;
    }
    throw api_refusal{409,
                      fmt::format("{}. Nothing was changed. To add {}, change {} and remove {} records all the same, "
                                  "pass --allow-removals (allow_removals)",
                                  done->why, done->added, done->changed, done->removed),
                      "cut_off"};
  }

  const store_caller caller_;
  const cluster_config& config_;
  const std::shared_ptr<actors::set_uploads> uploads_;
};

} // namespace

void add_record_api(api_handlers& to, const store_caller& caller, const cluster_config& config,
                    const own_rights& rights, const set_tools* tools) {
  const auto& routes = api::record_routes;
  const auto queries = std::make_shared<const record_queries>(caller, config.subscribers.names);
  serve_set_route(to, routes.one, queries, &record_queries::one);
  serve_set_route(to, routes.list, queries, &record_queries::list);
  serve_set_route(to, routes.unknown, queries, &record_queries::unknown);
  serve_set_route(to, routes.all, queries, &record_queries::all);
  const auto commands =
      tools != nullptr ? std::make_shared<const record_commands>(caller, config, tools->uploads) : nullptr;
  const auto serve_command = [&](const auto& route, api_answer (record_commands::*method)(const api_call&) const) {
    if (commands)
      serve_set_route(to, route, commands, method);
    else
      to.serve(route, [rights](const api_call&) -> api_answer { refuse_change_of_sets(rights); });
  };
  serve_command(routes.upload, &record_commands::upload);
  serve_command(routes.load, &record_commands::load);
  serve_command(routes.change, &record_commands::change);
  serve_command(routes.remove, &record_commands::remove);
}

} // namespace glocal::node
