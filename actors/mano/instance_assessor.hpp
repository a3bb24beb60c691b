#pragma once
// Judges instances by their rows, their reports, their edges and the rest of their class: the facts that next_step()
// (lifecycle.hpp) and scaling decide by. It changes no instance.
//
// What it is given outlives it. Threading: one owner.

#include "actors/edge/shared/path_crossings.hpp"
#include "actors/mano/class_table.hpp"
#include "actors/mano/edge_presence.hpp"
#include "actors/mano/instance_reports.hpp"
#include "actors/mano/instance_table.hpp"
#include "actors/mano/lifecycle.hpp"
#include "actors/mano/mano_settings.hpp"

namespace glocal::mano {

class instance_assessor {
public:
  instance_assessor(const actors::mano_settings& settings, const class_table& classes, const instance_reports& reports,
                    const edge_presence& edges, const actors::path_crossings& crossings, time_source now)
      : settings_{settings}, classes_{classes}, reports_{reports}, edges_{edges}, crossings_{crossings},
        now_{std::move(now)} {}

  /// Begins a look. It groups the instances of those classes that have one which may need a step, and with `scales`
  /// also of the classes that scale or rewrite. The groups are valid until an instance is erased.
  /// @return the instances that may need a step.
  [[nodiscard]] std::vector<known_instance*> begin_look(instance_table& instances, bool scales);
  /// A step has begun for one that was not changing: its class can spare one fewer in this look.
  void note_changing(const known_instance& instance);

  /// These two REQUIRE that this look has grouped the class.
  [[nodiscard]] instance_view view_of(const known_instance& of) const;
  [[nodiscard]] const std::vector<known_instance*>& members_of(const std::string& vnf_class) const {
    return by_class_.at(vnf_class).all;
  }
  /// Of the grouped classes, the instances that rewrite.
  [[nodiscard]] std::set<std::string> rewriting() const;

  /// The one that was made for it, unless that is to end or outdated; null if there is none. REQUIRES: as view_of().
  [[nodiscard]] const known_instance* successor_of(const known_instance& of) const;
  /// Whether new flows can be sent to it now.
  [[nodiscard]] bool serves(const known_instance& instance) const;
  [[nodiscard]] bool is_crossed(const known_instance& of) const { return !crossings_.of(of.row.name).empty(); }
  /// One that has just begun is not known to all edges yet.
  [[nodiscard]] bool is_settled(const known_instance& of) const;
  /// It has waited for its flows as long as its class allows.
  [[nodiscard]] bool is_overdue(const known_instance& of) const;
  /// Its edge answers nobody, and has not for long: what it kept is gone, as far as anybody can tell.
  [[nodiscard]] bool is_lost(const known_instance& of) const;

private:
  struct class_members {
    std::vector<known_instance*> all, successors;
    /// Those that are changing; and of the others, those that all edges send flows to.
    std::uint32_t changing = 0, steady = 0;
  };

  [[nodiscard]] bool is_at_rest(const known_instance& of) const;
  [[nodiscard]] bool is_dead(const known_instance& of) const;
  [[nodiscard]] bool is_quiet(const known_instance& of) const;
  /// Another one of its class takes new flows, or is about to. REQUIRES: this one does not.
  [[nodiscard]] bool has_successor(const known_instance& of, bool with_sessions = false) const;
  /// Another one takes its flows, and the class can spare one more (spared_at_once).
  [[nodiscard]] bool is_replaceable(const known_instance& of) const;
  [[nodiscard]] bool is_steady(const known_instance& of) const;
  [[nodiscard]] bool is_superfluous(const known_instance& successor) const;
  [[nodiscard]] bool serves_alone(const known_instance& of) const;

  const actors::mano_settings& settings_;
  const class_table& classes_;
  const instance_reports& reports_;
  const edge_presence& edges_;
  const actors::path_crossings& crossings_;
  time_source now_;
  std::map<std::string, class_members> by_class_;
};

} // namespace glocal::mano
