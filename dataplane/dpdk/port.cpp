#include "dataplane/dpdk/port.hpp"

#include "dataplane/dpdk/memif_guard.hpp"
#include "dataplane/southbound/port_config.hpp"

#include <rte_dev.h>
#include <rte_errno.h>
#include <rte_ethdev.h>

#include <algorithm>
#include <utility>

namespace glocal::dataplane {

static_assert(max_devices <= RTE_MAX_ETHPORTS);
namespace {

unexpected<port_open_error> failure(port_open_error::code what, std::string message) {
  return unexpected{port_open_error{what, std::move(message)}};
}

} // namespace

void port::prepare(const std::set<std::string>& devices) {
  packet_socket::prepare(static_cast<std::size_t>(
      std::ranges::count_if(devices, [](const auto& device) { return device.starts_with("af_packet:"); })));
}

expected<std::unique_ptr<port>, port_open_error> port::open(port_id id, const std::string& device, std::size_t lcores,
                                                            rte_mempool& buffers, std::uint16_t mtu,
                                                            int socket_filter) {
  const auto colon = device.find(':');
  const auto driver = device.substr(0, colon);
  const auto rest = colon == std::string::npos ? std::string{} : device.substr(colon + 1);
  if (driver == "af_packet")
    return open_socket(id, rest, lcores, socket_filter);
  std::string name, arguments;
  if (driver == "tap") {
    name = "net_tap" + std::to_string(id);
    arguments = "iface=" + rest;
  } else if (driver == "vdev" || driver == "pci") {
    const auto comma = rest.find(',');
    name = rest.substr(0, comma);
    arguments = comma == std::string::npos ? std::string{} : rest.substr(comma + 1);
  } else
    return failure(port_open_error::code::unknown_driver,
                   "device \"" + device + "\" is not af_packet:IFACE, tap:IFACE, pci:CARD or vdev:ARGUMENTS");

  // One slot for each frame: DPDK 22.11's net_memif overruns a ring that fills up amid a frame of several.
  if (name.starts_with("net_memif") && mtu > standard_buffer_mtu && arguments.find("bsize=") == std::string::npos)
    arguments += (arguments.empty() ? "bsize=" : ",bsize=") + std::to_string(buffer_bytes_for(mtu));

  const auto kind = driver == "pci" ? ethdev_kind::card : driver == "tap" ? ethdev_kind::tap : ethdev_kind::other;
  std::unique_ptr<port> made{new port{id, name, kind, lcores}};
  // A card is there since the start, unless it was closed.
  const bool is_there = made->is_card() && rte_eth_dev_get_port_by_name(name.c_str(), &made->ethdev_) == 0;
  if (!is_there && rte_eth_dev_count_total() >= max_devices)
    return failure(port_open_error::code::driver_refused, "device \"" + device + "\" is one more than the " +
                                                              std::to_string(max_devices) +
                                                              " that DPDK has room for; a function on memif takes two");
  if (const int error =
          is_there ? 0 : rte_eal_hotplug_add(made->is_card() ? "pci" : "vdev", name.c_str(), arguments.c_str());
      error != 0)
    return failure(port_open_error::code::driver_refused,
                   "DPDK refused device \"" + device + "\": " + rte_strerror(-error));
  made->is_plugged_ = !made->is_card();
  if (const int error = made->start(buffers, mtu); error != 0)
    return failure(port_open_error::code::driver_refused,
                   "device \"" + device + "\" can't be started: " + rte_strerror(-error));
  if (kind == ethdev_kind::tap)
    made->wake_descriptor_ = rte_eth_dev_rx_intr_ctl_q_get_fd(made->ethdev_, 0);
  return made;
}

expected<std::unique_ptr<port>, port_open_error> port::open_socket(port_id id, const std::string& interface,
                                                                   std::size_t lcores, int filter) {
  auto opened = packet_socket::open(interface, filter);
  if (!opened && opened.error() == std::errc::no_such_device)
    return failure(port_open_error::code::no_such_interface, "there is no interface \"" + interface + "\" here");
  if (!opened)
    return failure(port_open_error::code::driver_refused,
                   "interface \"" + interface + "\" can't be opened: " + opened.error().message());
  std::unique_ptr<port> made{new port{id, interface, ethdev_kind::other, lcores}};
  made->socket_ = std::move(*opened);
  made->wake_descriptor_ = made->socket_->number();
  made->mac_ = made->socket_->mac();
  return made;
}

std::uint64_t port::take_missed() noexcept {
  if (socket_ != nullptr)
    return socket_->take_missed();
  if (monitor_ != nullptr)
    return monitor_->take_missed();
  if (counting_.test_and_set(std::memory_order_acquire))
    return 0;
  std::uint64_t news = 0;
  if (rte_eth_stats all{}; rte_eth_stats_get(ethdev_, &all) == 0 && all.imissed > missed_)
    news = all.imissed - std::exchange(missed_, all.imissed);
  counting_.clear(std::memory_order_release);
  return news;
}

int port::start(rte_mempool& buffers, std::uint16_t mtu) {
  rte_eth_dev_info about{};
  if (rte_eth_dev_get_port_by_name(name_.c_str(), &ethdev_) != 0 || rte_eth_dev_info_get(ethdev_, &about) != 0)
    return -ENODEV;
  if (ethdev_ >= max_devices) // of a DPDK that was built for more
    return -ENOSPC;
  if (is_card()) {
    rte_eth_dev_owner owner{0, "glocal"};
    if (rte_eth_dev_owner_new(&owner.id) != 0 || rte_eth_dev_owner_set(ethdev_, &owner) != 0)
      return -EBUSY; // another port has it
    is_plugged_ = true;
  }
  memif_guard::set_up(ethdev_, std::string_view{about.driver_name} == "net_memif");
  const ethdev_request request{kind_, lcores_, &buffers, mtu};
  const auto setup = start_ethdev(ethdev_, request);
  if (!setup)
    return setup.error();
  sending_ = std::vector<tx_lock>(setup->queues);
  mtu_ = std::min(setup->mtu, max_port_mtu);
  rte_ether_addr address{};
  (void)rte_eth_macaddr_get(ethdev_, &address);
  std::copy_n(address.addr_bytes, mac_.octets.size(), mac_.octets.begin());
  if (kind_ == ethdev_kind::tap)
    mac_.octets.back() ^= 1;
  if (is_card())
    monitor_ = std::make_unique<card_monitor>(
        card_monitor::card{name_, about.driver_name, ethdev_, mac_, request, *setup}, lcores_);
  return 0;
}

std::uint16_t port::mtu() noexcept {
  if (const auto now = socket_ != nullptr ? socket_->mtu() : std::nullopt)
    mtu_ = static_cast<std::uint16_t>(std::clamp<std::uint32_t>(*now, RTE_ETHER_MIN_MTU, max_port_mtu));
  return mtu_;
}

tx_way port::way_out(std::size_t lcore) noexcept {
  const auto queue = lcore % queues();
  const bool is_shared = queue + queues() < lcores_;
  return {.ethdev = ethdev_,
          .queue = static_cast<std::uint16_t>(queue),
          .shared = is_shared ? &sending_[queue].is_held : nullptr,
          .gate = monitor_ != nullptr ? &monitor_->gate_of(lcore) : nullptr,
          .socket = socket_.get()};
}

port::~port() {
  monitor_.reset();
  if (!is_plugged_)
    return;
  (void)rte_eth_dev_stop(ethdev_);
  (void)rte_eth_dev_close(ethdev_);
  (void)rte_eal_hotplug_remove(is_card() ? "pci" : "vdev", name_.c_str());
}

void port::take_all_vlans() const noexcept {
  if (socket_ != nullptr) // DPDK's own devices filter only when asked to
    (void)socket_->enable_promiscuous();
}

bool port::enable_promiscuous() noexcept {
  if (monitor_ != nullptr)
    return monitor_->enable_promiscuous();
  return socket_ != nullptr ? socket_->enable_promiscuous() : rte_eth_promiscuous_enable(ethdev_) == 0;
}

} // namespace glocal::dataplane
