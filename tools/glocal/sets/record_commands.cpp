#include "tools/glocal/sets/record_commands.hpp"

#include "tools/glocal/clusters.hpp"
#include "tools/glocal/request_body.hpp"
#include "tools/glocal/sets/change_sending.hpp"
#include "tools/glocal/table.hpp"

#include <spdlog/fmt/fmt.h>

#include <iostream>

namespace glocal::cli {

namespace {

struct record_piece_request {
  std::string records{}, upload{};

  static constexpr fields::key json_keys[] = {{"upload", fields::shown::if_set}};
};
struct record_load_request {
  record_piece_request last{};
  std::uint32_t tenant = 0;
  bool dry_run = false, allow_removals = false, ends_within_line = false;

  static constexpr fields::key json_keys[] = {{"last", fields::shown::inlined}};
};
struct record_removal_request {
  std::vector<std::string> names;
  std::uint32_t tenant = 0;
};

struct sent_record_change {
  api::record_change stored;
  /// At so many it is in force.
  std::size_t edges = 0;

  static constexpr fields::key json_keys[] = {{"stored", fields::shown::inlined}};
};

/// Waits for the edges, and prints `first` with what they say, and then `rest`.
int report_record_change(const store_nodes& nodes, const set_options& options, const api::record_change& stored,
                         const std::string& first, const std::string& rest = {}) {
  const bool waits = stored.position && !options.skips_edges && !stored.dry_run;
  const auto edges =
      waits ? await_edges(nodes.state(), options.how, stored.set, *stored.position, stored.records.has_value())
            : edges_at_position{};
  std::cout << (options.how.format == output::json ? printed_json(sent_record_change{stored, edges.there})
                                                   : first + (waits ? edges.text() : "") + '\n' + rest);
  return edges.complain_of_rest();
}

/// @param first_line of the answer, for people.
int send_record_change(const set_options& options, const api::route<api::record_change>& route, const std::string& body,
                       const std::function<std::string(const api::record_change&)>& first_line) {
  int code = done;
  auto nodes = reach_sets(options, code);
  if (!nodes)
    return code;
  watch_signals();
  const auto reply = nodes->ask(route, {.body = body}, false);
  return reply.status == 200 ? report_record_change(*nodes, options, reply.body, first_line(reply.body))
                             : complain_of(reply);
}

/// Prints a listing, and says if it is cut short. @param text gives it for people.
template <class Answer>
int print_record_listing(const set_options& options, const record_options& wanted, const api::route<Answer>& route,
                         const auto& text) {
  int code = done;
  auto nodes = reach_sets(options, code);
  if (!nodes)
    return code;
  const auto query = fmt::format("tenant={}&limit={}{}{}", wanted.tenant, wanted.limit,
                                 wanted.set ? "&set=" + query_value(*wanted.set) : "",
                                 wanted.site ? "&site=" + query_value(*wanted.site) : "");
  const auto reply = nodes->ask(route, {query}, true);
  if (reply.status != 200)
    return complain_of(reply);
  std::cout << (options.how.format == output::json ? printed_json(reply.body) : text(reply.body));
  if (reply.body.total > wanted.limit)
    complain(fmt::format("these are the first {} of {}; --limit shows more", wanted.limit, reply.body.total));
  return done;
}

} // namespace

int record_load(const set_options& options, const record_options& wanted) {
  int code = done;
  auto nodes = reach_sets(options, code);
  if (!nodes)
    return code;
  watch_signals();
  line_upload upload{options.file, line_upload::numbering::through, [&](line_upload::piece next) {
                       const record_piece_request body{std::move(next.text), next.upload};
                       const auto reply = nodes->ask(api::record_routes.upload, {.body = request_body(body)}, false);
                       return line_upload::id_in(reply);
                     }};
  members::record_file_notes notes;
  code = upload.read_file([&](std::istream& file, const std::function<bool()>& goes_on) {
    std::size_t former_line = 0;
    const auto take = [&](std::size_t line, const members::record_line& one) {
      // The further addresses of a row need only its name.
      const bool is_first = std::exchange(former_line, line) != line;
      members::append_record_line(upload.text_for(line), is_first ? one : members::record_line{one.name, one.address});
      return goes_on();
    };
    return members::read_record_file(file, options.columns, take, &notes);
  });
  if (code != done)
    return code;
  for (const auto& note : notes.for_user)
    complain(options.file + ": " + note);
  auto [text, id] = upload.take_rest();
  const record_load_request body{
      {std::move(text), id}, wanted.tenant, options.is_dry_run, wanted.allows_removals, notes.ends_within_line};
  const auto reply = nodes->ask(api::record_routes.load, {.body = request_body(body)}, false);
  if (reply.status != 200)
    return upload.complain_of(reply);
  const auto& stored = reply.body;
  return report_record_change(*nodes, options, stored,
                              fmt::format("subscribers: {} {}", stored.records.value_or(0),
                                          stored.dry_run ? "would be loaded; nothing was changed" : "loaded"),
                              fmt::format("{} added, {} changed, {} removed\n{}", stored.added, stored.changed,
                                          stored.removed, void_lines_text(stored.left_out)));
}

int record_set(const set_options& options, const record_options& wanted) {
  auto body = wanted.edit;
  body.tenant = wanted.tenant;
  return send_record_change(options, api::record_routes.change, request_body(body), [](const auto& stored) {
    return fmt::format("subscriber {}: {}", stored.name.value_or(""),
                       stored.added > 0     ? "added"
                       : stored.changed > 0 ? "changed"
                                            : "unchanged");
  });
}

int record_remove(const set_options& options, const record_options& wanted) {
  return send_record_change(options, api::record_routes.remove,
                            request_body(record_removal_request{wanted.names, wanted.tenant}),
                            [](const auto& stored) { return fmt::format("subscribers: {} removed", stored.removed); });
}

int record_list(const set_options& options, const record_options& wanted) {
  if (!wanted.lists_unknown)
    return print_record_listing(options, wanted, api::record_routes.list,
                                [](const auto& body) { return records_table(body.records); });
  return print_record_listing(options, wanted, api::record_routes.unknown, [](const auto& body) {
    table out{{"SUBSCRIBER", "ADDRESSES"}};
    for (const auto& each : body.subscribers)
      out.add({each.name, cell_of(each.addresses)});
    return out.text();
  });
}

int record_export(const set_options& options, const record_options& wanted) {
  int code = done;
  auto nodes = reach_sets(options, code);
  return nodes ? print_list(*nodes, options.how, api::record_routes.all.target(fmt::format("tenant={}", wanted.tenant)),
                            "records")
               : code;
}

replied<api::subscriber_record> find_record(store_nodes& nodes, const std::string& name, std::uint32_t tenant) {
  return nodes.ask(api::record_routes.one, {fmt::format("name={}&tenant={}", query_value(name), tenant)}, true);
}

std::string records_table(const std::vector<api::subscriber_record>& records) {
  table out{{"SUBSCRIBER", "PLAN", "SETS", "SITE", "FIXED ADDRESSES"}};
  for (const auto& each : records)
    out.add({each.name, plan_cell(each.plan), cell_of(each.sets), each.site.empty() ? "-" : each.site,
             cell_of(each.addresses)});
  return out.text();
}

} // namespace glocal::cli
