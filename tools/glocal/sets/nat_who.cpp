// nat who: who had a public address or port, for one question or a file of them.

#include "tools/glocal/clusters.hpp"
#include "tools/glocal/sets/nat_commands.hpp"
#include "tools/glocal/sets/nat_questions.hpp"
#include "tools/glocal/table.hpp"

#include <spdlog/fmt/fmt.h>

#include <fstream>
#include <iostream>

namespace glocal::cli {
namespace {

struct answered_question {
  std::size_t line = 0;
  std::string reference;
  api::nat_port_users answer;

  static constexpr fields::key json_keys[] = {{"answer", fields::shown::inlined}};
};
struct answered_questions {
  std::vector<answered_question> answers;
};

std::string remark_on(const api::nat_port_user& candidate) {
  using enum api::holder_time;
  const auto holder = candidate.holder;
  std::string out = holder == before    ? "held the address before that time"
                    : holder == after   ? "held the address after that time"
                    : holder == unknown ? "no holder is known for that time"
                                        : "";
  if (candidate.moved)
    out += std::string{out.empty() ? "" : "; "} + "its block had moved, and still had connections";
  return out;
}

std::vector<std::string> cells_of_user(const api::nat_port_user& one) {
  return {one.address,
          cell_of(one.label),
          one.held ? utc_cell(one.held->since_ms) : "-",
          one.held ? utc_cell(one.held->until_ms) : "-",
          one.block,
          one.class_,
          remark_on(one)};
}

std::string time_cell(const api::nat_port_users& answer) {
  return utc_cell(answer.at_ms) + (answer.to_ms ? " to " + utc_cell(answer.to_ms) : "");
}

constexpr auto in_no_block = "in no subscriber's block";

void print_one_answer(const api::nat_port_users& answer) {
  table found{{"ADDRESS", "SUBSCRIBER", "SINCE", "UNTIL", "BLOCK", "CLASS", "REMARK"}};
  for (const auto& each : answer.candidates)
    found.add(cells_of_user(each));
  std::cout << found.text();
  if (const auto count = answer.candidates.size(); count > 1)
    std::cout << (answer.public_.contains(':')
                      ? fmt::format("\nThe history can't tell which of these {} had the port.\n", count)
                      : fmt::format("\nThese {} shared the address. Only a port tells them apart.\n", count));
}

void print_answers(const std::vector<answered_question>& all) {
  table out{
      {"LINE", "REFERENCE", "PUBLIC", "TIME", "ADDRESS", "SUBSCRIBER", "SINCE", "UNTIL", "BLOCK", "CLASS", "REMARK"}};
  for (const auto& [line, reference, answer] : all) {
    const auto add = [&](const std::vector<std::string>& more) {
      std::vector<std::string> cells{cell_of(line), cell_of(reference), answer.public_, time_cell(answer)};
      cells.append_range(more);
      out.add(std::move(cells));
    };
    if (answer.candidates.empty())
      add({"-", "-", "-", "-", "-", "-", in_no_block});
    for (const auto& each : answer.candidates)
      add(cells_of_user(each));
  }
  std::cout << out.text();
}

void print_answers_as_csv(const std::vector<answered_question>& all) {
  std::cout << "line,reference,public,from,to,candidates,address,subscriber,since,until,block,class,remark\r\n";
  const auto text = [](const std::string& any) { return any.empty() ? any : spreadsheet_cell(any); };
  const auto time = [](std::optional<std::int64_t> ms) { return ms ? utc_cell(ms) : ""; };
  for (const auto& [line, reference, answer] : all) {
    const auto question = fmt::format("{},{},{},{},{},{}", line, text(reference), answer.public_, time(answer.at_ms),
                                      time(answer.to_ms.value_or(answer.at_ms)), answer.candidates.size());
    if (answer.candidates.empty())
      std::cout << fmt::format("{},,,,,,,{}\r\n", question, text(in_no_block));
    for (const auto& each : answer.candidates)
      std::cout << fmt::format("{},{},{},{},{},{},{},{}\r\n", question, each.address, text(each.label.value_or("")),
                               each.held ? time(each.held->since_ms) : "", each.held ? time(each.held->until_ms) : "",
                               each.block, text(each.class_), text(remark_on(each)));
  }
}

/// @error text for the user.
expected<std::vector<nat_question>, std::string> questions_of_file(const std::string& name,
                                                                   const std::optional<clock_zone>& zone) {
  std::ifstream file;
  if (name != "-") {
    file.open(name, std::ios::binary);
    if (!file)
      return unexpected{fmt::format("cannot read {}: {}", name, std::generic_category().message(errno))};
  }
  return read_nat_questions(name == "-" ? std::cin : file, zone).transform_error([&](const members::bad_line& bad) {
    return fmt::format("{}:{}: {}", name, bad.line, bad.why);
  });
}

/// @error text for the user.
expected<std::vector<nat_question>, std::string> questions_of(const who_options& wanted) {
  std::optional<clock_zone> zone;
  if (wanted.zone) {
    const auto named = clock_zone::named(*wanted.zone);
    if (!named)
      return unexpected{named.error()};
    zone = *named;
  }
  if (!wanted.file.empty())
    return questions_of_file(wanted.file, zone);
  const auto read = [&](const std::optional<std::string>& text) {
    return text ? time_in(*text, zone.value_or(clock_zone::local()))
                : std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  };
  const auto from = read(wanted.from ? wanted.from : wanted.at), to = wanted.from ? read(wanted.to) : from;
  if (!from || !to)
    return unexpected{from ? to.error() : from.error()};
  if (*to < *from)
    return unexpected{std::string{wanted.to ? "--to is before --from" : "--from is in the future"}};
  return std::vector<nat_question>{{wanted.outer, *from, *to, 1}};
}

} // namespace

replied<api::nat_port_users> find_port_users(store_nodes& nodes, const std::string& outer,
                                             std::optional<std::pair<wall_ms, wall_ms>> span) {
  auto query = "public=" + query_value(outer);
  if (span) {
    const auto from = span->first.time_since_epoch().count(), to = span->second.time_since_epoch().count();
    query += from == to ? fmt::format("&at={}", from) : fmt::format("&from={}&to={}", from, to);
  }
  return nodes.ask(api::nat_routes.who, {query}, true);
}

int nat_who(const set_options& options, const who_options& wanted) {
  const auto questions = questions_of(wanted);
  if (!questions) {
    complain(questions.error());
    return wanted.file.empty() ? usage : failed;
  }
  int code = done;
  auto nodes = reach_sets(options, code);
  if (!nodes)
    return code;
  const bool is_of_file = !wanted.file.empty(), is_of_now = !is_of_file && !wanted.at && !wanted.from;
  answered_questions all;
  for (const auto& each : *questions) {
    // The node's clock says what is now.
    auto reply =
        find_port_users(*nodes, each.outer, is_of_now ? std::nullopt : std::optional{std::pair{each.from, each.to}});
    if (reply.status != 200)
      return complain_of(reply);
    all.answers.push_back({each.line, each.reference, std::move(reply.body)});
  }
  const auto& first = all.answers.front().answer;
  if (options.how.format == output::json)
    std::cout << (is_of_file ? printed_json(all) : printed_json(first));
  else if (wanted.is_csv)
    print_answers_as_csv(all.answers);
  else if (is_of_file)
    print_answers(all.answers);
  else
    print_one_answer(first);
  if (is_of_file || !first.candidates.empty())
    return done;
  complain(fmt::format("{} was {} at {}", first.public_, in_no_block, time_cell(first)));
  return no_match;
}

} // namespace glocal::cli
