#include "actors/subscribers/usage_writer.hpp"

#include "runtime/actor/atoms.hpp"
#include "runtime/actor/declared_state.hpp"

namespace glocal::actors {

usage_writer::usage_writer(caf::actor_config& config, std::string name, std::shared_ptr<edge_usage> usage,
                           set_rows rows)
    : runtime::observed_actor{config, usage_state::kind, std::move(name)}, usage_{std::move(usage)},
      rows_{std::move(rows)} {}

caf::behavior usage_writer::make_behavior() {
  delayed_send(this, edge_usage::period, runtime::tick_atom_v);
  return {[this](runtime::tick_atom) { write(); }};
}

void usage_writer::write() {
  work_.run([usage = usage_, rows = rows_] { return usage->write(rows); },
            [this](const expected<usage_state, set_error>& written) {
              state_ = written.value_or(state_);
              if (!state_.problem.empty())
                note_error("usage waits in the edge's file: " + state_.problem);
              delayed_send(this, edge_usage::period, runtime::tick_atom_v);
            });
}

runtime::state_entries usage_writer::state_summary() const {
  return runtime::entries_of(state_);
}

} // namespace glocal::actors
