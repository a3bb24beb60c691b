#include "dataplane/dpdk/lcore_loop.hpp"

#include "base/os/cpu_set.hpp"
#include "base/os/thread_watch.hpp"

#include <rte_lcore.h>
#include <rte_pause.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include <fcntl.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

namespace glocal::dataplane {
namespace {

/// Rounds without work before blocking. A round costs well under a microsecond and a block about ten, so a few spare a
/// block when the answer to what was just sent is on its way; many would take the CPU from who is to send it.
constexpr unsigned idle_rounds_before_block = 4;
/// To note each round would cost a busy lcore a look at the clock for each burst.
constexpr unsigned rounds_per_progress = 64;
/// Of more queues, an lcore that wakes looks only at those that woke it: the head of each socket's ring is on a page of
/// its own, and to look at 200 that are empty took half the time of an lcore with 100 functions at rest.
constexpr std::size_t few_queues = 16;
/// If it has not blocked again by then, it is busy, and looks at all.
constexpr std::uint64_t rest_ns = 100'000;

/// How late a frame may be seen at a port that can't wake us.
constexpr std::chrono::milliseconds blind_poll_interval{1};

std::uint64_t monotonic_ns() noexcept {
  return static_cast<std::uint64_t>(std::chrono::steady_clock::now().time_since_epoch().count());
}

switch_config with_clock(switch_config tables) noexcept {
  tables.trace_clock = monotonic_ns;
  return tables;
}

} // namespace

lcore_loop::lcore_loop(const lcore_config& config, std::size_t here, lcore_channel& channel, rss_stage& stage,
                       rte_mempool& buffers)
    : config_{config}, here_{here}, channel_{channel}, stage_{stage}, sink_{buffers, &channel.mutable_counters()},
      switch_{with_clock(config.tables), channel, monotonic_ns()}, epoll_{epoll_create1(EPOLL_CLOEXEC)},
      wake_{eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)} {}

void lcore_loop::run() noexcept {
  const watched_thread watched{config_.name};
  if (here_ < config_.cpus.size())
    (void)run_on({config_.cpus[here_]}); // if it has gone offline since the start, any other will do
  if (config_.realtime)
    config_.realtime->add_this_thread();
  // Registered threads have caches of the buffer pool; without a slot the pool is only slower.
  const bool is_registered = rte_thread_register() == 0;
  for (unsigned idle_rounds = 0, rounds = 0; !stopping_.load(std::memory_order_acquire);) {
    activity.rounds.add();
    if (++rounds % rounds_per_progress == 0)
      note_progress();
    if (do_round())
      idle_rounds = 0;
    else if (config_.poll == polling::busy)
      rte_pause();
    else if (++idle_rounds >= idle_rounds_before_block) {
      block();
      idle_rounds = 0;
    }
  }
  switch_.shut_down(sink_);
  if (is_registered)
    rte_thread_unregister();
}

void lcore_loop::wake() noexcept {
  const std::uint64_t one = 1;
  (void)!write(wake_.get(), &one, sizeof one); // full means that it is awake already
}

void lcore_loop::stop() noexcept {
  stopping_.store(true, std::memory_order_release);
  wake();
}

bool lcore_loop::watch(int number) const noexcept {
  epoll_event interest{};
  interest.events = EPOLLIN;
  interest.data.fd = number;
  return epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, number, &interest) == 0;
}

bool lcore_loop::do_round() noexcept {
  // A new port's add_port was submitted before its device was handed over: nothing is received there until all orders
  // up to that are executed.
  bool worked = change_ports();
  if (worked)
    resting_.reset();
  auto due = worked ? channel_.waiting_commands() : 1;
  for (; due > 0 && switch_.execute_commands(monotonic_ns(), sink_); worked = true)
    due -= std::min(due, edge_switch::max_commands_at_once);
  for (std::size_t i = 0; i < queue_count_; ++i)
    worked |= !resting_[i] && receive(queues_[i]);
  worked |= take_from_others();
  const auto now = monotonic_ns();
  if (now >= rest_ends_ns_)
    resting_.reset();
  if (now >= switch_.deadline()) {
    switch_.expire(now, sink_);
    worked = true;
  }
  return worked;
}

void lcore_loop::count_drops(drop_reason reason, std::uint64_t frames) noexcept {
  channel_.mutable_counters().drops[static_cast<std::size_t>(reason)].add(frames);
}

/// A ring that overflowed gives full bursts: the device is asked when these end, and now and then while they last.
void lcore_loop::note_burst(rx_queue& from, std::size_t frames) noexcept {
  const bool is_full = frames == rx_burst_packets || (frames > 0 && from.socket != nullptr &&
                                                      from.socket->packets_of_next() > rx_burst_packets - frames);
  const bool may_have_missed =
      is_full ? ++from.full_bursts % bursts_when_behind == 0 : std::exchange(from.full_bursts, 0) > 0;
  const auto missed = may_have_missed ? from.device->take_missed() : 0;
  if (missed > 0)
    count_drops(drop_reason::rx_ring_full, missed);
  if (const auto gone = from.dealt_with != nullptr ? from.socket->take_finished() + missed : 0; gone > 0)
    from.dealt_with->add(gone);
}

/// The lcore of the first queue counts for the whole card. A link that comes back may lead to another switch port.
void lcore_loop::follow_card(rx_queue& on) noexcept {
  if (const auto missed = on.card->take_missed(); missed > 0)
    count_drops(drop_reason::rx_ring_full, missed);
  if (const auto errors = on.card->take_errors(); errors > 0)
    count_drops(drop_reason::rx_error, errors);
  if (const auto changes = on.card->link_changes(); std::exchange(on.link_changes, changes) != changes)
    on.unannounced = on.announcers;
}

void lcore_loop::announce(rx_queue& on) noexcept {
  if (on.card != nullptr && on.link_changes % 2 == 0) // a card takes seconds for its link
    return;
  const auto now = monotonic_ns();
  for (port_id id = 0; id < max_ports; ++id)
    if (on.unannounced[id])
      switch_.link_up(id, now, sink_);
  on.unannounced.reset();
}

std::size_t lcore_loop::read_ethdev(const rx_queue& from, received_packets<rx_burst_packets>& into) noexcept {
  std::array<rte_mbuf*, rx_burst_packets> buffers;
  const auto count = from.card != nullptr ? receive_from_card(from.ethdev, from.queue, *from.gate, buffers)
                                          : receive_burst(from.ethdev, from.queue, buffers);
  if (const auto too_long = into.add_all({buffers.data(), count}, ports_.native_of(from.id)); too_long > 0)
    count_drops(drop_reason::mtu_exceeded, too_long);
  return count;
}

std::size_t lcore_loop::read_socket(const rx_queue& from, received_packets<rx_burst_packets>& into) noexcept {
  return from.socket->receive_burst(rx_burst_packets, sink_, channel_.mutable_counters(), [&](packet& frame) {
    frame.in_port = ports_.native_of(from.id);
    into.add(frame);
  });
}

bool lcore_loop::receive(rx_queue& from) noexcept {
  if (from.card != nullptr && from.queue == 0)
    follow_card(from);
  if (from.unannounced.any())
    announce(from);
  received_packets<rx_burst_packets> burst;
  const auto count = from.socket != nullptr ? read_socket(from, burst) : read_ethdev(from, burst);
  note_burst(from, count);
  if (count == 0)
    return false;
  auto frames = burst.view();
  if (ports_.is_trunk(from.id))
    frames = frames.first(ports_.sort(from.id, frames, sink_, channel_.mutable_counters()));
  const auto own = stage_.sort(here_, frames, switch_.ports(), sink_, channel_.mutable_counters());
  switch_.process_burst(frames.first(own), monotonic_ns(), sink_, from.full_bursts > bursts_when_behind);
  return true;
}

bool lcore_loop::take_from_others() noexcept {
  std::array<packet, rx_burst_packets> burst;
  const auto count = stage_.take(here_, burst);
  full_handovers_ = count == burst.size() ? full_handovers_ + 1 : 0;
  if (count > 0)
    switch_.process_burst({burst.data(), count}, monotonic_ns(), sink_, full_handovers_ > bursts_when_behind);
  return count > 0;
}

bool lcore_loop::change_ports() noexcept {
  bool changed = false;
  for (port_change change; changes.pop(change); changed = true) {
    if (change.device == nullptr)
      end_to_receive(change.id);
    else if (change.rx_queue != port_change::no_queue)
      begin_to_receive(change);
    sink_.attach(change.id, change.out);
    if (change.device == nullptr)
      (void)done.push(port_change{change});
  }
  return changed;
}

void lcore_loop::begin_to_receive(const port_change& change) noexcept {
  const auto device = change.device->id();
  if (!ports_.has_ports(device)) {
    const bool can_wake = change.wake_descriptor >= 0 && watch(change.wake_descriptor);
    take_signals_of(change.wake_descriptor);
    queues_[queue_count_++] = {
        device,         change.device->ethdev(), change.rx_queue,           can_wake ? change.wake_descriptor : -1,
        change.device,  change.device->socket(), change.account.dealt_with, change.device->card(),
        change.out.gate};
    blind_queues_ += can_wake ? 0 : 1;
  }
  count_drops(drop_reason::edge_down, change.account.lost);
  ports_.add(change.id, device, change.out.vlan, change.out.outer_vlan);
  auto& queue = *std::ranges::find(queues_, device, &rx_queue::id);
  queue.announcers[change.id] = queue.unannounced[change.id] = change.rx_queue == 0;
}

void lcore_loop::end_to_receive(port_id id) noexcept {
  ports_.remove(id);
  const auto queues = std::span{queues_}.first(queue_count_);
  for (auto& each : queues)
    each.announcers[id] = each.unannounced[id] = false;
  const auto unused = std::ranges::find_if(queues, [&](const auto& each) { return !ports_.has_ports(each.id); });
  if (unused == queues.end())
    return;
  if (unused->wake_descriptor < 0)
    --blind_queues_;
  else
    epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, unused->wake_descriptor, nullptr);
  std::move(unused + 1, queues.end(), unused);
  --queue_count_;
}

/// net_tap has a real-time signal sent for every frame and does not look into its queue before the signal was
/// handled. To us, then: in another thread it would interrupt system calls, and we would look too early.
void lcore_loop::take_signals_of(int number) noexcept {
  const f_owner_ex us{F_OWNER_TID, gettid()};
  if (number >= 0 && (fcntl(number, F_GETFL) & O_ASYNC) != 0)
    fcntl(number, F_SETOWN_EX, &us);
}

/// Until a frame, a command or the next deadline. Commands and other lcores wake through the eventfd because their
/// rings are armed first.
void lcore_loop::block() noexcept {
  channel_.arm_commands();
  stage_.arm(here_);
  if (channel_.has_commands() || !stage_.is_empty(here_) || !changes.empty())
    return;
  const auto deadline = switch_.deadline(), now = monotonic_ns();
  if (deadline <= now)
    return;
  int timeout_ms = -1;
  if (deadline != UINT64_MAX) // rounded up: too early would be a round for nothing
    timeout_ms = static_cast<int>(std::min<std::uint64_t>((deadline - now + 999'999) / 1'000'000, 60'000));
  if (blind_queues_ > 0)
    timeout_ms = static_cast<int>(blind_poll_interval.count());
  activity.blocks.add();
  std::array<epoll_event, 16> ready;
  const auto count =
      while_idle([&] { return epoll_wait(epoll_.get(), ready.data(), static_cast<int>(ready.size()), timeout_ms); });
  for (int i = 0; i < count; ++i) {
    const auto& [events, data] = ready[static_cast<std::size_t>(i)];
    if (data.fd == wake_.get()) {
      std::uint64_t drained = 0;
      (void)!read(wake_.get(), &drained, sizeof drained);
    } else if ((events & (EPOLLERR | EPOLLHUP)) != 0)
      calm(data.fd);
  }
  resting_.reset();
  if (const auto heard = static_cast<std::size_t>(count); queue_count_ > few_queues && heard < ready.size())
    rest_all_but({ready.data(), heard});
}

/// A socket that gets a frame meanwhile keeps the lcore from blocking.
void lcore_loop::rest_all_but(std::span<const epoll_event> ready) noexcept {
  rest_ends_ns_ = monotonic_ns() + rest_ns;
  for (std::size_t i = 0; i < queue_count_; ++i) {
    const auto& queue = queues_[i];
    resting_[i] =
        queue.socket != nullptr && queue.wake_descriptor >= 0 && queue.unannounced.none() &&
        std::ranges::none_of(ready, [&](const auto& event) { return event.data.fd == queue.wake_descriptor; });
  }
}

/// An interface that goes down leaves an error on its socket, which would wake us for ever until it is read. What
/// still complains afterwards can only be polled.
void lcore_loop::calm(int number) noexcept {
  int error = 0;
  socklen_t length = sizeof error;
  if (getsockopt(number, SOL_SOCKET, SO_ERROR, &error, &length) == 0)
    return;
  epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, number, nullptr);
  for (std::size_t i = 0; i < queue_count_; ++i)
    if (queues_[i].wake_descriptor == number) {
      queues_[i].wake_descriptor = -1;
      ++blind_queues_;
    }
}

} // namespace glocal::dataplane
