#pragma once
// Which paths have to change, and how: the pure half of the path keeper.
//
// Repair: a path that crosses an instance which is down, or of a stateless class and to take no more flows, goes
// through another one of its class; when there is none, past the class if that is `when_down: pass`, else it stays and
// waits. Past a stateless class it comes back when an instance is up again; flows that began without a stateful one end
// without it. One that was led to a stateless instance as that ended is repaired where it crosses a stateful one.
// An instance that carries sessions is not replaced here. Its path gets a handover, which the heir's edge completes
// (actors/edge/sessions/path_takeover.hpp); so does one that takes no more flows, once its sessions are stored.
// Balance: an instance of a stateless class that carries clearly more than its class's mean gives away
// whole paths, so many that it has the mean. What all hot ones give together is what the others lack, and each path's
// new instance is drawn in proportion to that: so edges that act at the same moment on the same state do not herd.
// Paths of a service whose policy does not seek even load go only while the instance is beyond its capacity.
// Hysteresis: only after `patient_digests` in a row, and not again until what was moved can be seen.
// An instance that rewrites has VLANs for few paths: repairs prefer one with room, balance needs it, and a path that
// finds none all the same is given up.
//
// A change names the version it is of: whoever changes a path first wins, the others adopt (docs/design.md,
// "Indirection"). Deterministic for a seed. Threading: none. Cost of a question: O(instances here + the paths it is
// about).

#include "actors/edge/shared/path_crossings.hpp"
#include "actors/edge/shared/seen_hands.hpp"
#include "actors/model/model.hpp"
#include "actors/policy/random_source.hpp"
#include "store/api/types.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace glocal::actors {

class path_steering {
public:
  /// Over its class's mean by so much, and by so many flows of mean load, an instance is hot.
  static constexpr double hot = 1.10;
  static constexpr double least_excess = 2;
  /// Of an instance or a path: its packets a second, each flow taken for one at least. Flows alone would call two
  /// instances even of which one has the downloads.
  [[nodiscard]] static constexpr double load_of(double flows, double rate_pps) noexcept { return flows + rate_pps; }
  static constexpr int patient_digests = 2, settling_digests = 3;
  /// So many times what its paths carry now, the load published for an instance is no longer true.
  static constexpr double outdated = 4;
  /// So often a path is led past the same edges that do not answer. Who leads it back reaches them: the underlay is
  /// split, and without an end both sides would pull at the path as fast as the store lets them.
  static constexpr std::size_t most_stand_ins = 2;
  /// After so many calls of age_handovers() an heir is given up. A full conntrack table takes half as long.
  static constexpr unsigned most_handover_age = 20;

  struct change {
    model::service_path path;
    store::revision expected = 0;

    bool operator==(const change&) const = default;
  };

  explicit path_steering(std::uint64_t seed) : random_{seed} {}

  // The global state. What is not there (any more) is a nullopt.
  void update(model::path_id id, std::optional<model::service_path> path, store::revision version);
  void update(const std::string& name, std::optional<model::vnf_instance> instance);
  /// Its row has left a cache that has only some: it may have ended, or is just not needed here.
  void drop(const std::string& instance);
  void update(const std::string& name, std::optional<model::vnf_class> vnf_class);
  void update(const std::string& name, std::optional<model::service> service);
  /// True when it has other instances than before: only then can repairs() do more than before.
  bool update(const model::class_digest& digest);

  /// An instance is replaced or bypassed only when `knows_class` says so: a digest that is not read yet must not count
  /// as one without candidates.
  void ask_before_repairs(std::function<bool(const std::string&)> knows_class) {
    knows_class_ = std::move(knows_class);
  }

  // What this edge sees for itself.
  void turned(const model::vnf_instance& instance, bool healthy);
  /// The store has all sessions of an instance here that takes no more flows.
  void note_stored(const std::string& instance);
  /// Call it once a second.
  void age_handovers();
  /// Edges that do not answer, and the paths this edge has flows on: those are repaired although others monitor them.
  /// Paths wait for the stateful instances of those that are `reloading`.
  /// Cost: O(all instances + the paths through those edges).
  void unreachable(std::set<std::string> edges, std::set<model::path_id> used, std::set<std::string> reloading = {});

  /// What has to change now for packets to get through.
  [[nodiscard]] std::vector<change> repairs();
  /// What this edge's instances of the class give away; asked after each of its digests.
  /// @param load_on what crosses this edge on a path, as load_of() has it; 0 when it is not known.
  [[nodiscard]] std::vector<change> balance(const std::string& vnf_class,
                                            const std::function<double(model::path_id)>& load_on);
  /// For a path that has no VLAN at `instance`, where those of `tagged` have. Nothing unless one of these can take its
  /// flows: else it would only be made again, and it is to get the next VLAN that is free.
  [[nodiscard]] std::optional<change> give_up(model::path_id id, const std::string& instance,
                                              const model::tags_by_path& tagged) const;

  /// The instances that should be at `node`, and of which it was not said how they have turned.
  [[nodiscard]] std::vector<model::vnf_instance> unheard_of(const std::string& node) const;
  [[nodiscard]] std::size_t paths() const noexcept { return paths_.size(); }
  [[nodiscard]] bool has_path(model::path_id id) const { return paths_.contains(id); }
  [[nodiscard]] const path_crossings& crossings() const noexcept { return crossings_; }
  /// Whether repairs() may have something to say of it.
  [[nodiscard]] bool is_amiss(const model::service_path& path) const;
  /// Whether edges may use it before the store has it: it only replaces lost stateless instances of a provisional
  /// service.
  [[nodiscard]] bool may_be_provisional(const change& wanted) const;
  /// Those of its instances.
  [[nodiscard]] std::set<std::string> edges_of(const model::service_path& path) const;

private:
  struct known_path {
    model::service_path path;
    store::revision version = 0;
  };

  [[nodiscard]] bool is_lost(const std::string& instance, model::path_id on) const;
  /// It works, and its paths are to be handed on.
  [[nodiscard]] bool is_leaving(const std::string& instance) const;
  /// Whether it is known to, or known not to.
  [[nodiscard]] std::optional<bool> carries_sessions(const std::string& instance) const;
  /// Gives up the handovers that will not be completed. @return the heirs that were waited for in vain.
  std::set<std::string> review_handovers(model::service_path& path) const;
  void note_stranded(const std::string& instance);
  void note_orphaned(model::path_id id);
  [[nodiscard]] bool may_stand_in(const known_path& known) const;
  [[nodiscard]] bool is_here(const std::string& instance) const;
  [[nodiscard]] bool has_own_instance_of(const std::string& vnf_class) const;
  /// The class at a position of a path; nullptr when it is gone past, and the path is not of its service as that is
  /// now.
  [[nodiscard]] const std::string* class_at(const model::service_path& path, std::size_t position) const;
  /// nullptr when it was removed.
  [[nodiscard]] const model::service* service_of(const model::service_path& path) const;
  /// As far as its row says, which may be newer than the digest it was in.
  [[nodiscard]] bool is_still_candidate(const model::class_digest::candidate& seen) const;
  [[nodiscard]] std::optional<change> repaired(const known_path& known);
  [[nodiscard]] std::optional<std::string> replacement(const std::string& vnf_class, const known_path& known,
                                                       const std::string& lost, const std::set<std::string>& slow);
  [[nodiscard]] bool is_per_subscriber(const std::string& vnf_class, const model::service* in) const;
  [[nodiscard]] bool has_successor(const std::string& instance, const std::string& vnf_class) const;
  [[nodiscard]] bool is_stateful(const std::string& vnf_class) const;
  /// @param coming paths that are being led to it.
  [[nodiscard]] bool has_tag_to_spare(const std::string& vnf_class, const std::string& instance, double coming) const;
  [[nodiscard]] bool can_take_flows(const model::service_path& path, const model::service_path& of) const;

  policy::random_source random_;
  std::function<bool(const std::string&)> knows_class_ = [](const std::string&) { return true; };
  std::map<model::path_id, known_path> paths_;
  path_crossings crossings_;
  std::map<std::string, model::vnf_instance> instances_;
  std::map<std::string, model::vnf_class> classes_;
  std::map<std::string, model::service> services_;
  std::map<std::string, std::vector<model::class_digest::candidate>> candidates_;
  /// Of classes that are dealt into hands.
  std::map<std::string, seen_hands> large_classes_;
  struct own_instance {
    bool is_healthy = false;
    /// As it was when this edge last looked: a later one may be elsewhere.
    std::string node;
    std::uint32_t generation = 0;
    bool is_stored = false;
  };
  std::map<std::string, own_instance> here_;
  std::set<std::string> unreachable_, reloading_;
  std::set<model::path_id> used_;
  /// Those of them that lead through such an edge, or have changed since that was last said.
  std::set<model::path_id> stranded_;
  /// Instances of stateless classes that were seen to end, with their classes, until their names are used again; and
  /// the paths across them whose flows have state here.
  std::map<std::string, std::string> ended_;
  std::set<model::path_id> orphaned_;
  /// The versions of paths that were to be led past `unreachable_`.
  std::map<model::path_id, std::set<store::revision>> stood_in_;
  /// The paths that have handovers, each with the calls of age_handovers() since it last changed.
  std::map<model::path_id, unsigned> handing_over_;
  /// Paths put on an instance since its class's last digest.
  std::map<std::string, double> moved_;
  /// Digests in a row with the instance hot; negative: so many until it may give away again.
  std::map<std::string, int> patience_;
};

} // namespace glocal::actors
