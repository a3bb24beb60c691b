#include "base/os/shared_turn.hpp"

#include <cerrno>
#include <chrono>
#include <thread>

#include <fcntl.h>

namespace glocal {

descriptor take_shared_turn(const std::filesystem::path& file, int turns) {
  descriptor out{::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600)};
  // Not F_OFD_SETLKW: that waits for one byte, whose holder may stand still while the others are free.
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds{200}))
    for (int turn = 0; turn < turns; ++turn) {
      struct flock byte{};
      byte.l_type = F_WRLCK;
      byte.l_start = turn;
      byte.l_len = 1;
      if (::fcntl(out.get(), F_OFD_SETLK, &byte) == 0 || (errno != EAGAIN && errno != EACCES))
        return out;
    }
}

} // namespace glocal
