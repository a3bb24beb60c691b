// set load, set add, set remove: reads members, sends them to one node in pieces, and waits for the edges.

#include "actors/members/member_forms.hpp"
#include "node/answers/records.hpp"
#include "tools/glocal/clusters.hpp"
#include "tools/glocal/request_body.hpp"
#include "tools/glocal/sets/change_sending.hpp"

#include <spdlog/fmt/fmt.h>

#include <iostream>

namespace glocal::cli {

namespace {

struct members_request {
  std::optional<std::string> name{};
  bool allow_empty = false, dry_run = false;
  std::string members{}, upload{};

  static constexpr fields::key json_keys[] = {{"upload", fields::shown::if_set}, {"dry_run", fields::shown::if_set}};
};

struct sent_change {
  api::set_change stored;
  /// At so many it is in force.
  std::size_t edges = 0;

  static constexpr fields::key json_keys[] = {{"stored", fields::shown::inlined}};
};

/// @return an exit code; the reason is printed.
int add_arguments(const set_options& options, line_upload& upload) {
  const auto down = members::parse_rate(options.down), up = members::parse_rate(options.up);
  if (!down || !up) {
    complain(down ? up.error() : down.error());
    return usage;
  }
  for (std::size_t number = 0; const auto& text : options.members) {
    ++number;
    const auto take = [&](const members::member& one) {
      members::append_line(upload.text_for(number), {one.key, one.label, {*down, *up}});
    };
    const bool is_plain_name =
        options.columns.has == members::file_content::names && !text.starts_with(members::name_prefix);
    if (const auto read = is_plain_name ? members::parse_name(text).transform(take)
                                        : members::each_member_of_cell(text, options.label, take);
        !read) {
      complain(read.error() + (read.error().ends_with("name=NAME") ? ", or pass --names" : ""));
      return usage;
    }
  }
  return done;
}

int add_members_of_file(const set_options& options, line_upload& upload) {
  std::vector<std::string> notes;
  const auto code = upload.read_file([&](std::istream& file, const std::function<bool()>& goes_on) {
    const auto take = [&](std::size_t line, const members::member& one) {
      members::append_line(upload.text_for(line), one.view());
      return goes_on();
    };
    return members::read_member_file(file, options.columns, take, &notes);
  });
  if (code == done)
    for (const auto& note : notes)
      complain(options.file + ": " + note);
  return code;
}

/// @param ending of its first line.
std::string set_change_text(const api::set_change& stored, const std::string& ending, const std::string& verb) {
  const auto added = stored.added.value_or(0), removed = stored.removed.value_or(0);
  if (verb != "load")
    return fmt::format("set {}: {} {}{}\n", stored.name, verb == "add" ? added : removed,
                       verb == "add" ? "added" : "removed", ending);
  return fmt::format("set {}: {} {}{}\n{} added, {} changed, {} removed\n{}", stored.name, stored.members.value_or(0),
                     stored.dry_run ? "would be loaded; nothing was changed" : "loaded", ending, added,
                     stored.changed.value_or(0), removed, void_lines_text(stored.left_out));
}

} // namespace

int set_send(const set_options& options, const std::string& verb) {
  int code = done;
  auto nodes = reach_sets(options, code);
  if (!nodes)
    return code;
  watch_signals();
  const auto& routes = api::set_routes;
  // A node of 0.3.0 knows no dry run, and would make the load. It does not know this route either.
  if (options.is_dry_run)
    if (const auto known = nodes->ask(api::record_routes.load, {.body = "{}"}, true); known.status == 404) {
      complain("node " + nodes->name() + " is older than 0.4.0, and has no dry run; nothing was changed");
      return failed;
    }
  line_upload upload{options.file.empty() ? "argument" : options.file, line_upload::numbering::by_piece,
                     [&](line_upload::piece next) {
                       const members_request body{.members = std::move(next.text), .upload = next.upload};
                       const auto reply = nodes->ask(routes.upload, {.body = request_body(body)}, false);
                       return line_upload::id_in(reply);
                     }};
  if ((code = options.file.empty() ? add_arguments(options, upload) : add_members_of_file(options, upload)) != done)
    return code;
  auto [text, id] = upload.take_rest();
  const members_request body{options.name, options.allows_empty, options.is_dry_run, std::move(text), id};
  const auto& route = verb == "load" ? routes.load : verb == "add" ? routes.add : routes.remove;
  const auto reply = nodes->ask(route, {.body = request_body(body)}, false);
  if (reply.status != 200)
    return upload.complain_of(reply);
  const auto& stored = reply.body;
  const bool waits = !options.skips_edges && !options.is_dry_run;
  const auto edges = waits ? await_edges(nodes->state(), options.how, options.name, stored.position, verb == "load")
                           : edges_at_position{};
  std::cout << (options.how.format == output::json ? printed_json(sent_change{stored, edges.there})
                                                   : set_change_text(stored, waits ? edges.text() : "", verb));
  for (const auto& name : stored.kept_by_records)
    complain(fmt::format("'{}' stays in the set, as its record names it; change that with 'glocal subscriber set "
                         "--remove-set {}'",
                         name, options.name));
  return edges.complain_of_rest();
}

} // namespace glocal::cli
