#include "node/tied_process.hpp"

#include <array>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstring>

#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

namespace glocal::node {
namespace {

constexpr std::size_t kept_output_bytes = 16 << 10;
/// As shells have them.
constexpr int not_started_status = 127, signalled_status = 128;

std::vector<char*> pointers_to(std::vector<std::string>& words) {
  std::vector<char*> out;
  out.reserve(words.size() + 1);
  for (auto& word : words)
    out.push_back(word.data());
  out.push_back(nullptr);
  return out;
}

/// Where the kernel refuses, the child merely takes more of the disk.
void deny_preallocation() {
  std::array<sock_filter, 4> steps{{
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fallocate, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EOPNOTSUPP),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  }};
  const sock_fprog filter{steps.size(), steps.data()};
  if (::prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0)
    ::prctl(PR_SET_SECCOMP, long{SECCOMP_MODE_FILTER}, &filter);
}

/// It shares its parent's memory, so it makes system calls and nothing else.
[[noreturn]] void become(char* const* argv, char* const* environment, int output, pid_t parent) {
  deny_preallocation();
  sigset_t none;
  sigemptyset(&none);
  // The parent may have died before the tie was made.
  if (::prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && ::getppid() == parent && ::dup2(output, STDOUT_FILENO) >= 0 &&
      ::dup2(output, STDERR_FILENO) >= 0 && ::close_range(STDERR_FILENO + 1, ~0u, 0) == 0 &&
      ::pthread_sigmask(SIG_SETMASK, &none, nullptr) == 0)
    ::execvpe(argv[0], argv, environment);
  ::_exit(not_started_status);
}

/// posix_spawn can't make the tie, and fork would copy the page tables of a store node while all its threads wait.
pid_t spawn_tied(char* const* argv, char* const* environment, int output) {
  const auto parent = ::getpid();
  const auto child = ::vfork(); // NOLINT(bugprone-unsafe-functions)
  if (child == 0)
    become(argv, environment, output, parent); // NOLINT(clang-analyzer-unix.Vfork)
  return child;
}

} // namespace

expected<std::unique_ptr<tied_process>, std::string> tied_process::start(std::vector<std::string> argv,
                                                                         std::vector<std::string> environment) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    return unexpected{std::string{std::strerror(errno)}};
  descriptor reading{ends[0]};
  const descriptor writing{ends[1]};
  ::fcntl(reading.get(), F_SETFL, O_NONBLOCK);
  const auto child = spawn_tied(pointers_to(argv).data(), pointers_to(environment).data(), writing.get());
  if (child < 0)
    return unexpected{std::string{std::strerror(errno)}};
  return std::unique_ptr<tied_process>{new tied_process{child, std::move(reading)}};
}

tied_process::~tied_process() {
  if (status_)
    return;
  ::kill(pid_, SIGKILL);
  while (::waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

std::optional<int> tied_process::poll() {
  if (int raw = 0; !status_ && ::waitpid(pid_, &raw, WNOHANG) == pid_)
    status_ = WIFEXITED(raw) ? WEXITSTATUS(raw) : signalled_status + WTERMSIG(raw);
  // What a pipe holds at most: a child that never stops writing does not keep the caller here.
  std::array<char, std::size_t{64} << 10> buffer; // NOLINT(cppcoreguidelines-pro-type-member-init)
  if (const auto size = ::read(output_.get(), buffer.data(), buffer.size()); size > 0)
    last_output_.append(buffer.data(), static_cast<std::size_t>(size));
  if (last_output_.size() > kept_output_bytes)
    last_output_.erase(0, last_output_.size() - kept_output_bytes);
  return status_;
}

} // namespace glocal::node
