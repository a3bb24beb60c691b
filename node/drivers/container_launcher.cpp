// The driver "container". The container shares the sandbox's user, network and PID namespaces, /proc and /dev, and has
// mounts of its own. Its files are unpacked into the sandbox's /run, so they have the right owners, can be written, and
// go with the instance.
#include "node/drivers/image_driver.hpp"
#include "node/drivers/image_source.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace glocal::node {
namespace {

/// Nothing is forwarded until the container says so: its rules would come too late for the first packets.
constexpr auto stop_forwarding = R"(
for switch in /proc/sys/net/ipv4/ip_forward /proc/sys/net/ipv6/conf/all/forwarding; do
  [ ! -e $switch ] || echo 0 >$switch
done)";

/// A node without ids to give has mapped only root, who then owns all files and runs the program.
constexpr auto unpack_image = R"(
read -r _ _ ids </proc/self/uid_map
[ "$ids" != 1 ] || one_user=--rootless
said=$(umoci --log error unpack $one_user --image "$image" /run/container 2>&1) || {
  status=$?
  printf '%s\n' "$said"
  case $said in *chown*'invalid argument'*)
    echo "that file has a user or group id above 65535, which a function does not have; change it in the image"
  esac
  [ $status -lt 128 ] || echo "its files take memory; give the class more 'resources.memory_mib'"
  exit $status
})";

/// Makes the directories on its input, one a line, as `mkdir -p` would in the container: links lead within its root.
constexpr auto make_volumes = R"sh(root=/run/container/rootfs
while IFS= read -r left; do
  at= links=0
  while [ -n "$left" ]; do
    left=${left%/}/; part=${left%%/*}; left=${left#*/}
    case $part in '' | .) continue ;; ..) at=${at%/*}; continue ;; esac
    if [ -L "$root$at/$part" ]; then
      [ $((links += 1)) -le 40 ] || { printf '%s: too many levels of symbolic links\n' "$at/$part"; exit 1; }
      left=$(readlink "$root$at/$part")/$left
      case $left in /*) at= ;; esac
    else
      at=$at/$part
      [ -e "$root$at" ] || mkdir -m 755 "$root$at" || exit
    fi
  done
done)sh";

/// runc refuses to start without a mount of cgroups, and needs nothing of it: the sandbox is in the instance's already.
constexpr auto run_container = R"(exec unshare --mount --cgroup sh -c '
  mount --no-mtab -t cgroup2 -o ro none /sys/fs/cgroup &&
  exec runc --root /run/runc --log /run/runc.log --rootless true \
    run --detach --no-new-keyring --bundle /run/container function')";

/// Those that Docker gives, without the making of devices, and with NET_ADMIN. They count in the instance's namespaces.
nlohmann::json container_capabilities() {
  auto all = nlohmann::json::array();
  for (const auto* name : {"CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "NET_ADMIN", "NET_BIND_SERVICE",
                           "NET_RAW", "SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"})
    all.push_back(std::string{"CAP_"} + name);
  return {{"bounding", all}, {"effective", all}, {"permitted", all}, {"inheritable", all}, {"ambient", all}};
}

nlohmann::json bind_mount(const std::string& source, const std::string& destination) {
  return {{"type", "bind"},
          {"source", source},
          {"destination", destination},
          {"options", nlohmann::json::array({"rbind"})}};
}

/// @param process what umoci has made of the image's configuration.
nlohmann::json container_process(nlohmann::json process, const model::vnf_class& of,
                                 const std::vector<std::string>& variables) {
  if (!of.command.empty())
    process["args"] = nlohmann::json::array({"/bin/sh", "-c", of.command});
  else if (!of.arguments.empty())
    process["args"] = of.arguments;
  if (!process["env"].is_array())
    process["env"] = nlohmann::json::array();
  // Of two with one name runc takes the later.
  for (const auto& [name, value] : of.environment)
    process["env"].push_back(std::string{name}.append("=").append(value));
  for (const auto& each : variables)
    process["env"].push_back(each);
  process.erase("rlimits");
  process["terminal"] = false;
  process["noNewPrivileges"] = true;
  process["capabilities"] = container_capabilities();
  return process;
}

/// An image's `VOLUME`s, one a line. umoci has made each a tmpfs from "none", which would hide the image's files there.
std::string volumes_in(const nlohmann::json& mounts) {
  std::string out;
  for (const auto& each : mounts)
    if (each.value("source", "") == "none")
      out += each.value("destination", "") + '\n';
  return out;
}

/// The class's, and those that an image expects of its runtime.
expected<std::map<std::string, std::string>, std::string> files_for(const sandbox_step& run, const model::vnf_class& of,
                                                                    const std::string& name) {
  const auto resolvers = run("reading /etc/resolv.conf", "cat /etc/resolv.conf || true", "", true);
  if (!resolvers)
    return unexpected{resolvers.error()};
  auto out = of.files;
  out.try_emplace("/etc/hosts", "127.0.0.1 localhost\n::1 localhost ip6-localhost\n127.0.1.1 " + name + "\n");
  out.try_emplace("/etc/resolv.conf", *resolvers);
  return out;
}

/// Leaves a bundle of the OCI runtime specification in /run/container.
expected<void, std::string> make_bundle(const sandbox_step& run, const model::vnf_class& of,
                                        const std::vector<std::string>& variables, const std::string& name) {
  const auto image = std::string{"image="} + shown_image + ":" + copied_image_tag;
  if (const auto done = run("unpacking the image", stop_forwarding + ("\n" + image) + unpack_image, "", false); !done)
    return unexpected{done.error()};
  const auto text = run("reading the image's configuration", "cat /run/container/config.json", "", true);
  if (!text)
    return unexpected{text.error()};
  auto unpacked = nlohmann::json::parse(*text, nullptr, false);
  if (!unpacked.contains("process") || !unpacked["process"].is_object())
    return unexpected{std::string{"the image's configuration can't be read"}};
  if (const auto volumes = volumes_in(unpacked["mounts"]); !volumes.empty())
    if (const auto done = run("creating the volumes", make_volumes, volumes, false); !done)
      return unexpected{done.error()};
  const auto files = files_for(run, of, name);
  if (!files)
    return unexpected{files.error()};
  auto mounts = nlohmann::json::array();
  for (const auto* shared : {"/proc", "/dev", "/sys"})
    mounts.push_back(bind_mount(shared, shared));
  // As mounts, which runc keeps inside the container whatever links the image has.
  for (const auto& [path, content] : *files) {
    const auto file = "/run/container/file" + std::to_string(mounts.size());
    if (const auto done = run("writing " + path, "file=" + file + "; cat >$file && chmod 755 $file", content, true);
        !done)
      return unexpected{done.error()};
    mounts.push_back(bind_mount(file, path));
  }
  auto namespaces = nlohmann::json::array();
  for (const auto* type : {"mount", "uts", "ipc"})
    namespaces.push_back({{"type", type}});
  const nlohmann::json bundle{
      {"ociVersion", "1.0.2"}, {"root", {{"path", "rootfs"}}},
      {"hostname", name},      {"process", container_process(std::move(unpacked["process"]), of, variables)},
      {"mounts", mounts},      {"linux", {{"namespaces", namespaces}}}};
  const auto done = run("configuring the container", "cat >/run/container/config.json",
                        bundle.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace), true);
  if (!done)
    return unexpected{done.error()};
  return {};
}

} // namespace

void launch_container(instance_spec& spec, const std::vector<std::string>& variables) {
  spec.prepare = [of = spec.vnf_class, variables, name = spec.name](const sandbox_step& run) {
    return make_bundle(run, of, variables, name);
  };
  spec.program = run_container;
  spec.program_label = "the container";
  spec.program_detaches = spec.is_container = true;
}

} // namespace glocal::node
