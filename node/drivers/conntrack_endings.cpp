#include "node/drivers/conntrack_endings.hpp"

namespace glocal::node {

void conntrack_endings::add(const actors::ended_addresses& which, bool includes_tcp,
                            const std::vector<model::nat_socket>& closed, clock::time_point now) {
  waiting_.all.add(which);
  if (includes_tcp)
    waiting_.with_tcp.add(which);
  for (const auto& each : closed)
    waiting_.closed[each] = now;
}

bool conntrack_endings::orders::end(const session_tracker::open_entry& entry) const {
  const auto& tuple = entry.original.tuple;
  const auto is_in = [&](const actors::ended_addresses& which) {
    return which.has(tuple.source, entry.began) || which.has(entry.responder, entry.began);
  };
  if (is_in(all))
    return tuple.protocol != ip_protocol::tcp || is_in(with_tcp);
  const auto way_in = closed.find({tuple.destination, tuple.destination_port, tuple.protocol});
  return way_in != closed.end() && entry.responder != tuple.destination && entry.began <= way_in->second;
}

std::vector<model::zoned_tuple> conntrack_endings::take_some(const session_tracker& entries, clock::time_point now) {
  constexpr std::size_t buckets_in_a_step = 2048;
  if (in_round_.all.empty()) {
    if (waiting_.all.empty() || now < next_round_)
      return {};
    in_round_ = std::exchange(waiting_, {});
    place_ = {};
    round_began_ = now;
  }
  std::vector<model::zoned_tuple> out;
  const auto pick = [&](const session_tracker::open_entry& entry) {
    if (in_round_.end(entry))
      out.push_back(entry.original);
  };
  if (!entries.visit_some(place_, buckets_in_a_step, pick)) {
    in_round_ = {};
    next_round_ = now + 3 * (now - round_began_); // rounds take at most a quarter of the thread's time
  }
  return out;
}

std::optional<conntrack_endings::clock::time_point> conntrack_endings::next_due() const {
  if (!in_round_.all.empty())
    return round_began_;
  return waiting_.all.empty() ? std::nullopt : std::optional{next_round_};
}

} // namespace glocal::node
