#include "node/api/catalogue_store.hpp"

#include "actors/catalogue/catalogue_table.hpp"
#include "actors/model/catalogue_keys.hpp"
#include "actors/model/subscriber_keys.hpp"
#include "actors/sets/set_plans.hpp"
#include "actors/subscribers/record_reading.hpp"
#include "node/api/set_api.hpp"
#include "node/http/http_api.hpp"

#include <chrono>
#include <ranges>
#include <utility>

namespace glocal::node {

namespace {

constexpr std::chrono::seconds catalogue_call_time{5};

std::vector<store::op_result> call_store(const store_caller& store, store::batch operations, const char* outcome) {
  auto done = store.execute(std::move(operations), catalogue_call_time);
  if (!done)
    throw api_refusal{503, std::string{outcome} + ": the store answers " + std::string{store::name(done.error())},
                      "unavailable"};
  return std::move(*done);
}

std::vector<store::op_result> read_rows(const store_caller& store, store::batch reads) {
  return call_store(store, std::move(reads), "the catalogue can't be read");
}

api_refusal damage(const actors::incomplete_catalogue& why) {
  if (why.is_of_later_release)
    return {409, "this node can't read the catalogue: " + why.text(), "old_version"};
  return {500, "the catalogue is damaged: " + why.text() + "; restore a backup", "damaged"};
}

actors::stored_catalogue read_named_by(const store_caller& store, const store::entry& head,
                                       actors::catalogue_extent extent) {
  for (actors::catalogue_rows rows;;) {
    auto stored = actors::assemble_catalogue(head, rows, extent);
    if (stored)
      return std::move(*stored);
    if (stored.error().missing.empty())
      throw damage(stored.error());
    for (const auto& reads : actors::reads_of(stored.error().missing)) {
      auto results = read_rows(store, reads);
      for (std::size_t i = 0; i < reads.size(); ++i) {
        if (!results[i].found)
          throw damage({{{store::key_of(reads[i])}}});
        rows.emplace(store::key_of(reads[i]), std::move(results[i].found->value));
      }
    }
  }
}

/// Of a store that had no head just now.
actors::stored_catalogue read_headless(const store_caller& store, actors::catalogue_extent extent) {
  actors::catalogue_table table;
  for (auto scanned = store.read_tables({store::table::catalogue}); auto& row : scanned.front())
    table.add(std::move(row));
  if (table.needs_migration())
    throw api_refusal{503, "the catalogue of 0.1.0 is not migrated yet; the first upgraded store node does that",
                      "unavailable"};
  return table.head ? read_named_by(store, *table.head, extent) : actors::stored_catalogue{};
}

/// Those that were loaded, have a plan, or that records name.
set_names read_set_names(const store_caller& store) try {
  const auto rows = set_rows_of(store);
  auto out = actors::read_plans(rows) | std::views::keys | std::ranges::to<set_names>();
  rows.scan(actors::set_keys::all_heads, [&](const auto& page) {
    for (const auto& row : page)
      out.insert(row.key.substr(actors::set_keys::all_heads.size()));
  });
  if (std::ranges::any_of(out, [](const auto& name) { return name.starts_with(model::own_sets::records); }))
    out.insert_range(actors::sets_of_records(rows, rows.heads()) | std::views::keys);
  std::erase_if(out, model::own_sets::is_one);
  return out;
} catch (const actors::set_error& failure) {
  throw api_refusal{503, failure.what(), "unavailable"};
}

} // namespace

catalogue read_catalogue(const store_caller& store, actors::catalogue_extent extent) {
  const auto get = [](std::string_view key) { return store::get_op{store::table::catalogue, std::string{key}}; };
  const auto rows = read_rows(store, {get(model::keys::catalogue_head), get(model::keys::active_mano)});
  const auto &head = rows[0].found, &mano = rows[1].found;
  auto view = actors::catalogue_view::of(head ? read_named_by(store, *head, extent) : read_headless(store, extent));
  if (!view)
    throw damage(view.error());
  catalogue out{std::move(*view), store.read_tables({store::table::instances}).front()};
  out.active_mano = mano ? mano->value : std::string{};
  out.stored_sets = [store] { return read_set_names(store); };
  return out;
}

std::string read_version(const store_caller& store, const catalogue& now, const std::string& key,
                         std::uint32_t version) {
  if (const auto* history = now.stored.history(key))
    for (const auto& event : *history)
      if (event.version == version && !event.is_removal) {
        const auto row = actors::descriptor_key(key, event);
        auto found = std::move(read_rows(store, {store::get_op{store::table::catalogue, row}}).front().found);
        if (!found)
          throw damage({{{row}}});
        return std::move(found->value);
      }
  return {};
}

bool commit_catalogue(const store_caller& store, actors::catalogue_commit commit) {
  for (auto& rows : commit.rows)
    call_store(store, std::move(rows), "nothing was changed");
  return commit.has_won(call_store(store, {commit.head}, "the change was made wholly or not at all").front());
}

} // namespace glocal::node
