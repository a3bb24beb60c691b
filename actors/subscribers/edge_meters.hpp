#pragma once
// An edge's meter_book, which outlives the actors that keep and read it. Until the sets are read, its subscribers are
// those that the edge's former process has left.
//
// Threading: thread-safe. A call may wait for a review of all subscribers, so actors make it in a step of store_work.

#include "actors/subscribers/meter_book.hpp"

#include <mutex>

namespace glocal::actors {

class edge_meters {
public:
  /// By tenant, what may be behind the edge's attachments other than borders.
  using local_prefixes = std::map<model::tenant_id, std::vector<ip_prefix>>;

  /// @param meters as of meter_book.
  edge_meters(local_prefixes local, std::span<subscriber_meter> meters, members::name_rule names)
      : local_{std::move(local)}, book_{meters, names} {}

  [[nodiscard]] const local_prefixes& local() const noexcept { return local_; }

  /// Calls `use` with the book, and gives what that returns.
  template <class Use>
  auto with_book(const Use& use) {
    const std::lock_guard lock{mutex_};
    return use(book_);
  }

  /// By an address or a name, of each tenant that has such a one here.
  [[nodiscard]] std::vector<meter_book::subscriber_view> find(const std::string& wanted) const;

private:
  const local_prefixes local_;
  mutable std::mutex mutex_;
  meter_book book_;
};

} // namespace glocal::actors
