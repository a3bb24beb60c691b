#include "actors/catalogue/catalogue_keeper.hpp"

#include "actors/catalogue/catalogue_commit.hpp"
#include "actors/model/catalogue_keys.hpp"
#include "base/log.hpp"
#include "runtime/actor/atoms.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace glocal::actors {

namespace {

constexpr std::chrono::milliseconds collection_period = dead_row_grace / 2;
/// Edges wait for a migration.
constexpr std::chrono::milliseconds failed_look_pause{250};
constexpr std::size_t erasures_at_once = 1000;

std::set<std::string> keys_named_by(const stored_catalogue& catalogue) {
  std::set<std::string> out;
  for (std::size_t i = 0; i < catalogue.head.chunks.size(); ++i)
    out.insert(chunk_key(catalogue.head.chunks[i], i));
  for (const auto& [name, history] : catalogue.descriptors)
    for (const auto& event : history)
      if (!event.is_removal)
        out.insert(descriptor_key(name, event));
  return out;
}

} // namespace

catalogue_keeper::catalogue_keeper(caf::actor_config& config, caf::actor store_client)
    : observed_actor{config, "catalogue keeper", std::string{catalogue_keeper_name}},
      store_{*this, std::move(store_client)} {}

caf::behavior catalogue_keeper::make_behavior() {
  // A catalogue of 0.1.0 may also appear later, from a snapshot of etcd.
  const auto look_at = [this](std::string_view key, store::watch_event::kind what) {
    (void)store_.watch(store::table::catalogue, std::string{key}, [this, what](const store::watch_event& event) {
      if (event.what == what)
        look();
    });
  };
  look_at(seeded_key, store::watch_event::kind::put);
  look_at(model::keys::catalogue_head, store::watch_event::kind::erase);
  look();
  return caf::message_handler{[this](runtime::tick_atom) {
           if (clock().now() >= due_)
             look();
         }}
      .or_else(store_.handler());
}

void catalogue_keeper::look() {
  is_outdated_ = std::exchange(is_looking_, true);
  if (is_outdated_)
    return;
  scan_catalogue(store_, [this](const expected<catalogue_table, store::store_error>& table) {
    if (table && table->needs_migration())
      return migrate(*table);
    if (table && table->head)
      collect(*table);
    look_after(table && !is_outdated_ ? collection_period : failed_look_pause);
  });
}

void catalogue_keeper::look_after(std::chrono::milliseconds pause) {
  is_looking_ = false;
  due_ = clock().now() + pause;
  delayed_send(this, pause, runtime::tick_atom_v);
}

void catalogue_keeper::migrate(const catalogue_table& table) {
  const auto former = table.catalogue(catalogue_extent::all_versions).value();
  auto commit = commit_of_replacement(std::nullopt, former);
  if (!commit) {
    note_error("cannot migrate the catalogue of 0.1.0: " + commit.error());
    return look_after(collection_period);
  }
  write_commit(store_, std::move(*commit), [this, count = former.descriptors.size()](const auto& has_won) {
    if (!has_won)
      note_error("cannot migrate the catalogue of 0.1.0, will retry: " + std::string{store::name(has_won.error())});
    else if (*has_won)
      spdlog::info("migrated the catalogue of 0.1.0: {} descriptors with their history", count);
    look_after(failed_look_pause);
  });
}

void catalogue_keeper::collect(const catalogue_table& table) {
  const auto now = table.catalogue(catalogue_extent::manifest_only);
  if (!now) // also when a change overtook the scan
    return note_error("cannot collect unused rows this time: " + now.error().text());
  const auto named = keys_named_by(*now);
  const auto time = clock().now();
  const auto were_dead = std::exchange(dead_, {}), were_pending = std::exchange(pending_, {});
  std::vector<std::string> to_erase;
  bool has_abandoned_change = false;
  for (const auto& [key, value] : table.rows) {
    const auto generation = is_row_of_first_layout(key) ? 0 : generation_in(key);
    if (!generation || named.contains(key))
      continue;
    const bool is_dead = *generation <= now->head.id.generation;
    const auto& seen = is_dead ? were_dead : were_pending;
    const auto earlier = seen.find(key);
    const auto since = earlier == seen.end() ? time : earlier->second;
    (is_dead ? dead_ : pending_).emplace(key, since);
    if (time - since < dead_row_grace)
      continue;
    if (is_dead)
      to_erase.push_back(key);
    else
      has_abandoned_change = true;
  }
  erase(std::move(to_erase));
  if (has_abandoned_change)
    fail_pending_changes(*now);
}

/// After a failure the next look goes on.
void catalogue_keeper::erase(std::vector<std::string> keys) {
  store::batch operations;
  for (; !keys.empty() && operations.size() < erasures_at_once; keys.pop_back())
    operations.push_back(store::erase_op{store::table::catalogue, std::move(keys.back())});
  if (operations.empty())
    return;
  store_.execute(std::move(operations), [this, keys = std::move(keys)](const store::batch_reply& results) mutable {
    if (!results)
      return;
    collected_ += static_cast<std::uint64_t>(std::ranges::count_if(*results, &store::op_result::ok));
    erase(std::move(keys));
  });
}

void catalogue_keeper::fail_pending_changes(const stored_catalogue& now) {
  if (auto commit = commit_of_edits(now, {}, {}, now.head.is_seeded))
    write_commit(store_, std::move(*commit), [](const auto&) {});
}

runtime::state_entries catalogue_keeper::state_summary() const {
  return {{"rows_collected", collected_}};
}

} // namespace glocal::actors
