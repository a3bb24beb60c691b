#include "dataplane/switch/tables/offload_table.hpp"

#include <algorithm>
#include <utility>

namespace glocal::dataplane {

offload_table::offload_table(offload* back_end, std::span<flow> flows, std::span<flow_tally> tallies, counters& counted)
    : back_end_{back_end}, is_immediate_{back_end != nullptr && back_end->traits().is_immediate},
      takes_meters_{back_end != nullptr && back_end->traits().takes_meters}, flows_{flows}, tallies_{tallies},
      counted_{counted}, records_{back_end != nullptr ? back_end->capacity() : 0},
      of_handle_(records_.capacity(), none), first_of_flow_(back_end != nullptr ? flows.size() : 0, none) {}

void offload_table::put(const offload_entry& entry, const offloaded_step& step) noexcept {
  const auto handle = back_end_->put(entry);
  if (!handle)
    return;
  auto& index = of_handle_[*handle];
  if (index != none) {
    (void)collect(index);
    unlink(index); // a leaving one may have been a former flow's
  } else {
    index = records_.acquire(); // there is one for each handle
    records_[index] = {{}, *handle, none, none, {}, now_ns_};
    counted_.offloaded_now.add();
  }
  link(index, step);
}

bool offload_table::redirect(std::uint32_t index, const offload_action& action, const offloaded_step& step) noexcept {
  if (!back_end_->redirect(records_[index].handle, action))
    return false;
  records_[index].step = step;
  return true;
}

void offload_table::link(std::uint32_t index, const offloaded_step& step) noexcept {
  auto& linked = records_[index];
  linked.step = step;
  linked.what = state::forwarding;
  linked.previous = none;
  linked.next = std::exchange(first_of_flow_[step.flow], index);
  if (linked.next != none)
    records_[linked.next].previous = index;
}

void offload_table::unlink(std::uint32_t index) noexcept {
  auto& gone = records_[index];
  const auto flow = std::exchange(gone.step.flow, none);
  if (flow == none)
    return;
  (gone.previous != none ? records_[gone.previous].next : first_of_flow_[flow]) = gone.next;
  if (gone.next != none)
    records_[gone.next].previous = gone.previous;
}

std::uint64_t offload_table::collect(std::uint32_t index) noexcept {
  auto& known = records_[index];
  const auto total = back_end_->read(known.handle);
  const offload_counts news{total.packets - known.counted.packets, total.ip_bytes - known.counted.ip_bytes};
  if (const auto policed = total.policed - std::exchange(known.counted.policed, total.policed); policed != 0) {
    counted_.ports[known.step.in.port].rx_packets.add(policed);
    counted_.drops[static_cast<std::size_t>(drop_reason::plan_policed)].add(policed);
  }
  if (news.packets == 0)
    return now_ns_ - known.used_ns;
  known.counted = total;
  known.used_ns = now_ns_;

  const auto& step = known.step;
  if (step.flow != none) {
    auto& used = flows_[step.flow];
    used.last_used_ns = std::max(used.last_used_ns, now_ns_);
    used.packets += news.packets;
    used.bytes += news.ip_bytes;
    if (step.out.tally != none)
      tallies_[step.out.tally].add(step.step.way, news.packets, news.ip_bytes);
    if (step.is_tcp && is_immediate_) // an entry takes no segment without ACK
      used.tcp_state |= static_cast<std::uint8_t>(flow::sent_ack << static_cast<unsigned>(step.step.way));
  }
  if (!takes_meters_)
    for (const auto way : {meter_up, meter_down})
      meter_charge(step.out.meters[way], way, news.ip_bytes, now_ns_);
  const auto frame_bytes = [&](std::size_t header_bytes) {
    return news.ip_bytes + news.packets * (ethernet_header_bytes + header_bytes);
  };
  counted_.ports[step.in.port].rx_packets.add(news.packets);
  counted_.ports[step.in.port].rx_bytes.add(frame_bytes(step.in.header_bytes));
  counted_.ports[step.out.port].tx_packets.add(news.packets);
  counted_.ports[step.out.port].tx_bytes.add(frame_bytes(step.out.header_bytes));
  if (step.account != flow::no_account)
    count_step(counted_.paths[step.account], step.in.where, step.step, news);
  if (step.out.skips != 0)
    counted_.bypassed_bytes[step.out.skips_all ? 1 : 0].add(news.ip_bytes);
  counted_.exact_hits.add(news.packets);
  counted_.offloaded_packets.add(news.packets);
  return 0;
}

void offload_table::remove(std::uint32_t index) noexcept {
  auto& gone = records_[index];
  const bool is_over = back_end_->stop(gone.handle);
  (void)collect(index);
  if (!is_over) {
    gone.what = state::leaving;
    return;
  }
  // It went on for a moment after the first FIN, so it may have carried the last acknowledgement.
  if (gone.what == state::leaving && gone.step.flow != none)
    if (auto& seen = flows_[gone.step.flow].tcp_state; (seen & flow::both_closed) == flow::both_closed)
      seen |= static_cast<std::uint8_t>(flow::sent_ack << static_cast<unsigned>(gone.step.step.way));
  back_end_->release(gone.handle);
  of_handle_[gone.handle] = none;
  unlink(index);
  gone.what = state::free;
  records_.release(index);
  counted_.offloaded_now.decrement();
}

void offload_table::remove_all_of(std::uint32_t flow, bool keeps_resteered) noexcept {
  for (auto next = first_of_flow_[flow]; next != none;) {
    const auto index = std::exchange(next, records_[next].next);
    if (!keeps_resteered || !awaits_action(index))
      remove(index);
  }
}

} // namespace glocal::dataplane
