#pragma once
// What a service module needs to know of the classes in its chain. The edge controller keeps it up to date from its own
// catalogue, so a module reads no descriptor, and one that is restarted begins with the present state.
//
// Threading: thread-safe.

#include "actors/model/model.hpp"

#include <caf/actor.hpp>
#include <caf/actor_cast.hpp>
#include <caf/atom.hpp>
#include <caf/send.hpp>

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace glocal::actors {

/// As in model::vnf_class.
struct class_traits {
  std::string name;
  model::fallback when_down = model::fallback::drop;
  bool rewrites = false;
  /// For this service: one that takes connections from outside needs it of each class with state.
  bool is_per_subscriber = false;
  bool is_stateful = true;
  /// It may keep tenants apart by their paths' tags, so a connection has to stay on its path.
  bool has_zones = false;
  std::optional<model::nat_pool> nat{};

  bool operator==(const class_traits&) const = default;
};

/// Of the classes in a service's chain, those that are among `all`.
[[nodiscard]] inline std::vector<class_traits> traits_of_chain(const model::service& service,
                                                               const std::map<std::string, model::vnf_class>& all) {
  const bool takes_inbound =
      service.inbound == model::inbound::chain || std::ranges::any_of(service.chain, [&](const std::string& name) {
        return all.contains(name) && all.at(name).nat.has_value();
      });
  std::vector<class_traits> out;
  for (const auto& name : service.chain)
    if (const auto known = all.find(name); known != all.end())
      out.push_back({name, known->second.when_down, known->second.rewrites,
                     known->second.is_per_subscriber() || (known->second.stateful && takes_inbound),
                     known->second.stateful, known->second.rewrites && known->second.tenants.size() != 1,
                     known->second.nat});
  return out;
}

/// To the module: read() has something new.
using classes_changed_atom = caf::atom_constant<caf::atom("classes")>;

class chain_classes {
public:
  explicit chain_classes(std::vector<class_traits> classes) : classes_{std::move(classes)} {}

  /// The present state. `reader` is told of later changes.
  [[nodiscard]] std::vector<class_traits> read(caf::actor_addr reader) {
    const std::lock_guard lock{mutex_};
    reader_ = std::move(reader);
    return classes_;
  }

  void set(std::vector<class_traits> classes) {
    const std::lock_guard lock{mutex_};
    if (classes == classes_)
      return;
    classes_ = std::move(classes);
    if (const auto reader = caf::actor_cast<caf::actor>(reader_))
      caf::anon_send(reader, classes_changed_atom::value);
  }

private:
  std::mutex mutex_;
  std::vector<class_traits> classes_;
  caf::actor_addr reader_;
};

} // namespace glocal::actors
