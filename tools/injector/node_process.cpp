#include "tools/injector/node_process.hpp"

#include "base/os/descriptor.hpp"

#include <cstdlib>
#include <fstream>

#include <sys/socket.h>
#include <sys/un.h>

namespace glocal::injector {
namespace {

std::filesystem::path proc_of(pid_t pid) {
  return "/proc/" + std::to_string(pid);
}

/// The first word of a line of /proc/PID/status; empty when the process has gone.
std::string status_word(const std::filesystem::path& process, const std::string& name) {
  std::ifstream status{process / "status"};
  for (std::string line; std::getline(status, line);)
    if (line.starts_with(name + ":\t"))
      return line.substr(name.size() + 2, line.find(' ') - name.size() - 2);
  return {};
}

} // namespace

std::optional<node_process> node_process::find(const std::filesystem::path& socket) {
  const descriptor connection{::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  sockaddr_un address{AF_UNIX, {}};
  socket.string().copy(address.sun_path, sizeof address.sun_path - 1);
  ucred listener{};
  socklen_t size = sizeof listener;
  if (::connect(connection.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
      ::getsockopt(connection.get(), SOL_SOCKET, SO_PEERCRED, &listener, &size) != 0 || listener.pid <= 1)
    return std::nullopt;
  const auto self = node::identify(listener.pid);
  return self ? std::optional{node_process{*self}} : std::nullopt;
}

bool node_process::is_frozen() const {
  return status_word(proc_of(pid()), "State") == "T";
}

bool node_process::is_traced() const {
  return status_word(proc_of(pid()), "TracerPid") != "0";
}

bool node_process::is_wholly_traced() const {
  std::error_code gone;
  for (std::filesystem::directory_iterator task{proc_of(pid()) / "task", gone}, end; task != end; task.increment(gone))
    if (status_word(task->path(), "TracerPid") == "0")
      return false;
  return true;
}

std::vector<pid_t> node_process::with_children() const {
  std::vector<pid_t> out{pid()};
  std::error_code gone;
  for (std::filesystem::directory_iterator entry{"/proc", gone}, end; entry != end; entry.increment(gone))
    // The injector that the node has started is one, until its call has returned.
    if (const pid_t other = static_cast<pid_t>(std::strtol(entry->path().filename().c_str(), nullptr, 10));
        other > 1 && status_word(entry->path(), "PPid") == std::to_string(pid()) &&
        status_word(entry->path(), "Name") != status_word("/proc/self", "Name"))
      out.push_back(other);
  return out;
}

} // namespace glocal::injector
