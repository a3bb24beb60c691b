#include "node/launcher/node_address.hpp"

#include "node/credentials.hpp"
#include "node/launcher/cluster_state.hpp"

#include <cstdlib>

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

namespace glocal::node {
namespace {

namespace fs = std::filesystem;

/// Of glocald, and of configs/glocald@.service.
const fs::path daemons_run_directory = "/run/glocal";

std::string from_environment(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

bool is_of_this_machine(const ip_address& address) {
  addrinfo wanted{}, *found = nullptr;
  wanted.ai_flags = AI_NUMERICHOST;
  if (::getaddrinfo(to_string(address).c_str(), nullptr, &wanted, &found) != 0)
    return false;
  const int probe = ::socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  const bool is_bound = ::bind(probe, found->ai_addr, found->ai_addrlen) == 0;
  ::close(probe);
  ::freeaddrinfo(found);
  return is_bound;
}

/// One that this user may open.
std::optional<fs::path> socket_in(const fs::path& run, const std::string& node) {
  for (const auto& directory : {run / node, run})
    if (auto socket = socket_path(directory, node); ::access(socket.c_str(), W_OK) == 0)
      return socket;
  return std::nullopt;
}

} // namespace

std::string to_string(const node_address& where) {
  return where.tcp                ? "http://" + to_string(*where.tcp)
         : where.obstacle.empty() ? where.socket.string()
                                  : where.obstacle;
}

node_address locate(const node_config& node) {
  const auto chosen = from_environment("GLOCAL_RUN_DIR");
  const auto run = chosen.empty() ? daemons_run_directory : fs::absolute(chosen);
  // A node of that name here may be another cluster's; and 127.0.0.1 is every machine's.
  const bool is_here = is_of_this_machine(node.control.address);
  if (const auto socket = is_here || !chosen.empty() ? socket_in(run, node.name) : std::nullopt)
    return *socket;
  node_address out;
  if (!node.api || (node.api->listen.is_loopback() && !is_here)) {
    out.obstacle = is_here ? "no socket of it in " + run.string() + " that you may open; does it run?"
                           : "it is on another machine; give it an 'api' with a token in the cluster file";
    return out;
  }
  if (!node.api->token_file.empty()) {
    const auto own = from_environment("GLOCAL_TOKEN_FILE");
    auto token = read_api_token(own.empty() ? node.api->token_file : own);
    if (!token) {
      out.obstacle = "its token: " + token.error().file.string() + ": " + token.error().reason +
                     "; $GLOCAL_TOKEN_FILE may name a copy";
      return out;
    }
    out.token = std::move(*token);
  }
  out.tcp = node.api->listen;
  if (out.tcp->address.is_unspecified())
    out.tcp->address = node.control.address;
  return out;
}

} // namespace glocal::node
