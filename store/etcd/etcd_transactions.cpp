#include "store/etcd/etcd_transactions.hpp"

#include "base/hash.hpp"
#include "store/api/repeated_write.hpp"
#include "store/api/slots.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <set>

namespace glocal::store {

namespace {

/// Of one transaction: half of what an etcd takes by default, and a third of its bytes, as values go twice.
constexpr std::size_t most_in_flight = 64, most_flight_bytes = std::size_t{256} << 10;
/// With rows of any size their answer fits etcd_settings::max_answer_bytes.
constexpr std::size_t most_of_large_rows = 16;
constexpr std::string_view no_such_lease_text = "lease not found";

bool is_get(const operation& op) noexcept {
  return std::holds_alternative<get_op>(op);
}

} // namespace

/// A caller's batch until all its operations have an outcome.
struct etcd_transactions::call {
  store::batch_callback done;
  std::vector<op_result> results;
  std::size_t open = 0;
  /// Of values among `results`.
  std::size_t found_bytes = 0;
  std::optional<store_error> fault;
  timestamp deadline;
};

/// One transaction.
struct etcd_transactions::flight {
  std::size_t lane = 0;
  std::vector<item> items;
  batch operations;
  lease_id lease = 0;
  /// Etcd was known to be full when it was sent.
  bool was_full = false;
  /// Of its items.
  timestamp first_deadline = timestamp::max(), last_deadline = timestamp::min();
  etcd_client::reply got;
  std::optional<std::vector<op_result>> results;
  revision at = 0;
};

void etcd_transactions::execute(batch operations, std::chrono::milliseconds within, bool at_most_once,
                                store::batch_callback done) {
  auto fault = check(operations);
  if (!fault && open_operations_ + operations.size() > max_open_operations_)
    fault = store_error::overloaded;
  if (fault || operations.empty())
    return session_.post(
        [fault, done = std::move(done)] { fault ? done(unexpected{*fault}) : done(std::vector<op_result>{}); });
  const auto owner = std::make_shared<call>();
  owner->done = std::move(done);
  owner->open = operations.size();
  owner->results.resize(owner->open);
  owner->deadline = std::chrono::steady_clock::now() + within;
  ++status_.counters.calls;
  status_.counters.operations += operations.size();
  open_operations_ += operations.size();
  for (std::size_t i = 0; i < operations.size(); ++i) {
    auto& op = operations[i];
    const auto lane = hash_text(key_of(op), static_cast<std::uint64_t>(table_of(op))) % lanes_.size();
    const bool once = at_most_once || is_volatile(table_of(op));
    lanes_[lane].queue.push_back({owner, i, std::move(op), once});
  }
  for (std::size_t lane = 0; lane < lanes_.size(); ++lane)
    pump(lane);
}

void etcd_transactions::pump(std::size_t lane) {
  if (lanes_[lane].busy)
    return;
  const auto next = take_flight(lane);
  if (!next)
    return;
  lanes_[lane].busy = true;
  ++status_.counters.transactions;
  next->was_full = status_.is_full;
  const auto within = left_until(next->first_deadline);
  const bool once = next->items.front().at_most_once && !std::ranges::all_of(next->operations, is_get);
  const auto decode = [next](etcd_session::context& shared,
                             etcd_client::reply got) -> std::optional<std::shared_ptr<flight>> {
    if (got.status == 200) {
      auto results = etcd::decode_txn(got.body, shared.space, next->operations, &next->at);
      if (!results || !shared.is_ours(results->cluster))
        return std::nullopt;
      next->results = std::move(results->value);
    }
    next->got = std::move(got);
    return next;
  };
  session_.ask("/v3/kv/txn", etcd::txn_request(session_.space(), next->operations), within, once, decode,
               [this](const std::shared_ptr<flight>& landed) { land(landed); });
}

/// What may be one transaction: no key is written twice, and only one lease is named, so that etcd's refusal says whose
/// it is. It is given up with its first deadline, which costs nobody more than half of the time that is left. Null when
/// nothing waits.
std::shared_ptr<etcd_transactions::flight> etcd_transactions::take_flight(std::size_t lane) {
  auto& queue = lanes_[lane].queue;
  auto out = std::make_shared<flight>();
  out->lane = lane;
  std::set<std::pair<table, std::string>> written;
  std::size_t bytes = 0;
  const auto now = std::chrono::steady_clock::now();
  while (!queue.empty() && out->items.size() < (queue.front().goes_with_few ? most_of_large_rows : most_in_flight)) {
    auto& next = queue.front();
    if (const bool is_full = next.owner->found_bytes > limits::found_bytes; is_full || next.owner->deadline <= now) {
      const auto unsent = std::move(next);
      queue.pop_front();
      fail(unsent, is_full ? store_error::too_large : store_error::unavailable);
      continue;
    }
    const auto in = table_of(next.op);
    const auto lease = lease_of(next.op);
    bytes += payload_bytes(next.op);
    if (!out->items.empty() && (bytes > most_flight_bytes || (lease != 0 && out->lease != 0 && lease != out->lease) ||
                                next.at_most_once != out->items.front().at_most_once ||
                                next.goes_with_few != out->items.front().goes_with_few))
      break;
    const auto first = std::min(out->first_deadline, next.owner->deadline);
    const auto last = std::max(out->last_deadline, next.owner->deadline);
    if (last - first > first - now)
      break;
    if (!is_get(next.op) && !written.emplace(in, key_of(next.op)).second)
      break;
    out->first_deadline = first;
    out->last_deadline = last;
    out->lease = lease != 0 ? lease : out->lease;
    out->operations.push_back(next.op);
    out->items.push_back(std::move(next));
    queue.pop_front();
  }
  return out->items.empty() ? nullptr : out;
}

void etcd_transactions::land(const std::shared_ptr<flight>& landed) {
  auto& lane = lanes_[landed->lane];
  lane.busy = false;
  const auto& got = landed->got;
  status_.answers = got.status != 0;
  auto& items = landed->items;
  const bool is_full = etcd::says_full(got.status, got.body);
  status_.is_full |= is_full;
  // Etcd applies the writes that cross its quota, and refuses them all the same.
  for (auto& one : items)
    one.may_have_happened |= got.may_have_happened || (is_full && !landed->was_full);
  if (landed->results && std::ranges::any_of(landed->operations, etcd::takes_space))
    status_.is_full = false;
  // Those for which it says so go again, before all others. The rest stays in `items`.
  const auto repeat = [&](const auto& is_due) {
    const auto due = std::stable_partition(items.begin(), items.end(), std::not_fn(is_due));
    lane.queue.insert(lane.queue.begin(), std::move_iterator{due}, std::move_iterator{items.end()});
    items.erase(due, items.end());
  };
  if (landed->results) {
    history_.note_transaction(landed->operations, *landed->results, landed->at, session_.space());
    for (std::size_t i = 0; i < items.size(); ++i) {
      auto& result = (*landed->results)[i];
      if (const auto code = items[i].may_have_happened ? outcome_of_repeated(items[i].op, result) : result.code)
        finish(items[i], {*code, std::move(result.found)});
      else
        fail(items[i], store_error::timeout);
    }
  } else if (got.status == 404 && landed->lease != 0 &&
             etcd::fault_of(got.body).find(no_such_lease_text) != std::string::npos) {
    repeat([](const item& one) { return lease_of(one.op) == 0; });
    for (const auto& one : items)
      finish(one, {op_code::no_such_lease, {}});
  } else {
    if (got.status == etcd_client::too_large && !items.front().goes_with_few) {
      for (auto one = items.begin(); one != items.end(); ++one) {
        const auto overtakes = [&](const item& later) {
          return !is_get(later.op) && table_of(later.op) == table_of(one->op) && key_of(later.op) == key_of(one->op);
        };
        one->goes_with_few = is_get(one->op) ? std::none_of(one, items.end(), overtakes) : !one->at_most_once;
      }
      repeat([](const item& one) { return one.goes_with_few; });
    }
    // A full etcd still reads and erases. A read goes again unless a later write of its key may have happened.
    if (const auto& sent = landed->operations; is_full && std::ranges::any_of(sent, etcd::takes_space))
      repeat([&](const item& one) {
        if (!is_get(one.op))
          return !etcd::takes_space(one.op) && !one.may_have_happened;
        return landed->was_full || std::ranges::none_of(sent, [&](const operation& other) {
                 return !is_get(other) && table_of(other) == table_of(one.op) && key_of(other) == key_of(one.op);
               });
      });
    for (const auto& one : items)
      fail(one, error_of(got));
  }
  pump(landed->lane);
}

void etcd_transactions::fail_late() {
  std::vector<item> late;
  const auto now = std::chrono::steady_clock::now();
  for (auto& lane : lanes_)
    std::erase_if(lane.queue, [&](item& one) {
      const bool is_late = one.owner->deadline <= now;
      if (is_late)
        late.push_back(std::move(one));
      return is_late;
    });
  for (const auto& one : late)
    fail(one, store_error::unavailable);
}

void etcd_transactions::finish(const item& one, op_result result) {
  one.owner->found_bytes += result.found ? result.found->value.size() : 0;
  one.owner->results[one.place] = std::move(result);
  settle(*one.owner);
}

void etcd_transactions::fail(const item& one, store_error why) {
  if (one.owner->fault != store_error::timeout) // what is unknown stays so
    one.owner->fault = one.may_have_happened && !is_get(one.op) ? store_error::timeout : why;
  settle(*one.owner);
}

void etcd_transactions::settle(call& done) {
  --open_operations_;
  if (--done.open > 0)
    return;
  status_.counters.failures += done.fault.has_value();
  // Later: it may call this store again, and must not find it in the middle of something.
  session_.post([done = std::move(done)]() mutable {
    done.fault ? done.done(unexpected{*done.fault}) : done.done(std::move(done.results));
  });
}

} // namespace glocal::store
