#include "node/drivers/conntrack_translations.hpp"

#include "base/os/thread.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>

#include <poll.h>
#include <sys/eventfd.h>

namespace glocal::node {
namespace {

/// Waking a reader is paid for by the packet that makes the entry, so it is done once for many. The smallest socket
/// holds 330 events, which at this pace are 160,000 connections a second.
constexpr std::chrono::milliseconds between_conntrack_reads{1};

/// For poll(2).
int milliseconds_until(std::optional<conntrack_follower::clock::time_point> time) {
  if (!time)
    return -1;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(*time - conntrack_follower::clock::now());
  return static_cast<int>(std::max<std::int64_t>(left.count(), 0));
}

} // namespace

conntrack_translations::conntrack_translations(std::string network_namespace, std::atomic<std::uint64_t>& lost,
                                               conntrack_follower_settings settings)
    : network_namespace_{std::move(network_namespace)}, settings_{settings}, lost_{lost} {
  const std::lock_guard lock{mutex_};
  (void)start();
}

expected<void, std::string> conntrack_translations::start() {
  auto opened = conntrack_follower::open(network_namespace_, settings_);
  if (!opened)
    return unexpected{opened.error()};
  const auto failure = [](const std::error_code& why) {
    return unexpected{"cannot start a thread that follows conntrack: " + why.message()};
  };
  stopping_ = descriptor{::eventfd(0, EFD_CLOEXEC)};
  if (!stopping_)
    return failure({errno, std::generic_category()});
  try {
    thread_ = std::jthread{[this](const std::stop_token& stop) { follow(stop); }};
  } catch (const std::system_error& refusal) {
    return failure(refusal.code());
  }
  follower_.emplace(std::move(*opened));
  return {};
}

expected<void, std::string> conntrack_translations::catch_up() {
  table_.set_time(translation_table::clock::now());
  auto out = follower_->read(table_);
  lost_ += follower_->take_lost() + table_.take_lost();
  return out;
}

void conntrack_translations::follow(const std::stop_token& stop) {
  name_thread("conntrack");
  give_way_on_waking();
  const std::stop_callback wake{stop, [this] { ::eventfd_write(stopping_.get(), 1); }};
  while (!stop.stop_requested()) {
    std::unique_lock lock{mutex_};
    (void)catch_up(); // the next ask() has the failure too
    std::array waits{pollfd{follower_->events_descriptor(), POLLIN, 0}, pollfd{stopping_.get(), POLLIN, 0}};
    const auto next_dump = follower_->next_dump();
    lock.unlock();
    std::this_thread::sleep_for(between_conntrack_reads);
    ::poll(waits.data(), waits.size(), milliseconds_until(next_dump));
  }
}

expected<actors::translation_report, std::string>
conntrack_translations::ask(const std::vector<five_tuple>& translated) {
  std::unique_lock lock{mutex_};
  auto done = follower_ ? expected<void, std::string>{} : start();
  if (done)
    done = catch_up();
  if (const auto due = done ? follower_->next_dump() : std::nullopt) {
    lock.unlock();
    std::this_thread::sleep_until(*due);
    lock.lock();
    done = catch_up(); // unless the thread has dumped already
  }
  if (!done)
    return unexpected{done.error()};
  return actors::translation_report{.pairs = table_.answer(translated)};
}

} // namespace glocal::node
