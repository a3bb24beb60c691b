#pragma once
// Time zones, as this machine's package tzdata has them. They are read once, at the first call.
// Threading: any thread.

#include <chrono>
#include <string_view>

namespace glocal {

/// By a name such as `Europe/Berlin`. Null for an unknown one.
[[nodiscard]] const std::chrono::time_zone* find_time_zone(std::string_view name);

} // namespace glocal
