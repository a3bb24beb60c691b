#include "benchmarks/bench_flow_setup/loaded_switch.hpp"

#include "base/os/thread.hpp"
#include "benchmarks/latencies.hpp"
#include "dataplane/switch/pipeline/edge_switch.hpp"
#include "dataplane/wire/checksum.hpp"
#include "dataplane/wire/testing/packet_builder.hpp"

#include <algorithm>
#include <array>
#include <condition_variable>
#include <future>
#include <mutex>
#include <vector>

#include <time.h>

namespace glocal::bench {
namespace {

using namespace dataplane;

/// Packets that may be under way at once, whatever the load: the most that `flow.held_packets` may be.
constexpr std::size_t most_under_way = 65'536;
constexpr std::size_t burst = 32, bursts_of_a_pause = 8;
constexpr port_id subscriber_port = 0, underlay_port = 1;
constexpr std::chrono::seconds last_answers{10};
/// Not less: the host of a virtual machine counts shorter ones as work, and stops who has too much of it for up to a
/// tenth of a second. With 50 us, 99 % of the flows took up to 130 ms at half load, and with this 0.8 ms.
constexpr std::chrono::microseconds idle_pause{200};
/// While what comes would only wait for the switch's next beat. An adaptive lcore looks at a card as often.
constexpr std::chrono::microseconds pause_before_beat{1000};

std::uint64_t now_ns() noexcept {
  return static_cast<std::uint64_t>(std::chrono::steady_clock::now().time_since_epoch().count());
}

double thread_cpu_seconds() noexcept {
  timespec spent{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &spent);
  return static_cast<double>(spent.tv_sec) + static_cast<double>(spent.tv_nsec) / 1e9;
}

/// The buffers of a switch without devices, and the clock of each packet in one.
class buffers final : public tx_sink {
public:
  explicit buffers(std::size_t flows) : times{flows}, storage_(most_under_way + burst) {
    free_.reserve(storage_.size());
    for (auto& each : storage_)
      free_.push_back(&each);
  }

  [[nodiscard]] packet take(std::uint64_t due_ns, std::uint64_t flow = 0) noexcept {
    auto* taken = free_.back();
    free_.pop_back();
    taken->due_ns = due_ns;
    taken->flow = flow;
    return {.data = taken->room.data() + headroom,
            .handle = taken,
            .length = 0,
            .headroom = headroom,
            .tailroom = static_cast<std::uint16_t>(taken->room.size() - headroom),
            .in_port = no_port};
  }
  [[nodiscard]] std::size_t under_way() const noexcept { return storage_.size() - free_.size(); }

  [[nodiscard]] std::size_t transmit(port_id, std::span<const packet> sent) noexcept override {
    const auto now = now_ns();
    for (const auto& each : sent) {
      if (const auto due = static_cast<buffer*>(each.handle)->due_ns; due != 0) {
        times.record(now - due);
        ++set_up;
        if (notes_opened)
          opened.push_back(static_cast<buffer*>(each.handle)->flow);
      }
      release(each);
    }
    return sent.size();
  }
  void release(const packet& gone) noexcept override { free_.push_back(static_cast<buffer*>(gone.handle)); }
  [[nodiscard]] bool allocate(packet& out) noexcept override {
    if (free_.empty())
      return false;
    out = take(0);
    return true;
  }

  std::uint64_t set_up = 0;
  latencies times;
  bool notes_opened = false;
  /// The numbers of flows whose first packet has left.
  std::vector<std::uint64_t> opened;

private:
  static constexpr std::uint16_t headroom = 128;
  struct buffer {
    std::uint64_t due_ns = 0, flow = 0;
    std::array<std::byte, 504> room;
  };

  std::vector<buffer> storage_;
  std::vector<buffer*> free_;
};

/// Of Ethernet: 64 bytes with its checksum.
bytes shortest_frame() {
  return testing::packet_builder{}.ip("10.1.0.0", "203.0.113.9").udp(1024, 443).payload(std::string(18, 'x')).build();
}

bytes tcp_frame(std::uint8_t flags) {
  return testing::packet_builder{}.ip("10.1.0.0", "203.0.113.9").tcp(1024, 443, flags).build();
}

} // namespace

class loaded_switch::loop {
public:
  loop(const switch_config& config, std::size_t flows, lcore_channel& border)
      : border_{border}, sink_{flows}, edge_{config, border, now_ns()} {}

  void run(realtime_threads* realtime) noexcept {
    name_thread("switch");
    if (realtime != nullptr)
      realtime->add_this_thread();
    while (!stopping_.load(std::memory_order_acquire)) {
      const auto now = now_ns();
      bool is_idle = !edge_.execute_commands(now, sink_);
      if (load_ != nullptr || (load_ = wanted_.exchange(nullptr)) != nullptr)
        is_idle &= !offer_all(now);
      if (now >= edge_.deadline())
        edge_.expire(now, sink_);
      if (is_idle)
        block();
    }
    edge_.shut_down(sink_);
  }
  void wake() noexcept {
    {
      const std::scoped_lock lock{mutex_};
      is_woken_ = true;
    }
    woken_.notify_one();
  }
  void stop() noexcept { stopping_.store(true, std::memory_order_release); }

  /// What run() is asked to do next.
  struct request {
    flow_load load{};
    std::promise<flow_setups> done{};
    std::uint64_t begun_ns = 0;
    std::vector<std::uint64_t> drops{};
    std::size_t offered = 0;
    double cpu_seconds = 0;
  };
  void ask(request& what) noexcept { wanted_.store(&what); }

private:
  /// As an adaptive lcore does, until a command comes: where there are as few processors as here, the store nodes need
  /// this one.
  void block() noexcept {
    border_.arm_commands();
    const auto now = now_ns(), deadline = edge_.deadline();
    if (border_.has_commands() || deadline <= now)
      return;
    const auto pause_ns = std::min(to_ns(border_.has_news() ? pause_before_beat : idle_pause), deadline - now);
    std::unique_lock lock{mutex_};
    if (!woken_.wait_for(lock, std::chrono::nanoseconds{pause_ns}, [this] { return std::exchange(is_woken_, false); }))
      return;
    lock.unlock();
    std::this_thread::yield(); // who gives one command mostly has more, and the same processor
  }

  /// Of an even load all that came during a pause, as it would have been taken before a deadline that has passed.
  bool offer_all(std::uint64_t now) noexcept {
    const std::size_t most = load_->load.rate > 0 ? bursts_of_a_pause : 1;
    std::size_t bursts = 0;
    while (bursts < most && offer(now))
      ++bursts;
    return bursts > 0;
  }

  /// Whether there was anything to do.
  bool offer(std::uint64_t now) noexcept {
    auto& to_do = *load_;
    const auto& load = to_do.load;
    if (to_do.begun_ns == 0) {
      to_do.begun_ns = now;
      to_do.drops = drops();
      to_do.cpu_seconds = thread_cpu_seconds();
      sink_.set_up = 0;
      sink_.notes_opened = load.is_short;
      sink_.times.clear();
    }
    if (now >= router_due_ns_)
      meet_router(now);
    reset_opened(now);
    const auto spent = static_cast<double>(now - to_do.begun_ns) / 1e9;
    const bool is_over = to_do.offered >= load.flows || spent >= load.time.count();
    if (is_over) {
      const auto longest = load.time + last_answers;
      if (sink_.under_way() == 0 || spent > longest.count())
        conclude(now);
      return false;
    }
    auto wanted = std::min(load.flows - to_do.offered, burst);
    if (load.rate > 0) {
      const auto due = static_cast<std::size_t>(spent * load.rate) + 1;
      wanted = std::min(wanted, due - std::min(due, to_do.offered));
    }
    const auto window = std::min(load.window, most_under_way);
    wanted = std::min(wanted, window - std::min(window, sink_.under_way()));
    std::array<packet, burst> arrived;
    for (std::size_t i = 0; i < wanted; ++i) {
      const auto due =
          load.rate > 0
              ? to_do.begun_ns + static_cast<std::uint64_t>(static_cast<double>(to_do.offered) / load.rate * 1e9)
              : now;
      arrived[i] = packet_of(next_flow_++, load.is_short ? syn_ : datagram_, due);
      ++to_do.offered;
    }
    if (wanted > 0)
      edge_.process_burst({arrived.data(), wanted}, now, sink_);
    return wanted > 0;
  }

  void reset_opened(std::uint64_t now) noexcept {
    while (!sink_.opened.empty() && sink_.under_way() <= most_under_way) {
      std::array<packet, burst> resets;
      std::size_t count = 0;
      for (; count < burst && !sink_.opened.empty(); sink_.opened.pop_back())
        resets[count++] = packet_of(sink_.opened.back(), reset_, 0);
      edge_.process_burst({resets.data(), count}, now, sink_);
    }
  }

  /// Sources are subscribers of 10.1.0.0/16, each with as many connections as it takes.
  packet packet_of(std::uint64_t flow, const bytes& frame, std::uint64_t due) noexcept {
    auto made = sink_.take(due, flow);
    (void)made.set_length(frame.size());
    std::memcpy(made.data, frame.data(), frame.size());
    made.in_port = subscriber_port;
    auto* ip = made.data + ethernet_header_bytes;
    const auto subscriber = static_cast<std::uint16_t>(flow * 40'503); // spread over all of them
    store_be16(ip + 14, subscriber);
    store_be16(ip + 10, checksum_update(load_be16(ip + 10), 0, subscriber));
    store_be16(ip + ipv4_header_bytes, static_cast<std::uint16_t>(1024 + (flow >> 16)));
    store_be16(ip + ipv4_header_bytes + 6, 0); // no UDP checksum; of TCP, half of the sequence number
    return made;
  }

  void conclude(std::uint64_t now) noexcept {
    flow_setups out;
    out.flows = sink_.set_up;
    const auto all = drops();
    for (std::size_t reason = 0; reason < all.size(); ++reason)
      if (const auto count = all[reason] - load_->drops[reason]; count > 0) {
        out.drops += count;
        out.drops_by_reason.emplace(to_string(static_cast<drop_reason>(reason)), count);
      }
    out.seconds = static_cast<double>(now - load_->begun_ns) / 1e9;
    out.switch_cpu_seconds = thread_cpu_seconds() - load_->cpu_seconds;
    out.p50_us = sink_.times.quantile_us(0.5);
    out.p99_us = sink_.times.quantile_us(0.99);
    out.p999_us = sink_.times.quantile_us(0.999);
    out.max_us = sink_.times.quantile_us(1);
    std::exchange(load_, nullptr)->done.set_value(out);
  }

  /// The next hop of all flows says where it is: its question is answered, and not counted. Each second, as it answers
  /// none of the switch's, and would be forgotten in a long run.
  void meet_router(std::uint64_t now) noexcept {
    router_due_ns_ = now + 1'000'000'000;
    const auto question = testing::arp_request(testing::host_mac, "192.0.1.254", "192.0.1.1");
    auto frame = sink_.take(0);
    (void)frame.set_length(question.size());
    std::memcpy(frame.data, question.data(), question.size());
    frame.in_port = underlay_port;
    edge_.process_burst({&frame, 1}, now, sink_);
  }

  [[nodiscard]] std::vector<std::uint64_t> drops() const {
    std::vector<std::uint64_t> out;
    for (const auto& each : border_.statistics().drops)
      out.push_back(each.value());
    return out;
  }

  lcore_channel& border_;
  std::mutex mutex_;
  std::condition_variable woken_;
  bool is_woken_ = false;
  buffers sink_;
  edge_switch edge_;
  const bytes datagram_ = shortest_frame(), syn_ = tcp_frame(tcp_flag::syn), reset_ = tcp_frame(tcp_flag::rst);
  std::uint64_t next_flow_ = 0, router_due_ns_ = 0;
  request* load_ = nullptr;
  std::atomic<request*> wanted_{nullptr};
  std::atomic<bool> stopping_{false};
};

switch_config loaded_switch::unbounded_tables(std::size_t flows) {
  switch_config out;
  out.paths = loaded_switch::paths;
  out.flows = flows + flows / 6 + most_under_way; // no source gets all of a table (flow_shares.hpp)
  out.entries_per_flow = 2;                       // one in each direction
  out.held_packets = out.holds = most_under_way;
  out.packet_ins_per_port = out.packet_ins_per_tenant = 0;
  out.idle_timeout = std::chrono::hours{1};
  return out;
}

loaded_switch::loaded_switch(const switch_config& tables, std::size_t flows, std::function<void()> wake_agent,
                             const std::shared_ptr<realtime_threads>& realtime)
    : channel_{lcore_channel::sizes::for_holds(most_under_way), std::move(wake_agent), [this] { loop_->wake(); }},
      loop_{std::make_unique<loop>(tables, flows, channel_)},
      thread_{[this, realtime] { loop_->run(realtime.get()); }} {}

loaded_switch::~loaded_switch() {
  loop_->stop();
  thread_.join();
}

port_config loaded_switch::subscribers() {
  port_config out;
  out.id = subscriber_port;
  out.name = "subscribers";
  out.mac = testing::edge_mac;
  out.addresses = {parse_interface_address("10.1.0.1/16").value()};
  return out;
}

port_config loaded_switch::underlay() {
  port_config out;
  out.id = underlay_port;
  out.name = "underlay";
  out.kind = port_kind::underlay;
  out.mac = testing::edge_mac;
  out.addresses = {parse_interface_address("192.0.1.1/24").value()};
  out.via_v4 = parse_ip("192.0.1.254").value();
  out.mtu = 1600;
  return out;
}

flow_setups loaded_switch::run(const flow_load& load) {
  loop::request what{.load = load};
  auto done = what.done.get_future();
  loop_->ask(what);
  return done.get();
}

} // namespace glocal::bench
