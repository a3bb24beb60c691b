#pragma once
// Makes the conntrack entries of this edge's instances global state, so that their connections outlive them
// (docs/sessions.md). The actor has the lease, and the edge's view of paths and instances. All else is one
// session_holder for each instance, and a nat_holder for each of a carrier-grade NAT.
//
// State: after a restart the VNF host names the instances again, and each reports its entries anew.

#include "actors/edge/sessions/nat_holder.hpp"
#include "actors/edge/sessions/session_holder.hpp"
#include "actors/edge/shared/bypass_messages.hpp"
#include "actors/edge/shared/session_messages.hpp"
#include "actors/edge/shared/vnf_driver.hpp"
#include "actors/state/state_client.hpp"
#include "actors/store/client/actor_store.hpp"
#include "actors/store/shared/names.hpp"
#include "runtime/actor/directory.hpp"
#include "runtime/actor/observed.hpp"

#include <map>
#include <memory>
#include <string>

namespace glocal::actors {

/// Any thread → session keeper.
struct session_errand {
  std::function<void()> run;
};

class session_keeper : public runtime::observed_actor {
public:
  session_keeper(caf::actor_config& config, session_keeper_settings settings, std::shared_ptr<const vnf_driver> driver,
                 caf::actor store_client, std::shared_ptr<runtime::directory> directory);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;
  /// The holders end their watches, which an actor can't do in its destructor.
  void on_exit() override;

private:
  struct held_instance {
    std::unique_ptr<session_holder> holder;
    std::unique_ptr<nat_holder> nat;
    subscription_id paths = 0, row = 0;
    bool has_paths = false, has_row = false;
    std::optional<model::vnf_instance> instance{};
  };

  [[nodiscard]] session_context make_context();
  void keep(const model::vnf_instance& instance);
  [[nodiscard]] session_holder::listener listener_for(const std::string& instance);
  void take(const addresses_ended& news);
  void forget(held_instance& its, model::tenant_id tenant, const ended_addresses& which, bool includes_tcp);
  void follow_path(const std::string& instance, const state_event& event);
  void look();
  void look_at_nat(held_instance& its, holder_view& view);
  void take_request(const std::string& edge, const runtime::wire_message& message);
  void take(const packets_forwarded& news);
  void look_soon();
  void look_later();
  void keep_lease(bool is_lost);
  template <class Message>
  void tell(const std::string& actor, Message message);

  const session_keeper_settings settings_;
  const std::shared_ptr<const vnf_driver> driver_;
  const std::shared_ptr<runtime::directory> directory_;
  const caf::actor store_client_;
  actor_store store_;
  /// Made with the first instance of a NAT.
  caf::actor heartbeats_;
  state_client state_{*this, directory_->find(store_cache_name)};
  session_counts counts_;
  std::map<model::tenant_id, ended_addresses> lately_ended_;
  session_context::time_point next_pruning_{};
  const session_context context_ = make_context();
  /// By instance, the paths that name it.
  std::map<std::string, std::map<model::path_id, versioned_path>> paths_;
  std::uint64_t path_arrivals_ = 0;
  std::map<std::string, held_instance> instances_;
  std::set<std::string> unreachable_;
  enum class lease : std::uint8_t { none, asked, held } lease_ = lease::none;
  bool looks_soon_ = false, looks_later_ = false, renews_ = false;
};

} // namespace glocal::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::session_errand)
