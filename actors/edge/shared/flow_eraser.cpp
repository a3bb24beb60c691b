#include "actors/edge/shared/flow_eraser.hpp"

#include "actors/edge/shared/messages.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"

#include <algorithm>
#include <utility>

namespace glocal::actors {
namespace {

constexpr std::chrono::milliseconds erase_again_after{500};
/// More under way than the switch has new flows, so that it keeps up with them; few enough not to stand in their way.
constexpr std::size_t least_under_way = 64, most_under_way = 2048, rows_together = 512;
static_assert(rows_together <= store::limits::batch_operations);
/// Beyond so many (235 MB), rows that may well not be there are left to the lease. The others are bounded by the store.
constexpr std::size_t most_waiting = std::size_t{1} << 22;
/// A write that was given up may be in a queue of the store still, and an erasure may overtake it there.
constexpr std::chrono::seconds late_write{10};
/// To erase it fails, and says what is there. A read might overtake the write whose answer was lost.
constexpr store::revision nobodys_version = INT64_MAX;

} // namespace

flow_eraser::flow_eraser(caf::event_based_actor& self, actor_store& store, std::string edge, keeper of_flows)
    : self_{self}, store_{store}, edge_{std::move(edge)}, keeper_{std::move(of_flows)},
      window_{least_under_way, most_under_way} {}

void flow_eraser::add(const connection_key& of, store::revision version) {
  if (version != 0 || waiting_.size() < most_waiting)
    waiting_.push_back({of, version != 0 ? version : nobodys_version});
}

void flow_eraser::add_unanswered(const connection_key& of) {
  add(of, 0);
  if (later_.size() < most_waiting)
    later_.emplace_back(self_.clock().now() + late_write, of);
  wake_later();
}

void flow_eraser::wake_later() {
  if (!std::exchange(is_woken_, true))
    self_.delayed_send(&self_, erase_again_after, erasures_due{});
}

void flow_eraser::list(std::vector<connection_key>& out) const {
  std::ranges::transform(waiting_, std::back_inserter(out), &row::of);
  std::ranges::transform(resting_, std::back_inserter(out), &row::of);
  for (const auto& each : sent_)
    for (const auto& [of, version] : each.rows)
      if (version != 0)
        out.push_back(of);
  for (const auto& [due, of] : later_)
    out.push_back(of);
}

void flow_eraser::flush() {
  if (waiting_.empty())
    return;
  const auto window = std::clamp(keeper_.new_flows(), window_.size(), most_under_way);
  while (!waiting_.empty() && under_way_ < window) {
    const auto end = waiting_.begin() + static_cast<std::ptrdiff_t>(std::min({waiting_.size(), rows_together, window}));
    std::vector<row> rows{waiting_.begin(), end};
    waiting_.erase(waiting_.begin(), end);
    send(std::move(rows));
  }
}

caf::message_handler flow_eraser::handler() {
  return [this](erasures_due) {
    is_woken_ = false;
    waiting_.insert(waiting_.end(), resting_.begin(), resting_.end());
    under_way_ -= std::exchange(resting_, {}).size();
    for (; !later_.empty() && later_.front().first <= self_.clock().now(); later_.pop_front())
      if (!keeper_.is_in_use(later_.front().second))
        add(later_.front().second, 0);
    if (!later_.empty())
      wake_later();
    flush();
  };
}

void flow_eraser::send(std::vector<row> rows) {
  store::batch operations;
  operations.reserve(rows.size());
  for (const auto& [of, version] : rows)
    operations.push_back(store::erase_op{store::table::flows, model::keys::flow(of.tenant, of.tuple), version});
  under_way_ += rows.size();
  const auto sent = sent_.insert(sent_.end(), call{std::move(rows), self_.clock().now()});
  // One slot that refuses must not have the rows of all others asked for again.
  store_.execute_in_parts(std::move(operations), [this, sent](auto places, const store::batch_reply& results) {
    on_answer(*sent, places, results);
    if (sent->open == 0)
      sent_.erase(sent);
    flush();
  });
}

void flow_eraser::on_answer(call& of, std::span<const std::uint32_t> places, const store::batch_reply& results) {
  std::vector<row> done;
  done.reserve(places.size());
  for (const auto place : places)
    done.push_back(std::exchange(of.rows[place], {}));
  if (places.empty())
    std::ranges::copy_if(of.rows, std::back_inserter(done), [](const row& each) { return each.version != 0; });
  if (results) {
    of.answered += done.size();
    of.took = self_.clock().now() - of.begun;
    under_way_ -= done.size();
    for (std::size_t i = 0; i < done.size(); ++i)
      settle(done[i], (*results)[i]);
  } else {
    window_.failed(done.size());
    resting_.insert(resting_.end(), done.begin(), done.end());
    wake_later();
  }
  // By its slowest part: beside a near node's answers, a far one's would always seem late.
  if (of.open -= done.size(); of.open == 0 && of.answered > 0)
    window_.answered(of.answered, of.took, !waiting_.empty());
}

void flow_eraser::settle(const row& asked, const store::op_result& result) {
  if (keeper_.is_in_use(asked.of)) {
    if (!result.found)
      keeper_.publish_again(asked.of);
  } else if (asked.version == nobodys_version && result.found) {
    if (const auto record = model::decode<model::flow_record>(result.found->value);
        record && record->initiator == edge_ && keeper_.answers_for(record->service))
      waiting_.push_front({asked.of, result.found->version});
  }
}

} // namespace glocal::actors
