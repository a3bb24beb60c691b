// A client's scans: pages, put together from what one store node after the other has.

#include "actors/store/store_client.hpp"

#include <tuple>
#include <utility>

namespace glocal::actors {

namespace messages = store_messages;
using store::frame_kind;
using store::store_error;

/// A page that is collected slot by slot, as far as each node goes.
struct store_client::running_scan {
  caf::response_promise promise;
  messages::scan asked;
  store::scan_position at;
  store::scan_page page;
  std::size_t bytes = 0;
  std::size_t attempts = 0;
  store::timestamp deadline;
};

caf::response_promise store_client::scan(messages::scan& request) {
  auto promise = make_response_promise();
  const auto position = store::decode_position(request.continuation);
  const auto refuse = [&](store_error why) {
    promise.deliver(messages::scanned{unexpected{why}});
    return promise;
  };
  if (!position || position->slot >= settings_.ring->slot_count())
    return refuse(store_error::invalid);
  if (request.prefix.size() > store::limits::key_bytes)
    return refuse(store_error::too_large);
  auto scan = std::make_shared<running_scan>();
  scan->promise = promise;
  scan->asked = std::move(request);
  if (scan->asked.limit == 0 || scan->asked.limit > store::limits::scan_page_entries)
    scan->asked.limit = store::limits::scan_page_entries;
  scan->deadline = now() + scan->asked.within;
  scan->at = *position;
  scan_node(scan);
  return promise;
}

void store_client::scan_node(const std::shared_ptr<running_scan>& scan) {
  const auto node = node_of(scan->at.slot);
  const store::scan_request request{scan->asked.from, scan->asked.prefix,
                                    static_cast<std::uint32_t>(scan->asked.limit - scan->page.entries.size()),
                                    scan->at.slot, scan->at.after};
  const auto finish = [scan] { scan->promise.deliver(messages::scanned{std::move(scan->page)}); };
  const auto refuse = [scan](store_error why) { scan->promise.deliver(messages::scanned{unexpected{why}}); };
  const auto retry = [this, scan, node, refuse](store_error why) {
    move_on(scan->at.slot, node);
    if (now() + settings_.retry_pause >= scan->deadline)
      return refuse(why);
    ++retries_;
    // Each of the slot's nodes at once, then a pause.
    if (++scan->attempts % routes_[scan->at.slot].hosts.size() != 0)
      return scan_node(scan);
    later([this, scan] { scan_node(scan); });
  };
  ask(
      node, frame_kind::scan_request, store::encode(request), scan->deadline,
      [this, scan, finish, refuse, retry](const runtime::wire_message& reply) {
        auto part = store::decode_scan_reply(reply.view());
        if (!part)
          return refuse(store_error::invalid);
        if (!*part)
          return worth_a_retry(part->error()) ? retry(part->error()) : refuse(part->error());
        scan->attempts = 0;
        routes_[scan->at.slot].in_vain = 0;
        for (auto& row : (*part)->entries) {
          scan->bytes += payload_bytes(row);
          scan->page.entries.push_back(std::move(row));
        }
        if (!(*part)->more)
          return finish();
        const bool moved = std::tie((*part)->slot, (*part)->after) > std::tie(scan->at.slot, scan->at.after) ||
                           !(*part)->entries.empty();
        if (!moved || (*part)->slot >= routes_.size())
          return refuse(store_error::invalid);
        scan->at = {(*part)->slot, (*part)->after};
        // It ended before the page was full: the next slot is another node's.
        if (scan->at.after.empty() && scan->page.entries.size() < scan->asked.limit &&
            scan->bytes < store::limits::scan_page_bytes)
          return scan_node(scan);
        scan->page.continuation = store::encode_position(scan->at);
        finish();
      },
      [retry, refuse](store_error why, bool again) { again ? retry(why) : refuse(why); });
}

} // namespace glocal::actors
