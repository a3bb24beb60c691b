#pragma once
// What one edge knows of where EIDs are, and the two tables that its switch gets of it: routes, and known RLOCs.
//
// What is attached here is local whatever the store says, and so is a visitor: a host whose row names an attachment
// here. No route has what else is mapped to this node (left by an earlier configuration), or mapped to something that
// is no unicast RLOC. Of a site's registrations that are merged, traffic goes to the first. A prefix that
// several edges may have is routed by locator_sets.
//
// Pure value. A change costs O(log mappings), and what it costs the tables (eid_editor).

#include "actors/edge/agent/fixed_places.hpp"
#include "actors/edge/agent/locator_sets.hpp"
#include "actors/edge/shared/edge_view.hpp"
#include "dataplane/southbound/eid_editor.hpp"

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace glocal::actors {

class eid_view {
public:
  /// What is kept of a row of table `mappings`.
  struct place {
    model::tenant_id tenant = 0;
    ip_prefix eid;
    ip_address rloc;
    dataplane::far_end behind = dataplane::far_end::edge;
    std::string node;
    /// Of a visitor: where it is, as of eid_route; and its place among visitors().
    dataplane::port_id port = dataplane::no_port;
    std::uint16_t stay = 0;
    std::uint64_t arrival = 0;
    std::optional<model::edge_locator> locator{};

    bool operator==(const place&) const = default;
  };

  /// Its row.
  struct visitor {
    std::string key;
    std::uint64_t version = 0;
  };

  /// @param node this edge.
  eid_view(std::string node, const std::vector<attachment_view>& attachments, fixed_places places = {});

  /// REQUIRES: model::keys::is_key_of(key, mapping).
  /// @param version of the row: tells one stay of a visitor from another.
  void put(const std::string& key, const model::eid_mapping& mapping, std::uint64_t version = 0);
  void erase(const std::string& key);
  /// The RLOCs of an item of the list of edges from now on; none when it has gone.
  void trust(const std::string& edge, std::vector<ip_address> rlocs);
  /// Whether a site of the tenant has this RLOC. REQUIRES: that is a change.
  void trust_site(model::tenant_id tenant, const ip_address& rloc, bool is_known);
  /// As of locator_sets.
  void set_own(const own_locators& own) { reroute_all(sets_.set_own(own)); }
  void set_silent(std::set<std::string> edges) { reroute_all(sets_.set_silent(std::move(edges))); }

  /// The first row of exactly this EID; null when there is none.
  [[nodiscard]] const place* find(model::tenant_id tenant, const ip_prefix& eid) const;
  /// That of the longest one that has the address. Cost: a search for each length.
  [[nodiscard]] const place* longest_match(model::tenant_id tenant, const ip_address& address) const;
  /// Where a route of changed_routes() ends; empty when that is no edge.
  [[nodiscard]] std::string edge_of(const dataplane::eid_route& route) const;
  [[nodiscard]] std::size_t size() const noexcept { return rows_.size(); }
  /// In the order in which they came.
  [[nodiscard]] const std::map<std::uint64_t, visitor>& visitors() const noexcept { return visitors_; }

  /// Null when nothing has changed since the last time.
  [[nodiscard]] std::shared_ptr<const dataplane::eid_table> changed_routes();
  [[nodiscard]] std::shared_ptr<const dataplane::eid_table> changed_rlocs();

private:
  /// How often an address is named as an edge's, and as a site's.
  struct mentions {
    int of_edge = 0, of_site = 0;
    /// The latest edge that has it.
    std::string node;
  };

  template <class Test>
  [[nodiscard]] const place* first_row(const tenant_eid& of, Test&& is_good) const;
  void reroute(const tenant_eid& eid);
  void reroute_all(const std::set<tenant_eid>& eids);
  void count(const ip_address& rloc, int mentions::* as, int by);
  void set_rloc(const dataplane::eid_route& route, bool is_known);

  const std::string node_;
  const fixed_places places_;
  locator_sets sets_{node_};
  /// By key: those of one EID follow each other.
  std::map<std::string, place> rows_;
  std::map<tenant_eid, dataplane::port_id> attached_;
  std::map<std::pair<model::tenant_id, std::string>, dataplane::port_id> ports_;
  std::map<std::uint64_t, visitor> visitors_;
  std::uint64_t arrivals_ = 0;
  std::map<std::string, std::vector<ip_address>> edges_;
  std::map<ip_address, mentions> mentions_;
  /// Of tenant 0.
  std::set<ip_address> site_rlocs_;
  dataplane::eid_editor routes_, rlocs_;
  bool have_routes_changed_ = true, have_rlocs_changed_ = true;
};

} // namespace glocal::actors
