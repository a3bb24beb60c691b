#include "node/daemon/data_directory.hpp"

#include "base/log.hpp"

#include <fstream>

#include <linux/magic.h>
#include <sys/vfs.h>

namespace glocal::node {

store_paths::store_paths(const std::filesystem::path& data_dir, const std::string& node)
    : rows{data_dir / (node + ".store")}, log{data_dir / (node + ".store-log")},
      embedded_register{data_dir / (node + ".store-register")}, register_in_etcd{data_dir /
                                                                                 (node + ".store-register-in-etcd")} {}

expected<void, std::string> check_register_stays(const store_paths& paths, store_register wanted) {
  const bool wants_etcd = wanted != store_register::embedded;
  const auto& other = wants_etcd ? paths.embedded_register : paths.register_in_etcd;
  if (std::error_code failure; !std::filesystem::exists(other, failure))
    return {};
  return unexpected{other.string() + ": the register of this node's slots " +
                    (wants_etcd ? "is embedded, and the cluster file wants it in etcd"
                                : "is in etcd, and the cluster file wants it embedded") +
                    "; it can't move: write 'register' as it was, or begin with empty directories on all store nodes"};
}

expected<void, std::string> settle_register(const store_paths& paths, store_register wanted) {
  if (auto stays = check_register_stays(paths, wanted); !stays)
    return stays;
  std::error_code failure;
  if (wanted != store_register::embedded) {
    std::ofstream mark{paths.register_in_etcd};
    if (!(mark << "The register of this node's slots is in etcd.\n") || !mark.flush())
      return unexpected{paths.register_in_etcd.string() + ": can't be written"};
  } else if (std::filesystem::create_directories(paths.embedded_register, failure); failure) {
    return unexpected{paths.embedded_register.string() + ": " + failure.message()};
  }
  return {};
}

expected<void, std::string> prepare_data_directory(const std::filesystem::path& data_dir,
                                                   const std::filesystem::path& run_dir, const std::string& node) {
  const auto store = node + ".store";
  std::error_code failure;
  std::filesystem::create_directories(data_dir, failure);
  if (failure)
    return unexpected{data_dir.string() + ": " + failure.message() + "; name another directory with --data-dir"};
  if (std::filesystem::exists(run_dir / store, failure) && !std::filesystem::exists(data_dir / store, failure))
    return unexpected{"this node's store is in its run directory; move it: mv " + (run_dir / store).string() + "* " +
                      data_dir.string()};
  if (struct statfs about{};
      ::statfs(data_dir.c_str(), &about) == 0 && (about.f_type == TMPFS_MAGIC || about.f_type == RAMFS_MAGIC))
    spdlog::warn("{} is in memory: this node's copy of the store ends with the machine; name a directory on a disk "
                 "with --data-dir",
                 data_dir.string());
  return {};
}

} // namespace glocal::node
