#include "node/openflow/ovs_bridge.hpp"

#include "base/log.hpp"
#include "node/process.hpp"

#include <filesystem>
#include <sstream>

#include <sys/socket.h>
#include <sys/un.h>

namespace glocal::node {
namespace {

std::string mark_of(const std::string& instance) {
  return "external_ids:glocal-instance=\"" + instance + '"';
}

} // namespace

std::string session_socket_of(const openflow_config& of) {
  return std::filesystem::path{of.database}.replace_filename(of.bridge + ".mgmt");
}

expected<descriptor, std::string> connect_to_bridge(const openflow_config& of, const std::string& root) {
  const auto path = root + session_socket_of(of);
  sockaddr_un address{AF_UNIX, {}};
  if (path.copy(address.sun_path, sizeof address.sun_path - 1) < path.size())
    return unexpected{std::string{"the path is too long for a Unix socket"}};
  descriptor socket{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  if (!socket || ::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0)
    return unexpected{std::generic_category().message(errno)};
  return socket;
}

std::vector<std::string> ovs_vsctl_for(const openflow_config& of) {
  return {"ovs-vsctl", "--db=unix:" + of.database, "--timeout=5"};
}

expected<void, std::string> add_bridge_ports(const openflow_config& of, const std::string& instance,
                                             const arm_interfaces& devices) {
  auto argv = ovs_vsctl_for(of);
  for (const auto& device : {devices.in, devices.out})
    argv.insert(argv.end(),
                {"--", "--may-exist", "add-port", of.bridge, device, "--", "set", "port", device, mark_of(instance)});
  if (const auto done = run_checked({.argv = std::move(argv)}); !done)
    return unexpected{"the arms can't be added to bridge " + of.bridge + ": " + done.error().message};
  return {};
}

void remove_bridge_ports(const openflow_config& of, const std::string& instance) {
  auto find = ovs_vsctl_for(of), remove = find;
  find.insert(find.end(), {"--bare", "--columns=name", "find", "port", mark_of(instance)});
  auto done = run_checked({.argv = std::move(find)});
  std::istringstream names{done.value_or("")};
  for (std::string name; names >> name;)
    remove.insert(remove.end(), {"--", "--if-exists", "del-port", of.bridge, name});
  if (remove != ovs_vsctl_for(of))
    done = run_checked({.argv = std::move(remove)});
  if (!done)
    spdlog::warn("the arms of {} can't be removed from bridge {}: {}", instance, of.bridge, done.error().message);
}

} // namespace glocal::node
