#pragma once
// What a node has refused for lack of rights. Each refusal is counted; the log gets a bounded number of them, because
// whoever is refused decides how many there are.
//
// Threading: thread-safe.

#include "runtime/tcp/bounded_log.hpp"

#include <array>
#include <atomic>
#include <string>
#include <string_view>

namespace glocal::node {

using runtime::bounded_log;

class refusals {
public:
  enum kind : std::uint8_t { api_request, store_write, lease_change, node_message };
  /// By kind, as the metrics name them.
  static constexpr std::array<std::string_view, 4> names{"api_request", "store_write", "lease_change", "node_message"};

  /// @param who the node or the API's caller. @param line for the log.
  void note(kind what, std::string_view who, std::string_view line) {
    counts_[what].fetch_add(1, std::memory_order_relaxed);
    // Anyone who reaches the API can fill its log's period, and must not hide a node's refusals by that.
    (what == api_request ? of_callers_ : of_nodes_).write(std::string{names[what]}.append(who), line);
  }
  [[nodiscard]] std::uint64_t count(kind what) const noexcept { return counts_[what].load(std::memory_order_relaxed); }

private:
  std::array<std::atomic<std::uint64_t>, names.size()> counts_{};
  bounded_log of_callers_{spdlog::level::warn, "refused API requests"};
  bounded_log of_nodes_{spdlog::level::warn, "refused requests of nodes"};
};

} // namespace glocal::node
