#include "node/drivers/function_sandbox.hpp"

#include "base/os/descriptor.hpp"
#include "node/drivers/large_rule_sets.hpp"
#include "node/drivers/named_namespace.hpp"

#include <nlohmann/json.hpp>

#include <csignal>
#include <cstdlib>
#include <fstream>

#include <linux/capability.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace glocal::node {
namespace {

constexpr std::chrono::milliseconds kill_time{10'000};

/// Arguments: the entrances of cgroups, `--`, a program. When memory runs out, the kernel is to kill functions first.
constexpr const char* confine_script = R"(
while [ "$1" != -- ]; do echo 0 >"$1" || exit; shift; done; shift
echo 1000 >/proc/self/oom_score_adj
exec "$@")";

/// Arguments: bwrap with its options. Prints bwrap's report, and "ready" when the mounts are done. A process that
/// ignores SIGCHLD has its children reaped by the kernel, which is all that init is for.
constexpr const char* init_script = R"(
{ "$@" --info-fd 3 -- sh -c 'echo ready; exec env --ignore-signal=CHLD sleep infinity >/dev/null 2>&1' 3>&1 & } |
  sed '/^ready$/q')";

/// Each instance is a mount in /run/netns, and bwrap reads the list of all mounts again for each one that it makes.
const std::string without_named_namespaces = "umount --no-mtab --no-canonicalize --lazy /run/netns 2>/dev/null; ";
/// So that /sys has the devices of the caller's own network namespace.
const std::string with_own_sysfs = "mount --no-mtab -t sysfs sysfs /sys && ";

/// Options of bwrap for what the instance's driver adds.
std::vector<std::string> driver_mounts(const instance_spec& spec) {
  std::vector<std::string> out;
  for (const auto& [source, place] : spec.mounts)
    out.insert(out.end(), {"--dir", place.parent_path(), "--ro-bind", source, place});
  if (spec.mounts_kvm)
    out.insert(out.end(), {"--dev-bind-try", "/dev/kvm", "/dev/kvm"});
  if (spec.is_container) {
    for (const auto* path : {"/sys/fs", "/sys/fs/cgroup", "/sys/class", "/sys/devices/virtual"})
      out.insert(out.end(), {"--dir", path});
    for (const auto* path : {"/sys/class/net", "/sys/devices/virtual/net"})
      out.insert(out.end(), {"--ro-bind", path, path});
  }
  return out;
}

} // namespace

expected<void, std::string> check_sandbox_support() {
  if (!in_path("bwrap"))
    return unexpected{std::string{"VNF instances need the program bwrap; install the package bubblewrap"}};
  if (::prctl(PR_CAPBSET_READ, CAP_SYS_CHROOT) == 0)
    return unexpected{std::string{"VNF instances need a node with CAP_SYS_CHROOT; install the current systemd unit, "
                                  "and restart the node instead of reloading it"}};
  return {};
}

command function_sandboxes::confined(const sandbox_handle& sandbox, const std::vector<std::string>& argv,
                                     command how) const {
  how.argv = {"sh", "-c", confine_script, "glocal"};
  for (auto& entrance : cgroups_.entrances(sandbox.instance))
    how.argv.push_back(std::move(entrance));
  how.argv.emplace_back("--");
  how.argv.insert(how.argv.end(), argv.begin(), argv.end());
  how.environment = {"PATH=" + function_search_path(), "HOME=/tmp"};
  how.environment.insert(how.environment.end(), sandbox.variables.begin(), sandbox.variables.end());
  for (const auto* name : {"LANG", "TZ"})
    if (const char* value = std::getenv(name))
      how.environment.push_back(std::string{name} + "=" + value);
  how.is_foreign = true;
  return how;
}

expected<process_identity, std::string> function_sandboxes::open(const sandbox_handle& sandbox,
                                                                 const instance_spec& spec) const {
  if (const auto supported = check_sandbox_support(); !supported)
    return unexpected{supported.error()};
  auto commands = spec.setup;
  commands.insert(commands.end(), {spec.program, spec.transfer.take, spec.transfer.give, spec.translations});
  const auto mounts = function_mounts(files_, commands, sandbox.shares_user, driver_mounts(spec));
  if (!mounts)
    return unexpected{mounts.error()};
  if (const auto made = cgroups_.make(spec.name, spec.memory_bytes, spec.cpu_millis); !made)
    return unexpected{made.error()};
  // In the function's network namespace, because anybody may read /proc/1/net.
  std::vector<std::string> argv{
      "sh", "-c", init_script, "glocal", "nsenter", "--net=" + namespace_path(sandbox.network_namespace), "--"};
  argv.insert(argv.end(),
              {"unshare", "--mount", "--propagation", "slave", "sh", "-c",
               without_named_namespaces + (spec.is_container ? with_own_sysfs : "") + R"(exec "$@")", "glocal"});
  argv.insert(argv.end(), {"bwrap", "--unshare-pid", "--unshare-ipc", "--unshare-uts", "--unshare-cgroup", "--as-pid-1",
                           "--cap-drop", "ALL", "--chdir", "/"});
  argv.insert(argv.end(), mounts->begin(), mounts->end());
  const auto said = node::run(confined(sandbox, argv, {.label = "bwrap"}));
  if (!said)
    return unexpected{"cannot create the sandbox: " + said.error().message};
  const auto report = nlohmann::json::parse(said->output.substr(0, said->output.rfind('}') + 1), nullptr, false);
  if (said->output.ends_with("ready\n") && report.is_object())
    if (const auto init = identify(report.value("child-pid", 0)))
      return *init;
  return unexpected{"cannot create the sandbox: " + said->errors.substr(0, said->errors.find('\n'))};
}

bool function_sandboxes::adopt(const instance_spec& spec) const {
  return cgroups_.make(spec.name, spec.memory_bytes, spec.cpu_millis).has_value();
}

expected<std::string, process_error> function_sandboxes::run(const sandbox_handle& sandbox, const std::string& line,
                                                             command how) const {
  const auto users = open_user_namespace(sandbox.network_namespace);
  if (!users || !alive(sandbox.init))
    return unexpected{process_error{process_error::kind::not_started, how.label + ": the sandbox has ended"}};
  std::vector<std::string> argv{"nsenter", "--target", std::to_string(sandbox.init.pid), "--user=/proc/self/fd/3"};
  argv.insert(argv.end(), {"--net", "--mount", "--pid", "--ipc", "--uts", "--cgroup"});
  if (sandbox.shares_user)
    argv.emplace_back("--preserve-credentials");
  // This limit counts within the function's user namespace, and also holds where there are no cgroups.
  argv.insert(argv.end(), {"--", "prlimit", "--nproc=" + std::to_string(cgroups_.most_tasks()), "sh", "-c", line});
  how.inherited = users.get();
  return run_with_large_rule_sets(confined(sandbox, argv, std::move(how)));
}

bool function_sandboxes::close(const sandbox_handle& sandbox) const {
  // Opened before the check, so that the signal cannot reach a later process with the same id.
  const descriptor init{static_cast<int>(::syscall(SYS_pidfd_open, sandbox.init.pid, 0))};
  if (init && alive(sandbox.init)) {
    ::syscall(SYS_pidfd_send_signal, init.get(), SIGKILL, nullptr, 0);
    // Init is the last of its namespace to exit.
    pollfd exited{init.get(), POLLIN, 0};
    if (::poll(&exited, 1, static_cast<int>(kill_time.count())) == 0)
      return false;
  }
  cgroups_.remove(sandbox.instance);
  return true;
}

std::vector<int> processes_of(const sandbox_handle& sandbox) {
  // What outlives its command becomes a child of init. Most setups leave nothing, and need no search of all processes.
  const auto init = std::to_string(sandbox.init.pid);
  if (std::ifstream children{"/proc/" + init + "/task/" + init + "/children"}; children && children.peek() == EOF)
    return {};
  const auto pids = namespace_of(sandbox.init.pid, "pid");
  auto out = pids && alive(sandbox.init) ? processes_in(*pids, "pid") : std::vector<int>{};
  std::erase(out, sandbox.init.pid);
  return out;
}

bool runs_in(int pid, const sandbox_handle& sandbox) {
  const auto pids = namespace_of(sandbox.init.pid, "pid");
  return pids && namespace_of(pid, "pid") == pids && identify(pid);
}

} // namespace glocal::node
