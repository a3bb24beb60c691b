#pragma once
// Chooses, at a MANO, the chains of one service for one edge. It has the same parts as that edge's service module, so
// it sees the same candidates and delays, and chooses as the edge would.
//
// Questions wait until the digests have been read.
// State: rebuilt from subscriptions.

#include "actors/edge/service/candidate_feed.hpp"
#include "actors/edge/service/chain_chooser.hpp"
#include "actors/edge/service/service_context.hpp"
#include "actors/model/central_decision.hpp"
#include "runtime/actor/observed.hpp"

#include <caf/response_promise.hpp>

#include <string>
#include <utility>
#include <vector>

namespace glocal::actors {

/// Of questions that wait at one actor; more are refused. With full ones, that is more than a switch holds.
inline constexpr std::size_t most_waiting_questions = 1024;

/// Answers a model::chain_question with the wire_message for its edge.
class central_chooser : public runtime::observed_actor {
public:
  /// @param settings of these count `service`, `classes`, `edge`, `seed` and `transport`.
  central_chooser(caf::actor_config& config, service_module_settings settings, caf::actor store_client,
                  caf::actor cache);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  void answer_waiting();
  [[nodiscard]] static model::chain_answer::choice choose(chain_chooser& chooser, model::tenant_id tenant,
                                                          const model::chain_question::flow& flow,
                                                          std::chrono::nanoseconds now);

  const service_module_settings settings_;
  actor_store store_;
  state_client state_;
  const service_context common_{
      *this, settings_, store_, state_, *settings_.transport.directory, [this](std::string what) {
        note_error(std::move(what));
      }};
  chain_chooser chooser_;
  candidate_feed candidates_{
      common_, chooser_, {[](const model::class_digest&) {}, [](const class_traits&) {}, [this] { answer_waiting(); }}};
  std::vector<std::pair<model::chain_question, caf::response_promise>> waiting_;
  std::uint64_t decided_ = 0;
};

} // namespace glocal::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::model::chain_question)
