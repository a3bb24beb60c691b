#pragma once
// What the session keeper and the other actors of its edge say to each other.

#include "actors/edge/shared/ended_addresses.hpp"
#include "actors/model/model.hpp"

#include <caf/allowed_unsafe_message_type.hpp>

#include <set>
#include <string>

namespace glocal::actors {

namespace edge_names {
[[nodiscard]] inline std::string session_keeper(const std::string& node) {
  return "edge/" + node + "/sessions";
}
} // namespace edge_names

/// VNF host → session keeper: the driver has a session_table for this instance. Answered with sessions_restored.
struct keep_sessions {
  model::vnf_instance instance;
};
/// The instance has the sessions that a former function of its name has left, and may get packets.
struct sessions_restored {
  std::string instance;
};
/// Session keeper → VNF host: a new keeper knows no instances; say them again.
struct session_keeper_started {};

/// Session keeper → path keeper: the instance takes no more flows, and the store has all its sessions. It is said
/// again for as long as paths cross the instance.
struct sessions_stored {
  std::string instance;
};

/// Session keeper → switch agent: gives these paths their tags at the instance before they lead there, as far as tags
/// are free. Answered with nothing.
struct admit_paths {
  std::string instance;
  std::set<model::path_id> paths;
};

/// Ending watcher → session keeper: as session_table::forget().
struct addresses_ended {
  std::map<model::tenant_id, ended_addresses> by_tenant{};
  bool includes_tcp = false;
};

} // namespace glocal::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::addresses_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::keep_sessions)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::sessions_restored)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::session_keeper_started)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::sessions_stored)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::admit_paths)
