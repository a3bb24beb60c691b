#include "node/drivers/named_namespace.hpp"

#include "node/process.hpp"

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <system_error>

#include <fcntl.h>
#include <linux/nsfs.h>
#include <sched.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>

namespace glocal::node {
namespace {

constexpr const char* namespace_directory = "/run/netns";
/// Above what useradd(8) and systemd give to containers, and below 2^31.
constexpr std::uint32_t first_function_id = 0x7000'0000, ids_of_a_function = 0x1'0000;

/// Arguments: the namespace's file, the first of its ids, the caller's user and group, a further line for the map of
/// groups. Prints the id that its root got. Ids can only be mapped through a process in the namespace, hence the sleep.
constexpr const char* create_script = R"(
file=$1 first=$2 user=$3 group=$4 further=$5
unshare --user --net sh -c 'echo $$; exec sleep 60 >/dev/null 2>&1' | {
  read -r pid || exit
  trap 'kill $pid' EXIT
  mount --no-mtab --no-canonicalize --bind "/proc/$pid/ns/net" "$file" || exit
  map() { { echo "0 $1 $3" >/proc/$pid/uid_map; } 2>/dev/null && echo "0 $2 $3$4" >/proc/$pid/gid_map && echo "$1"; }
  map "$first" "$first" 65536 "$further" || map 65534 65534 1 || map "$user" "$group" 1 ||
    { echo 'cannot map user ids' >&2; exit 1; }
})";

/// The failure of a system call, with the reason that errno has now.
unexpected<std::string> namespace_error(const char* operation, const std::string& name, int code = errno) {
  return unexpected{"cannot " + std::string{operation} + " network namespace " + name + ": " +
                    std::generic_category().message(code)};
}

std::optional<namespace_identity> identify_file(const std::string& path) {
  struct stat what{};
  if (::stat(path.c_str(), &what) != 0)
    return std::nullopt;
  return namespace_identity{what.st_dev, what.st_ino};
}

/// Root's group would open much else besides.
std::string group_map_for(const std::string& device) {
  struct stat what{};
  if (::stat(device.c_str(), &what) != 0 || what.st_gid == 0)
    return {};
  return "\n" + std::to_string(device_group) + " " + std::to_string(what.st_gid) + " 1";
}

/// Runs `work` on a thread that ends with it, so that `work` may leave the thread in another network namespace.
expected<void, std::string> on_own_thread(const std::string& name,
                                          const std::function<expected<void, std::string>()>& work) {
  try {
    return std::async(std::launch::async, work).get();
  } catch (const std::system_error& failure) {
    return namespace_error("start a thread for", name, failure.code().value());
  }
}

/// Makes the directory a shared mount, as `ip netns add` does, so that a name that is deleted here also goes from the
/// mount namespaces that `ip netns exec` has copied from this one. @return 0 or the errno.
int share_namespace_directory() {
  if (::mkdir(namespace_directory, 0755) != 0 && errno != EEXIST)
    return errno;
  // `ip` takes the same lock: two callers that both bind the directory would hide each other's namespaces.
  const descriptor directory{::open(namespace_directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (!directory || ::flock(directory.get(), LOCK_EX) != 0)
    return errno;
  const auto mount = [](unsigned long flags) {
    return ::mount(namespace_directory, namespace_directory, "none", flags | MS_REC, nullptr) == 0;
  };
  // EINVAL: it is not a mount point yet.
  return mount(MS_SHARED) || (errno == EINVAL && mount(MS_BIND) && mount(MS_SHARED)) ? 0 : errno;
}

} // namespace

std::string namespace_path(const std::string& name) {
  return std::string{namespace_directory} + "/" + name;
}

std::optional<namespace_identity> identify_namespace(const std::string& name) {
  return identify_file(namespace_path(name));
}

expected<namespace_root, std::string> create_namespace(const std::string& name, std::uint32_t number,
                                                       const std::string& device) {
  if (const int code = share_namespace_directory(); code != 0)
    return namespace_error("mount /run/netns for", name, code);
  const auto path = namespace_path(name);
  if (!descriptor{::open(path.c_str(), O_RDONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0)})
    return namespace_error("create", name);
  const auto user = std::to_string(::geteuid());
  const auto root = run_checked({.argv = {"sh", "-c", create_script, "glocal", path,
                                          std::to_string(first_function_id + number * ids_of_a_function), user,
                                          std::to_string(::getegid()), group_map_for(device)},
                                 .label = "cannot create network namespace " + name + " and its user namespace"});
  if (!root) {
    (void)delete_namespace(name);
    return unexpected{root.error().message};
  }
  return *root == user + "\n" ? namespace_root::caller : namespace_root::other_user;
}

descriptor open_user_namespace(const std::string& name) {
  const descriptor network{::open(namespace_path(name).c_str(), O_RDONLY | O_CLOEXEC)};
  return descriptor{::ioctl(network.get(), NS_GET_USERNS)};
}

expected<void, std::string> edit_namespace(const std::string& name, const std::function<void(network_editor&)>& edit) {
  const auto path = namespace_path(name);
  return on_own_thread(name, [&]() -> expected<void, std::string> {
    const descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
    if (!file || ::setns(file.get(), CLONE_NEWNET) != 0)
      return namespace_error("enter", name);
    network_editor editor;
    edit(editor);
    if (const auto& why = editor.failure())
      return unexpected{"in network namespace " + name + ": " + *why};
    return {};
  });
}

expected<void, std::string> delete_namespace(const std::string& name) {
  const auto path = namespace_path(name);
  ::umount2(path.c_str(), MNT_DETACH); // a crash may have left the file without its mount
  if (::unlink(path.c_str()) != 0)
    return namespace_error("delete", name);
  return {};
}

std::optional<namespace_identity> namespace_of(int pid, const char* kind) {
  return identify_file("/proc/" + std::to_string(pid) + "/ns/" + kind);
}

std::vector<int> processes_in(const namespace_identity& where, const char* kind) {
  std::vector<int> out;
  std::error_code failure;
  for (std::filesystem::directory_iterator entry{"/proc", failure}, end; entry != end; entry.increment(failure))
    if (const int pid = static_cast<pid_t>(std::strtol(entry->path().filename().c_str(), nullptr, 10));
        pid > 1 && namespace_of(pid, kind) == where)
      out.push_back(pid);
  return out;
}

} // namespace glocal::node
