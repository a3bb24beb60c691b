#pragma once
// Asks all edges which instances their flows cross.
//
// An instance that has moved with its state, or has taken over sessions, has connections that its edge knows nothing
// of: those that have been silent since. The edges that own flows count them by path, so those are asked before it is
// taken for empty.
//
// What it is given outlives it. Threading: part of the actor `self`, whose handlers run the callbacks.

#include "actors/mano/class_table.hpp"
#include "actors/mano/edge_commands.hpp"
#include "actors/mano/instance_table.hpp"

namespace glocal::mano {

class flow_census {
public:
  /// @param edge_timeout an edge that is away for so long is not asked. @param concluded is called after each census.
  flow_census(caf::event_based_actor& self, const runtime::transport& transport, std::chrono::milliseconds edge_timeout,
              const class_table& classes, edge_presence& edges, instance_table& instances, error_sink note_error,
              std::function<void()> concluded)
      : self_{self}, transport_{transport}, edge_timeout_{edge_timeout}, classes_{classes}, edges_{edges},
        instances_{instances}, note_error_{std::move(note_error)}, concluded_{std::move(concluded)} {}

  void begin_look() { uncounted_.clear(); }
  /// Whether an instance that seems empty has to wait for a census; it is then asked about in the next one.
  /// REQUIRES: it takes no new flows, and all edges know that.
  [[nodiscard]] bool holds_back(const known_instance& instance, bool is_crossed);
  /// Ends a look: begins a census if one is needed and due. Its outcome is noted in the instances.
  void take();

  /// Those that this look has held back.
  [[nodiscard]] const std::vector<std::string>& uncounted() const noexcept { return uncounted_; }

private:
  struct census;
  void conclude(const census& done);

  caf::event_based_actor& self_;
  const runtime::transport& transport_;
  std::chrono::milliseconds edge_timeout_;
  const class_table& classes_;
  edge_presence& edges_;
  instance_table& instances_;
  error_sink note_error_;
  std::function<void()> concluded_;
  std::vector<std::string> uncounted_;
  /// When the next census may begin.
  time_point due_{};
};

} // namespace glocal::mano
