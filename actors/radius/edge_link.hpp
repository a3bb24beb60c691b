#pragma once
// The accountant's dealings with the edges. It waits until they have what the store has got, and tells them who holds
// the addresses of the requests that the store has yet to get.
//
// Threading: none; it lives in an actor, in which its callbacks run.

#include "actors/radius/edge_messages.hpp"
#include "actors/radius/radius_report.hpp"
#include "runtime/actor/observed.hpp"
#include "runtime/transport/transport.hpp"

#include <span>

namespace glocal::actors::radius {

struct dated_holder {
  named_holder who;
  /// Of its session.
  unix_ms began = 0;
};
/// Of those that show a session to be alive now.
[[nodiscard]] std::vector<dated_holder> holders_named_by(std::span<const report> reports);

class edge_link {
public:
  edge_link(runtime::observed_actor& owner, runtime::transport transport, const std::vector<std::string>& edges,
            std::uint32_t tenant);

  /// Nothing is sent while some node is too old for it.
  void allow(bool is_allowed) noexcept { is_allowed_ = is_allowed; }
  /// Calls `done` when the edges have the sets so far, or after longest_wait_for_edges. It waits neither for an edge
  /// that was too late the last time, nor for sets that have not changed since.
  void await(const std::map<std::string, set_position>& sets, std::function<void()> done);

  void tell(const std::vector<dated_holder>& holders);
  /// The store has all that was told.
  void take_back();
  /// Call it each second: an edge may have come back, or have restarted.
  void repeat();
  [[nodiscard]] std::vector<std::string> untold() const;

private:
  struct edge {
    bool is_late = false, is_being_told = false;
    /// It may have a former list.
    bool has_former = false;
    std::uint64_t told = 0;
  };

  /// @param then gets nothing if the edge does not answer in time.
  void ask(const std::string& name, runtime::wire_message question, std::chrono::milliseconds within,
           const std::function<void(std::optional<edge_reply>)>& then);
  void tell_more(const std::string& name);

  runtime::observed_actor& owner_;
  const runtime::transport transport_;
  const std::uint32_t tenant_;
  std::map<std::string, edge> edges_;
  bool is_allowed_ = true;
  std::map<std::string, set_position> awaited_;
  std::uint64_t list_;
  std::vector<named_holder> holders_;
  /// By address, the place of its last entry in `holders_`, and when that session began.
  std::map<ip_prefix, std::pair<std::size_t, unix_ms>> latest_;
};

} // namespace glocal::actors::radius
