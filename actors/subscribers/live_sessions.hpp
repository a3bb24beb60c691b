#pragma once
// The addresses that RADIUS sessions of some tenants have, as the edges are told them.
//
// Each call that is given `rows` blocks, and throws set_error. Threading: one thread.

#include "actors/model/model.hpp"
#include "actors/sets/set_mirror.hpp"

namespace glocal::actors {

class live_sessions {
public:
  /// Cost: linear in the sessions.
  live_sessions(const set_rows& rows, std::vector<model::tenant_id> tenants) : tenants_{std::move(tenants)} {
    follow(rows);
  }

  /// Cost: the changes since the last call. @return whether there were any.
  bool follow(const set_rows& rows);
  /// Of the session that has all of the member's address; empty if none with a name does. Valid until follow().
  [[nodiscard]] std::string_view name_at(std::string_view key) const;

private:
  const std::vector<model::tenant_id> tenants_;
  set_mirror sets_;
};

} // namespace glocal::actors
