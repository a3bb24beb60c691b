#include "node/roles/node_rights.hpp"

#include "actors/edge/shared/bypass_messages.hpp"
#include "actors/edge/vnf/vnf_host.hpp"
#include "actors/model/catalogue_keys.hpp"
#include "actors/model/central_decision.hpp"
#include "actors/model/delegated_prefix.hpp"
#include "actors/model/flow_ending.hpp"
#include "actors/model/keys.hpp"
#include "actors/model/move_request.hpp"
#include "actors/model/nat_rows.hpp"
#include "actors/model/reload_notice.hpp"
#include "actors/model/secret_row.hpp"
#include "actors/model/subscriber_keys.hpp"
#include "actors/model/version_gate.hpp"
#include "actors/radius/edge_messages.hpp"
#include "actors/state/resolver_protocol.hpp"
#include "actors/store/shared/names.hpp"
#include "node/refusals.hpp"
#include "node/roles/health_messages.hpp"
#include "store/api/own_lease.hpp"
#include "store/protocol/codec.hpp"

#include <algorithm>

namespace glocal::node {
namespace {

constexpr std::string_view roles_advice = "if its roles have changed, reload this node with the new cluster file";

/// Whether `key` is `PREFIX NODE/…`.
bool is_under(std::string_view key, std::string_view prefix, std::string_view node) {
  return key.starts_with(prefix) && key.substr(prefix.size()).starts_with(node) &&
         key.substr(prefix.size() + node.size()).starts_with('/');
}

bool edge_writes(std::string_view node, const store::operation_view& write) {
  switch (write.table) {
  // Rows of these pass from edge to edge: hosts roam, instances move, and any edge repairs a path.
  case store::table::flows:
  case store::table::translations:
  case store::table::sessions:
  case store::table::paths:
  case store::table::status:
  case store::table::mappings: return true;
  case store::table::sets:
    return write.key == model::keys::set_room(node) || write.key.starts_with(model::delegated_prefix::all) ||
           write.key.starts_with(model::flow_ending::all) || write.key.starts_with(model::nat_keys::all_heartbeats) ||
           write.key.starts_with(model::subscriber_keys::all_seen_leases) ||
           (write.key.starts_with(model::subscriber_keys::all_usage) &&
            write.key.substr(write.key.rfind('/') + 1) == node);
  case store::table::links:
    return is_under(write.key, "", node) || is_under(write.key, model::keys::all_shared_links, node);
  case store::table::catalogue:
    return write.key.starts_with(model::keys::all_wanted) || is_under(write.key, model::move_request::all, node);
  case store::table::placement: // it draws the first secret, and can't replace one
    return write.key == model::secret_row::key
               ? write.what == store::operation_view::kind::put_if_absent
               : write.key == model::secret_row::confirmation_key(node) ||
                     write.key == model::keys::drain_report(node) || write.key == model::reload_notice::key(node) ||
                     write.key.starts_with(model::nat_keys::all_owners);
  default: return false;
  }
}

bool mano_writes(const store::operation_view& write) {
  switch (write.table) {
  case store::table::catalogue:
  case store::table::sets:
  case store::table::instances: return true;
  case store::table::paths:
  case store::table::status: return write.what == store::operation_view::kind::erase;
  case store::table::placement:
    if (write.key == model::version_gate::key || write.key.starts_with(model::version_gate::all_nodes))
      return true;
    if (write.key.starts_with(model::keys::all_drain_orders) || write.key.starts_with(model::keys::all_drain_reports))
      return true;
    return write.what == store::operation_view::kind::erase
               ? write.key.starts_with(model::secret_row::all_confirmations)
               : write.key == model::secret_row::key || write.key == model::secret_row::date_key;
  default: return false;
  }
}

bool role_writes(role of, std::string_view node, const store::operation_view& write) {
  switch (of) {
  case role::store: return true; // it holds the rows anyway, and restores backups
  case role::mano: return mano_writes(write);
  case role::edge: return edge_writes(node, write);
  case role::lisp: return write.table == store::table::mappings || write.table == store::table::subscriptions;
  }
  return false;
}

/// What a store's client sends. All else of the store is replication, the register or placement.
bool is_client_frame(std::uint16_t kind) {
  switch (static_cast<store::frame_kind>(kind)) {
  case store::frame_kind::batch_request:
  case store::frame_kind::scan_request:
  case store::frame_kind::lease_request:
  case store::frame_kind::watch_request:
  case store::frame_kind::watch_cancel:
  case store::frame_kind::watch_hold:
  case store::frame_kind::watch_taken: return true;
  default: return false;
  }
}

bool is_among(const std::vector<role>& roles, role wanted) {
  return std::ranges::find(roles, wanted) != roles.end();
}

} // namespace

node_rights::node_rights(const cluster_config& config) {
  for (const auto& node : config.nodes) {
    nodes_.push_back(node.name);
    roles_.emplace(node.name, node.roles);
    lease_owners_.push_back(store::lease_owner(node.name));
  }
  std::ranges::sort(lease_owners_);
}

const std::vector<role>& node_rights::roles_of(const std::string& node) const {
  static const std::vector of_unlisted{role::edge};
  const auto found = roles_.find(node);
  return found == roles_.end() ? of_unlisted : found->second;
}

bool node_rights::may_write(const std::string& node, const store::operation_view& operation) const {
  return operation.what == store::operation_view::kind::get || operation.table == store::table::user ||
         (operation.table == store::table::placement && operation.key == model::version_gate::key_of(node)) ||
         std::ranges::any_of(roles_of(node), [&](role one) { return role_writes(one, node, operation); });
}

bool node_rights::may_change_lease(const std::string& node, store::lease_id lease) const {
  return store::lease_owner(lease) == store::lease_owner(node) || !is_of_a_node(lease) ||
         is_among(roles_of(node), role::store);
}

bool node_rights::is_of_a_node(store::lease_id lease) const {
  return std::ranges::binary_search(lease_owners_, store::lease_owner(lease));
}

bool node_rights::may_send(const std::string& node, std::string_view actor, std::uint16_t kind) const {
  if (actor == actors::store_node_name && is_client_frame(kind))
    return true;
  if (actor == model::central_decider_name || actor == actors::resolver_name) // they only answer, and change nothing
    return is_among(roles_of(node), role::edge);
  if (kind == actors::mano_kind::provisional_path && actor.starts_with("edge/") && actor.ends_with("/paths"))
    return is_among(roles_of(node), role::edge); // which may write paths anyway
  if ((kind == actors::bypass_kind::request && actor.starts_with("edge/") && actor.ends_with("/sessions")) ||
      (kind == actors::bypass_kind::news && actor.starts_with("edge/") && actor.ends_with("/switch")))
    return is_among(roles_of(node), role::edge); // news count only from the edge that was asked
  if ((kind == actors::radius::awaited_changes::kind || kind == actors::radius::holder_news::kind) &&
      actor.starts_with("edge/") && actor.ends_with("/accounting")) // both may change sets anyway
    return is_among(roles_of(node), role::mano) || is_among(roles_of(node), role::store);
  if (actor == health_reporter_name) // a store node asks before a drain
    return is_among(roles_of(node), role::mano) || is_among(roles_of(node), role::store);
  // Orders to an edge's actors run commands there. The store's other actors, its clients too, believe what they hear.
  return is_among(roles_of(node), actor.starts_with("edge/") ? role::mano : role::store);
}

std::string node_rights::describe(const std::string& node) const {
  if (!roles_.contains(node))
    return "node " + node + " (not in the cluster file, so taken for an edge)";
  std::string roles;
  for (const auto one : roles_of(node))
    roles.append(roles.empty() ? "" : ", ").append(to_string(one));
  return "node " + node + " (" + roles + ')';
}

bool peer_guard::admits_write(const std::string& node, const store::operation_view& write) const {
  if (rights_->may_write(node, write) || instances_->allows(node, write))
    return true;
  refused_->note(refusals::store_write, node,
                 fmt::format("refused a write of {} to key '{:.100}' of table {}; {}", rights_->describe(node),
                             write.key, store::name(write.table), roles_advice));
  return false;
}

bool peer_guard::admits_lease_change(const std::string& node, store::lease_id lease) const {
  if (rights_->may_change_lease(node, lease))
    return true;
  refused_->note(
      refusals::lease_change, node,
      fmt::format("refused a change by {} of lease {:016x}, which is another node's", rights_->describe(node), lease));
  return false;
}

bool peer_guard::admits_message(const std::string& node, std::string_view actor, std::uint16_t kind) const {
  if (rights_->may_send(node, actor, kind))
    return true;
  refused_->note(refusals::node_message, node,
                 fmt::format("refused a message of kind {:#06x} from {} to actor {}; {}", kind, rights_->describe(node),
                             actor, roles_advice));
  return false;
}

} // namespace glocal::node
