#include "node/openflow/switch_connection.hpp"

#include <array>
#include <cerrno>
#include <system_error>

#include <sys/socket.h>

namespace glocal::node {
namespace {

constexpr std::size_t read_bytes = std::size_t{64} * 1024;

} // namespace

switch_connection::switch_connection(descriptor socket, bool has_dialled, tls_settings tls)
    : socket_{std::move(socket)}, switch_name_{std::move(tls.switch_name)} {
  using side = runtime::tls_session::side;
  if (tls.certificate != nullptr)
    tls_.emplace(std::move(tls.certificate), has_dialled ? side::client : side::server, output_);
}

pollfd switch_connection::interest() const noexcept {
  return {socket_.get(), static_cast<short>(output_.empty() ? POLLIN : POLLIN | POLLOUT), 0};
}

expected<bytes, std::string> switch_connection::receive() {
  std::array<std::byte, read_bytes> wire; // NOLINT(cppcoreguidelines-init-variables): recv() fills it.
  const auto count = ::recv(socket_.get(), wire.data(), wire.size(), 0);
  if (count == 0)
    return unexpected{std::string{"the switch has closed the connection"}};
  if (count < 0 && errno != EAGAIN && errno != EINTR)
    return unexpected{std::generic_category().message(errno)};
  const byte_view came{wire.data(), count < 0 ? 0 : static_cast<std::size_t>(count)};
  return tls_ ? decrypt(came) : bytes{came.begin(), came.end()};
}

expected<bytes, std::string> switch_connection::decrypt(byte_view wire) {
  bytes out, scratch(wire.empty() ? 0 : read_bytes);
  for (bool has_more = !wire.empty(); has_more;) {
    const auto plain = tls_->receive(wire, scratch, output_);
    if (!plain && plain.error().what == runtime::tls_error::kind::no_tls)
      return unexpected{std::string{"the switch speaks without TLS; give it a certificate, or set 'tls: off' for it"}};
    if (!plain) {
      (void)send({}); // the alert tells the switch why
      return unexpected{"TLS with the switch: " + plain.error().text};
    }
    out.insert(out.end(), plain->begin(), plain->end());
    has_more = plain->size() == scratch.size();
  }
  if (is_trusted_ || !tls_->established())
    return out;
  if (!tls_->certifies(switch_name_))
    return unexpected{"the peer's certificate is for " + tls_->peer_names() + "; the switch needs " + switch_name_ +
                      ".crt, which 'glocal certs issue' makes"};
  is_trusted_ = true;
  tls_->send(std::exchange(held_, {}), output_);
  return out;
}

expected<void, std::string> switch_connection::send(byte_view more) {
  if (is_trusted_) {
    tls_->send(more, output_);
  } else {
    auto& queue = tls_ ? held_ : output_;
    queue.insert(queue.end(), more.begin(), more.end());
  }
  while (sent_ < output_.size()) {
    const auto count = ::send(socket_.get(), &output_[sent_], output_.size() - sent_, MSG_NOSIGNAL);
    if (count < 0 && errno != EAGAIN && errno != EINTR)
      return unexpected{std::generic_category().message(errno)};
    if (count < 0)
      return {};
    sent_ += static_cast<std::size_t>(count);
  }
  output_.clear();
  sent_ = 0;
  return {};
}

} // namespace glocal::node
