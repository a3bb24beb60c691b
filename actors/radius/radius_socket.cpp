#include "actors/radius/radius_socket.hpp"

#include "base/os/datagram_address.hpp"
#include "base/os/socket_buffer.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <cstring>
#include <stdexcept>

namespace glocal::actors::radius {

expected<std::shared_ptr<const radius_socket>, std::string>
radius_socket::open(const ip_address& address, std::uint16_t port, std::string secret) {
  try {
    (void)response_to({0, std::string(16, '\0'), {}}, secret);
  } catch (const std::runtime_error& without_md5) {
    return unexpected{std::string{without_md5.what()}};
  }
  socket_address name{address, port};
  descriptor socket{::socket(name.get()->sa_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  if (socket)
    ask_for_local_addresses(socket.get(), address.family);
  if (!socket || ::bind(socket.get(), name.get(), name.size) != 0)
    return unexpected{std::string{std::strerror(errno)}};
  const int waiting_bytes = 4 << 20; // a gateway that starts sends all its sessions at once
  size_socket_buffer(socket.get(), socket_buffer::receive, waiting_bytes);
  return std::make_shared<const radius_socket>(std::move(socket), std::move(secret));
}

std::vector<radius_socket::arrival> radius_socket::receive(std::size_t most, std::chrono::milliseconds within) const {
  std::vector<arrival> out;
  if (pollfd wanted{socket_.get(), POLLIN, 0}; ::poll(&wanted, 1, static_cast<int>(within.count())) <= 0)
    return out;
  std::array<char, max_packet_bytes> datagram{};
  while (out.size() < most) {
    unsent_response answer;
    control_room room{};
    iovec payload{datagram.data(), datagram.size()};
    msghdr header{answer.to.get(), answer.to.size, &payload, 1, room.octets.data(), room.octets.size(), 0};
    const auto bytes = ::recvmsg(socket_.get(), &header, 0);
    if (bytes < 0)
      break;
    answer.to.size = header.msg_namelen;
    const auto sender = address_in(answer.to.get());
    answer.from = local_address(header, sender.family);
    auto asked = parse_request({datagram.data(), static_cast<std::size_t>(bytes)}, secret_);
    if (asked) {
      asked->sender = sender;
      answer.packet = response_to(*asked, secret_);
    }
    out.push_back({std::move(asked), sender, std::move(answer)});
  }
  return out;
}

void radius_socket::send(std::span<unsent_response> responses) const {
  for (auto& [to, from, packet] : responses) {
    control_room room{};
    iovec payload{packet.data(), packet.size()};
    msghdr header{to.get(), to.size, &payload, 1, nullptr, 0, 0};
    if (!from.is_unspecified())
      leave_from(header, room, from);
    (void)::sendmsg(socket_.get(), &header, 0);
  }
}

} // namespace glocal::actors::radius
