#include "actors/radius/accountant.hpp"

#include "actors/model/subscriber_keys.hpp"
#include "actors/model/version_gate.hpp"
#include "runtime/actor/declared_state.hpp"

#include <ranges>

namespace glocal::actors::radius {
namespace {

using namespace std::chrono_literals;

/// Of one step. More would cost no less for each.
constexpr std::size_t most_in_a_step = 2000;

std::vector<report> joined_reports(const auto& parts) {
  std::vector<report> out;
  for (const auto& each : parts)
    out.append_range(*each);
  return out;
}

const set_error* failure_in(const auto& result) {
  return result ? nullptr : &result.error();
}

} // namespace

accountant::accountant(caf::actor_config& config, parts given)
    : runtime::observed_actor{config, accountant_state::kind, std::string{accountant_name}}, parts_{std::move(given)},
      book_{std::make_shared<session_book>(parts_.holders, parts_.rules)},
      edges_{*this, parts_.transport, parts_.edges, parts_.rules.tenant} {}

caf::behavior accountant::make_behavior() {
  if (has_backlog())
    survey_backlog(0);
  send(this, runtime::tick_atom_v);
  delayed_send(this, 1s, runtime::sweep_atom_v);
  return {[this](arrived_requests& requests) { accept(requests); },
          [this](runtime::wake_atom) {
            is_waking_ = false;
            go_on();
          },
          [this](runtime::tick_atom) {
            edges_.repeat();
            go_on();
            delayed_send(this, 1s, runtime::tick_atom_v);
          },
          [this](runtime::sweep_atom) { sweep(); }};
}

void accountant::accept(arrived_requests& requests) {
  // Six seconds of a flood.
  constexpr std::size_t most_waiting = 1 << 16;
  const auto count = requests.responses.size();
  if (requests.reports.empty()) {
    if (!state_.disk_problem.empty()) { // a proxy that asks whether this node works is to turn to another
      state_.failed += count;
      return;
    }
    state_.recorded += count;
    return parts_.socket->send(requests.responses);
  }
  if (waiting_requests_ + count > most_waiting) {
    state_.failed += count;
    return log_.write("flood", "RADIUS requests get no response: they come faster than they can be recorded");
  }
  waiting_requests_ += count;
  waiting_.push_back({++last_number_, clock().now(),
                      std::make_shared<const std::vector<report>>(std::move(requests.reports)),
                      std::move(requests.responses)});
  go_on();
}

void accountant::go_on() {
  constexpr std::chrono::milliseconds given_up_after = 10s, between_looks = 50ms;
  const auto now = clock().now();
  while (!waiting_.empty() && now - waiting_.front().came > given_up_after && deferring_.open() == 0 &&
         !state_.disk_problem.empty())
    state_.failed += take_waiting(waiting_.front().number).size();

  const bool is_store_away =
      !state_.store_problem.empty() || (recording_.open() != 0 && now - recording_since_ >= longest_wait_for_store);
  if (recording_.open() == 0 && now >= store_pause_) {
    recording_since_ = now;
    if (has_backlog())
      record_backlog();
    else if (!waiting_.empty())
      record_waiting();
    else if (!silent_.empty())
      expire_silent();
  }
  if (!waiting_.empty() && deferring_.open() == 0 && now >= disk_pause_ &&
      (is_store_away || now - waiting_.front().came >= longest_wait_for_store))
    defer_waiting();
  if (!waiting_.empty() && !std::exchange(is_waking_, true))
    delayed_send(this, between_looks, runtime::wake_atom_v);
}

std::pair<accountant::shared_reports, std::uint64_t> accountant::first_waiting() const {
  std::pair<shared_reports, std::uint64_t> out;
  std::size_t count = 0;
  for (auto each = waiting_.begin(); each != waiting_.end() && count < most_in_a_step; ++each) {
    count += out.first.emplace_back(each->reports)->size();
    out.second = each->number;
  }
  return out;
}

std::vector<unsent_response> accountant::take_waiting(std::uint64_t last) {
  std::vector<unsent_response> out;
  for (; !waiting_.empty() && waiting_.front().number <= last; waiting_.pop_front())
    out.append_range(waiting_.front().responses | std::views::as_rvalue);
  waiting_requests_ -= out.size();
  return out;
}

accountant::progress accountant::progress_of(const set_rows& rows, const accounting_rules& rules) {
  auto names = rules.sets;
  names.push_back(model::own_sets::of_accounting(rules.tenant));
  if (!rules.default_set.empty())
    names.push_back(rules.default_set);
  store::batch reads;
  for (const auto& name : names)
    reads.emplace_back(store::get_op{store::table::sets, set_keys::head(name)});
  reads.emplace_back(store::get_op{store::table::placement, std::string{model::version_gate::key}});
  const auto results = rows.execute_all(std::move(reads));
  progress out;
  for (const auto& [name, read] : std::views::zip(names, results))
    if (const auto head = read.found ? decode_set_head(read.found->value) : std::nullopt)
      out.sets.emplace(name, head->end);
  const auto& gate = results.back().found;
  out.are_nodes_current =
      gate && model::version_gate::parse(gate->value).value_or(model::version_gate{}).allows({0, 4, 0});
  return out;
}

bool accountant::note_store(const set_error* failure) {
  if (failure == nullptr) {
    if (!std::exchange(state_.store_problem, {}).empty())
      listening_since_ = unix_now();
    return true;
  }
  state_.store_problem = failure->what();
  store_pause_ = clock().now() + 500ms;
  log_.write("store", "RADIUS requests can't be recorded: " + state_.store_problem);
  return false;
}

void accountant::record_waiting() {
  auto [reports, last] = first_waiting();
  const auto record = [book = book_, rules = parts_.rules, reports = std::move(reports)] {
    book->record(joined_reports(reports), unix_now());
    return progress_of(book->rows(), rules);
  };
  recording_.run(record, [this, last](const expected<progress, set_error>& done) {
    if (!done && done.error().why >= set_error::kind::too_large) { // in the backlog they would hold up all others
      state_.failed += take_waiting(last).size();
      log_.write("refused", std::string{"RADIUS requests get no response: "} + done.error().what());
    } else if (note_store(failure_in(done))) {
      state_.disk_problem.clear();
      auto responses = take_waiting(last);
      state_.recorded += responses.size();
      edges_.allow(done->are_nodes_current);
      edges_.await(done->sets, [this, responses = std::move(responses)]() mutable { parts_.socket->send(responses); });
    }
    go_on();
  });
}

void accountant::record_backlog() {
  const auto record = [book = book_, rules = parts_.rules, kept = parts_.backlog] {
    const auto oldest = kept->read();
    if (!oldest)
      throw set_error{set_error::kind::unavailable, oldest.error()};
    book->record(oldest->reports, unix_now());
    kept->erase(oldest->last);
    return progress_of(book->rows(), rules);
  };
  recording_.run(record, [this](const expected<progress, set_error>& done) {
    if (note_store(failure_in(done))) {
      listening_since_ = unix_now();
      if (!has_backlog())
        state_.disk_problem.clear();
      edges_.allow(done->are_nodes_current);
      edges_.await(done->sets, [this] {
        if (!has_backlog())
          edges_.take_back();
      });
    }
    go_on();
  });
}

void accountant::defer_waiting() {
  auto [reports, last] = first_waiting();
  const auto keep = [kept = parts_.backlog, reports = std::move(reports)] {
    const auto all = joined_reports(reports);
    return std::pair{kept->add(all), holders_named_by(all)};
  };
  deferring_.run(keep, [this, last](const auto& done) {
    const auto& [added, holders] = done.value();
    if (has_backlog())
      edges_.tell(holders);
    if (added) {
      state_.disk_problem.clear();
      auto responses = take_waiting(last);
      state_.deferred += responses.size();
      parts_.socket->send(responses);
    } else {
      state_.disk_problem = added.error();
      disk_pause_ = clock().now() + 1s;
      log_.write("disk", "RADIUS requests get no response without the store: " + added.error());
    }
    go_on();
  });
}

void accountant::survey_backlog(std::uint64_t behind) {
  const auto read = [kept = parts_.backlog, behind] {
    const auto part = kept->read(behind).value_or(backlog::part{});
    return std::pair{part.last, holders_named_by(part.reports)};
  };
  sweeping_.run(read, [this](const auto& done) {
    const auto& [last, holders] = done.value();
    if (last == 0 || !has_backlog())
      return;
    edges_.tell(holders);
    survey_backlog(last);
  });
}

void accountant::sweep() {
  const auto interval = parts_.rules.interim_interval;
  const std::chrono::nanoseconds period = interval != 0s && interval < 30s ? 1s : 30s;
  if (has_backlog())
    return delayed_send(this, period, runtime::sweep_atom_v);
  const auto find = [book = book_, since = listening_since_] { return book->sweep({since, unix_passed()}); };
  sweeping_.run(find, [this, period, began = clock().now()](expected<std::vector<std::string>, set_error>& silent) {
    if (!silent) {
      listening_since_ = unix_now(); // another node may be keeping the sessions' requests
    } else if (!has_backlog()) {
      silent_ = std::move(*silent);
      (void)note_store(nullptr);
      state_.disk_problem.clear();
    }
    const std::chrono::nanoseconds rest = silent ? 9 * (clock().now() - began) : 0s;
    delayed_send(this, std::max(period, rest), runtime::sweep_atom_v);
    go_on();
  });
}

void accountant::expire_silent() {
  const auto first = silent_.end() - static_cast<std::ptrdiff_t>(std::min(silent_.size(), most_in_a_step));
  const auto expire = [book = book_, since = listening_since_, keys = std::vector(first, silent_.end())] {
    book->expire(keys, {since, unix_passed()});
  };
  silent_.erase(first, silent_.end());
  recording_.run(expire, [this](const expected<void, set_error>& done) {
    (void)note_store(failure_in(done));
    go_on();
  });
}

runtime::state_entries accountant::state_summary() const {
  auto out = state_;
  const auto kept = parts_.backlog->size();
  out.backlog = kept.requests;
  out.backlog_age_s =
      kept.since == 0 ? 0 : static_cast<std::uint64_t>(std::max<unix_ms>(unix_now() - kept.since, 0) / 1000);
  out.untold_edges = edges_.untold();
  out.unusable_rates = book_->problems().sessions();
  out.rate_examples = book_->problems().examples();
  return runtime::entries_of(std::move(out));
}

} // namespace glocal::actors::radius
