#include "node/daemon/start_checks.hpp"

#include "base/log.hpp"
#include "base/os/descriptor.hpp"
#include "base/socket_address.hpp"
#include "node/api/lisp_api.hpp"
#include "node/credentials.hpp"
#include "node/daemon/data_directory.hpp"
#include "node/daemon/edge_role.hpp"
#include "node/drivers/function_sandbox.hpp"
#include "node/drivers/host_filter.hpp"
#include "node/etcd_program.hpp"
#include "node/router/tenant_router.hpp"
#include "store/engine/rocksdb/rocksdb_engine.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include <sys/un.h>
#include <unistd.h>

namespace glocal::node {
namespace {

expected<std::shared_ptr<const runtime::tls_context>, std::string>
read_certificate(const cluster_config& config, const std::string& node, std::filesystem::path certificates) {
  if (certificates.empty())
    certificates = config.security.certificates;
  auto loaded = runtime::tls_context::load(certificate_files(certificates, node), node, config.name);
  if (loaded) {
    if ((*loaded)->not_after() - std::chrono::system_clock::now() < renewal_notice)
      spdlog::warn("the certificate of {} expires on {}", node, expiry_text((*loaded)->not_after()));
    return std::move(*loaded);
  }
  std::string why = "this cluster uses TLS, but this node's certificate files can't be used:";
  for (const auto& problem : loaded.error())
    why += "\n  " + to_string(problem);
  return unexpected{std::move(why)};
}

expected<store::etcd_access, std::string> read_etcd_access(const etcd_access_config& files) {
  if (const auto problems = problems_of_files(files); !problems.empty())
    return unexpected{"credentials for etcd: " + to_string(problems.front())};
  const auto password = files.user.empty() ? "" : read_secret_line(files.password_file).value_or("");
  return store::etcd_access{files.cacert, files.cert, files.key, files.user, password};
}

expected<void, std::string> check_addresses(const node_config& self) {
  auto addresses = self.api_addresses();
  if (self.has(role::lisp))
    addresses.insert(addresses.end(), self.lisp_listen.begin(), self.lisp_listen.end());
  if (self.openflow && self.openflow->listen)
    addresses.push_back(self.openflow->listen->address);
  for (const auto& address : addresses) {
    socket_address name{address, 0};
    const descriptor probe{::socket(name.storage.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
    if (!probe || ::bind(probe.get(), name.get(), name.size) != 0) {
      const std::string why = std::strerror(errno);
      return unexpected{"node " + self.name + " can't listen at " + to_string(address) + ": " + why +
                        "; add that address to this machine, or change it in the cluster file"};
    }
  }
  return {};
}

/// Whether the node could write there, after making what is missing.
expected<void, std::string> check_directory(const std::filesystem::path& directory) {
  std::error_code failure;
  auto nearest = std::filesystem::absolute(directory, failure);
  while (!std::filesystem::exists(nearest, failure) && nearest.has_relative_path())
    nearest = nearest.parent_path();
  if (::access((nearest / ".").c_str(), W_OK) != 0)
    return unexpected{directory.string() + ": " + std::strerror(errno)};
  return {};
}

} // namespace

expected<node_secrets, std::string> read_secrets(const cluster_config& config, const node_config& self,
                                                 const daemon_options& options) {
  node_secrets out;
  if (self.api) {
    auto tokens = read_api_tokens(*self.api);
    if (!tokens)
      return unexpected{"the API's token: " + to_string(tokens.error())};
    out.api = tcp_access{self.api->listen, std::move(*tokens)};
  }
  if (config.speaks_to_etcd(self)) {
    auto access = read_etcd_access(config.store.etcd_access);
    if (!access)
      return unexpected{access.error()};
    out.etcd = std::move(*access);
  }
  if (!config.uses_tls())
    return out;
  auto certificate = read_certificate(config, self.name, options.certificates);
  if (!certificate)
    return unexpected{certificate.error()};
  out.certificate = std::move(*certificate);
  if (self.api && config.uses_tls(*self.api))
    out.api->certificate = out.certificate;
  return out;
}

expected<std::shared_ptr<realtime_threads>, std::string> start_realtime_threads(const node_config& self) {
  if (!self.realtime)
    return std::shared_ptr<realtime_threads>{};
  auto started = realtime_threads::start();
  if (!started)
    return unexpected{"node " + self.name + " has `realtime: true`, but " + started.error()};
  return started;
}

expected<void, std::string> check_setup(const cluster_config& config, const node_config& self,
                                        const daemon_options& options) {
  if (auto usable = check_directory(options.run_dir); !usable)
    return usable;
  if (const auto socket = (options.run_dir / (self.name + ".sock")).string();
      socket.size() >= sizeof(sockaddr_un::sun_path))
    return unexpected{socket + " is too long for a Unix socket path"};
  if (const auto secrets = read_secrets(config, self, options); !secrets)
    return unexpected{secrets.error()};
  if (const auto threads = start_realtime_threads(self); !threads)
    return unexpected{threads.error()};
  if (self.has(role::lisp))
    if (const auto sites = lisp_settings_of(config, self.name, 0); !sites)
      return unexpected{sites.error()};
  if (self.has(role::store) && config.store.backend != store_backend::etcd) {
    if (config.has_managed_register())
      if (const auto etcd = find_etcd(); !etcd)
        return unexpected{etcd.error()};
    if (auto usable = check_directory(options.data_dir); !usable)
      return usable;
    if (auto placed = check_store_place(options.data_dir, options.run_dir, self.name); !placed)
      return placed;
    const store_paths paths{options.data_dir, self.name};
    if (const auto fits =
            store::check_rocksdb(paths.rows, {config.name, static_cast<store::slot_id>(config.store.slots)});
        !fits)
      return unexpected{fits.error().message};
  }
  if (auto fits = host_filter::check(links_to_filter(self), self.control.address); !fits)
    return fits;
  return check_routers(config, self);
}

expected<void, std::string> check_start(const cluster_config& config, const node_config& self,
                                        const daemon_options& options) {
  if (auto sound = check_setup(config, self, options); !sound)
    return sound;
  // An edge would start, but could not make its instances.
  if (self.has(role::edge) && std::ranges::any_of(config.vnf_classes, [](const auto& each) { return !each.ports; }))
    if (auto supported = check_sandbox_support(); !supported)
      return supported;
  return check_addresses(self);
}

} // namespace glocal::node
