#pragma once
// Processor time of a process, for what an operation costs whom, and the time that the machine did not get.

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>

#include <unistd.h>

namespace glocal::bench {

/// Of the process or thread with this directory of /proc since its start, in steps of 10 ms; 0 when there is none.
/// `schedstat` would have nanoseconds, but of a process's first thread only.
[[nodiscard]] inline double cpu_seconds_at(const std::filesystem::path& directory) {
  std::ifstream stat{directory / "stat"};
  std::string line;
  std::getline(stat, line);
  unsigned long long user = 0, system = 0;
  const auto after = line.rfind(')');
  if (after == std::string::npos ||
      std::sscanf(line.c_str() + after + 1, " %*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %llu %llu", &user, &system) !=
          2)
    return 0;
  return static_cast<double>(user + system) / static_cast<double>(::sysconf(_SC_CLK_TCK));
}

/// Of all threads of `pid`.
[[nodiscard]] inline double cpu_seconds(pid_t pid) {
  return cpu_seconds_at("/proc/" + std::to_string(pid));
}

/// Of those of its threads that have this name, and have not ended.
[[nodiscard]] inline double cpu_seconds(pid_t pid, std::string_view thread) {
  double all = 0;
  std::error_code gone;
  for (const auto& task : std::filesystem::directory_iterator{"/proc/" + std::to_string(pid) + "/task", gone})
    if (std::string name; std::getline(std::ifstream{task.path() / "comm"}, name) && name == thread)
      all += cpu_seconds_at(task);
  return all;
}

/// Time in which a processor of a virtual machine had work and its host ran something else: "steal" of proc(5). With a
/// hundredth of it the slowest hundredth of any operation is the host's.
class stolen_time {
public:
  /// Of all processors' time since this was made; 0 on a machine that has its own.
  [[nodiscard]] double share() const {
    const auto now = read();
    return now.all > begin_.all ? (now.stolen - begin_.stolen) / (now.all - begin_.all) : 0;
  }

private:
  struct ticks {
    double all = 0, stolen = 0;
  };
  static ticks read() {
    constexpr int steal_column = 8;
    std::ifstream stat{"/proc/stat"};
    std::string name;
    stat >> name;
    ticks out;
    for (int column = 1; column <= steal_column && stat >> out.stolen; ++column)
      out.all += out.stolen;
    return out;
  }

  ticks begin_ = read();
};

} // namespace glocal::bench
