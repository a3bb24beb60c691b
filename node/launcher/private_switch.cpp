#include "node/launcher/private_switch.hpp"

#include "base/log.hpp"
#include "base/os/descriptor.hpp"
#include "base/os/socket_buffer.hpp"
#include "dataplane/offload/openflow/layout.hpp"
#include "dataplane/overlay/encapsulation.hpp"
#include "node/openflow/ovs_bridge.hpp"
#include "node/router/kept_daemon.hpp"

#include <sys/socket.h>
#include <sys/syscall.h>

namespace glocal::node {
namespace {

std::vector<std::string> bridge_commands(const cluster_config& config, const node_config& edge) {
  const auto& of = *edge.openflow;
  auto out = ovs_vsctl_for(of);
  // Frames to a function that rewrites have two tags; and counters are renewed as often as the edge reads them.
  out.insert(out.end(),
             {"--", "set", "open_vswitch", ".", "other_config:vlan-limit=2", "other_config:max-revalidator=100"});
  out.insert(out.end(), {"--", "add-br", of.bridge, "--", "set", "bridge", of.bridge, "datapath_type=netdev",
                         "protocols=OpenFlow13", "fail_mode=secure"});
  std::vector ports{of.port, of.tunnel};
  for (std::size_t i = 0; i < edge.underlay_ports().size(); ++i)
    ports.push_back(underlay_interface(config, edge.name, i));
  for (const auto& attachment : edge.attachments)
    ports.push_back(attachment_interface(config, edge.name, attachment.name));
  for (const auto& port : ports)
    out.insert(out.end(), {"--", "add-port", of.bridge, port});
  out.insert(out.end(), {"--", "set", "interface", of.tunnel, "type=vxlan", "options:exts=gpe",
                         "options:packet_type=ptap", "options:remote_ip=flow", "options:key=flow",
                         "options:dst_port=" + std::to_string(dataplane::vxlan_gpe_port)});
  return out;
}

std::string tunnel_routes(const std::string& bridge) {
  using namespace dataplane::openflow;
  const auto text = [](std::uint32_t address) { return to_string(ip_address::v4(address)); };
  return "addr add " + text(tunnel_address) + "/" + std::to_string(tunnel_link_length) + " dev " + bridge +
         "\nlink set " + bridge + " up\nroute add " + text(tunnel_network) + "/" +
         std::to_string(tunnel_network_length) + " via " + text(tunnel_gateway) + "\n";
}

} // namespace

expected<std::vector<topology_step>, std::string> plan_private_switches(const cluster_config& config,
                                                                        const std::filesystem::path& directory) {
  std::vector<topology_step> out;
  for (const auto& edge : config.nodes) {
    if (!edge.openflow || !edge.openflow->is_private)
      continue;
    const auto server = find_daemon("ovsdb-server"), forwarder = find_daemon("ovs-vswitchd");
    if (!server || !forwarder)
      return unexpected{"edge " + edge.name + " has a private switch: install the package openvswitch-switch"};
    const auto& of = *edge.openflow;
    const std::string run = std::filesystem::path{of.database}.parent_path(), files = directory / edge.name;
    const auto add = [&](std::vector<std::string> argv, std::string input = {}) {
      out.push_back({"the switch of " + edge.name, edge.name, std::move(argv), std::move(input)});
    };
    const auto start = [&](std::vector<std::string> argv, const std::string& name) {
      const auto stem = fmt::format("{}/{}.{}", run, of.bridge, name);
      argv.insert(argv.begin(), {"env", "OVS_RUNDIR=" + run, "OVS_SYSCONFDIR=" + run});
      argv.insert(argv.end(), {"--detach", "--no-chdir", "--pidfile=" + stem + ".pid", "--unixctl=" + stem + ".ctl",
                               "-vconsole:off", "-vsyslog:off", fmt::format("--log-file={}.{}.log", files, name)});
      add(std::move(argv));
    };
    add({"mkdir", "-p", run});
    add({"ovsdb-tool", "create", files + ".ovsdb"});
    start({*server, files + ".ovsdb", "--remote=punix:" + of.database}, "ovsdb-server");
    start({*forwarder, "unix:" + of.database, "--disable-system", "--monitor"}, "ovs-vswitchd");
    add(bridge_commands(config, edge));
    add({"ip", "-batch", "-"}, tunnel_routes(of.bridge));
  }
  return out;
}

void deepen_queues(const openflow_config& of, int holder) {
  // Its pidfile has the number that it has in the sandbox.
  const auto session = connect_to_bridge(of, "/proc/" + std::to_string(holder) + "/root");
  ucred peer{};
  socklen_t size = sizeof peer;
  if (!session || ::getsockopt(session->get(), SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0)
    return;
  const descriptor process{static_cast<int>(::syscall(SYS_pidfd_open, peer.pid, 0))};
  std::error_code failure;
  for (const auto& file : std::filesystem::directory_iterator{"/proc/" + std::to_string(peer.pid) + "/fd", failure}) {
    const auto number = std::stoi(file.path().filename());
    const descriptor copy{static_cast<int>(::syscall(SYS_pidfd_getfd, process.get(), number, 0))};
    int family = 0;
    size = sizeof family;
    if (::getsockopt(copy.get(), SOL_SOCKET, SO_DOMAIN, &family, &size) != 0 || family != AF_PACKET)
      continue;
    constexpr int queue_bytes = 4 << 20;
    size_socket_buffer(copy.get(), socket_buffer::receive, queue_bytes);
  }
}

} // namespace glocal::node
