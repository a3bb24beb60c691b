#include "store/etcd/etcd_ranges.hpp"

#include "store/api/slots.hpp"

#include <algorithm>

namespace glocal::store {
namespace {

std::size_t rows_for_a_mebibyte(std::size_t rows, std::size_t bytes) noexcept {
  constexpr std::size_t wanted_bytes = std::size_t{1} << 20, least = etcd_ranges::first_limit, most = 1000;
  return rows == 0 ? least : std::clamp(wanted_bytes / (bytes / rows + 1), least, most);
}

} // namespace

void etcd_ranges::ask(const etcd::range_of_rows& what, std::chrono::milliseconds within,
                      std::function<void(outcome)> done) {
  const auto begun = std::chrono::steady_clock::now();
  const auto decode = [what, begun](etcd_session::context& shared,
                                    const etcd_client::reply& got) -> std::optional<outcome> {
    outcome out;
    out.asked = what.limit;
    out.took = std::chrono::steady_clock::now() - begun;
    if (got.status == 200) {
      auto found = etcd::decode_range(got.body, shared.space, what);
      if (!found || !shared.is_ours(found->cluster))
        return std::nullopt;
      out.found = std::move(found->value);
    } else {
      out.why = error_of(got);
      out.is_too_large = got.status == etcd_client::too_large;
      out.is_refused = got.status >= 400 && !out.is_too_large;
    }
    return out;
  };
  session_.ask("/v3/kv/range", etcd::range_request(session_.space(), what), within, false, decode, std::move(done));
}

void etcd_ranges::note(const outcome& got) {
  status_.answers = got.found || got.is_refused || got.is_too_large;
  if (got.found)
    pace_.answered(got.found->rows.size(), got.took);
  else if (got.why == store_error::timeout)
    pace_.timed_out(got.asked);
}

std::size_t etcd_ranges::next_limit(std::size_t rows, std::size_t bytes) const noexcept {
  return std::min(rows_for_a_mebibyte(rows, bytes), pace_.rows());
}

/// A page that is collected range by range.
struct etcd_ranges::running_scan {
  etcd::range_of_rows next;
  std::size_t limit = 0, bytes = 0, range = first_limit;
  scan_page page;
  /// From `half_time` on no further range is asked for: it might not come by the deadline, and all would be lost.
  timestamp half_time, deadline;
  store::page_callback done;
};

void etcd_ranges::scan(table from, std::string prefix, std::size_t limit, const std::string& continuation,
                       std::chrono::milliseconds within, store::page_callback done) {
  const auto at = decode_position(continuation);
  if (!at || at->slot != 0)
    return session_.post([done = std::move(done)] { done(unexpected{store_error::invalid}); });
  auto scan = std::make_shared<running_scan>();
  scan->limit = limit == 0 ? limits::scan_page_entries : std::min(limit, limits::scan_page_entries);
  scan->next = {from, std::move(prefix), at->after, 0, 0};
  scan->deadline = std::chrono::steady_clock::now() + within;
  scan->half_time = scan->deadline - within / 2;
  scan->done = std::move(done);
  ++status_.counters.calls;
  scan_on(scan);
}

void etcd_ranges::scan_on(const std::shared_ptr<running_scan>& scan) {
  scan->next.limit = std::min({scan->range, pace_.rows(), scan->limit - scan->page.entries.size()});
  ask(scan->next, left_until(scan->deadline), [this, scan](outcome got) { add_to_page(scan, std::move(got)); });
}

void etcd_ranges::add_to_page(const std::shared_ptr<running_scan>& scan, outcome got) {
  const auto end = [&](std::optional<store_error> fault) {
    status_.counters.failures += fault.has_value();
    fault ? scan->done(unexpected{*fault}) : scan->done(std::move(scan->page));
  };
  note(got);
  if (got.is_too_large && scan->range > 1) {
    scan->range = std::max<std::size_t>(scan->range / 4, 1);
    return scan_on(scan);
  }
  if (!got.found) // the page's revision may have been compacted meanwhile
    return end(got.is_refused && scan->next.at != 0 ? store_error::unavailable : got.why);
  if (scan->next.at == 0) // a page is of one moment
    scan->next.at = got.found->at;
  std::size_t bytes = 0;
  bool more = got.found->more;
  for (auto& row : got.found->rows) {
    bytes += payload_bytes(row);
    if (scan->bytes + bytes > limits::scan_page_bytes && !scan->page.entries.empty()) {
      more = true;
      scan->limit = scan->page.entries.size();
      break;
    }
    scan->next.after = row.key;
    scan->page.entries.push_back(std::move(row));
  }
  scan->bytes += bytes;
  if (more && scan->page.entries.size() < scan->limit && std::chrono::steady_clock::now() < scan->half_time) {
    scan->range = rows_for_a_mebibyte(got.found->rows.size(), bytes);
    return scan_on(scan);
  }
  if (more)
    scan->page.continuation = encode_position({0, scan->next.after});
  end(std::nullopt);
}

} // namespace glocal::store
