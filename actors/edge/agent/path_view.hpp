#pragma once
// The agent's copy of the tables `paths` and `instances`. Watches keep it current; rows that were read ahead of them
// can be added.
//
// A malformed row is logged and leaves the copy as it was. Threading: none.

#include "actors/model/model.hpp"
#include "store/api/types.hpp"

#include <map>
#include <set>
#include <string>
#include <utility>

namespace glocal::actors {

class path_view {
public:
  /// Applies an event of the watch of table `paths`. True when a path changed.
  bool follow_paths(const store::watch_event& event);
  /// The same for table `instances`.
  bool follow_instances(const store::watch_event& event);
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
  /// "fw-1 at dc1, opt-1 at dc2"
  [[nodiscard]] std::string where_of(const model::service_path& path) const;

  /// Whether rlocs() may have changed since the last call.
  [[nodiscard]] bool take_rloc_change() noexcept { return std::exchange(have_rlocs_changed_, false); }
  /// Of all instances. Cost: a look at each.
  [[nodiscard]] std::set<ip_address> rlocs() const;

private:
  std::map<model::path_id, model::service_path> paths_;
  std::map<std::string, model::vnf_instance> instances_;
  bool is_live_ = false, have_rlocs_changed_ = false;
};

} // namespace glocal::actors
