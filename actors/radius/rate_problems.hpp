#pragma once
// The open sessions whose rate could not be taken as the gateway sent it, for the log and the node's status.
//
// Threading: thread-safe.

#include "node/answers/status.hpp"
#include "node/refusals.hpp"

#include <map>

namespace glocal::actors::radius {

class rate_problems {
public:
  /// @param session its key. @param problem for people; empty: it has none, or has ended.
  void note(const std::string& session, const std::string& problem);
  /// Nothing if no session has one.
  [[nodiscard]] std::optional<api::radius_rate_problems> summary() const;

private:
  mutable std::mutex mutex_;
  std::map<std::string, std::string> by_session_;
  bounded_log log_{spdlog::level::warn, "unusable rates from RADIUS"};
};

} // namespace glocal::actors::radius
