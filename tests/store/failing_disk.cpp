// Loaded into a store node before everything else (LD_PRELOAD): its disk fails when a test wants it to, with real files
// and real errno.
//
// While the file that GLOCAL_DISK_FAULT names is there, writes and syncs of files that it is about fail. It holds an
// errno and a part of their path: "28 .store-log/". With EINVAL only writes past the kernel's cache fail, as those do
// whose blocks a file system does not like. With ETIMEDOUT none fails: they wait until the file is gone, and so do
// reads, as if the kernel had nothing of it in its cache. With ETIME syncs and such reads take as long as those of a
// spinning disk that others use, too. And every sync takes GLOCAL_SYNC_DELAY_MS longer, as those of a network disk do.

#include <cerrno>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include <dlfcn.h>
#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

namespace {

template <class Function>
Function next(const char* name) {
  return reinterpret_cast<Function>(::dlsym(RTLD_NEXT, name));
}

bool passes_cache(int fd) {
  return (::fcntl(fd, F_GETFL) & O_DIRECT) != 0;
}

/// What to fail with; 0: go on. Leaves errno alone.
int fault_of(int fd, bool is_write) {
  const auto before = errno;
  const auto* orders = std::getenv("GLOCAL_DISK_FAULT");
  const int file = orders == nullptr ? -1 : ::open(orders, O_RDONLY | O_CLOEXEC);
  errno = before;
  if (file < 0)
    return 0;
  char text[256] = {}, link[64], path[4096] = {};
  const auto size = ::read(file, text, sizeof text - 1);
  ::close(file);
  std::snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  const auto length = ::readlink(link, path, sizeof path - 1);
  errno = before;
  char* part = nullptr;
  const auto what = static_cast<int>(std::strtol(text, &part, 10));
  if (size <= 0 || length <= 0 || *part != ' ' || std::strstr(path, part + 1) == nullptr)
    return 0;
  return what != EINVAL || (is_write && passes_cache(fd)) ? what : 0;
}

constexpr useconds_t slow_sync = 100'000, slow_read = 8000;

/// @param when_slow how long it takes then.
int fault_after_wait(int fd, bool is_write, useconds_t when_slow) {
  constexpr useconds_t between_looks = 5000;
  auto fault = fault_of(fd, is_write);
  for (; fault == ETIMEDOUT; fault = fault_of(fd, is_write))
    ::usleep(between_looks);
  if (fault == ETIME && when_slow > 0)
    ::usleep(when_slow); // the fault itself: nothing is waited for
  return fault == ETIME ? 0 : fault;
}

template <class Result, class... Arguments>
Result unless_it_fails(const char* name, int fd, Arguments... arguments) {
  constexpr bool is_write = sizeof...(arguments) > 0;
  if (const auto* delay = is_write ? nullptr : std::getenv("GLOCAL_SYNC_DELAY_MS"))
    ::usleep(1000 * static_cast<useconds_t>(std::strtoul(delay, nullptr, 10))); // the fault itself, no wait
  if (const auto fault = fault_after_wait(fd, is_write, is_write ? 0 : slow_sync); fault != 0) {
    errno = fault;
    return -1;
  }
  return next<Result (*)(int, Arguments...)>(name)(fd, arguments...);
}

} // namespace

extern "C" {

ssize_t write(int fd, const void* from, size_t size) {
  return unless_it_fails<ssize_t>("write", fd, from, size);
}
ssize_t pwrite(int fd, const void* from, size_t size, off_t offset) {
  return unless_it_fails<ssize_t>("pwrite", fd, from, size, offset);
}
ssize_t pwrite64(int fd, const void* from, size_t size, off64_t offset) {
  return unless_it_fails<ssize_t>("pwrite64", fd, from, size, offset);
}
ssize_t pread(int fd, void* to, size_t size, off_t offset) {
  (void)fault_after_wait(fd, false, slow_read);
  return next<ssize_t (*)(int, void*, size_t, off_t)>("pread")(fd, to, size, offset);
}
ssize_t preadv2(int fd, const iovec* to, int count, off_t offset, int flags) {
  if (const auto fault = (flags & RWF_NOWAIT) != 0 ? fault_of(fd, false) : 0; fault == ETIMEDOUT || fault == ETIME) {
    errno = EAGAIN;
    return -1;
  }
  return next<ssize_t (*)(int, const iovec*, int, off_t, int)>("preadv2")(fd, to, count, offset, flags);
}
int fsync(int fd) {
  return unless_it_fails<int>("fsync", fd);
}
int fdatasync(int fd) {
  return unless_it_fails<int>("fdatasync", fd);
}
}
