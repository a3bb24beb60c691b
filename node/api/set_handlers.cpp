#include "node/api/set_handlers.hpp"

#include "actors/sets/set_limits.hpp"
#include "base/memory.hpp"
#include "base/random.hpp"

#include <spdlog/fmt/fmt.h>

#include <charconv>

namespace glocal::node {

api_refusal refusal_of(const actors::set_error& failure) {
  switch (failure.why) {
  case actors::set_error::kind::unavailable: return {503, failure.what(), "unavailable"};
  case actors::set_error::kind::unknown_outcome: return {504, failure.what(), "timeout"};
  case actors::set_error::kind::damaged: return {500, failure.what(), "damaged"};
  case actors::set_error::kind::too_large: return {409, failure.what(), "too_large"};
  case actors::set_error::kind::invalid: break;
  }
  return {422, failure.what(), "invalid"};
}

api_answer answer_to(const refused_line& bad) {
  const auto error = fmt::format("line {} of '{}': {}; nothing was changed", bad.what.line, bad.field, bad.what.why);
  return {422, fields::to_json(api::refused_set_line{error, "bad_line", bad.what.line, bad.what.why})};
}

void refuse_change_of_sets(const own_rights& rights) {
  rights.require_writes({store::put_op{store::table::sets, actors::set_keys::head(""), {}}});
  throw api_refusal{403, "only store and MANO nodes change sets and forwards, and end flows", "wrong_role"};
}

api::set_log_position position_shown(const actors::set_position& at) {
  return {std::to_string(at.load), at.offset};
}

api::void_line_list void_lines_shown(const members::member_list& lines) {
  constexpr std::size_t most_shown = 10;
  api::void_line_list out{lines.size()};
  lines.each_after({}, [&](members::record one) {
    out.first_void_lines.push_back(fmt::format("{} {}", members::text_of(one.key), one.label));
    return out.first_void_lines.size() < most_shown;
  });
  return out;
}

std::uint64_t number_in(const api_query& query, const std::string& key, std::uint64_t most, std::uint64_t absent) {
  const auto stated = query.find(key);
  if (stated == query.end())
    return absent;
  std::uint64_t out = 0;
  const auto* end = stated->second.data() + stated->second.size();
  if (const auto read = std::from_chars(stated->second.data(), end, out); read.ec != std::errc{} || read.ptr != end)
    throw api_refusal{400, fmt::format("'{}' must be a number", key), "invalid"};
  if (out > most)
    throw api_refusal{400, fmt::format("'{}' must be at most {}", key, most), "invalid"};
  return out;
}

bool strict_flag_in(const nlohmann::ordered_json& body, const char* key) {
  if (body.contains(key) && !body.at(key).is_boolean())
    throw api_refusal{400, fmt::format("'{}' must be true or false", key), "invalid"};
  return flag_in(body, key);
}

std::string keep_upload(const nlohmann::ordered_json& body, actors::set_uploads& uploads,
                        actors::set_uploads::content&& sent, std::uint64_t count, std::uint64_t bytes) {
  constexpr std::uint64_t spare_bytes = 256 << 20;
  // To commit it takes as much again.
  if (count > actors::max_set_members || free_memory_bytes() < spare_bytes + bytes)
    throw api_refusal{409, fmt::format("this node can't take more than these {} members; nothing was changed", count),
                      "too_large"};
  auto id = body.contains("upload") ? text_in(body, "upload") : std::to_string(random_bits());
  if (!uploads.keep(id, std::move(sent)))
    throw api_refusal{429, "this node has too many uploads; try again in two minutes", "busy"};
  return id;
}

} // namespace glocal::node
