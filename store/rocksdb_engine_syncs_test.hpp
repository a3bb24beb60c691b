#pragma once
// What a loss of power leaves of RocksDB's own log. For one file of a test program: it takes the place of libc's
// fdatasync, to see what was synced.

#include <atomic>
#include <filesystem>
#include <map>
#include <mutex>

#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace glocal::store {

inline std::mutex synced_mutex;
/// By path: how large a file was when it was last synced.
inline std::map<std::filesystem::path, std::uintmax_t> synced_bytes;
/// Of files named *.slow, as on a disk that is far away: each of their syncs takes 20 ms more.
inline std::atomic<std::size_t> slow_syncs{0};

/// Copies an engine's directory, and of its log files what was synced.
inline void copy_as_synced(const std::filesystem::path& from, const std::filesystem::path& to) {
  // RocksDB deletes files in the background: a copy in which one went is of no single moment.
  std::error_code failure;
  do {
    std::filesystem::remove_all(to);
    std::filesystem::copy(from, to, failure);
  } while (failure == std::errc::no_such_file_or_directory && std::filesystem::exists(from));
  if (failure)
    throw std::filesystem::filesystem_error{"cannot copy", from, to, failure};
  const std::lock_guard lock{synced_mutex};
  for (const auto& file : std::filesystem::directory_iterator{to})
    if (const auto name = file.path().filename(); name.extension() == ".log")
      std::filesystem::resize_file(file.path(), synced_bytes[std::filesystem::canonical(from) / name]);
}

} // namespace glocal::store

// NOLINTNEXTLINE(misc-definitions-in-headers): an inline one would not be there for RocksDB
extern "C" int fdatasync(int file) {
  std::error_code gone;
  const auto path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(file), gone);
  if (struct stat now{}; path.extension() == ".log" && ::fstat(file, &now) == 0) {
    const std::lock_guard lock{glocal::store::synced_mutex};
    glocal::store::synced_bytes[path] = static_cast<std::uintmax_t>(now.st_size);
  }
  if (path.extension() == ".slow") {
    ++glocal::store::slow_syncs;
    ::usleep(20'000); // the fault itself: nothing is waited for
  }
  return static_cast<int>(::syscall(SYS_fdatasync, file));
}
