#include "tools/glocal/sets/change_sending.hpp"

#include "tools/glocal/clusters.hpp"
#include "tools/glocal/progress.hpp"

#include <spdlog/fmt/fmt.h>

#include <cstdio>
#include <cstring>
#include <fstream>
#include <iostream>
#include <thread>

namespace glocal::cli {

namespace {

edges_at_position look_at_edges(const node::cluster_state& state, const std::string& name,
                                const api::set_log_position& position, bool mends_loss) {
  edges_at_position out;
  for (auto& edge : ask_edges_for_sets(state)) {
    const auto& its = edge.body.sets[name];
    if (its.position && its.position->covers(position)) {
      ++out.there;
      continue;
    }
    const auto& problem = out.behind[edge.node] = edge.reachable ? its.problem : "it does not answer";
    out.may_come |= problem.empty() || (mends_loss && its.lost);
  }
  return out;
}

} // namespace

std::string& line_upload::text_for(std::size_t line) {
  lines_.push_back(static_cast<std::uint32_t>(line));
  ++count_;
  return text_;
}

bool line_upload::await_piece() {
  if (!answer_.valid())
    return !refusal_;
  auto reply = answer_.get();
  id_ = reply.body;
  if (reply.status != 200)
    refusal_ = std::move(reply);
  else if (counted_ == numbering::by_piece)
    lines_.erase(lines_.begin(), lines_.begin() + static_cast<std::ptrdiff_t>(travelling_));
  return !refusal_;
}

int line_upload::read_file(
    const std::function<std::optional<members::bad_line>(std::istream&, const std::function<bool()>&)>& read) {
  std::ifstream named;
  if (file_ != "-") // another user's pipe can be read, but not opened again
    named.open(file_, std::ios::binary);
  auto& file = file_ == "-" ? std::cin : named;
  std::error_code failure;
  if (!file || std::filesystem::is_directory(file_, failure)) {
    complain(file_ + ": " + (file ? "is a directory" : std::strerror(errno)));
    return failed;
  }
  const auto bytes = std::filesystem::file_size(file_, failure);
  progress shown;
  const auto bad = read(file, [&] {
    // A body has at most 1 MiB, and JSON may double a text.
    if (text_.size() < std::size_t{480} << 10)
      return true;
    if (!await_piece() || was_interrupted())
      return false;
    travelling_ = lines_.size();
    answer_ = std::async(std::launch::async, send_, take_rest());
    shown.show(file.good() && !failure ? static_cast<std::uintmax_t>(std::streamoff{file.tellg()}) : bytes,
               failure ? 0 : bytes, fmt::format("{} members", count_));
    return true;
  });
  await_piece();
  if (was_interrupted()) {
    complain("interrupted; nothing was changed");
    return interrupted;
  }
  if (std::ferror(stdin) != 0) { // std::cin takes that for the end
    complain("standard input can't be read; nothing was changed");
    return failed;
  }
  if (refusal_)
    return complain_of(*refusal_);
  if (bad)
    complain(fmt::format("{}:{}: {}; nothing was changed", file_, bad->line, bad->why));
  return bad ? failed : done;
}

int line_upload::complain_of(const node_reply& refusal) const {
  auto reply = refusal;
  if (const auto bad = fields::from_json<api::refused_set_line>(reply.text); bad && bad->line - 1 < lines_.size())
    reply.error = fmt::format("{}:{}: {}; nothing was changed", file_, lines_[bad->line - 1], bad->cause);
  return cli::complain_of(reply);
}

std::string edges_at_position::text() const {
  return fmt::format(", in force at {} of {} edges", there, there + behind.size());
}

int edges_at_position::complain_of_rest() const {
  for (const auto& [edge, problem] : behind)
    complain(
        fmt::format("the store has the change, and edge {} not yet{}{}", edge, problem.empty() ? "" : ": ", problem));
  return behind.empty() ? done : partial;
}

edges_at_position await_edges(const node::cluster_state& state, const store_options& how, const std::string& set,
                              const api::set_log_position& position, bool mends_loss) {
  const auto began = std::chrono::steady_clock::now();
  progress shown;
  for (;;) {
    auto edges = look_at_edges(state, set, position, mends_loss);
    const auto waited = std::chrono::steady_clock::now() - began;
    if (!edges.may_come || was_interrupted() || waited > std::chrono::duration<double>{how.timeout_s})
      return edges;
    shown.show(fmt::format("stored; in force at {} of {} edges", edges.there, edges.there + edges.behind.size()));
    std::this_thread::sleep_for(
        std::clamp<std::chrono::nanoseconds>(waited / 8, std::chrono::milliseconds{2}, std::chrono::milliseconds{250}));
  }
}

std::string void_lines_text(const std::optional<api::void_line_list>& lines) {
  if (!lines || lines->void_lines == 0)
    return {};
  return fmt::format("{} void, as a session of another name has or had the address: {}{}\n",
                     lines->void_lines == 1 ? "1 line is" : fmt::format("{} lines are", lines->void_lines),
                     fmt::join(lines->first_void_lines, ", "),
                     lines->void_lines > lines->first_void_lines.size() ? ", ..." : "");
}

} // namespace glocal::cli
