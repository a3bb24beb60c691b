#pragma once
// The agent's copy of the paths and instances that the edge holds. Subscriptions keep it current; rows that were read
// ahead of them can be added.
//
// Threading: none.

#include "actors/model/model.hpp"
#include "actors/state/state_row.hpp"

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace glocal::actors {

class path_view {
public:
  /// Applies an event of table `paths`. True when a path changed.
  bool follow_paths(const state_event& event);
  /// The same for table `instances`.
  bool follow_instances(const state_event& event);
  /// True when it was not known. A known one is kept: the watch may have brought a newer row.
  bool add(const model::service_path& path);
  bool add(const model::vnf_instance& instance);
  /// Only one that is known. @return whether it is another now.
  [[nodiscard]] bool replace(const model::service_path& path);

  /// Null when it is not known.
  [[nodiscard]] const model::service_path* path(model::path_id id) const;
  [[nodiscard]] const model::vnf_instance* instance(const std::string& name) const;
  [[nodiscard]] const std::map<std::string, model::vnf_instance>& instances() const noexcept { return instances_; }
  /// The watch has delivered all paths that the store had when it began.
  [[nodiscard]] bool is_live() const noexcept { return is_live_; }
  /// The path is no longer in the store, or one of its instances is not: nobody would repair it.
  [[nodiscard]] bool is_lost(model::path_id id) const;
  [[nodiscard]] std::vector<std::string> unknown_instances(const model::service_path& path) const;
  /// "fw-1 at dc1, opt-1 at dc2"
  [[nodiscard]] std::string where_of(const model::service_path& path) const;

  /// Erases the rows that were added several calls ago, and that no subscription has brought since. Where they are
  /// pulled, nobody tells of the end of a row that had gone before the resolver was asked. @return which.
  [[nodiscard]] std::pair<std::vector<model::path_id>, std::vector<std::string>> take_unconfirmed();

private:
  /// Rows that were added and that no subscription has brought, with the calls of take_unconfirmed() since.
  std::map<model::path_id, unsigned> unconfirmed_paths_;
  std::map<std::string, unsigned> unconfirmed_instances_;
  std::map<model::path_id, model::service_path> paths_;
  std::map<std::string, model::vnf_instance> instances_;
  bool is_live_ = false;
};

} // namespace glocal::actors
