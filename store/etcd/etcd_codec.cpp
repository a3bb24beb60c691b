#include "store/etcd/etcd_codec.hpp"

#include "base/base64.hpp"
#include "store/etcd/json_parts.hpp"

#include <algorithm>
#include <array>

namespace glocal::store::etcd {

using nlohmann::json;

namespace {

constexpr std::size_t max_members = 16;
constexpr std::size_t max_name_bytes = 255;

struct key_value {
  std::string key, text;
  std::uint64_t version = 0;
};

std::optional<key_value> read_key_value(const json& in) {
  auto key = bytes_of(in, "key"), text = bytes_of(in, "value");
  const auto version = number(in, "mod_revision");
  if (!key || !text || !version || *version == 0)
    return std::nullopt;
  return key_value{std::move(*key), std::move(*text), *version};
}

json range_operation(std::string_view key) {
  return {{"request_range", {{"key", to_base64(key)}}}};
}

/// What a range_operation found: a version of 0 when nothing. Nothing when it is no response to that.
std::optional<key_value> read_range(const json& response, std::string_view key) {
  const auto* range = member(response, "response_range");
  if (range == nullptr || !range->is_object())
    return std::nullopt;
  const auto* found = member(*range, "kvs");
  if (found == nullptr)
    return key_value{};
  if (!found->is_array() || found->size() != 1)
    return std::nullopt;
  auto row = read_key_value(found->front());
  if (!row || row->key != key)
    return std::nullopt;
  return row;
}

std::optional<register_value> value_of(const key_value& row) {
  if (row.version == 0)
    return register_value{};
  auto view = decode_view(row.text);
  if (!view)
    return std::nullopt;
  return register_value{row.version, std::move(*view)};
}

/// Of a transaction; null unless they are so many.
const json* responses_of(const json& in, std::size_t count) {
  const auto* found = member(in, "responses");
  return found != nullptr && found->is_array() && found->size() == count ? found : nullptr;
}

/// Here and below: nothing when it is no response to the call.
std::optional<std::optional<register_value>> read_result(const json& response, const read_call& call, const header&) {
  const auto row = read_range(response, call.key);
  if (!row)
    return std::nullopt;
  return std::make_optional(value_of(*row));
}

std::optional<set_outcome> read_result(const json& response, const set_call& call, const header& from) {
  const auto* in = member(response, "response_txn");
  const auto* responses = in == nullptr ? nullptr : responses_of(*in, 1);
  const auto succeeded = responses == nullptr ? std::nullopt : flag(*in, "succeeded");
  if (!succeeded)
    return std::nullopt;
  const auto done = [&](std::uint64_t version) -> std::optional<set_outcome> {
    auto view = decode_view(call.value);
    if (!view || version <= call.expected)
      return std::nullopt;
    return set_outcome{set_outcome::kind::done, {version, std::move(*view)}};
  };
  if (*succeeded)
    return member(responses->front(), "response_put") != nullptr ? done(from.revision) : std::nullopt;
  const auto row = read_range(responses->front(), call.key);
  if (!row || row->version == call.expected) // then it must have succeeded
    return std::nullopt;
  if (row->version > call.expected && row->text == call.value)
    return done(row->version); // another attempt, whose reply was lost or is late
  auto now = value_of(*row);
  return now ? set_outcome{set_outcome::kind::conflict, std::move(*now)} : set_outcome{};
}

template <class Result, class Call>
std::optional<answer<std::vector<Result>>> read_results(std::string_view body, std::span<const Call> calls) {
  const auto in = json::parse(body, nullptr, false);
  const auto from = read_header(in);
  const auto* responses = responses_of(in, calls.size());
  if (!from || responses == nullptr)
    return std::nullopt;
  answer<std::vector<Result>> out{from->cluster};
  for (std::size_t i = 0; i < calls.size(); ++i) {
    auto result = read_result((*responses)[i], calls[i], *from);
    if (!result)
      return std::nullopt;
    out.value.push_back(std::move(*result));
  }
  return out;
}

json to_json(const store::member& who) {
  return {{"node", who.node}, {"incarnation", who.incarnation}};
}

std::optional<store::member> read_member(const json& in) {
  const auto *node = member(in, "node"), *incarnation = member(in, "incarnation");
  if (node == nullptr || !node->is_string() || incarnation == nullptr || !incarnation->is_number_unsigned())
    return std::nullopt;
  const auto& name = node->get_ref<const std::string&>();
  if (name.empty() || name.size() > max_name_bytes)
    return std::nullopt;
  return store::member{name, incarnation->get<std::uint64_t>()};
}

} // namespace

std::string prefix_of(std::string_view cluster) {
  return "/glocal/" + std::string{cluster} + "/register/";
}

std::string key_of(std::string_view cluster, slot_id slot) {
  return prefix_of(cluster) + std::to_string(slot);
}

std::string encode_view(const slot_view& view, std::string_view writer) {
  json out{{"epoch", view.epoch}, {"primary", to_json(view.primary)}, {"members", json::array()}, {"writer", writer}};
  out["store"] = view.store;
  for (const auto& who : view.members)
    out["members"].push_back(to_json(who));
  return out.dump(-1, ' ', false, json::error_handler_t::replace);
}

std::optional<slot_view> decode_view(std::string_view text) {
  const auto in = json::parse(text, nullptr, false);
  const auto *epoch = member(in, "epoch"), *primary = member(in, "primary"), *members = member(in, "members");
  if (epoch == nullptr || !epoch->is_number_unsigned() || primary == nullptr || members == nullptr ||
      !members->is_array() || members->size() > max_members)
    return std::nullopt;
  slot_view out;
  out.epoch = epoch->get<epoch_number>();
  if (const auto* store = member(in, "store")) {
    if (!store->is_number_unsigned())
      return std::nullopt;
    out.store = store->get<store_id>();
  }
  auto first = read_member(*primary);
  if (!first)
    return std::nullopt;
  out.primary = *first;
  for (const auto& each : *members) {
    auto who = read_member(each);
    if (!who || (!out.members.empty() && *who <= out.members.back()))
      return std::nullopt;
    out.members.push_back(*who);
  }
  if (!out.has(out.primary))
    return std::nullopt;
  return out;
}

std::string request_of(std::span<const read_call> calls) {
  auto all = json::array();
  for (const auto& call : calls)
    all.push_back(range_operation(call.key));
  return json{{"success", std::move(all)}}.dump();
}

std::string request_of(std::span<const set_call> calls) {
  auto all = json::array();
  for (const auto& [key, expected, value] : calls) {
    const auto name = to_base64(key);
    json one{{"compare",
              {{{"key", name}, {"target", "MOD"}, {"result", "EQUAL"}, {"mod_revision", std::to_string(expected)}}}},
             {"success", {{{"request_put", {{"key", name}, {"value", to_base64(value)}}}}}},
             {"failure", json::array({range_operation(key)})}};
    all.push_back({{"request_txn", std::move(one)}});
  }
  return json{{"success", std::move(all)}}.dump();
}

std::string watch_request(std::string_view prefix, std::uint64_t from) {
  std::string end{prefix};
  ++end.back(); // prefixes end with a slash
  json create{{"key", to_base64(prefix)}, {"range_end", to_base64(end)}, {"filters", {"NODELETE"}}};
  if (from != 0)
    create["start_revision"] = std::to_string(from);
  return json{{"create_request", std::move(create)}}.dump();
}

std::optional<answer<std::vector<std::optional<register_value>>>> decode_results(std::string_view body,
                                                                                 std::span<const read_call> calls) {
  return read_results<std::optional<register_value>>(body, calls);
}

std::optional<answer<std::vector<set_outcome>>> decode_results(std::string_view body, std::span<const set_call> calls) {
  return read_results<set_outcome>(body, calls);
}

std::optional<answer<watch_changes>> decode_watch(std::string_view line, std::string_view prefix) {
  const auto in = json::parse(line, nullptr, false);
  const auto* result = member(in, "result");
  const auto from = result == nullptr ? std::nullopt : read_header(*result);
  if (!from)
    return std::nullopt;
  answer<watch_changes> out{from->cluster, {{}, from->revision + 1}};
  if (const auto* canceled = member(*result, "canceled"); canceled != nullptr && *canceled == true)
    out.value.next = 0;
  const auto* events = member(*result, "events");
  if (events == nullptr)
    return out;
  if (!events->is_array())
    return std::nullopt;
  for (const auto& event : *events) {
    const auto* kv = member(event, "kv");
    const auto row = kv == nullptr ? std::nullopt : read_key_value(*kv);
    if (!row || !row->key.starts_with(prefix))
      continue;
    const auto name = std::string_view{row->key}.substr(prefix.size());
    slot_id slot = 0;
    const auto [end, failure] = std::from_chars(name.data(), name.data() + name.size(), slot);
    auto value = value_of(*row);
    if (value && failure == std::errc{} && end == name.data() + name.size())
      out.value.changes.emplace_back(slot, std::move(*value));
  }
  return out;
}

/// Keys and values are base64: braces are never inside a string.
std::optional<std::string> take_fragment(std::string& begun) {
  constexpr std::string_view events_begin = R"("events":[)", between_events = "}},";
  const auto name = begun.find(events_begin), last = begun.rfind(between_events);
  if (name == std::string::npos || last == std::string::npos || last < name || begun.find(R"("watch_id":)") > name)
    return std::nullopt;
  const auto first = name + events_begin.size(), rest = last + between_events.size();
  auto out = begun.substr(0, rest - 1) + R"(],"fragment":true}})";
  begun.erase(first, rest - first);
  return out;
}

} // namespace glocal::store::etcd
