#include "actors/mano/flow_census.hpp"

#include "actors/edge/vnf/vnf_host.hpp"
#include "actors/mano/lifecycle.hpp"

#include <algorithm>
#include <memory>

namespace glocal::mano {
namespace {

/// All edges are asked, for as long as a connection may be silent: a hundred of them a second at most.
constexpr std::chrono::milliseconds least_pause{1000}, pause_for_each_edge{10};

} // namespace

struct flow_census::census {
  /// With the versions of their rows.
  std::map<std::string, store::revision> asked;
  std::set<std::string> in_use{};
  std::size_t unanswered = 0;
  bool has_failed = false;
};

bool flow_census::holds_back(const known_instance& instance, bool is_crossed) {
  const auto& row = instance.row;
  const auto* vnf_class = classes_.find(row.vnf_class);
  const bool has_got_state =
      vnf_class != nullptr && vnf_class->stateful &&
      (row.carries_sessions ? is_crossed : row.generation > 0 && !is_drained_to_move(*vnf_class));
  const bool waits = has_got_state && (row.phase == model::instance_phase::draining || is_leaving(row)) &&
                     (instance.counted_version != instance.version || instance.is_in_use);
  if (waits)
    uncounted_.push_back(row.name);
  return waits;
}

void flow_census::take() {
  if (uncounted_.empty() || self_.clock().now() < due_)
    return;
  due_ = time_point::max();
  const auto round = std::make_shared<census>();
  for (const auto& name : uncounted_)
    round->asked.emplace(name, instances_.all().at(name).version);
  const auto question = model::encode(model::instances_in_use{uncounted_});
  const auto count = [this, round](const std::optional<model::instances_in_use>& answer) {
    if (answer)
      round->in_use.insert(answer->instances.begin(), answer->instances.end());
    round->has_failed |= !answer;
    if (--round->unanswered == 0)
      conclude(*round);
  };
  for (const auto& edge : edges_.all()) {
    if (edges_.is_away_for(edge.name, edge_timeout_))
      continue;
    ++round->unanswered;
    runtime::request(&self_, transport_, {edge.name, actors::edge_names::path_keeper(edge.name)},
                     runtime::make_message(actors::mano_kind::instances_in_use, std::string_view{question}))
        .then(
            [count](const runtime::wire_message& answer) {
              count(model::decode<model::instances_in_use>(answer.text()));
            },
            [this, count, node = edge.name](const caf::error& error) {
              note_failure(edges_, node, error);
              note_error_("edge " + node +
                          " did not report which instances its flows use: " + runtime::describe(error));
              count(std::nullopt);
            });
  }
  if (round->unanswered == 0)
    conclude(*round);
}

void flow_census::conclude(const census& done) {
  due_ = self_.clock().now() + std::max(least_pause, pause_for_each_edge * static_cast<int>(edges_.all().size()));
  for (const auto& [name, version] : done.asked)
    if (auto* known = instances_.find(name); known != nullptr && (done.in_use.contains(name) || !done.has_failed)) {
      known->counted_version = version;
      known->is_in_use = done.in_use.contains(name);
    }
  concluded_();
}

} // namespace glocal::mano
