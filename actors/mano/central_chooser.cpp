#include "actors/mano/central_chooser.hpp"

#include "actors/edge/service/central_link.hpp"

#include <optional>

namespace glocal::actors {

central_chooser::central_chooser(caf::actor_config& config, service_module_settings settings, caf::actor store_client,
                                 caf::actor cache)
    : runtime::observed_actor{config, "central chooser",
                              std::string{model::central_decider_name} + '/' + settings.service.name + '/' +
                                  settings.edge},
      settings_{std::move(settings)}, store_{*this, std::move(store_client)}, state_{*this, std::move(cache)},
      chooser_{settings_.service.policy, settings_.service.chain, settings_.edge, settings_.seed,
               settings_.service.branches} {}

caf::behavior central_chooser::make_behavior() {
  candidates_.start();
  candidates_.follow_all_links();
  return caf::message_handler{
      [this](model::chain_question& question) -> caf::result<runtime::wire_message> {
        if (waiting_.size() >= most_waiting_questions)
          return make_error(runtime::transport_errc::refused, "it can't read the candidates from the store");
        auto promise = make_response_promise();
        waiting_.emplace_back(std::move(question), promise);
        answer_waiting();
        return promise;
      },
      [this](classes_changed_atom) { candidates_.follow_classes(); },
  }
      .or_else(state_.handler());
}

void central_chooser::answer_waiting() {
  if (!candidates_.is_live())
    return;
  const auto now = clock().now().time_since_epoch();
  for (auto& [question, promise] : std::exchange(waiting_, {})) {
    chooser_.unreachable({question.unreachable.begin(), question.unreachable.end()});
    chooser_.count_paths(question.paths);
    std::optional<chain_chooser> copy;
    auto& chooser = question.is_simulated ? copy.emplace(chooser_) : chooser_;
    model::chain_answer answer;
    for (const auto& flow : question.flows)
      answer.choices.push_back(choose(chooser, settings_.service.tenant, flow, now));
    decided_ += question.is_simulated ? 0 : question.flows.size();
    promise.deliver(runtime::make_message(central_kind::answer, model::encode(answer)));
  }
}

model::chain_answer::choice central_chooser::choose(chain_chooser& chooser, model::tenant_id tenant,
                                                    const model::chain_question::flow& flow,
                                                    std::chrono::nanoseconds now) {
  chain_chooser::explanation why;
  const auto chain = chooser.choose(tenant, flow.tuple, now, flow.is_traced ? &why : nullptr, flow.egress);
  if (!chain)
    return {.missing = chain.error().vnf_class};
  return {chain->instances(), {}, std::move(why.reason), chooser.script_error()};
}

runtime::state_entries central_chooser::state_summary() const {
  return {{"service", settings_.service.name},
          {"edge", settings_.edge},
          {"decided", decided_},
          {"waiting", waiting_.size()}};
}

} // namespace glocal::actors
