#include "actors/edge/service/former_leases.hpp"

#include "base/log.hpp"
#include "store/api/own_lease.hpp"

#include <fstream>
#include <utility>

namespace glocal::actors {

former_leases::former_leases(std::filesystem::path file, store::lease_id own) : file_{std::move(file)}, own_{own} {
  if (file_.empty())
    return;
  std::ifstream lines{file_};
  for (store::lease_id id = 0; lines >> id;)
    if (id != own_ && store::lease_owner(id) == store::lease_owner(own_))
      former_.insert(id);
  write();
}

void former_leases::revoke(store::store& in) {
  for (const auto id : std::set{former_})
    in.revoke_lease(id, [this, id](const expected<void, store::store_error>& done) {
      if ((done || done.error() == store::store_error::no_such_lease) && former_.erase(id) > 0)
        write();
    });
}

void former_leases::write() const {
  const auto aside = file_.string() + ".new";
  std::ofstream out{aside};
  for (const auto id : former_)
    out << id << '\n';
  out << own_ << '\n';
  out.close();
  std::error_code failure;
  if (out)
    std::filesystem::rename(aside, file_, failure);
  if (!out || failure)
    spdlog::warn("cannot write {}; after a restart, the rows of ended flows would stay for hours", file_.string());
}

} // namespace glocal::actors
