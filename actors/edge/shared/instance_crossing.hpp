#pragma once
// What the switch agent tells the monitor of an instance. Local to the process, as all of messages.hpp.

#include <caf/allowed_unsafe_message_type.hpp>

#include <string>

namespace glocal::actors {

/// Switch agent → VNF monitor: whether a path in the switch crosses its instance. Without one no traffic can come. It
/// is said on change, and in answer to is_instance_crossed.
struct instance_crossing {
  bool is_crossed = true;
};
struct is_instance_crossed {
  std::string instance;
};

} // namespace glocal::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::instance_crossing)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::is_instance_crossed)
