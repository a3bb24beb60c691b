#pragma once
// Keeps paths on instances that let packets through and share the load, without any centre: asks path_steering.hpp what
// has to change, and changes it by compare-and-set. One change re-steers all flows of a path, at all edges, by their
// watches; who loses adopts what won.
//
// Acts for the instances of its own edge, and for any path its edge uses when the edge that should act does not answer.
// It names heirs for the busiest paths first, as an heir restores sessions in the order in which it gets their paths.
// Before its edge reloads, it tells the other keepers: a request with `caf::leave_atom` is answered when they know.
// Asks the central MANO for more instances, or fewer, of the classes it has some of (scale_requests.hpp), and tells
// it which instances the edge's own flows cross.
//
// It follows the paths and instances that the edge holds; what it has the edge pull beyond is in steering_needs.hpp.
// State: rebuilt from subscriptions after a restart; monitors say again how their instances are.

#include "actors/edge/shared/digest_reader.hpp"
#include "actors/edge/shared/messages.hpp"
#include "actors/edge/shared/path_accounts.hpp"
#include "actors/edge/shared/reloading_edges.hpp"
#include "actors/edge/steering/path_steering.hpp"
#include "actors/edge/steering/scale_requests.hpp"
#include "actors/edge/steering/steering_needs.hpp"
#include "actors/state/state_client.hpp"
#include "actors/store/client/actor_store.hpp"
#include "actors/store/shared/names.hpp"
#include "dataplane/southbound/counters.hpp"
#include "runtime/actor/directory.hpp"
#include "runtime/actor/message.hpp"
#include "runtime/actor/observed.hpp"
#include "runtime/transport/transport.hpp"

#include <array>
#include <chrono>
#include <map>
#include <memory>
#include <set>

namespace glocal::actors {

struct path_keeper_settings {
  std::string node;
  /// Of the random choices.
  std::uint64_t seed = 0;
  scaling_pace scaling{};
  /// To the keepers of other edges. Without one, they hear of repairs by the store alone.
  runtime::transport transport;

  /// The switch agent's, which outlive both. Not null.
  std::shared_ptr<const path_accounts> accounts = std::make_shared<path_accounts>();
};

class path_keeper : public runtime::observed_actor {
public:
  /// @param counters outlives the actor.
  path_keeper(caf::actor_config& config, path_keeper_settings settings, const dataplane::counters& counters,
              caf::actor store_client, std::shared_ptr<runtime::directory> directory);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  void subscribe();
  void follow_instance(const state_event& event);
  void follow_path(const state_event& event);
  void follow_catalogue(const catalogue_view& before);
  void follow_wanted(const state_event& event);
  void follow_reload(const state_event& event);
  void announce_reload();
  void follow_class(const std::string& name, std::optional<model::vnf_class> vnf_class);
  void follow_digest(const std::string& vnf_class, const state_event& event);
  /// Looks for repairs behind what is in the mailbox already: a snapshot's many events are one look.
  void mark_stale();
  void sweep();
  /// Repairs the paths this edge uses in the place of edges that do not answer.
  void stand_in();
  /// An instance that is not there, as after a reboot, has no monitor to say that it is down.
  void look_for_missing();
  void look_for_missing_later();
  void apply(std::vector<path_steering::change> changes, std::uint64_t& counted);
  void send_wave();
  void write(std::vector<path_steering::change> changes, std::uint64_t& counted);
  /// For a repair that the store has not answered. The edges of the path's instances are told, or they would send its
  /// packets back. It is written when the store is back.
  void use_provisionally(const path_steering::change& wanted);
  void tell_agent(const model::service_path& path);
  void settle(const path_steering::change& wanted, const store::op_result& result);
  void measure_paths();
  [[nodiscard]] double rate_of(model::path_id id) const;
  [[nodiscard]] double load_of(model::path_id id) const;
  void ask_for_instances();
  [[nodiscard]] caf::result<runtime::wire_message> on_request(const runtime::wire_message& message);
  [[nodiscard]] bool may_have_flows_across(const std::string& instance) const;

  const path_keeper_settings settings_;
  const dataplane::counters& counters_;
  const std::shared_ptr<runtime::directory> directory_;
  actor_store store_;
  state_client state_{*this, directory_->find(store_cache_name)};
  path_steering steering_;
  scale_requests requests_;
  digest_reader digests_{[this](std::string what) { note_error(std::move(what)); }};
  steering_needs needs_{state_, [this](const auto& vnf_class, const auto& event) { follow_digest(vnf_class, event); }};
  /// Paths whose change is on its way.
  std::map<model::path_id, path_steering::change> changing_;
  /// Those of them that name an heir and wait for their wave, the busiest last; and how many the next wave has.
  std::vector<path_steering::change> handing_over_;
  std::size_t wave_ = 1;
  /// Those of them that were so at the last sweep too.
  std::set<model::path_id> overdue_;
  /// In use, and not in the store yet.
  std::map<model::path_id, path_steering::change> provisional_;
  /// How often each was to be changed since the last `changes_due`.
  std::map<model::path_id, int> changed_lately_;
  std::set<std::string> unreachable_;
  reloading_edges reloading_;
  caf::response_promise announcing_;
  /// By account: packets ever, and packets a second between the last two looks.
  std::array<std::uint64_t, dataplane::max_path_accounts> packets_{};
  std::array<double, dataplane::max_path_accounts> rates_{};
  std::chrono::steady_clock::time_point measured_;
  bool paths_live_ = false, reloads_live_ = false, stale_ = false, looks_for_missing_ = false;
  std::uint64_t repaired_ = 0, balanced_ = 0, given_up_ = 0, adopted_ = 0, failures_ = 0;
};

} // namespace glocal::actors
