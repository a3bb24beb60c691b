#include "node/daemon/store_role.hpp"

#include "actors/catalogue/catalogue_keeper.hpp"
#include "actors/digests/digest_actor.hpp"
#include "actors/state/resolver_actor.hpp"
#include "actors/store/membership/embedded_register.hpp"
#include "actors/store/membership/etcd_registers.hpp"
#include "actors/store/membership/placement_actor.hpp"
#include "actors/store/server/store_node.hpp"
#include "base/memory.hpp"
#include "node/daemon/etcd_supervisor.hpp"
#include "node/etcd_program.hpp"
#include "node/roles/instance_watch.hpp"
#include "store/engine/rocksdb/rocksdb_engine.hpp"

#include <algorithm>

namespace glocal::node {

store_role::store_role(const node_context& node) : node_{node}, on_disk_{node.options.data_dir, node.self.name} {}

/// Of a store node's rows; its blocks in the engine's cache come to an eighth of it.
std::size_t store_role::memory_bytes() const {
  const std::uint64_t asked = node_.config.store.memory_mib;
  return asked != 0 ? asked << 20 : usable_memory_bytes() / 4;
}

expected<void, std::string> store_role::open() {
  if (node_.is_on_etcd())
    return {};
  if (node_.config.has_managed_register())
    if (const auto etcd = find_etcd(); !etcd)
      return unexpected{etcd.error()};
  if (auto prepared = prepare_data_directory(node_.options.data_dir, node_.options.run_dir, node_.self.name); !prepared)
    return prepared;
  auto opened = store::open_rocksdb(on_disk_.rows, {node_.config.name, node_.ring->slot_count()}, memory_bytes() / 8);
  if (!opened)
    return unexpected{opened.error().message};
  engine_ = std::move(*opened);
  // Only now: the engine's lock shows that no other process of this node runs.
  managed_register_ = managed_register_of(node_.config, node_.self.name, on_disk_.etcd);
  meters_ = std::make_shared<actors::slot_meters>(node_.config.store.slots);
  return {};
}

child_list store_role::server_children() {
  if (node_.is_on_etcd())
    return {};
  return {
      named_child(actors::register_server_name, [this](caf::local_actor& parent) { return start_register(parent); }),
      named_child(actors::store_node_name, [this](caf::local_actor& parent) { return start_store_node(parent); })};
}

caf::actor store_role::start_register(caf::local_actor& parent) {
  const auto slots = node_.ring->slot_count();
  // A supervisor that is killed does not wait for its children, so the last register may still hold RocksDB's lock.
  const auto open_rows = [last = register_closed_, path = on_disk_.embedded_register, cluster = node_.config.name,
                          slots] {
    if (last.valid())
      last.wait();
    return store::open_rocksdb(path, {cluster, slots});
  };
  caf::actor made = parent.spawn<actors::embedded_register_server, caf::detached>(node_.transport, open_rows, slots);
  const auto closed = std::make_shared<std::promise<void>>();
  register_closed_ = closed->get_future();
  made->attach_functor([closed] { closed->set_value(); });
  return made;
}

caf::actor store_role::start_store_node(caf::local_actor& parent) {
  const auto& config = node_.config;
  actors::store_node_settings settings;
  settings.ring = node_.ring;
  settings.meters = meters_;
  settings.guard = node_.guard;
  settings.slow_sync = config.store.slow_sync;
  settings.shards = node_.options.threads.shards;
  // Rows can't leave memory before the engine has them.
  settings.max_backlog_bytes = std::min(settings.max_backlog_bytes, memory_bytes() / 2);
  settings.replicas = config.replica_count();
  settings.managed_register = managed_register_;
  if (node_.etcd)
    settings.config_register = actors::register_in_etcd(node_.etcd, config.name);
  actors::store_storage storage;
  storage.engine = engine_;
  storage.engine_writers = engine_writers_;
  storage.slot_count = node_.ring->slot_count();
  storage.memory_bytes = memory_bytes();
  storage.log.has_spares_at_once = config.store.reserve_mib > 0;
  storage.open_log = [directory = on_disk_.log] { return store::open_log_directory(directory); };
  caf::actor made = parent.spawn<actors::store_node>(settings, node_.transport, storage);
  // The placement actor tells the store node of each placement once, so a new store node needs a new one. That finds
  // the store node by its name, which therefore is registered first.
  if (std::exchange(has_started_store_node_, true)) {
    node_.directory->add(std::string{actors::store_node_name}, made);
    if (const auto placement = node_.directory->find(actors::placement_name))
      parent.send_exit(placement,
                       runtime::make_error(runtime::supervision_errc::child_failed, "the store node was restarted"));
  }
  return made;
}

child_list store_role::task_children() const {
  child_list out;
  if (!node_.is_on_etcd())
    out.push_back(named_child(actors::placement_name, [this](caf::local_actor& parent) {
      actors::placement_settings settings;
      settings.ring = node_.ring;
      settings.replicas = node_.config.replica_count();
      return parent.spawn<actors::placement_actor>(settings, node_.transport, node_.client());
    }));
  if (!node_.is_on_etcd())
    out.push_back(named_child(instance_watch::registered_as, [this](caf::local_actor& parent) {
      return parent.spawn<instance_watch>(node_.guard->instances(), node_.ring->slot_count(), node_.client());
    }));
  out.push_back(named_child(actors::catalogue_keeper_name, [this](caf::local_actor& parent) {
    return parent.spawn<actors::catalogue_keeper>(node_.client());
  }));
  out.push_back(named_child("store/digests", [this](caf::local_actor& parent) {
    actors::digest_settings settings;
    settings.ring = node_.ring;
    settings.node = node_.self.name;
    return parent.spawn<actors::digest_actor>(settings, node_.client());
  }));
  out.push_back(named_child(actors::resolver_name, [this](caf::local_actor& parent) {
    return parent.spawn<actors::resolver_actor>(node_.client());
  }));
  return out;
}

} // namespace glocal::node
