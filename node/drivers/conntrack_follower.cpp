#include "node/drivers/conntrack_follower.hpp"

#include "node/drivers/named_namespace.hpp"

#include <libmnl/libmnl.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <system_error>
#include <utility>

#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/sock_diag.h>
#include <sys/socket.h>
#include <unistd.h>

namespace glocal::node {
namespace {

/// The kernel puts no more into one datagram of a dump.
constexpr std::size_t conntrack_datagram_bytes = std::size_t{32} << 10;
/// An event has under 1 KiB.
constexpr std::size_t conntrack_event_bytes = 4096;
/// Of one read, and so of those that wait for the end of a dump: 6 MB, and five times what the largest socket holds.
constexpr std::size_t most_received_events = 65'536;

std::string conntrack_failure(int code) {
  return "conntrack does not answer (" + std::generic_category().message(code) +
         "); try: modprobe nf_conntrack_netlink";
}

/// About both IP versions. @return 0 or the errno.
int send_conntrack_request(const descriptor& socket, std::uint8_t kind, std::uint16_t flags) {
  struct {
    nlmsghdr header;
    nfgenmsg about;
  } request{};
  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = NFNL_SUBSYS_CTNETLINK << 8U | kind;
  request.header.nlmsg_flags = NLM_F_REQUEST | flags;
  return ::send(socket.get(), &request, sizeof request, 0) < 0 ? errno : 0;
}

/// Nothing unless the message ends an answer; then 0 or the errno.
std::optional<int> outcome_in(const nlmsghdr& message) {
  if (message.nlmsg_type != NLMSG_DONE && message.nlmsg_type != NLMSG_ERROR)
    return std::nullopt;
  int code = 0;
  if (mnl_nlmsg_get_payload_len(&message) >= sizeof code)
    std::memcpy(&code, mnl_nlmsg_get_payload(&message), sizeof code);
  return -code;
}

} // namespace

conntrack_follower::conntrack_follower(conntrack_follower_settings settings)
    : settings_{settings}, buffer_(conntrack_datagram_bytes) {}

expected<conntrack_follower, std::string> conntrack_follower::open(const std::string& name,
                                                                   conntrack_follower_settings settings) {
  conntrack_follower out{settings};
  int code = 0;
  const auto entered = edit_namespace(name, [&](network_editor& inside) {
    code = out.open_sockets();
    if (code == 0)
      inside.set_sysctl("netfilter/nf_conntrack_events", 1);
    // For the edge's next process, which has to tell a former holder's entries from the next one's.
    if (code == 0 && settings.follows_changes && ::access("/proc/sys/net/netfilter/nf_conntrack_timestamp", F_OK) == 0)
      inside.set_sysctl("netfilter/nf_conntrack_timestamp", 1);
  });
  if (!entered)
    return unexpected{entered.error()};
  if (code != 0)
    return unexpected{conntrack_failure(code)};
  return out;
}

int conntrack_follower::open_sockets() {
  // Once connected, a socket takes no answers from the function's processes.
  const sockaddr_nl kernel{.nl_family = AF_NETLINK, .nl_pad = 0, .nl_pid = 0, .nl_groups = 0};
  for (auto* socket : {&events_, &requests_}) {
    *socket = descriptor{::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER)};
    if (!*socket || ::connect(socket->get(), reinterpret_cast<const sockaddr*>(&kernel), sizeof kernel) != 0)
      return errno;
  }
  // The cheapest question: it loads the module, or shows that there is none. The kernel answers within send().
  if (const int code = send_conntrack_request(requests_, IPCTNL_MSG_CT_GET_STATS, 0); code != 0)
    return code;
  if (::recv(requests_.get(), buffer_.data(), buffer_.size(), 0) < 0)
    return errno;
  if (const int code = outcome_in(*reinterpret_cast<const nlmsghdr*>(buffer_.data())).value_or(0); code != 0)
    return code;

  size_socket_buffer(events_.get(), socket_buffer::receive, settings_.buffer_bytes);
  // With ENOBUFS a socket that has been full drops all events until it is empty. note_drops() needs no such error.
  using option = std::pair<int, int>;
  for (const auto& [name, value] :
       {option{NETLINK_NO_ENOBUFS, 1}, option{NETLINK_ADD_MEMBERSHIP, NFNLGRP_CONNTRACK_NEW},
        option{NETLINK_ADD_MEMBERSHIP, NFNLGRP_CONNTRACK_DESTROY}})
    if (::setsockopt(events_.get(), SOL_NETLINK, name, &value, sizeof value) != 0)
      return errno;
  const int changes = NFNLGRP_CONNTRACK_UPDATE;
  if (settings_.follows_changes &&
      ::setsockopt(events_.get(), SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, &changes, sizeof changes) != 0)
    return errno;
  return 0;
}

expected<void, std::string> conntrack_follower::read(conntrack_listener& listener) {
  // In this order, no event from before a loss is told after the dump that makes up for it.
  note_drops();
  receive_events();
  tell_events(listener);
  if (needs_dump_ && clock::now() >= earliest_dump_) {
    failure_ = dump(listener);
    needs_dump_ = failure_ != 0;
    earliest_dump_ = clock::now() + settings_.between_dumps;
    tell_events(listener);
  }
  note_drops();
  if (failure_ != 0)
    return unexpected{conntrack_failure(failure_)};
  return {};
}

void conntrack_follower::receive_events() {
  constexpr std::size_t at_once = conntrack_datagram_bytes / conntrack_event_bytes;
  std::array<iovec, at_once> places{};
  std::array<mmsghdr, at_once> messages{};
  for (std::size_t i = 0; i < at_once; ++i) {
    places[i] = {buffer_.data() + (i * conntrack_event_bytes), conntrack_event_bytes};
    messages[i].msg_hdr.msg_iov = &places[i];
    messages[i].msg_hdr.msg_iovlen = 1;
  }
  for (auto tries = received_.size(); tries < most_received_events; tries += at_once) {
    const auto count =
        static_cast<std::size_t>(std::max(::recvmmsg(events_.get(), messages.data(), at_once, 0, nullptr), 0));
    for (std::size_t i = 0; i < count; ++i)
      if (const auto event =
              read_conntrack_event(std::span{buffer_}.subspan(i * conntrack_event_bytes, messages[i].msg_len)))
        received_.push_back(*event);
    if (count < at_once)
      return;
  }
}

void conntrack_follower::tell_events(conntrack_listener& listener) {
  for (const auto& [entry, has_ended, has_begun] : std::exchange(received_, {}))
    if (has_ended)
      listener.ended(entry);
    else if (has_begun)
      listener.began(entry);
    else
      listener.changed(entry);
}

/// After a failure too the listener forgets what was not listed: ends that it has missed must not add up.
int conntrack_follower::dump(conntrack_listener& listener) {
  while (::recv(requests_.get(), buffer_.data(), buffer_.size(), 0) > 0) { // the rest of a dump that has failed
  }
  listener.dump_began();
  int code = send_conntrack_request(requests_, IPCTNL_MSG_CT_GET, NLM_F_DUMP);
  if (code == 0)
    code = read_dump(listener);
  listener.dump_ended();
  return code;
}

/// The kernel makes each datagram while the one before is received, so there is never a wait.
int conntrack_follower::read_dump(conntrack_listener& listener) {
  for (;;) {
    auto left = static_cast<int>(::recv(requests_.get(), buffer_.data(), buffer_.size(), 0));
    if (left < 0)
      return errno;
    for (const auto* each = reinterpret_cast<const nlmsghdr*>(buffer_.data()); left > 0 && mnl_nlmsg_ok(each, left);
         each = mnl_nlmsg_next(each, &left)) {
      if (const auto outcome = outcome_in(*each))
        return *outcome;
      if (const auto event = read_conntrack_event({reinterpret_cast<const std::byte*>(each), each->nlmsg_len}))
        listener.listed(event->entry);
    }
    receive_events(); // or a long dump would cause the next loss
  }
}

void conntrack_follower::note_drops() {
  std::array<std::uint32_t, SK_MEMINFO_VARS> memory{};
  socklen_t size = sizeof memory;
  if (::getsockopt(events_.get(), SOL_SOCKET, SO_MEMINFO, memory.data(), &size) != 0)
    return;
  const std::uint32_t dropped = memory[SK_MEMINFO_DROPS] - std::exchange(drops_, memory[SK_MEMINFO_DROPS]);
  lost_ += dropped;
  needs_dump_ = needs_dump_ || dropped > 0;
}

std::optional<conntrack_follower::clock::time_point> conntrack_follower::next_dump() const noexcept {
  return needs_dump_ ? std::optional{earliest_dump_} : std::nullopt;
}

std::uint64_t conntrack_follower::take_lost() noexcept {
  return std::exchange(lost_, 0);
}

} // namespace glocal::node
