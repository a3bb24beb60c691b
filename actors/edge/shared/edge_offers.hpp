#pragma once
// What an edge offers to the cluster beyond its cluster file, and whether it should attract traffic.
//
// Routing protocols and gateway elections write here what an attachment has learnt and whether it is usable; they read
// the edge's standing. The edge's actors turn the offers into locators (own_locators.hpp). All of it outlives a restart
// of any actor, and none of it needs the store.
// Threading: any.

#include "base/net.hpp"

#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>

namespace glocal::actors {

/// What an attachment's traffic needs, and this edge can't reach.
struct missing_reach {
  /// Groups of interchangeable edges that are all silent: those of a class's instances, and those of the far ends.
  unsigned groups = 0;
  /// It reaches neither a far end nor another edge's instance.
  bool is_isolated = false;

  bool operator==(const missing_reach&) const = default;
};

/// Of one IP version.
struct attachment_condition {
  /// Why other edges should send here only as a last resort: "VRRP backup", "BGP down". Empty: it is usable.
  std::set<std::string> unusable_for;
  missing_reach missing;

  [[nodiscard]] bool is_usable() const noexcept { return unusable_for.empty() && !missing.is_isolated; }
  bool operator==(const attachment_condition&) const = default;
};

struct attachment_offer {
  /// Offered beside the prefixes of the cluster file.
  std::set<ip_prefix> learnt;
  attachment_condition v4, v6;

  [[nodiscard]] attachment_condition& of(ip_family family) noexcept { return family == ip_family::v4 ? v4 : v6; }
  [[nodiscard]] const attachment_condition& of(ip_family family) const noexcept {
    return family == ip_family::v4 ? v4 : v6;
  }
  bool operator==(const attachment_offer&) const = default;
};
/// By attachment name. One that is absent is usable, and has learnt nothing.
using attachment_offers = std::map<std::string, attachment_offer>;

struct edge_standing {
  /// The switch has its rules and routes. False for a moment after each start, also while a warm start forwards.
  bool is_ready = false;
  /// No other edge answers its probes.
  bool is_cut_off = false;
  /// By `glocal edge drain`. It still forwards all that comes.
  bool is_draining = false;

  [[nodiscard]] bool can_serve() const noexcept { return is_ready && !is_cut_off; }
  /// Whether it should announce the cluster's prefixes, and want to be the gateway.
  [[nodiscard]] bool wants_traffic() const noexcept { return can_serve() && !is_draining; }
  bool operator==(const edge_standing&) const = default;
};

class edge_offers {
public:
  /// Replaces what the attachment has learnt. Each prefix is a row in the store and a route at every edge. Rows of a
  /// former process that are not offered again by the time the edge is ready are erased.
  void offer(const std::string& attachment, std::set<ip_prefix> learnt);
  /// An attachment is usable while no `cause` says otherwise. It forwards what it is given either way.
  void set_usable(const std::string& attachment, const std::string& cause, bool is_usable) {
    set_usable(attachment, cause, std::map<ip_family, bool>{{ip_family::v4, is_usable}});
  }
  /// The same, by what is known of each version. Where only one is known, it speaks for both.
  void set_usable(const std::string& attachment, const std::string& cause, const std::map<ip_family, bool>& known);
  /// For the link prober.
  void set_missing(const std::string& attachment, ip_family family, missing_reach missing);
  /// For the edge's own actors: `set(&edge_standing::is_draining, true)`.
  void set(bool edge_standing::* what, bool value);
  /// For the link prober: the edges of shared prefixes that do not answer it.
  void set_silent_edges(std::set<std::string> edges);

  [[nodiscard]] std::set<std::string> silent_edges() const;
  [[nodiscard]] attachment_offers attachments() const;
  [[nodiscard]] missing_reach missing(const std::string& attachment, ip_family family) const;
  [[nodiscard]] edge_standing standing() const;

  /// `on_change` is called after each change, on the thread that made it. It may read, and must not write or listen.
  /// It replaces the listener of that name; a null one only removes that, and waits for a call that is running.
  void listen(const std::string& name, std::function<void()> on_change);

private:
  /// @param edit returns whether it has changed anything.
  void change(const std::function<bool()>& edit);

  mutable std::mutex state_mutex_;
  attachment_offers attachments_;
  edge_standing standing_;
  std::set<std::string> silent_edges_;
  std::mutex listeners_mutex_;
  std::map<std::string, std::function<void()>> listeners_;
};

} // namespace glocal::actors
