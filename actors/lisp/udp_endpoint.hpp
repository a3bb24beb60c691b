#pragma once
// The Map-Server's sockets: UDP 4342 of IPv4 and IPv6. A thread of its own receives many datagrams with one call, has
// them answered, and sends the answers with one call, too.
//
// Bounded: datagrams wait in the kernel's buffer, and are lost there. Answers leave from the address that was asked.
// Threading: open and close by one owner; the rest by any thread.

#include "actors/lisp/datagram_port.hpp"
#include "base/expected.hpp"

#include <atomic>
#include <mutex>
#include <string>
#include <thread>

namespace glocal::lisp {

class udp_endpoint final : public datagram_port {
public:
  /// Received and sent with one call: more make it no cheaper.
  static constexpr std::size_t burst_datagrams = 64;

  /// @param addresses to listen at; none: all of the machine. @error the kernel's reason, with the address.
  [[nodiscard]] static expected<std::unique_ptr<udp_endpoint>, std::string>
  open(const std::vector<ip_address>& addresses, std::uint16_t port);
  ~udp_endpoint() override;
  udp_endpoint(const udp_endpoint&) = delete;
  udp_endpoint& operator=(const udp_endpoint&) = delete;

  void serve(std::shared_ptr<datagram_handler> handler) override;
  /// Sends what the kernel takes at once; the rest is counted.
  void send(const datagram_batch& messages) override;
  [[nodiscard]] std::uint64_t unsent() const noexcept override { return unsent_.load(std::memory_order_relaxed); }
  /// Of the first socket: of interest when it was opened with port 0.
  [[nodiscard]] std::uint16_t port() const noexcept { return port_; }

private:
  struct listening {
    int fd = -1;
    ip_family family = ip_family::v4;
    /// Unspecified when it listens at all.
    ip_address address;
  };
  struct buffers;

  udp_endpoint() = default;
  [[nodiscard]] expected<void, std::string> listen(const ip_address& address, std::uint16_t port);
  void run();
  /// @return how many came.
  int receive(const listening& from, buffers& room);
  [[nodiscard]] const listening* socket_for(const datagram_view& message) const;

  std::vector<listening> sockets_;
  int wake_ = -1;
  std::uint16_t port_ = 0;
  std::mutex handler_lock_;
  std::shared_ptr<datagram_handler> handler_;
  std::atomic<bool> stopping_{false};
  std::atomic<std::uint64_t> unsent_{0};
  std::thread thread_;
};

} // namespace glocal::lisp
