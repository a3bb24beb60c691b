#include "store/etcd/etcd_identity.hpp"

#include "base/random.hpp"
#include "store/replication/placement.hpp"

#include <utility>

namespace glocal::store {
namespace {

/// Another node may have found out that the store is a new one.
constexpr std::uint64_t ticks_to_doubt = 10;

/// Nothing where there is no row, or one that can't be read.
std::optional<std::uint64_t> store_named_by(const entry* row) {
  if (row == nullptr)
    return {};
  const auto read = decode_placement(std::as_bytes(std::span{row->value}));
  return read ? std::optional{read->store_id} : std::nullopt;
}

std::string row_of_a_new_store() {
  placement named;
  named.store_id = random_bits();
  const auto encoded = encode(named);
  return {reinterpret_cast<const char*>(encoded.data()), encoded.size()};
}

} // namespace

void etcd_identity::hear_heartbeats(const etcd::heard_changes& heartbeats) {
  if (heartbeats.created) { // etcd may have been started again
    is_doubted_ = true;
    history_.begin_connection(store_.has_value());
  }
  history_.note_heartbeats(heartbeats);
  identify();
}

void etcd_identity::tick() {
  is_doubted_ |= ++ticks_ % ticks_to_doubt == 0;
  identify();
}

void etcd_identity::identify() {
  if (!on_new_store_ || is_asked_)
    return;
  // The revision first: a change's that is yet to come tells nothing, and may have come a moment later.
  if (!std::exchange(is_doubted_, false)) {
    if (const auto* change = history_.unconfirmed())
      confirm(*change);
    return;
  }
  is_asked_ = true;
  ranges_.ask({table::placement, std::string{placement_key}, {}, 1, 0}, deadline_,
              [this, heard_of = history_.newest()](const etcd_ranges::outcome& got) {
                const auto& found = got.found;
                is_asked_ = false;
                is_doubted_ |= !found;
                if (!found)
                  return;
                is_set_back_ |= store_ && found->at < heard_of;
                const bool has_row = !found->rows.empty() && found->rows.front().key == placement_key;
                compare(has_row ? &found->rows.front() : nullptr);
              });
}

void etcd_identity::confirm(const etcd_history::change& change) {
  struct verdict {
    bool is_answered = false, is_missing = false;
  };
  const auto decode = [change](etcd_session::context& shared, const etcd_client::reply& got) -> std::optional<verdict> {
    const auto found = etcd::decode_history(got.body, change);
    if (got.status == 200 && (!found || !shared.is_ours(found->cluster)))
      return std::nullopt;
    // 400: the revision is compacted, and watches resync; or it is yet to come, which identify() has seen.
    return verdict{got.status == 200 || got.status == 400, found && !found->value};
  };
  is_asked_ = true;
  session_.ask("/v3/kv/range", etcd::history_request(change), deadline_, false, decode, [this](verdict got) {
    is_asked_ = false;
    if (!got.is_answered)
      return;
    history_.drop_unconfirmed();
    is_set_back_ |= got.is_missing;
    is_doubted_ |= got.is_missing;
    identify();
  });
}

void etcd_identity::compare(const entry* row) {
  const auto named = store_named_by(row);
  if (store_ && named != store_) {
    history_ = {};
    store_.reset();
    is_doubted_ = true;
    is_set_back_ = false;
    return on_new_store_();
  }
  if (named && !is_set_back_) {
    store_ = named;
    return identify();
  }
  is_asked_ = true;
  const compare_and_set_op rename{table::placement, std::string{placement_key}, row_of_a_new_store(),
                                  row != nullptr ? row->version : 0, 0};
  transactions_.execute({rename}, deadline_, false, [this](const auto& results) {
    is_asked_ = false;
    is_doubted_ = true;
    if (results && results->front().ok()) // else at the next tick
      identify();
  });
}

} // namespace glocal::store
