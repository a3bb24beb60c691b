#pragma once
// Reads rows of an etcd_store by etcd's range requests, each of a size that the link has been seen to carry in time.
//
// It ends with its session, and `status` outlives it. Threading: the session's owner.

#include "store/api/store.hpp"
#include "store/client/page_pace.hpp"
#include "store/etcd/etcd_session.hpp"

#include <memory>
#include <optional>

namespace glocal::store {

class etcd_ranges {
public:
  /// Rows asked for at once, at first: half of an answer's bound if all have the largest values.
  static constexpr std::size_t first_limit = 12;

  /// What a range led to: rows, or why not.
  struct outcome {
    std::optional<etcd::found_rows> found;
    store_error why = store_error::unavailable;
    /// With fewer rows it may work; etcd refused: the revision is compacted.
    bool is_too_large = false, is_refused = false;
    std::size_t asked = 0;
    timestamp::duration took{};
  };

  etcd_ranges(etcd_session& session, etcd_store_status& status) : session_{session}, status_{status} {}

  /// One range request.
  void ask(const etcd::range_of_rows& what, std::chrono::milliseconds within, std::function<void(outcome)> done);
  /// Learns from a range of many rows how many the link carries, and whether etcd answers.
  void note(const outcome& got);
  /// How many rows to ask for next, `bytes` being what the last `rows` had: about 1 MiB, if the link carries that.
  [[nodiscard]] std::size_t next_limit(std::size_t rows, std::size_t bytes) const noexcept;

  /// As store::scan. The page is of one revision.
  void scan(table from, std::string prefix, std::size_t limit, const std::string& continuation,
            std::chrono::milliseconds within, store::page_callback done);

private:
  struct running_scan;

  void scan_on(const std::shared_ptr<running_scan>& scan);
  void add_to_page(const std::shared_ptr<running_scan>& scan, outcome got);

  etcd_session& session_;
  etcd_store_status& status_;
  page_pace pace_;
};

} // namespace glocal::store
