#include "actors/lisp/subscription_table.hpp"

#include "actors/model/codec.hpp"

namespace glocal::lisp {

subscription_table::outcome subscription_table::apply(const store::watch_event& event) {
  const auto& key = event.entry.key;
  auto value = event.what == store::watch_event::kind::put ? model::decode<model::lisp_subscription>(event.entry.value)
                                                           : std::nullopt;
  if (!value) {
    erase(key);
    return outcome::not_stored;
  }
  if (is_full() && !rows_.contains(key))
    return outcome::no_room;
  auto& state = rows_[key];
  if (event.entry.version < state.version)
    return outcome::not_stored;
  by_eid_[{value->tenant, value->eid}].insert(key);
  if (!state.what.server.empty())
    count_server(state.what.server, -1);
  count_server(value->server, 1);
  state.version = event.entry.version;
  state.what = std::move(*value);
  return outcome::stored;
}

void subscription_table::erase(const std::string& key) {
  const auto known = rows_.find(key);
  if (known == rows_.end())
    return;
  const instance_prefix about{known->second.what.tenant, known->second.what.eid};
  auto& keys = by_eid_[about];
  keys.erase(key);
  if (keys.empty())
    by_eid_.erase(about);
  count_server(known->second.what.server, -1);
  rows_.erase(known);
}

void subscription_table::set_server(subscription_state& of, const std::string& server) {
  count_server(of.what.server, -1);
  of.what.server = server;
  count_server(server, 1);
}

subscription_state* subscription_table::find(const std::string& key) {
  const auto at = rows_.find(key);
  return at == rows_.end() ? nullptr : &at->second;
}

void subscription_table::count_server(const std::string& node, int change) {
  auto& count = served_by_[node];
  count += static_cast<std::size_t>(change);
  if (count == 0)
    served_by_.erase(node);
}

} // namespace glocal::lisp
