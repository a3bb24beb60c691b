#include "actors/radius/radius_server.hpp"

#include "base/os/datagram_address.hpp"
#include "base/os/secret_file.hpp"
#include "base/os/socket_buffer.hpp"
#include "base/os/thread_watch.hpp"
#include "base/socket_address.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <cstring>

namespace glocal::actors::radius {
namespace {

/// Who has asked, and which of this machine's addresses.
struct datagram_ends {
  socket_address sender;
  ip_address local;
};

/// @return its size; negative if none is waiting.
ssize_t receive_datagram(int socket, std::span<char> into, datagram_ends& ends) {
  control_room room{};
  iovec payload{into.data(), into.size()};
  msghdr header{ends.sender.get(), ends.sender.size, &payload, 1, room.octets.data(), room.octets.size(), 0};
  const auto bytes = ::recvmsg(socket, &header, 0);
  if (bytes >= 0) {
    ends.sender.size = header.msg_namelen;
    ends.local = local_address(header, address_in(ends.sender.get()).family);
  }
  return bytes;
}

void send_back(int socket, std::string response, datagram_ends& ends) {
  control_room room{};
  iovec payload{response.data(), response.size()};
  msghdr header{ends.sender.get(), ends.sender.size, &payload, 1, nullptr, 0, 0};
  if (!ends.local.is_unspecified())
    leave_from(header, room, ends.local);
  (void)::sendmsg(socket, &header, 0);
}

} // namespace

expected<std::unique_ptr<server>, std::string> server::start(const radius_config& config, recorder record) {
  auto secret = config.secret_file.empty() ? config.secret : read_secret_line(config.secret_file);
  if (!secret)
    return unexpected{to_string(secret.error())};
  socket_address address{config.listen.address, config.listen.port};
  descriptor socket{::socket(address.get()->sa_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  if (socket)
    ask_for_local_addresses(socket.get(), config.listen.address.family);
  if (!socket || ::bind(socket.get(), address.get(), address.size) != 0)
    return unexpected{"RADIUS can't listen at " + to_string(config.listen) + ": " + std::strerror(errno)};
  const int waiting_bytes = 4 << 20; // a gateway that starts sends all its sessions at once
  size_socket_buffer(socket.get(), socket_buffer::receive, waiting_bytes);
  spdlog::info("RADIUS accounting listens at {}", to_string(config.listen));
  return std::make_unique<server>(std::move(socket), std::move(*secret), std::move(record));
}

server::server(descriptor socket, std::string secret, recorder record)
    : socket_{std::move(socket)}, secret_{std::move(secret)}, record_{std::move(record)},
      thread_{[this](const std::stop_token& stop) {
        constexpr int stop_check_ms = 250;
        const watched_thread watch{"radius"};
        for (pollfd wanted{socket_.get(), POLLIN, 0}; !stop.stop_requested();)
          if (while_idle([&] { return ::poll(&wanted, 1, stop_check_ms); }) > 0)
            serve_waiting();
      }} {}

void server::serve_waiting() {
  constexpr std::size_t most_together = 1024;
  std::vector<request> requests;
  std::vector<datagram_ends> senders;
  std::array<char, max_packet_bytes> datagram{};
  try {
    for (std::size_t taken = 0; taken < most_together; ++taken) {
      datagram_ends from;
      const auto bytes = receive_datagram(socket_.get(), datagram, from);
      if (bytes < 0)
        break;
      auto asked = parse_request({datagram.data(), static_cast<std::size_t>(bytes)}, secret_);
      if (asked) {
        asked->sender = address_in(from.sender.get());
        requests.push_back(std::move(*asked));
        senders.push_back(from);
        continue;
      }
      const bool is_malformed = asked.error() == refusal::malformed;
      ++counts_[is_malformed ? malformed : wrong_secret];
      const auto sender = to_string(address_in(from.sender.get()));
      log_.write(sender, "ignored a RADIUS packet from " + sender +
                             (is_malformed ? ": it is no valid Accounting-Request or Status-Server"
                                           : ": its secret is not this node's"));
    }
    record_(requests);
  } catch (const std::exception& failure) {
    counts_[failed] += requests.size();
    return log_.write("failed", std::string{"RADIUS requests get no response: "} + failure.what());
  }
  counts_[recorded] += requests.size();
  for (std::size_t i = 0; i < requests.size(); ++i)
    send_back(socket_.get(), response_to(requests[i], secret_), senders[i]);
}

} // namespace glocal::actors::radius
