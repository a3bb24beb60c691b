#pragma once
// Gives each class that has a scale as many instances as its edges ask for, and sees to it that they go only where
// there is room (placement.hpp). Adds the successors of instances that are to be made anew (lifecycle.hpp).
//
// What it is given outlives it. Threading: one owner.

#include "actors/mano/instance_assessor.hpp"
#include "actors/mano/instance_writer.hpp"

namespace glocal::mano {

class class_scaler {
public:
  /// @param reserved names that no instance may have.
  class_scaler(const std::set<std::string>& reserved, const class_table& classes, const instance_reports& reports,
               const edge_presence& edges, instance_table& instances, const instance_assessor& assessor,
               instance_writer& writer)
      : reserved_{reserved}, classes_{classes}, reports_{reports}, edges_{edges}, instances_{instances},
        assessor_{assessor}, writer_{writer} {}

  /// How many instances the edges ask for; the class's scale bounds it.
  void want(const std::string& vnf_class, std::uint32_t instances) { wanted_[vnf_class] = instances; }
  /// Adds and ends instances. REQUIRES: the assessor's look has grouped the classes that scale.
  void scale_classes();
  /// For those of them that need one, a few of each class at a time. REQUIRES: the assessor's look has grouped them.
  void add_successors(const std::vector<known_instance*>& instances);
  /// Calls off the moves of scaled instances that have not begun, if their new edge has no room.
  void call_off_moves_without_room();

  /// By class, why it has fewer instances than it should.
  [[nodiscard]] const std::map<std::string, std::string>& shortages() const noexcept { return shortages_; }

private:
  /// Ends some that are too many. @return how many are missing.
  [[nodiscard]] std::uint32_t scale_in(const model::vnf_class& vnf_class);
  void scale_out(const std::map<std::string, std::uint32_t>& missing);
  /// Under the class's first free name.
  [[nodiscard]] model::vnf_instance new_row(const model::vnf_class& vnf_class, const host_node& place) const;
  [[nodiscard]] std::vector<host_node> nodes_now() const;
  [[nodiscard]] occupancy occupancy_now() const;
  [[nodiscard]] std::size_t successions_in(const model::vnf_class& vnf_class) const;

  const std::set<std::string>& reserved_;
  const class_table& classes_;
  const instance_reports& reports_;
  const edge_presence& edges_;
  instance_table& instances_;
  const instance_assessor& assessor_;
  instance_writer& writer_;
  std::map<std::string, std::uint32_t> wanted_;
  std::map<std::string, std::string> shortages_;
};

} // namespace glocal::mano
