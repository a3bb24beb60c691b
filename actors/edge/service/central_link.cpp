#include "actors/edge/service/central_link.hpp"

#include "actors/model/catalogue_keys.hpp"
#include "runtime/actor/errors.hpp"

#include <algorithm>
#include <utility>

namespace glocal::actors {

void central_link::start() {
  using kind = store::watch_event::kind;
  const auto stop_waiting = [this] {
    is_known_ = true;
    for (const auto& go_on : std::exchange(waiting_, {}))
      go_on();
  };
  const std::string key{model::keys::active_mano};
  context_.state.subscribe(topic::key(store::table::catalogue, key), [this, stop_waiting](const state_event& event) {
    if (event.what == kind::live)
      stop_waiting();
    else if (event.is_change())
      mano_ = event.what == kind::put ? event.entry.value : std::string{};
  });
  // A read has a deadline, which a subscription has not.
  context_.store.get(store::table::catalogue, key, [this, stop_waiting](const auto& got) {
    if (!is_known_ && got && got->found)
      mano_ = got->found->value;
    stop_waiting();
  });
}

void central_link::ask(std::vector<model::chain_question::flow> flows, std::size_t paths, bool is_simulated,
                       std::function<void(outcome)> done) {
  model::chain_question question{context_.settings.service.name,
                                 context_.settings.cookie,
                                 std::move(flows),
                                 unreachable_,
                                 static_cast<std::uint32_t>(paths),
                                 is_simulated};
  if (is_known_)
    return send(question, done);
  waiting_.emplace_back([this, question = std::move(question), done = std::move(done)] { send(question, done); });
}

void central_link::send(const model::chain_question& question, const std::function<void(outcome)>& done) {
  const auto& settings = context_.settings;
  if (mano_.empty() || !settings.transport.out)
    return done({{}, {}, unexpected{std::string{"no MANO is active"}}});
  const auto finish = [this, done, mano = mano_, begun = context_.now()](decltype(outcome::choices) choices) {
    done({mano, context_.now() - begun, std::move(choices)});
  };
  const auto fits = [classes = settings.service.chain.size()](const model::chain_answer::choice& choice) {
    return choice.instances.empty() || choice.instances.size() == classes;
  };
  runtime::request(&context_.self, settings.transport, {mano_, std::string{model::central_decider_name}},
                   runtime::make_message(central_kind::question, model::encode(question)),
                   settings.decision_deadline / 2)
      .then(
          [finish, fits, flows = question.flows.size()](runtime::wire_message& reply) {
            auto answer = model::decode<model::chain_answer>(reply.text());
            if (!answer || answer->choices.size() != flows || !std::ranges::all_of(answer->choices, fits))
              return finish(unexpected{std::string{"its answer does not fit the question"}});
            finish(std::move(answer->choices));
          },
          [finish](caf::error& error) { finish(unexpected{runtime::describe(error)}); });
}

} // namespace glocal::actors
