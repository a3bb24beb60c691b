#pragma once
// A daemon in a router's namespace, which outlives the node's process and is started again when it ends.
//
// It parses what strangers send, so it is confined as a function is (function_sandbox.hpp): it is root only of the
// namespace, has its own PID namespace, sees no secret of the node, and can write only one folder of its directory.
//
// Its files are NAME.conf, NAME.log and NAME.pid. A recorded pid counts only while that process is in the namespace.
// Threading: one thread at a time.

#include "base/expected.hpp"
#include "node/drivers/named_namespace.hpp"
#include "node/router/router_plan.hpp"

#include <chrono>
#include <filesystem>
#include <string>
#include <vector>

namespace glocal::node {

/// `program` as PATH has it, or /usr/sbin, which an ordinary user's PATH lacks. @error names the Debian package.
[[nodiscard]] expected<std::string, std::string> find_daemon(const std::string& program);

class kept_daemon {
public:
  /// Adopts the one that runs. @param arguments keep it in the foreground. @param directory its working directory.
  /// REQUIRES: `plan` outlives it.
  kept_daemon(std::string name, std::vector<std::string> arguments, const router_plan& plan,
              std::filesystem::path directory);

  [[nodiscard]] bool is_running() const;
  /// Replaces its configuration file. @return whether the text is another.
  bool write_file(const std::string& text) const;
  /// Starts it unless it runs, and trims its log, at most once a second. @error why it is not running, for the
  /// operator.
  [[nodiscard]] expected<void, std::string> keep_running();
  /// Cost: up to 3 s.
  void stop();
  [[nodiscard]] int pid() const noexcept { return pid_; }
  [[nodiscard]] std::uint64_t restarts() const noexcept { return restarts_; }

private:
  [[nodiscard]] std::filesystem::path file(const char* ending) const { return directory_ / (name_ + ending); }
  [[nodiscard]] expected<void, std::string> start();
  [[nodiscard]] std::string last_words() const;

  std::string name_;
  std::vector<std::string> arguments_;
  const router_plan& plan_;
  std::optional<namespace_identity> namespace_;
  std::filesystem::path directory_;
  int pid_ = 0;
  std::uint64_t restarts_ = 0;
  std::chrono::steady_clock::time_point next_start_, next_trim_;
};

} // namespace glocal::node
