#include "store/etcd/etcd_register.hpp"

#include "base/random.hpp"
#include "store/etcd/etcd_codec.hpp"

#include <algorithm>
#include <atomic>
#include <deque>
#include <random>
#include <utility>

namespace glocal::store {

namespace etcd {

/// Of one kind, under way at once. With a second attempt each, both kinds fit the client's connections to an endpoint.
constexpr std::size_t max_requests = 3;

/// Reads have their own: without a write among them, etcd needs no disk for them.
template <class Call, class Result>
struct call_queue {
  std::deque<std::pair<Call, std::function<void(Result)>>> waiting;
  std::size_t requests = 0;

  /// Calls that come while a request is under way wait for its answer, unless they fill one (Nagle's rule, RFC 896).
  [[nodiscard]] bool is_ready() const noexcept {
    return requests == 0 ? !waiting.empty() : requests < max_requests && waiting.size() >= max_calls;
  }
};

template <class Call, class Result>
struct request {
  std::vector<Call> calls;
  std::vector<std::function<void(Result)>> callbacks;
};

/// The first that wait, up to one whose key is among them.
template <class Call, class Result>
std::shared_ptr<const request<Call, Result>> take_request(call_queue<Call, Result>& from) {
  auto out = std::make_shared<request<Call, Result>>();
  for (; !from.waiting.empty() && out->calls.size() < max_calls; from.waiting.pop_front()) {
    auto& [call, done] = from.waiting.front();
    if (std::ranges::find(out->calls, call.key, &Call::key) != out->calls.end())
      break;
    out->calls.push_back(std::move(call));
    out->callbacks.push_back(std::move(done));
  }
  ++from.requests;
  return out;
}

} // namespace etcd

/// Outlives the register while calls are under way.
struct etcd_register::shared : std::enable_shared_from_this<shared> {
  std::shared_ptr<etcd_client> client;
  std::string cluster, prefix;
  executor in_owner;
  /// Of the owner alone: whether callbacks may still run.
  bool alive = true;
  std::mt19937_64 names{random_bits()};
  etcd_client::stream_id stream = 0;
  etcd::call_queue<etcd::read_call, std::optional<register_value>> reads;
  etcd::call_queue<etcd::set_call, set_outcome> sets;
  /// The etcd cluster that answered first; 0: none did.
  std::atomic<std::uint64_t> etcd_cluster{0};

  bool is_ours(std::uint64_t id) {
    std::uint64_t first = 0;
    return etcd_cluster.compare_exchange_strong(first, id) || first == id;
  }

  template <class Call, class Result>
  void send(etcd::call_queue<Call, Result>& queue) {
    while (alive && queue.is_ready()) {
      const auto next = take_request(queue);
      client->call("/v3/kv/txn", etcd::request_of(next->calls),
                   [self = shared_from_this(), &queue, next](const std::optional<std::string>& body) {
                     auto got = body ? etcd::decode_results(*body, next->calls) : std::nullopt;
                     if (body && (!got || !self->is_ours(got->cluster)))
                       return false;
                     auto results = got ? std::move(got->value) : std::vector<Result>(next->calls.size());
                     self->in_owner([self, &queue, next, results = std::move(results)] {
                       for (std::size_t i = 0; i < results.size() && self->alive; ++i)
                         next->callbacks[i](results[i]);
                       --queue.requests;
                       self->send(queue);
                     });
                     return true;
                   });
    }
  }
};

etcd_register::etcd_register(std::shared_ptr<etcd_client> client, std::string cluster, executor in_owner)
    : shared_{std::make_shared<shared>()} {
  shared_->client = std::move(client);
  shared_->prefix = etcd::prefix_of(cluster);
  shared_->cluster = std::move(cluster);
  shared_->in_owner = std::move(in_owner);
}

etcd_register::~etcd_register() {
  shared_->alive = false;
  shared_->reads.waiting.clear();
  shared_->sets.waiting.clear();
  if (shared_->stream != 0)
    shared_->client->close(shared_->stream);
  shared_->client.reset(); // its thread holds `shared` in callbacks, and must not be the one that ends it
}

void etcd_register::get(slot_id slot, read_callback done) {
  shared_->reads.waiting.emplace_back(etcd::read_call{etcd::key_of(shared_->cluster, slot)}, std::move(done));
  shared_->send(shared_->reads);
}

void etcd_register::compare_and_set(slot_id slot, std::uint64_t expected, slot_view wanted, set_callback done) {
  auto value = etcd::encode_view(wanted, std::to_string(shared_->names()));
  shared_->sets.waiting.emplace_back(etcd::set_call{etcd::key_of(shared_->cluster, slot), expected, std::move(value)},
                                     std::move(done));
  shared_->send(shared_->sets);
}

void etcd_register::watch(watch_callback on_change) {
  if (shared_->stream != 0)
    shared_->client->close(shared_->stream);
  // Of the client's thread alone.
  const auto next = std::make_shared<std::uint64_t>(0);
  const auto callback = std::make_shared<watch_callback>(std::move(on_change));
  shared_->stream = shared_->client->stream(
      "/v3/watch", [self = shared_, next] { return etcd::watch_request(self->prefix, *next); },
      [self = shared_, next, callback](std::string_view line) {
        auto heard = etcd::decode_watch(line, self->prefix);
        if (!heard || !self->is_ours(heard->cluster))
          return false;
        *next = heard->value.next;
        if (!heard->value.changes.empty())
          self->in_owner([self, callback, changes = std::move(heard->value.changes)] {
            for (const auto& [slot, value] : changes)
              if (self->alive)
                (*callback)(slot, value);
          });
        return *next != 0;
      });
}

} // namespace glocal::store
