#pragma once
// Reads cold rows for a shard, which has several of them: a disk answers many reads at once in the time of one, and the
// shard goes on meanwhile (shard_actor_cold_rows.cpp).
//
// Spawn it detached: a read blocks its thread. Message: row_lookups, which is answered with itself.

#include "runtime/observed.hpp"
#include "store/slot_table.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace glocal::actors {

struct row_lookups {
  struct lookup {
    store::slot_id slot = 0;
    store::slot_table::cold_source source;
    store::table in{};
    std::string key;
    /// None when it is not there.
    store::shared_entry found{};
    /// False when it can't be read: the slot finds that out when it looks itself.
    bool is_read = false;
  };
  std::vector<lookup> all;
};

class row_reader final : public runtime::observed_actor {
public:
  row_reader(caf::actor_config& config, std::string name);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  void look_up(row_lookups::lookup& wanted);

  std::uint64_t lookups_ = 0, found_ = 0;
};

} // namespace glocal::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::row_lookups)
