#pragma once
// Writes a MANO's steps into table `instances` by compare-and-set, and their outcome into its own copy.
//
// What it is given outlives it. Threading: part of an actor, whose handler() runs the callbacks.

#include "actors/mano/instance_table.hpp"
#include "store/api/store.hpp"

namespace glocal::mano {

class instance_writer {
public:
  instance_writer(store::store& to, instance_table& instances, time_source now)
      : store_{to}, instances_{instances}, now_{std::move(now)} {}

  /// Ends the step of a busy instance with the row that is to stand, if the row still has `version`.
  /// @param row none: the instance goes, with its report.
  void write(const std::string& name, store::revision version, std::optional<model::vnf_instance> row);
  /// A step that is no more than this write. REQUIRES: it is not busy.
  void change(known_instance& instance, model::vnf_instance row);
  /// Adds an instance, unless the store has one of that name.
  void add(const model::vnf_instance& row);
  /// Writes why into its row, and puts the next attempt off.
  void note_failed_start(const std::string& name, const std::string& why);

private:
  store::store& store_;
  instance_table& instances_;
  time_source now_;
};

} // namespace glocal::mano
