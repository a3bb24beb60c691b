#pragma once
// What the handlers of sets, records and NATs share. Threading: any thread.

#include "actors/sets/set_rows.hpp"
#include "actors/sets/set_uploads.hpp"
#include "node/answers/sets.hpp"
#include "node/api/own_rights.hpp"
#include "node/http/request_body.hpp"

namespace glocal::node {

/// Thrown for a line of a request, which is then refused with the status 422.
struct refused_line {
  const char* field;
  members::bad_line what;
};

[[nodiscard]] api_refusal refusal_of(const actors::set_error& failure);
[[nodiscard]] api_answer answer_to(const refused_line& bad);
/// The handler of a POST at a node that may not change sets.
[[noreturn]] void refuse_change_of_sets(const own_rights& rights);

[[nodiscard]] api::set_log_position position_shown(const actors::set_position& at);
[[nodiscard]] api::void_line_list void_lines_shown(const members::member_list& lines);
/// Of the query's `key`. Throws api_refusal if it is no number up to `most`.
[[nodiscard]] std::uint64_t number_in(const api_query& query, const std::string& key, std::uint64_t most,
                                      std::uint64_t absent);
/// A flag that may be absent. Throws api_refusal for any other value: a `dry_run` that is not understood must not run.
[[nodiscard]] bool strict_flag_in(const nlohmann::ordered_json& body, const char* key);

/// Takes the upload that the body names out of `uploads`; a new one if it names none. Throws api_refusal.
template <class List>
[[nodiscard]] List upload_in(const nlohmann::ordered_json& body, actors::set_uploads& uploads) {
  if (!body.contains("upload"))
    return {};
  auto found = uploads.take(text_in(body, "upload"));
  if (!found || !std::holds_alternative<List>(*found))
    throw api_refusal{410, "this node has no such upload: it has failed, expired or been committed; begin again",
                      "gone"};
  return std::get<List>(std::move(*found));
}
/// Puts it back, if there is room for `count` members or lines that take `bytes`. @return its id. Throws api_refusal.
[[nodiscard]] std::string keep_upload(const nlohmann::ordered_json& body, actors::set_uploads& uploads,
                                      actors::set_uploads::content&& sent, std::uint64_t count, std::uint64_t bytes);

/// Turns what the method throws into the API's answers. One that gives an api_answer has written the route's answer.
template <class Answer, class Owner, class Method>
void serve_set_route(api_handlers& to, const api::route<Answer>& route, std::shared_ptr<Owner> owner, Method method) {
  to.serve(route, [owner = std::move(owner), method](const api_call& call) -> api_answer {
    try {
      if constexpr (std::is_same_v<decltype(std::invoke(method, *owner, call)), api_answer>)
        return std::invoke(method, *owner, call);
      else
        return {.body = fields::to_json<Answer>(std::invoke(method, *owner, call))};
    } catch (const actors::set_error& failure) {
      throw refusal_of(failure);
    } catch (const refused_line& bad) {
      return answer_to(bad);
    }
  });
}

} // namespace glocal::node
