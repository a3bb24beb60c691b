#pragma once
// Answers the edges' questions for services with `decide: central`: the design that the paper argues against, to
// compare with (docs/policies.md, "Central decisions").
//
// It passes each question to the central_chooser of that service and edge, which it starts at the first one and ends
// when the service changes or nobody asks. Each MANO node has one, and edges ask that of the active MANO.
// State: rebuilt from the catalogue.

#include "actors/catalogue/catalogue_follower.hpp"
#include "actors/mano/central_chooser.hpp"

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace glocal::actors {

class central_decider : public runtime::observed_actor {
public:
  central_decider(caf::actor_config& config, runtime::transport transport, caf::actor store_client);

  caf::behavior make_behavior() override;
  void on_exit() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  struct asked {
    std::string edge;
    model::chain_question question;
    caf::response_promise promise;
    std::chrono::steady_clock::time_point at;
  };
  struct running_chooser {
    caf::actor actor;
    std::shared_ptr<chain_classes> classes;
    std::chrono::steady_clock::time_point asked_at;
  };
  struct central_service {
    model::service descriptor;
    std::uint64_t cookie = 0;
    /// By edge.
    std::map<std::string, running_chooser> choosers{};
  };

  void follow_catalogue(const catalogue_view& before);
  void take(asked one);
  [[nodiscard]] running_chooser start_chooser(const central_service& service, const std::string& edge);
  void end_choosers(central_service& service, std::chrono::steady_clock::time_point asked_until);
  void sweep();
  void sweep_later();

  const runtime::transport transport_;
  const caf::actor store_client_;
  actor_store store_;
  catalogue_follower catalogue_{*this,
                                store_,
                                {},
                                {[this](const catalogue_view& before) { follow_catalogue(before); },
                                 [this](std::string what) { note_error(std::move(what)); }}};
  /// The choosers share its subscriptions. It is linked to this.
  caf::actor cache_;
  std::map<std::string, central_service> services_;
  /// Questions about another version of a service: the edge may have the next catalogue some milliseconds earlier.
  std::vector<asked> early_;
  bool is_sweep_due_ = false;
};

} // namespace glocal::actors
