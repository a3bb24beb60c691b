#pragma once
// Processor time of a process, for what an operation costs whom, and the time that the machine did not get.

#include <cstdio>
#include <fstream>
#include <string>

#include <unistd.h>

namespace glocal::bench {

/// Of all threads of `pid` since its start, in steps of 10 ms; 0 when there is no such process.
/// /proc/PID/schedstat would have nanoseconds, but of the first thread only.
[[nodiscard]] inline double cpu_seconds(pid_t pid) {
  std::ifstream stat{"/proc/" + std::to_string(pid) + "/stat"};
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
