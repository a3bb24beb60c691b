#pragma once
// What takes established flows off an edge's lcores: its OpenFlow switch if it has one, else the kernel, or nothing.
//
// Threading: set up and closed by one thread; state() and pause() on any.

#include "dataplane/dpdk/lcores.hpp"
#include "node/daemon/node_context.hpp"
#include "node/telemetry/status.hpp"

#include <cstdlib>

namespace glocal::runtime {
class tls_context;
}

namespace glocal::node {

class switch_link;

/// By tenant, what may be behind the edge's attachments other than borders.
[[nodiscard]] std::map<model::tenant_id, std::vector<ip_prefix>> subscriber_prefixes(const node_config& edge);

class edge_offload {
public:
  /// @param devices all that the edge's ports have, in the data plane's words. @param certificate the node's, or null.
  /// @error for the operator. That the kernel can't offload is none.
  [[nodiscard]] expected<void, std::string> open(const node_context& node, const std::set<std::string>& devices,
                                                 std::shared_ptr<const runtime::tls_context> certificate);
  /// As many as the edge may have subscribers, and one more. The kernel's, if that offloads. REQUIRES: open()
  /// succeeded.
  [[nodiscard]] std::span<subscriber_meter> meters() const { return meters_; }
  void hand_to(dataplane::lcore_config& lcores) const;
  /// Of the kernel's: whether it carries whole frames. Nothing if that is off.
  [[nodiscard]] std::optional<bool> carries_whole_frames() const;

  [[nodiscard]] offload_state state() const;
  /// As of switch_link; empty without a switch, as the kernel follows a trace by itself.
  [[nodiscard]] std::function<void(std::chrono::seconds)> pause() const;
  /// Ends all entries, which would else be left to the next process. REQUIRES: the lcores have ended.
  void end_entries();

private:
  void open_kernel(const node_context& node, const std::set<std::string>& devices, std::size_t entries,
                   std::uint32_t meters);

  std::shared_ptr<switch_link> switch_;
  /// Null if it is off; the text says why.
  std::shared_ptr<dataplane::tc_offload> kernel_;
  std::string why_off_;
  std::span<subscriber_meter> meters_;
  /// Those, where they are not the kernel's. calloc() leaves untouched what no subscriber takes.
  std::unique_ptr<void, decltype(&std::free)> own_meters_{nullptr, &std::free};
};

} // namespace glocal::node
