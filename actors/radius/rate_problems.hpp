#pragma once
// The open sessions whose rate could not be taken as the gateway sent it, for the log and the node's status.
//
// Threading: thread-safe.

#include "runtime/tcp/bounded_log.hpp"

#include <map>
#include <vector>

namespace glocal::actors::radius {

class rate_problems {
public:
  /// @param session its key. @param problem for people; empty: it has none, or has ended.
  void note(const std::string& session, const std::string& problem);
  [[nodiscard]] std::size_t sessions() const;
  /// A few of them.
  [[nodiscard]] std::vector<std::string> examples() const;

private:
  mutable std::mutex mutex_;
  std::map<std::string, std::string> by_session_;
  runtime::bounded_log log_{spdlog::level::warn, "unusable rates from RADIUS"};
};

} // namespace glocal::actors::radius
