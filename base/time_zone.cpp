#include "base/time_zone.hpp"

#include <stdexcept>

// The library's hook. Without it, a libstdc++ that is not the system's looks under its own prefix, and then takes the
// copy that it was built with, which no update of tzdata reaches.
namespace __gnu_cxx { // NOLINT(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)
[[gnu::visibility("default")]] const char* zoneinfo_dir_override() {
  return "/usr/share/zoneinfo";
}
} // namespace __gnu_cxx

namespace glocal {

const std::chrono::time_zone* find_time_zone(std::string_view name) {
  try {
    return std::chrono::locate_zone(name);
  } catch (const std::runtime_error&) {
    return nullptr;
  }
}

} // namespace glocal
