#pragma once
// What several store nodes' reports (GET /api/v1/store/status) say together: who serves each slot, who has it, what is
// missing. Reports are not trusted.

#include <nlohmann/json_fwd.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace glocal::node {

struct slot_health {
  std::uint64_t slot = 0;
  /// That serves it; empty: nobody says so.
  std::string primary;
  std::uint64_t epoch = 0, committed = 0, revision = 0, keys = 0;
  /// What the cluster file asks for; `placed` has fewer until the slot has moved after a change of it.
  std::uint64_t copies = 0;
  /// Who should have it; who must have a write before it is acknowledged: the members of its view.
  std::vector<std::string> placed, in_sync;
  /// Of the primary's log, not yet on this node's disk; members, and who is becoming one.
  std::map<std::string, std::uint64_t> missing;
  /// Why a replica is out, by node.
  std::map<std::string, std::string> failures;

  /// The most a member is behind.
  [[nodiscard]] std::uint64_t lag() const;
  [[nodiscard]] bool has_its_copies() const { return !primary.empty() && in_sync.size() >= copies; }
  /// They are where they should be, too.
  [[nodiscard]] bool is_whole() const;
};

struct node_health {
  std::string name;
  /// What fails together with it; its own name when the cluster file does not say.
  std::string failure_domain;
  bool reachable = false;
  /// Slots it is a member of; `replicas`: of which it has anything.
  std::uint64_t primaries = 0, copies = 0, replicas = 0, keys = 0, log_bytes = 0, backlog_bytes = 0,
                unflushed_bytes = 0, watchers = 0;
  std::string disk;
  /// It shall hold nothing.
  bool drained = false;
  /// Of a store on etcd.
  bool reaches_etcd = false;

  [[nodiscard]] bool has_failed() const { return !disk.empty() && disk != "ok" && disk != "slow"; }
  /// "no answer", "failed", "slow", "moving" (its slots leave it), "drained" or "serving".
  [[nodiscard]] std::string state() const;
};

struct store_health {
  /// Where the whole store is, when it is on etcd alone: there are no slots then.
  std::string etcd;
  /// Its quota is used up.
  bool is_etcd_full = false;
  std::vector<slot_health> slots;
  std::vector<node_health> nodes;
  std::uint64_t copies = 0, unserved = 0, short_of_copies = 0;
  /// Slots that have their copies, and get one more where they move to.
  std::uint64_t arriving = 0;
  /// Slots of which two copies would fail together, though there are domains enough.
  std::uint64_t sharing_domain = 0;
  /// Slots on their way now, as text, and how many have to move yet, these among them.
  std::vector<std::string> moving;
  std::uint64_t to_move = 0;
  /// Until shares are even; why no slot moves at all.
  bool evening = false;
  std::string placement_fault;
  /// What keeps the register from saying who holds slots.
  std::string register_fault;
  /// A new etcd is being started for it.
  bool register_moves = false;

  [[nodiscard]] bool is_available() const;
  [[nodiscard]] bool lacks_redundancy() const;
  [[nodiscard]] bool is_whole() const { return !lacks_redundancy() && arriving == 0; }
  [[nodiscard]] bool is_moving() const { return to_move > 0 || evening || register_moves; }
  /// "unknown", "unavailable", "degraded", "moving" or "healthy".
  [[nodiscard]] std::string state() const;
  /// Why no slot moves, where fewer nodes are not drained than it takes; else empty.
  [[nodiscard]] std::string lack_of_nodes() const;
  /// One line for people.
  [[nodiscard]] std::string headline() const;
};

/// @param reports by node, of all store nodes; null for one that did not answer.
[[nodiscard]] store_health join_reports(const std::map<std::string, nlohmann::json>& reports);

[[nodiscard]] nlohmann::json to_json(const store_health& health);

} // namespace glocal::node
