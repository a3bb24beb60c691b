#pragma once
// How the parts of an etcd_store reach their etcd. An answer is decoded on the client's thread and handled in the
// owner's context, but only while the session exists. A handler may therefore capture a part that ends with the
// session; a decoder may not.
//
// Threading: the owner's, except for `context`.

#include "store/etcd/etcd_client.hpp"
#include "store/etcd/row_codec.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <utility>

namespace glocal::store {

struct etcd_store_counters {
  std::uint64_t calls = 0, operations = 0, transactions = 0, failures = 0;
  std::uint64_t watch_events = 0, suspects = 0, resyncs = 0;
};

/// What the parts of an etcd_store report.
struct etcd_store_status {
  etcd_store_counters counters;
  /// The last request was answered.
  bool answers = true;
  /// Etcd has refused a write for lack of space, and has not been seen to take writes since.
  bool is_full = false;
};

class etcd_session {
public:
  /// Has a function run in the owner's context, later, in the order of the calls; called on any thread.
  using executor = std::function<void(std::function<void()>)>;

  /// What callbacks on the client's thread may use; it outlives the session while they hold it. Thread-safe.
  class context : public std::enable_shared_from_this<context> {
  public:
    context(std::string_view cluster, executor in_owner) : space{cluster}, in_owner_{std::move(in_owner)} {}

    /// Whether `etcd_cluster` is the one that answered first.
    [[nodiscard]] bool is_ours(std::uint64_t etcd_cluster);
    /// Runs `what` in the owner, unless the session has ended by then.
    void post(std::function<void()> what);
    /// These two are for the owner alone.
    [[nodiscard]] bool has_ended() const noexcept { return has_ended_; }
    void end() noexcept { has_ended_ = true; }

    const etcd::row_space space;

  private:
    const executor in_owner_;
    /// 0: none has answered.
    std::atomic<std::uint64_t> etcd_cluster_{0};
    bool has_ended_ = false;
  };

  etcd_session(std::shared_ptr<etcd_client> client, std::string_view cluster, executor in_owner)
      : context_{std::make_shared<context>(cluster, std::move(in_owner))}, client_{std::move(client)} {}
  ~etcd_session() { context_->end(); }
  etcd_session(const etcd_session&) = delete;
  etcd_session& operator=(const etcd_session&) = delete;

  /// As etcd_client::ask. `decode(context&, etcd_client::reply)` returns an optional: nothing asks the next endpoint,
  /// and a value goes to `handle` in the owner.
  template <class Decode, class Handle>
  // NOLINTNEXTLINE(performance-unnecessary-value-param): they are moved, in a call that depends on the types
  void ask(std::string path, std::string body, std::chrono::milliseconds within, bool once, Decode decode,
           Handle handle) {
    client_->ask(std::move(path), std::move(body), within, once,
                 [shared = context_, decode = std::move(decode), handle = std::move(handle)](etcd_client::reply&& got) {
                   auto decoded = decode(*shared, std::move(got));
                   if (!decoded)
                     return false;
                   shared->post([handle, value = std::move(*decoded)]() mutable { handle(std::move(value)); });
                   return true;
                 });
  }
  void post(std::function<void()> what) { context_->post(std::move(what)); }

  [[nodiscard]] const etcd::row_space& space() const noexcept { return context_->space; }
  [[nodiscard]] const std::shared_ptr<context>& shared() const noexcept { return context_; }
  /// For streams.
  [[nodiscard]] etcd_client& client() noexcept { return *client_; }

private:
  std::shared_ptr<context> context_;
  /// Not in the context: the client's thread holds that, and must not be the one that ends the client.
  std::shared_ptr<etcd_client> client_;
};

/// Of a reply that is no answer to what was asked.
[[nodiscard]] store_error error_of(const etcd_client::reply& got);
[[nodiscard]] std::chrono::milliseconds left_until(std::chrono::steady_clock::time_point deadline);

} // namespace glocal::store
