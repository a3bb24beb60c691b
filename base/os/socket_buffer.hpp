#pragma once
// Socket buffers above the machine's default. The kernel cuts SO_RCVBUF and SO_SNDBUF to net.core.rmem_max and wmem_max
// and reports success; only CAP_NET_ADMIN over the machine gets past those limits (socket(7)).
// Threading: any thread.

#include <optional>
#include <string>

namespace glocal {

enum class socket_buffer { receive, send };

/// The most that a node asks for: the LISP port's, and a packet socket's or an IPFIX collector's.
inline constexpr int largest_receive_buffer_bytes = 8 << 20, largest_send_buffer_bytes = 4 << 20;

/// Asks for `bytes`, above the machine's limit if this process may. @return what the socket has now; 0 if it is none.
int size_socket_buffer(int socket, socket_buffer which, int bytes) noexcept;

/// For the operator: by how much this process's buffers fall short, and the remedy. Nothing if it gets both sizes.
[[nodiscard]] std::optional<std::string> socket_buffer_shortfall(int receive_bytes = largest_receive_buffer_bytes,
                                                                 int send_bytes = largest_send_buffer_bytes);

} // namespace glocal
