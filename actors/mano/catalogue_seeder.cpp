#include "actors/mano/catalogue_seeder.hpp"

#include "actors/model/catalogue_keys.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "base/log.hpp"

#include <algorithm>
#include <utility>

namespace glocal::mano {

/// The instances first: the catalogue's head says that they are there, and they are not written a second time.
void catalogue_seeder::seed() {
  if (!std::exchange(is_seeding_, true))
    seed_instances(0);
}

void catalogue_seeder::seed_instances(std::size_t from) {
  constexpr std::size_t rows_at_once = 64;
  if (from >= settings_.instances.size())
    return seed_descriptors();
  store::batch rows;
  for (auto i = from; i < std::min(from + rows_at_once, settings_.instances.size()); ++i) {
    auto instance = settings_.instances[i];
    instance.phase = model::instance_phase::starting;
    rows.push_back(store::put_if_absent_op{store::table::instances, model::keys::instance(instance.name),
                                           model::encode(instance), 0});
  }
  store_.execute(std::move(rows), [this, from](const store::batch_reply& done) {
    done ? seed_instances(from + rows_at_once) : fail(store::name(done.error()));
  });
}

/// What an operator has applied or removed already stays as it is.
void catalogue_seeder::seed_descriptors() {
  const auto& base = catalogue_.now().stored;
  if (base.head.is_seeded) {
    is_seeding_ = false;
    return;
  }
  actors::descriptor_edits edits;
  for (const auto& vnf_class : settings_.classes)
    edits.emplace(model::keys::vnf_class(vnf_class.name), model::encode(vnf_class));
  for (const auto& service : settings_.services)
    edits.emplace(model::keys::service(service.name), model::encode(service));
  std::erase_if(edits, [&](const auto& edit) { return base.history(edit.first) != nullptr; });
  auto commit = actors::commit_of_edits(base, edits, settings_.seed_origin(), true);
  if (!commit)
    return fail(commit.error());
  actors::write_commit(store_, std::move(*commit), [this](const expected<bool, store::store_error>& has_won) {
    if (!has_won)
      return fail(store::name(has_won.error()));
    is_seeding_ = false;
    if (*has_won)
      spdlog::info("catalogue initialised with the cluster file's {} services and {} classes",
                   settings_.services.size(), settings_.classes.size());
  });
}

/// The next look begins again.
void catalogue_seeder::fail(std::string_view why) {
  note_error_("the cluster file's catalogue could not be written to the store yet: " + std::string{why});
  is_seeding_ = false;
}

} // namespace glocal::mano
