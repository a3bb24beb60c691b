#include "actors/subscribers/record_keeper.hpp"

#include "runtime/actor/declared_state.hpp"

namespace glocal::actors {

record_keeper::record_keeper(caf::actor_config& config, std::shared_ptr<const file_claims> claims)
    : runtime::observed_actor{config, record_keeper_state::kind, usual_name}, claims_{std::move(claims)} {}

caf::behavior record_keeper::make_behavior() {
  return {[this](const record_request& request) { begin(request); }};
}

void record_keeper::begin(const record_request& request) {
  const bool is_load = std::holds_alternative<record_load>(*request.wanted);
  const auto step = [claims = claims_, wanted = request.wanted] {
    return std::visit([&](auto& one) { return change_records(*claims, std::move(one)); }, *wanted);
  };
  (is_load ? loads_ : edits_)
      .run(step, [this, is_load, asker = make_response_promise()](expected<record_outcome, set_error>& done) mutable {
        if (!done)
          note_error(done.error().what());
        else
          ++(done->refused != record_outcome::refusal::none ? state_.refused : is_load ? state_.loads : state_.edits);
        asker.deliver(record_reply{std::move(done)});
      });
}

runtime::state_entries record_keeper::state_summary() const {
  auto shown = state_;
  shown.waiting = loads_.open() + edits_.open();
  return runtime::entries_of(shown);
}

} // namespace glocal::actors
