#pragma once
// Writes the cluster file's instances, classes and services into a store that has never had them.
//
// What it is given outlives it. Threading: part of an actor, whose handler() runs the callbacks.

#include "actors/catalogue/catalogue_follower.hpp"
#include "actors/mano/known_instance.hpp"
#include "actors/mano/mano_settings.hpp"

namespace glocal::mano {

class catalogue_seeder {
public:
  catalogue_seeder(const actors::mano_settings& settings, actors::actor_store& to,
                   const actors::catalogue_follower& catalogue, error_sink note_error)
      : settings_{settings}, store_{to}, catalogue_{catalogue}, note_error_{std::move(note_error)} {}

  /// Begins, unless it is under way. Call it until the catalogue's head says that it is seeded.
  void seed();

private:
  void seed_instances(std::size_t from);
  void seed_descriptors();
  void fail(std::string_view why);

  const actors::mano_settings& settings_;
  actors::actor_store& store_;
  const actors::catalogue_follower& catalogue_;
  error_sink note_error_;
  bool is_seeding_ = false;
};

} // namespace glocal::mano
