#pragma once
// An etcd_store whose callbacks and ticks run on the test's thread.

#include "store/api/contract_test.hpp"
#include "store/etcd/etcd_store.hpp"

#include <condition_variable>
#include <deque>
#include <mutex>

namespace glocal::store {

using namespace std::chrono_literals;

/// A store over real etcd processes; time is real.
class etcd_store_fixture final : public contract_fixture {
public:
  explicit etcd_store_fixture(std::vector<std::string> endpoints, const std::string& cluster = "lab",
                              std::chrono::milliseconds deadline = 30s, bool heartbeats = true,
                              std::function<void()> on_new_store = {}) {
    etcd_settings client;
    client.endpoints = std::move(endpoints);
    client.stream_time = 600s;
    etcd_store_settings settings;
    settings.cluster = cluster;
    settings.heartbeat_as = heartbeats ? "here" : "";
    settings.deadline = deadline;
    settings.on_new_store = std::move(on_new_store);
    store_ = std::make_unique<etcd_store>(std::make_shared<etcd_client>(client), settings,
                                          [this](std::function<void()> what) {
                                            const std::lock_guard lock{mutex_};
                                            due_.push_back(std::move(what));
                                            arrived_.notify_one();
                                          });
  }
  ~etcd_store_fixture() override { store_.reset(); }

  store& subject() override { return *store_; }
  etcd_store& etcd() { return *store_; }
  expected<op_result, store_error> op(operation what) {
    std::optional<expected<std::vector<op_result>, store_error>> out;
    store_->execute({std::move(what)}, [&](auto results) { out = std::move(results); });
    run_until([&] { return out.has_value(); });
    if (!*out)
      return unexpected{out->error()};
    return (**out).front();
  }
  std::string value(table in, std::string key) {
    const auto got = op(get_op{in, std::move(key)});
    REQUIRE(got);
    return got->found ? got->found->value : std::string{};
  }

  void run_until(const std::function<bool()>& enough, std::chrono::milliseconds within = 60s) {
    const auto end = std::chrono::steady_clock::now() + within;
    while (!enough()) {
      REQUIRE(std::chrono::steady_clock::now() < end);
      run_for(20ms);
    }
  }
  /// What is due in this time, with its ticks.
  void run_for(std::chrono::milliseconds time) {
    const auto end = std::chrono::steady_clock::now() + time;
    for (;;) {
      if (std::chrono::steady_clock::now() >= next_tick_) {
        next_tick_ = std::chrono::steady_clock::now() + 200ms;
        store_->tick(held_time_.value_or(std::chrono::steady_clock::now()));
      }
      std::unique_lock lock{mutex_};
      if (!arrived_.wait_until(lock, std::min(end, next_tick_), [&] { return !due_.empty(); })) {
        if (std::chrono::steady_clock::now() >= end)
          return;
        continue;
      }
      const auto what = std::move(due_.front());
      due_.pop_front();
      lock.unlock();
      what();
    }
  }
  /// From the first call on, the time of ticks passes only so.
  void jump(std::chrono::milliseconds by) {
    held_time_ = held_time_.value_or(std::chrono::steady_clock::now()) + by;
    store_->tick(*held_time_);
  }
  /// Until all calls are answered, all watches are live, and the stream has brought two changes of a row of its own.
  /// Etcd orders the events of one watch only, so another watch may still be behind: wait for that one's own events.
  void run_until_idle() override {
    if (!sentinel_)
      sentinel_ = store_->watch(table::user, "sentinel", [this](const watch_event& event) {
        if (event.what == watch_event::kind::put)
          heard_ = event.entry.value;
      });
    for (int i = 0; i < 2; ++i) {
      const auto mark = std::to_string(++marks_);
      bool put = false;
      store_->put(table::user, "sentinel", mark, 0, [&](const auto& result) { put = result && result->ok(); });
      run_until(
          [&] { return put && heard_ == mark && store_->open_operations() == 0 && store_->watches_not_live() == 0; });
    }
  }
  void await(const std::function<bool()>& answered) override { run_until(answered); }
  void advance(std::chrono::milliseconds by) override {
    run_for(by);
    run_until_idle();
  }

private:
  std::mutex mutex_;
  std::condition_variable arrived_;
  std::deque<std::function<void()>> due_;
  std::unique_ptr<etcd_store> store_;
  std::chrono::steady_clock::time_point next_tick_{};
  std::optional<timestamp> held_time_;
  std::optional<watch_id> sentinel_;
  std::string heard_;
  int marks_ = 0;
};

} // namespace glocal::store
