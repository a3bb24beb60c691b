#include "store/log/log_disk.hpp"

#include "base/os/descriptor.hpp"
#include "base/os/directories.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <map>
#include <new>
#include <optional>
#include <utility>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

namespace glocal::store {
namespace {

/// What goes to the disk without the kernel's cache is whole blocks, in memory as on the disk.
constexpr std::size_t block_bytes = 4096;
/// So much at a time.
constexpr std::size_t part_bytes = std::size_t{1} << 20;
/// Of the zeros that a new segment is filled with. Who syncs the log meanwhile waits 1.5 ms, and 5 at most; with 1 MiB
/// at a time 6 and 10.
constexpr std::size_t zeros_bytes = std::size_t{128} << 10;
/// Where even the fastest of so many syncs is slow, it is not for its bytes: the next ones are for as many pieces as
/// a disk writes in that time. With one for each, syncs of 100 ms let a log grow by 1.3 MB a second.
constexpr std::size_t trial_syncs = 3;
constexpr std::chrono::milliseconds time_of_a_piece{1};

constexpr std::size_t block_of(std::size_t offset) {
  return offset / block_bytes * block_bytes;
}

log_failure failure(const std::filesystem::path& file, const std::string& doing, int error) {
  std::string text = file.string() + ": cannot " + doing + ": " + std::strerror(error);
  if (error == ENOSPC || error == EDQUOT || error == EFBIG)
    text += "; make room on its file system and restart the node";
  else if (error == EIO || error == EROFS)
    text += "; its disk or file system is broken: replace it and restart the node, which then gets its slots from the "
            "others";
  else if (error == EACCES || error == EPERM)
    text += "; give the node's user the directory";
  return {std::move(text)};
}

/// The log is read when the node starts, and never while it runs. Past the kernel's cache a sync takes less processor
/// time, the slowest of a hundred half as long while others write to the disk, and a new segment a tenth: by way of the
/// cache each of its pages is memory that is used for the first time. Not every file system can.
bool pass_cache(int fd) {
  const auto flags = ::fcntl(fd, F_GETFL);
  return flags >= 0 && ::fcntl(fd, F_SETFL, flags | O_DIRECT) == 0;
}

/// Whether it did not until now.
bool use_cache(int fd) {
  const auto flags = ::fcntl(fd, F_GETFL);
  return flags >= 0 && (flags & O_DIRECT) != 0 && ::fcntl(fd, F_SETFL, flags & ~O_DIRECT) == 0;
}

expected<void, log_failure> write_all(int fd, const std::filesystem::path& file, std::size_t offset, byte_view what) {
  while (!what.empty()) {
    const auto put = ::pwrite(fd, what.data(), what.size(), static_cast<off_t>(offset));
    if (put < 0 && errno == EINTR)
      continue;
    // A file system that wants larger blocks than ours, or others in memory, says so only now.
    if (put < 0 && errno == EINVAL && use_cache(fd))
      continue;
    if (put <= 0)
      return unexpected{failure(file, "write " + std::to_string(what.size()) + " bytes", errno)};
    what = what.subspan(static_cast<std::size_t>(put));
    offset += static_cast<std::size_t>(put);
  }
  return {};
}

/// Zeros at first.
class blocks {
public:
  explicit blocks(std::size_t size) : begin_{static_cast<std::byte*>(std::aligned_alloc(block_bytes, size))} {
    if (!begin_)
      throw std::bad_alloc{};
    std::memset(begin_.get(), 0, size);
  }
  [[nodiscard]] std::byte* data() const noexcept { return begin_.get(); }

private:
  struct free_it {
    void operator()(std::byte* memory) const noexcept { std::free(memory); }
  };
  std::unique_ptr<std::byte, free_it> begin_;
};

/// Zeros that are on the disk. In parts, so that a log that is synced meanwhile waits for one of them at most.
expected<void, log_failure> make_file(const std::filesystem::path& file, std::size_t size) {
  const descriptor fd{::open(file.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)};
  if (fd.get() < 0)
    return unexpected{failure(file, "create", errno)};
  if (size % block_bytes == 0)
    (void)pass_cache(fd.get());
  const blocks zeros{zeros_bytes};
  using clock = std::chrono::steady_clock;
  auto fastest = clock::duration::max();
  std::size_t syncs = 0;
  std::int64_t unsynced = 0;
  for (std::size_t done = 0; done < size;) {
    const auto part = std::min(zeros_bytes, size - done);
    if (auto written = write_all(fd.get(), file, done, {zeros.data(), part}); !written)
      return written;
    done += part;
    if (done < size && syncs >= trial_syncs && ++unsynced < fastest / time_of_a_piece)
      continue;
    const auto begun = clock::now();
    if (::fdatasync(fd.get()) != 0)
      return unexpected{failure(file, "sync", errno)};
    fastest = std::min(fastest, clock::now() - begun);
    ++syncs;
    unsynced = 0;
  }
  return {};
}

/// One that is written from its beginning to its end.
struct open_file {
  descriptor fd;
  /// What its last block has so far, when it is written in whole blocks; none where the kernel's cache was in between
  /// from the start.
  std::optional<blocks> last{};
};

class directory_disk final : public log_disk {
public:
  directory_disk(std::filesystem::path directory, descriptor held)
      : directory_{std::move(directory)}, held_{std::move(held)} {}

  expected<std::vector<std::string>, log_failure> list() override {
    std::error_code error;
    std::vector<std::string> out;
    for (std::filesystem::directory_iterator at{directory_, error}, end; !error && at != end; at.increment(error))
      out.push_back(at->path().filename().string());
    if (error)
      return unexpected{failure(directory_, "list", error.value())};
    return out;
  }

  expected<bytes, log_failure> read(const std::string& name, std::size_t limit) override {
    const auto fd = open_plain(name);
    if (!fd)
      return unexpected{fd.error()};
    struct stat status{};
    if (::fstat(fd->get(), &status) != 0)
      return unexpected{failure(directory_ / name, "look at", errno)};
    if (!S_ISREG(status.st_mode) || static_cast<std::size_t>(status.st_size) > limit)
      return unexpected{log_failure{(directory_ / name).string() + ": is no segment of at most " +
                                    std::to_string(limit) + " bytes; move it out of the way"}};
    bytes out(static_cast<std::size_t>(status.st_size));
    for (std::size_t done = 0; done < out.size();) {
      const auto got = ::pread(fd->get(), out.data() + done, out.size() - done, static_cast<off_t>(done));
      if (got < 0 && errno == EINTR)
        continue;
      if (got < 0)
        return unexpected{failure(directory_ / name, "read", errno)};
      if (got == 0)
        out.resize(done); // it shrank meanwhile; what is missing fails its checksum
      done += static_cast<std::size_t>(got);
    }
    return out;
  }

  expected<void, log_failure> create(const std::string& name, std::size_t size) override {
    open_.erase(name);
    return make_file(directory_ / name, size);
  }

  std::future<expected<void, log_failure>> create_ahead(const std::string& name, std::size_t size) override {
    open_.erase(name);
    return std::async(std::launch::async, make_file, directory_ / name, size);
  }

  expected<void, log_failure> write(const std::string& name, std::size_t offset, byte_view what) override {
    const auto fd = open(name);
    if (!fd)
      return unexpected{fd.error()};
    auto& to = **fd;
    if (!to.last)
      return write_all(to.fd.get(), directory_ / name, offset, what);
    while (!what.empty()) {
      const auto first = block_of(offset), before = offset - first;
      const auto now = std::min(what.size(), part_bytes - before), end = before + now;
      const auto whole = block_of(end + block_bytes - 1);
      std::memcpy(part_.data(), to.last->data(), before);
      std::memcpy(part_.data() + before, what.data(), now);
      std::memset(part_.data() + end, 0, whole - end);
      if (auto written = write_all(to.fd.get(), directory_ / name, first, {part_.data(), whole}); !written)
        return written;
      std::memcpy(to.last->data(), part_.data() + block_of(end), end - block_of(end));
      what = what.subspan(now);
      offset += now;
    }
    return {};
  }

  expected<void, log_failure> sync(const std::string& name) override {
    const auto fd = open(name);
    if (!fd)
      return unexpected{fd.error()};
    if (::fdatasync((*fd)->fd.get()) != 0)
      return unexpected{failure(directory_ / name, "sync", errno)};
    return {};
  }

  expected<void, log_failure> rename(const std::string& from, const std::string& to) override {
    if (::renameat(held_.get(), from.c_str(), held_.get(), to.c_str()) != 0)
      return unexpected{failure(directory_ / from, "rename to " + to, errno)};
    if (auto moved = open_.extract(from); !moved.empty()) {
      open_.erase(to);
      moved.key() = to;
      open_.insert(std::move(moved));
    }
    return sync_directory();
  }

  expected<void, log_failure> remove(const std::string& name) override {
    open_.erase(name);
    if (::unlinkat(held_.get(), name.c_str(), 0) != 0)
      return unexpected{failure(directory_ / name, "remove", errno)};
    return sync_directory();
  }

private:
  expected<descriptor, log_failure> open_plain(const std::string& name) const {
    descriptor fd{::openat(held_.get(), name.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW)};
    if (fd.get() < 0)
      return unexpected{failure(directory_ / name, "open", errno)};
    return fd;
  }
  /// To be written.
  expected<open_file*, log_failure> open(const std::string& name) {
    if (const auto known = open_.find(name); known != open_.end())
      return &known->second;
    auto fd = open_plain(name);
    if (!fd)
      return unexpected{fd.error()};
    auto& opened = open_.emplace(name, open_file{std::move(*fd)}).first->second;
    struct stat status{};
    if (::fstat(opened.fd.get(), &status) == 0 && static_cast<std::size_t>(status.st_size) % block_bytes == 0 &&
        pass_cache(opened.fd.get()))
      opened.last.emplace(block_bytes);
    return &opened;
  }
  expected<void, log_failure> sync_directory() {
    if (::fsync(held_.get()) != 0)
      return unexpected{failure(directory_, "sync", errno)};
    return {};
  }

  std::filesystem::path directory_;
  descriptor held_;
  std::map<std::string, open_file> open_;
  /// What is written, on its way.
  blocks part_{part_bytes};
};

} // namespace

expected<std::unique_ptr<log_disk>, log_failure> open_log_directory(const std::filesystem::path& directory) {
  if (const auto error = create_durable_directories(directory))
    return unexpected{failure(directory, "create", error.value())};
  descriptor held{::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (held.get() < 0)
    return unexpected{failure(directory, "open", errno)};
  if (::flock(held.get(), LOCK_EX | LOCK_NB) != 0)
    return unexpected{log_failure{directory.string() + ": another process has this log open; stop it first"}};
  return std::unique_ptr<log_disk>{std::make_unique<directory_disk>(directory, std::move(held))};
}

} // namespace glocal::store
