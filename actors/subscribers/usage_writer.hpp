#pragma once
// The actor that has an edge's usage written, for as long as the edge runs. State: none that a restart loses.

#include "actors/sets/store_work.hpp"
#include "actors/subscribers/edge_usage.hpp"

namespace glocal::actors {

class usage_writer : public runtime::observed_actor {
public:
  usage_writer(caf::actor_config& config, std::string name, std::shared_ptr<edge_usage> usage, set_rows rows);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  void write();

  const std::shared_ptr<edge_usage> usage_;
  const set_rows rows_;
  store_work work_{*this};
  usage_state state_;
};

} // namespace glocal::actors
