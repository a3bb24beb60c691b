#include "actors/radius/session_rows.hpp"

#include "base/hash.hpp"

#include <spdlog/fmt/fmt.h>

#include <ranges>

namespace glocal::actors::radius {

std::string session_keys::of_gateway(std::uint64_t gateway) {
  return fmt::format("{}{:016x}/", all, gateway);
}

std::array<std::string, 2> session_keys::of(const report& said, std::uint64_t id) {
  const auto first = fmt::format("{}{:016x}", of_gateway(said.gateway), id);
  const std::array who{said.from.name, said.user, said.port, hash_text(members::name_rule{}.fold(said.label))};
  return {first, fmt::format("{}/{:016x}", first, hash_bytes(who.data(), sizeof who))};
}

std::array<std::string, 2> session_keys::of_restart(const report& said) {
  const auto any = fmt::format("gateway/{:016x}", said.gateway);
  return {any, said.from == origin{} ? any : fmt::format("{}/{:016x}", any, hash_bytes(&said.from, sizeof said.from))};
}

session_rows::session_rows(const set_rows& rows, const std::set<std::string>& keys) {
  store::batch reads;
  for (const auto& key : keys)
    reads.emplace_back(store::get_op{store::table::sets, key});
  for (const auto& [key, read] : std::views::zip(keys, rows.execute_all(std::move(reads)))) {
    if (!key.starts_with(session_keys::all)) {
      restarts_[key] = read.found ? row_in<unix_ms>(read.found->value).value_or(0) : 0;
    } else if (auto& its = sessions_.emplace_hint(sessions_.end(), key, row{})->second; read.found) {
      its.after = its.before = row_in<session>(read.found->value).value_or(session{});
      its.version = read.found->version;
    }
  }
}

session_rows::row& session_rows::edit(const std::string& key) {
  auto& found = *sessions_.find(key);
  if (!std::exchange(found.second.is_edited, true))
    edited_.push_back(&found);
  return found.second;
}

std::set<std::string> session_rows::write(const set_rows& rows) const {
  store::batch writes;
  std::vector<std::string_view> keys;
  for (const auto* each : edited_)
    if (const auto& [key, its] = *each; its.after != its.before) {
      writes.emplace_back(
          store::compare_and_set_op{store::table::sets, key, fields::to_json(its.after), its.version, 0});
      keys.push_back(key);
    }
  std::set<std::string> lost;
  for (const auto& [key, result] : std::views::zip(keys, rows.execute_all(std::move(writes))))
    if (!result.ok())
      lost.emplace(key);
  return lost;
}

} // namespace glocal::actors::radius
