#include "store/etcd/etcd_history.hpp"

#include <algorithm>
#include <utility>

namespace glocal::store {

void etcd_history::note_heartbeats(const etcd::heard_changes& heartbeats) {
  newest_ = std::max(newest_, heartbeats.at);
  if (!heartbeats.changes.empty() && heartbeats.changes.back().is_put)
    heartbeat_ = heartbeats.changes.back();
}

void etcd_history::note_events(const std::vector<watch_event>& events, const etcd::row_space& space) {
  newest_ = std::max(newest_, events.back().at);
  for (const auto what : {watch_event::kind::put, watch_event::kind::erase}) {
    const bool is_put = what == watch_event::kind::put;
    auto& noted = is_put ? put_ : erasure_;
    const auto last = std::ranges::find(events.rbegin(), events.rend(), what, &watch_event::what);
    if (last != events.rend() && (!noted || noted->at < last->at)) // a watch that catches up tells of older ones
      noted = {is_put, space.prefix_of(last->entry.table) + last->entry.key, last->entry.value, last->at};
  }
}

void etcd_history::note_transaction(const batch& operations, const std::vector<op_result>& results, revision at,
                                    const etcd::row_space& space) {
  if (at <= (written_ ? written_->at : 0))
    return;
  for (std::size_t i = 0; i < operations.size(); ++i) {
    const auto& op = operations[i];
    const auto& [code, row] = results[i];
    if (std::holds_alternative<get_op>(op) || code != op_code::ok || (row && row->version != at))
      continue;
    written_ = {row.has_value(), space.prefix_of(table_of(op)) + key_of(op), row ? row->value : "", at};
    newest_ = std::max(newest_, at);
    return;
  }
}

void etcd_history::begin_connection(bool confirms) {
  for (auto* noted : {&heartbeat_, &put_, &erasure_, &written_}) {
    auto last = std::exchange(*noted, {});
    if (last && confirms && unconfirmed_.size() < max_unconfirmed)
      unconfirmed_.push_back(std::move(*last));
  }
}

} // namespace glocal::store
