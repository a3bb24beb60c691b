#include "tests/store/checked_load.hpp"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <utility>

namespace glocal::test {

using sim::operation;

namespace {

constexpr auto table = store::table::paths;
/// Operations between two pages of the scan, and rows of one: fewer than there are, so that it is continued.
constexpr std::size_t between_pages = 100, page_rows = 40;
constexpr std::chrono::seconds watch_patience{30};

} // namespace

checked_load::checked_load(caf::actor_config& config, caf::actor client, const options& how,
                           std::shared_ptr<load_history> out)
    : runtime::observed_actor{config, "checked load", "checked load"}, options_{how}, client_{std::move(client)},
      store_{*this, client_, {.deadline = how.deadline}}, out_{std::move(out)}, random_{how.seed}, current_(how.keys) {}

caf::behavior checked_load::make_behavior() {
  if (options_.scans_and_watches)
    watch(copies_.front());
  for (std::uint32_t client = 0; client < options_.clients; ++client)
    go_on(client);
  return caf::message_handler{[this](runtime::tick_atom) { ending_ = true; },
                              [this](caf::get_atom, sim::duration latest) { compare_copies(latest); }}
      .or_else(store_.handler());
}

sim::duration checked_load::now() const {
  return std::chrono::duration_cast<sim::duration>(std::chrono::steady_clock::now() - began_);
}

std::string checked_load::text_of(sim::value_id value) const {
  auto out = std::to_string(value);
  out.resize(std::max(out.size(), options_.value_bytes), static_cast<char>('a' + value % 26));
  return out;
}

/// One that nobody wrote, when the text is not all as it was written.
sim::value_id checked_load::number_of(const std::string& text) const {
  sim::value_id out = 0;
  std::from_chars(text.data(), text.data() + text.size(), out);
  return text == text_of(out) ? out : ~sim::value_id{0};
}

void checked_load::go_on(std::uint32_t client) {
  if (ending_) {
    if (under_way_ == 0)
      read_back();
    return;
  }
  if (options_.scans_and_watches && ++begun_ % between_pages == 0)
    scan_on();
  const auto place = random_() % current_.size();
  auto& [generation, count] = current_[place];
  if (count++ == options_.operations_per_key) {
    if (++generation == options_.generations)
      generation = 0;
    count = 1;
  }
  const auto key = "k" + std::to_string(place) + "-" + std::to_string(generation);
  const auto seen = seen_[key];
  operation made;
  made.client = client;
  made.invoked = now();
  store::batch what;
  const bool at_most_once = place % 2 == 1;
  const auto kind = random_() % (at_most_once ? 6 : 4);
  if (kind == 0 || (kind == 1 && seen.value == 0)) {
    made.what = operation::kind::put_if_absent;
    made.writes = next_value_++;
    what.push_back(store::put_if_absent_op{table, key, text_of(made.writes), 0});
  } else if (kind == 1 || kind == 2) {
    made.what = operation::kind::compare_and_set;
    made.writes = next_value_++;
    made.expects = seen.value;
    what.push_back(store::compare_and_set_op{table, key, text_of(made.writes), seen.version, 0});
  } else if (kind == 3) {
    what.push_back(store::get_op{table, key});
  } else if (kind == 4) {
    made.what = operation::kind::put;
    made.writes = next_value_++;
    what.push_back(store::put_op{table, key, text_of(made.writes), 0});
  } else {
    made.what = operation::kind::erase;
    what.push_back(store::erase_op{table, key, {}});
  }
  ++under_way_;
  const auto done = [this, client, key, made](const auto& results) {
    --under_way_;
    answered(client, key, made,
             results ? expected<store::op_result, store::store_error>{results->front()} : unexpected{results.error()});
    go_on(client);
  };
  if (at_most_once)
    execute_once(std::move(what), done);
  else
    store_.execute(std::move(what), done);
}

void checked_load::execute_once(store::batch what, const store::store::batch_callback& done) {
  // Short: each of these that a node which stands still has got keeps its client so long.
  request(client_, caf::infinite, actors::store_messages::execute{std::move(what), options_.deadline / 4, true})
      .then([done](actors::store_messages::executed& answer) { done(std::move(answer.reply)); },
            [done](const caf::error&) { done(unexpected{store::store_error::timeout}); });
}

void checked_load::answered(std::uint32_t, const std::string& key, operation done,
                            const expected<store::op_result, store::store_error>& result) {
  done.returned = now();
  if (!result && result.error() != store::store_error::timeout) {
    ++out_->refused; // it did not happen, and so explains nothing
    return;
  }
  if (result) {
    done.known = true;
    done.done = result->ok();
    if (result->found) {
      const auto found = number_of(result->found->value);
      if (!done.done || done.what == operation::kind::get)
        done.found = found;
      if (auto& seen = seen_[key]; seen.version < result->found->version)
        seen = {found, result->found->version};
    }
    {
      const std::lock_guard guard{out_->mutex};
      ++out_->acknowledged;
    }
    out_->progressed.notify_all();
    out_->longest_gap = std::max(
        out_->longest_gap, std::chrono::duration_cast<std::chrono::milliseconds>(done.returned - last_acknowledged_));
    last_acknowledged_ = done.returned;
  } else {
    ++out_->unknown;
  }
  out_->operations[key].push_back(done);
}

void checked_load::scan_on() {
  if (std::exchange(scan_.is_asked, true))
    return;
  if (scan_.continuation.empty()) {
    scan_.began = now();
    scan_.missed.clear();
    for (const auto& [key, operations] : out_->operations)
      scan_.missed.insert(scan_.missed.end(), key);
  }
  store_.scan(table, "k", page_rows, scan_.continuation, [this, asked = now()](const auto& page) {
    scan_.is_asked = false;
    if (page)
      on_page(asked, *page);
  });
}

void checked_load::on_page(sim::duration asked, const store::scan_page& page) {
  ++out_->pages;
  const auto add_get = [&](const std::string& key, sim::duration invoked, sim::value_id found) {
    out_->operations[key].push_back({.invoked = invoked,
                                     .returned = now(),
                                     .known = true,
                                     .done = true,
                                     .found = found,
                                     .client = static_cast<std::uint32_t>(options_.clients)});
  };
  for (const auto& row : page.entries) {
    add_get(row.key, asked, number_of(row.value));
    scan_.missed.erase(row.key);
  }
  scan_.continuation = page.continuation;
  if (scan_.continuation.empty())
    for (const auto& key : scan_.missed)
      add_get(key, scan_.began, 0);
}

void checked_load::watch(watched_copy& into) {
  (void)store_.watch(
      table, "", [this, &into](const store::watch_event& event) { into.take(event, number_of(event.entry.value)); });
}

void checked_load::compare_copies(sim::duration latest) {
  const auto differs = [&](const watched_copy& copy) { return !copy.difference(read_back_).empty(); };
  if (now() < latest && std::ranges::any_of(copies_, differs))
    return delayed_send(this, std::chrono::milliseconds{50}, caf::get_atom::value, latest);
  for (const auto& copy : copies_) {
    std::ranges::copy(copy.went_back(), std::back_inserter(out_->violations));
    if (differs(copy))
      out_->violations.push_back(copy.difference(read_back_));
  }
  quit();
}

/// What was acknowledged must still be there.
void checked_load::read_back() {
  for (const auto& [key, operations] : out_->operations)
    unread_.push_back(key);
  for (std::size_t client = 0; client < options_.clients; ++client)
    read_back_next();
}

void checked_load::read_back_next() {
  if (unread_.empty()) {
    if (under_way_ > 0)
      return;
    if (!options_.scans_and_watches)
      return quit();
    watch(copies_.back());
    return compare_copies(now() + watch_patience);
  }
  const auto key = std::move(unread_.back());
  unread_.pop_back();
  ++under_way_;
  operation made;
  made.invoked = now();
  store_.execute({store::get_op{table, key}}, [this, key, made](const auto& results) {
    --under_way_;
    if (results)
      read_back_[key] = results->front().found ? number_of(results->front().found->value) : 0;
    else
      unread_.push_back(key);
    answered(0, key, made,
             results ? expected<store::op_result, store::store_error>{results->front()} : unexpected{results.error()});
    read_back_next();
  });
}

} // namespace glocal::test
