#pragma once
// One connection to an OpenFlow switch as a stream of plain bytes, over a socket that never blocks, with or without
// TLS.
//
// Threading: one thread.

#include "base/os/descriptor.hpp"
#include "runtime/tls/tls_session.hpp"

#include <optional>

#include <poll.h>

namespace glocal::node {

class switch_connection {
public:
  struct tls_settings {
    /// Null: no TLS.
    std::shared_ptr<const runtime::tls_context> certificate;
    /// What the switch has to be certified as, without the cluster's name.
    std::string switch_name;
  };

  /// @param has_dialled this side has opened it, and that may still be under way.
  switch_connection(descriptor socket, bool has_dialled, tls_settings tls);

  /// What to wait for.
  [[nodiscard]] pollfd interest() const noexcept;
  /// What has come, up to some tens of kilobytes; empty if nothing has. @error for the operator; it is of no more use.
  [[nodiscard]] expected<bytes, std::string> receive();
  /// Sends what the socket takes, and keeps the rest for the next call. @error as receive().
  [[nodiscard]] expected<void, std::string> send(byte_view more);

private:
  [[nodiscard]] expected<bytes, std::string> decrypt(byte_view wire);

  descriptor socket_;
  std::string switch_name_;
  /// For the socket, of which `sent_` bytes are gone; and what waits for the TLS handshake.
  bytes output_, held_;
  std::size_t sent_ = 0;
  std::optional<runtime::tls_session> tls_;
  bool is_trusted_ = false;
};

} // namespace glocal::node
