#include "node/drivers/conntrack_reservations.hpp"

#include <utility>

#include <linux/netfilter/nf_conntrack_common.h>

namespace glocal::node {
namespace {

/// Near the most that the kernel takes. It is made again when it has ended.
constexpr std::chrono::days reservation_timeout{20};

} // namespace

void conntrack_reservations::reserve(const std::vector<model::zoned_tuple>& replies) {
  for (const auto& each : replies) {
    former_.erase(each);
    wanted_.insert(each);
  }
  missing_.append_range(replies);
}

void conntrack_reservations::release(const std::vector<model::zoned_tuple>& replies) {
  std::vector<model::zoned_tuple> held;
  for (const auto& found : editor_.find(replies))
    if (found && found->mark == mark)
      held.push_back(found->original);
  editor_.erase(held);
  for (const auto& each : replies)
    wanted_.erase(each);
}

void conntrack_reservations::release_former() {
  const auto former = std::exchange(former_, {});
  release({former.begin(), former.end()});
}

void conntrack_reservations::note_found(const conntrack_entry& entry) {
  if (const model::zoned_tuple reply{entry.reply, entry.reply_zone}; !wanted_.contains(reply))
    former_.insert(reply);
}

void conntrack_reservations::note_ended(const conntrack_entry& entry) {
  if (const model::zoned_tuple reply{entry.reply, entry.reply_zone}; wanted_.contains(reply))
    missing_.push_back(reply);
}

/// Assured and established, or a full table or a search for a port would evict it.
void conntrack_reservations::make_missing() {
  std::vector<model::connection> entries;
  for (const auto& reply : std::exchange(missing_, {}))
    if (wanted_.contains(reply))
      entries.push_back({.original = {reply.tuple.reversed(), reply.zone},
                         .reply = reply,
                         .status = IPS_SEEN_REPLY | IPS_ASSURED,
                         .timeout = reservation_timeout,
                         .mark = mark,
                         .state = model::tcp_state::established});
  (void)editor_.create(entries);
}

} // namespace glocal::node
