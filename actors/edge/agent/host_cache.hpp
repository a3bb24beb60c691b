#pragma once
// The host mappings of an edge that can't hold them all: pulled when a packet needs one, watched, and dropped when no
// flow has used them for a minute. It makes the switch's eid_coverage.
//
// A lookup is answered with a *cover*: the largest prefix that hides no more-specific mapping, whether or not it has
// one itself. The edge holds the configured prefixes of its own tenants always, and those of others while it carries
// their traffic. Its own tenants' host mappings are fetched ahead where they fit. In a full cache, covers that were
// used only at first go before the others, so a scan evicts little but its own. Nothing idle is dropped while the store
// is away. Threading: used only from within the switch agent.

#include "actors/edge/agent/agent_context.hpp"
#include "actors/edge/shared/own_locators.hpp"
#include "dataplane/southbound/eid_editor.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace glocal::actors {

class host_cache {
public:
  /// Between two looks at what flows have used, and how many of them in a row make a cover idle.
  static constexpr std::chrono::seconds look_period{10};
  static constexpr unsigned idle_looks = 6;

  explicit host_cache(const agent_context& context);
  host_cache(const host_cache&) = delete;
  host_cache& operator=(const host_cache&) = delete;

  /// Subscribes to the edge's own tenants, and to all that the switch has covered from before. Call it once.
  void start();
  void follow(const tenant_fact& fact, bool is_there);
  /// A host mapping has come or changed.
  void follow(const model::eid_mapping& host);
  /// Call it when the cache's mode has changed.
  void follow_mode();

  /// As of the last take_change().
  [[nodiscard]] bool covers(model::tenant_id tenant, const ip_address& address) const {
    return dataplane::eid_coverage{coverage_.prefixes}.covers(tenant, address);
  }
  /// Asks, unless that is under way.
  void look_up(model::tenant_id tenant, const ip_address& address);
  /// Whether coverage() is another now, or has to be sent again so that flows mark what they use.
  [[nodiscard]] bool take_change();
  [[nodiscard]] const dataplane::eid_coverage& coverage() const noexcept { return coverage_; }
  /// Drops what is idle. Call it about once a second.
  void tick();

  /// What start() has asked for is answered.
  [[nodiscard]] bool is_live() const noexcept { return awaited_.empty(); }
  [[nodiscard]] std::size_t size() const noexcept { return pulls_.size(); }
  [[nodiscard]] std::uint64_t evictions() const noexcept { return evictions_; }

private:
  struct tenant_pull {
    subscription_id subscription = 0;
    std::uint32_t mark = 0;
    bool is_own = false;
    unsigned idle = 0;
    std::size_t pulls = 0;
  };
  struct host_pull {
    subscription_id subscription = 0;
    /// Nothing before the answer.
    std::optional<ip_prefix> cover{};
    std::uint32_t mark = 0;
    unsigned looks = 0, idle = 0;
    /// Changes of mappings inside the cover.
    unsigned inner_changes = 0;
    /// A whole zone of an own tenant.
    bool is_ahead = false;
  };

  tenant_pull& pull_tenant(model::tenant_id id);
  host_pull& pull(const tenant_eid& asked);
  void take_answer(const tenant_eid& asked, const ip_prefix& cover);
  void drop(tenant_eid asked);
  void uncover(model::tenant_id tenant, const ip_prefix& cover);
  void fetch_ahead();
  void make_room();
  void drop_idle_tenants();
  [[nodiscard]] std::uint32_t new_mark();
  /// Whether it was set.
  [[nodiscard]] bool take_mark(std::uint32_t mark);
  void note_change();

  const agent_context& context_;
  const std::size_t most_pulls_;
  std::map<model::tenant_id, tenant_pull> tenants_;
  /// Of the tenants that the edge holds.
  std::set<tenant_eid> zones_;
  std::map<model::tenant_id, std::uint64_t> sizes_;
  /// By what was asked for; and that by its cover.
  std::map<tenant_eid, host_pull> pulls_;
  std::map<tenant_eid, tenant_eid> covers_;
  /// Those that may be evicted, oldest first: used in their first period only, and used since.
  std::map<subscription_id, tenant_eid> on_probation_, proven_;
  std::set<subscription_id> awaited_;

  dataplane::eid_editor prefixes_;
  dataplane::eid_coverage coverage_;
  std::shared_ptr<dataplane::coverage_marks> marks_;
  std::vector<std::uint32_t> free_marks_;
  std::uint32_t last_mark_ = 0;
  bool has_changed_ = false, has_new_zones_ = false;
  std::chrono::steady_clock::time_point looked_at_;
  std::uint64_t evictions_ = 0;
};

} // namespace glocal::actors
