#include "tools/injector/link_shaper.hpp"

#include "base/hash.hpp"
#include "base/os/socket_buffer.hpp"
#include "base/random.hpp"
#include "base/socket_address.hpp"
#include "node/drivers/named_namespace.hpp"
#include "node/faults/delay_line.hpp"
#include "node/process.hpp"
#include "tools/injector/system_calls.hpp"

#include <nftables/libnftables.h>

#include <array>

#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/resource.h>

#include <linux/if_packet.h>
#include <linux/if_tun.h>

namespace glocal::injector {
namespace {

/// A frame that a shaper has sent has this mark plus its process id, which has at most 22 bits.
constexpr std::uint32_t first_mark = 0x6600'0000, last_mark = first_mark + (1U << 22);
/// For a burst of 64 KB frames, once they are cut up.
constexpr int tap_queue_frames = 16384;

std::string interface_with(const ip_address& address) {
  std::string out;
  if (ifaddrs* all = nullptr; ::getifaddrs(&all) == 0) {
    for (const auto* one = all; one != nullptr; one = one->ifa_next)
      if (const auto* its = one->ifa_addr; its != nullptr &&
                                           (its->sa_family == AF_INET || its->sa_family == AF_INET6) &&
                                           (one->ifa_flags & IFF_LOOPBACK) == 0 && address_in(its) == address)
        out = one->ifa_name;
    ::freeifaddrs(all);
  }
  if (out.empty())
    throw std::runtime_error{"no network interface has the address " + to_string(address)};
  return out.substr(0, out.find(':'));
}

std::vector<std::string> filter_command(const char* verb, const std::string& interface, const std::string& owner) {
  constexpr std::uint64_t priorities = 40'000; // below those that tc gives an operator's filters
  return {"tc", "filter", verb, "dev", interface, "egress", "prio", std::to_string(1 + hash_text(owner) % priorities)};
}

std::string divert_rules(const node::tap_point& point, unsigned ifindex, const std::string& tap) {
  std::string out =
      "meta mark " + std::to_string(first_mark + ::getpid()) + "-" + std::to_string(last_mark) + " accept\n";
  for (const auto port : point.spared_ports)
    for (const auto* side : {"sport", "dport"})
      out.append("tcp ").append(side).append(" " + std::to_string(port) + " accept\n");
  // By index: an interface that is made anew under this name, as for a replaced function, is well.
  const auto match =
      "meta oif " + std::to_string(ifindex) + (point.vlan == 0 ? "" : " vlan id " + std::to_string(point.vlan));
  const auto divert = " fwd to \"" + tap + "\"\n";
  if (point.destinations.empty())
    return out + match + divert;
  for (const bool is_v4 : {true, false}) {
    std::string addresses;
    for (const auto& each : point.destinations)
      if (each.is_v4() == is_v4)
        addresses.append(addresses.empty() ? "" : ", ").append(to_string(each));
    if (!addresses.empty())
      out.append(match).append(is_v4 ? " ip" : " ip6").append(" daddr { " + addresses + " }").append(divert);
  }
  return out;
}

} // namespace

void in_namespace(const std::string& name, const std::function<void(node::network_editor&)>& work) {
  if (name.empty()) {
    node::network_editor editor;
    work(editor);
    if (const auto& why = editor.failure())
      throw std::runtime_error{*why};
  } else if (const auto done = node::edit_namespace(name, work); !done) {
    throw std::runtime_error{done.error()};
  }
}

class link_shaper::tap {
public:
  enum class fed_by { nftables, tc };

  /// In the calling thread's namespace. Nothing is diverted yet.
  tap(const node::tap_point& point, fed_by feed, const std::string& owner, node::network_editor& editor)
      : place{point.place}, line_{feed == fed_by::tc ? node::link_quality{} : point.quality, point.flap,
                                  std::chrono::steady_clock::now(), random_bits()} {
    const auto interface = point.interface.empty() ? interface_with(point.address) : point.interface;
    const auto ifindex = ::if_nametoindex(interface.c_str());
    if (ifindex == 0 || interface.find('"') != std::string::npos)
      throw std::runtime_error{"there is no kernel interface " + interface + " to disturb"};

    const std::uint32_t mark = feed == fed_by::tc ? 0 : first_mark + ::getpid();
    const int buffer_bytes = 8 << 20, on = 1;
    sockaddr_ll there{};
    there.sll_family = AF_PACKET; // of protocol 0, so that it receives nothing
    there.sll_ifindex = static_cast<int>(ifindex);
    sender_ = descriptor{::socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    require(sender_ && ::setsockopt(sender_.get(), SOL_SOCKET, SO_MARK, &mark, sizeof mark) == 0 &&
                ::setsockopt(sender_.get(), SOL_PACKET, PACKET_QDISC_BYPASS, &on, sizeof on) == 0 &&
                ::bind(sender_.get(), reinterpret_cast<const sockaddr*>(&there), sizeof there) == 0,
            "open a packet socket on " + interface);
    size_socket_buffer(sender_.get(), socket_buffer::send, buffer_bytes);

    ifreq request{};
    std::string_view{"glocal-tap%d"}.copy(request.ifr_name, IFNAMSIZ - 1);
    request.ifr_flags = IFF_TAP | IFF_NO_PI;
    device_ = descriptor{::open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC)};
    require(device_ && ::ioctl(device_.get(), TUNSETIFF, &request) == 0, "create a tap device with /dev/net/tun");
    const std::string name = request.ifr_name;
    request.ifr_qlen = tap_queue_frames;
    ::ioctl(sender_.get(), SIOCSIFTXQLEN, &request); // refused in a user namespace, where 1,000 have to do
    editor.disable_ipv6(name);
    editor.set_up(name, false);

    if (feed == fed_by::tc) {
      (void)node::run({.argv = {"tc", "qdisc", "add", "dev", interface, "clsact"}}); // the offload may have done so
      filter_ = filter_command("add", interface, owner);
      filter_.insert(filter_.end(), {"protocol", "all", "u32", "match", "u32", "0", "0", "action", "mirred", "egress",
                                     "redirect", "dev", name});
      return;
    }
    rules_.reset(nft_ctx_new(NFT_CTX_DEFAULT));
    commands_ = "table netdev " + name + " {\nflags owner\nchain out {\ntype filter hook egress device \"" + interface +
                "\" priority " + std::to_string(::getpid()) + "\n" + divert_rules(point, ifindex, name) + "}\n}\n";
  }

  /// REQUIRES: the thread is in the tap's namespace.
  void divert() {
    if (!filter_.empty()) {
      if (const auto added = node::run_checked({.argv = filter_}); !added)
        throw std::runtime_error{added.error().message};
      return;
    }
    nft_ctx_buffer_error(rules_.get());
    if (nft_run_cmd_from_buffer(rules_.get(), commands_.c_str()) != 0) {
      const std::string said = nft_ctx_get_error_buffer(rules_.get());
      throw std::runtime_error{"nftables refuses the egress rule, which needs Linux 5.16: " +
                               said.substr(0, said.find('\n'))};
    }
  }
  void stop_diverting() { rules_.reset(); }

  [[nodiscard]] int readable() const { return device_.get(); }
  [[nodiscard]] auto next_due() const { return line_.next_due(); }

  void receive(int most_frames) {
    static std::array<std::byte, 65536> frame; // only the mover's
    const auto now = std::chrono::steady_clock::now();
    for (ssize_t size = 0; most_frames-- > 0 && (size = ::read(device_.get(), frame.data(), frame.size())) > 0;)
      line_.push({frame.data(), static_cast<std::size_t>(size)}, now);
  }
  /// What the interface refuses is lost, as it would be without us.
  void send_due(std::chrono::steady_clock::time_point now) {
    line_.pop(now, [&](std::span<const std::byte> frame) { ::send(sender_.get(), frame.data(), frame.size(), 0); });
  }

  const std::string place;

private:
  node::delay_line line_;
  descriptor sender_, device_;
  std::vector<std::string> filter_;
  std::string commands_;
  std::unique_ptr<nft_ctx, void (*)(nft_ctx*)> rules_{nullptr, nft_ctx_free};
};

link_shaper::link_shaper(const std::vector<node::tap_point>& points, const std::string& owner)
    : stop_{::eventfd(0, EFD_CLOEXEC)} {
  for (const auto& point : points)
    in_namespace(point.place, [&](node::network_editor& editor) {
      taps_.push_back(std::make_unique<tap>(point, tap::fed_by::nftables, owner, editor));
      if (point.has_offload)
        taps_.push_back(std::make_unique<tap>(point, tap::fed_by::tc, owner, editor));
    });
  // Only now, so that all points begin at about the same time.
  try {
    for (const auto& each : taps_)
      in_namespace(each->place, [&](node::network_editor&) { each->divert(); });
  } catch (const std::runtime_error&) {
    remove_filters(points, owner);
    throw;
  }
  mover_ = std::thread{[this] { move_frames(); }};
}

void link_shaper::remove_filters(const std::vector<node::tap_point>& points, const std::string& owner) {
  for (const auto& point : points)
    if (point.has_offload) // an instance's arm may have gone, with its filter
      in_namespace(point.place, [&](node::network_editor&) {
        (void)node::run({.argv = filter_command("del", point.interface, owner)});
      });
}

link_shaper::~link_shaper() {
  // Each waits for the kernel's grace period, so they do it together.
  std::vector<std::jthread> removers;
  removers.reserve(taps_.size());
  for (const auto& each : taps_)
    removers.emplace_back([&each] { each->stop_diverting(); });
  removers.clear();
  ::eventfd_write(stop_.get(), 1);
  mover_.join();
  for (auto& each : taps_)
    removers.emplace_back([&each] { each.reset(); });
}

void link_shaper::move_frames() {
  constexpr int burst_frames = 64, before_other_threads = -10;
  ::setpriority(PRIO_PROCESS, 0, before_other_threads); // where it may; else a busy machine adds to the delay
  std::vector<pollfd> watched;
  watched.reserve(taps_.size() + 1);
  for (const auto& each : taps_)
    watched.push_back({each->readable(), POLLIN, 0});
  watched.push_back({stop_.get(), POLLIN, 0});
  while (watched.back().revents == 0) {
    const auto now = std::chrono::steady_clock::now();
    auto wake = now + std::chrono::hours{1};
    for (std::size_t i = 0; i < taps_.size(); ++i) {
      if ((watched[i].revents & POLLERR) != 0) // somebody has deleted the tap
        watched[i].fd = -1;
      else if (watched[i].revents != 0)
        taps_[i]->receive(burst_frames);
      taps_[i]->send_due(std::chrono::steady_clock::now());
      wake = std::min(wake, taps_[i]->next_due().value_or(wake));
    }
    wait_until(watched, wake);
  }
  for (const auto& each : taps_) {
    each->receive(tap_queue_frames);
    each->send_due(std::chrono::steady_clock::time_point::max());
  }
}

} // namespace glocal::injector
