#include "node/sets/set_followers.hpp"

#include "actors/model/subscriber_keys.hpp"
#include "base/log.hpp"
#include "base/memory.hpp"
#include "base/os/thread_watch.hpp"

namespace glocal::node {

set_followers::set_followers(actors::set_rows rows, std::shared_ptr<actors::edge_sets> sets,
                             const cluster_config& config, const node_config& self, std::filesystem::path directory)
    : rows_{std::move(rows)}, sets_{std::move(sets)}, own_scope_{config, self},
      limit_bytes_{std::uint64_t{self.set_memory_mib} << 20}, directory_{std::move(directory)} {
  sets_->await_list();
  sets_->on_use([this] {
    const std::lock_guard lock{mutex_};
    for (auto& [name, its] : followers_)
      its.is_due = true;
    changed_.notify_all();
  });
}

set_followers::~set_followers() {
  sets_->on_use([] {});
  for (auto& [name, its] : followers_)
    its.thread.request_stop();
}

void set_followers::offer(const std::string& name, const std::optional<std::string>& head) {
  const std::lock_guard lock{mutex_};
  std::erase_if(followers_, [](const auto& each) { return each.second.has_ended; });
  auto& its = followers_[name];
  its.head = head;
  its.is_due = true;
  if (!its.thread.joinable())
    its.thread = std::jthread{[this, name, &its](const std::stop_token& stop) { run(name, its, stop); }};
  changed_.notify_all();
}

void set_followers::list(const std::set<std::string>& names) {
  auto all = names;
  for (const auto& [name, state] : states())
    all.insert(name);
  std::error_code ignored;
  for (const auto& file : std::filesystem::directory_iterator{directory_, ignored})
    if (!file.path().has_extension())
      all.insert(file.path().filename());
  sets_->list(all);
  for (const auto& name : all)
    if (!names.contains(name)) // deleted or lost while the watch was away
      offer(name, std::nullopt);
}

void set_followers::run(const std::string& name, follower& its, const std::stop_token& stop) {
  const watched_thread watch{"set " + name};
  set_replica replica{name, rows_, *sets_, directory_ / name};
  next_step next;
  for (std::unique_lock lock{mutex_};;) {
    const auto is_due = [&] { return its.is_due && (!next.has_failed || !its.head); };
    while_idle(
        [&] { next.at ? changed_.wait_until(lock, stop, *next.at, is_due) : changed_.wait(lock, stop, is_due); });
    if (stop.stop_requested())
      return;
    its.is_due = false;
    const auto head = its.head;
    lock.unlock();
    next = step(name, replica, head, its, stop);
    lock.lock();
    if (!next.is_forgotten)
      continue;
    its.state = {};
    its.has_ended = !its.head;
    if (its.has_ended)
      return;
  }
}

set_followers::next_step set_followers::step(const std::string& name, set_replica& replica,
                                             const std::optional<std::string>& row, follower& its,
                                             const std::stop_token& stop) {
  using namespace std::chrono_literals;
  const auto uses = sets_->uses();
  if (!uses)
    return {};
  const auto note_problem = [&](const std::string& why) {
    const std::lock_guard lock{mutex_};
    if (std::exchange(its.state.problem, why) != why && !stop.stop_requested())
      spdlog::error("set {}: {}; {}", name, why,
                    its.state.at ? "its former members stay in force" : "it is not in force");
  };
  const auto fail = [&](const std::string& why, std::chrono::seconds pause) {
    note_problem(why);
    return next_step{std::chrono::steady_clock::now() + pause, true};
  };
  const auto tell_state = [&] {
    const std::lock_guard lock{mutex_};
    auto problem = replica.state().is_lost ? its.state.problem : std::string{};
    its.state = replica.state();
    its.state.problem = std::move(problem);
  };
  const auto head = row ? actors::decode_set_head(*row) : std::nullopt;
  if (row && !head)
    return fail("its head in the store is malformed", 1s);
  try {
    const auto& scope = sets_->needs_all(name) ? set_scope{} : own_scope_;
    // The holders and the records say which addresses the names in those sets have.
    const bool is_used = model::own_sets::is_one(name) ? !uses->empty() : uses->contains(name);
    if (is_used && replica.outlives_store(head ? &*head : nullptr, scope, stop)) {
      tell_state();
      note_problem("the store has lost it, or its latest changes; restore a backup, load it again, or run "
                   "'glocal store accept'");
      return {std::chrono::steady_clock::now() + 500ms};
    }
    if (!head) {
      replica.forget();
      return {.is_forgotten = true};
    }
    replica.follow(*head, scope, stop);
    tell_state();
    return {replica.keep_copy(*head)};
  } catch (const actors::set_error& failure) {
    return fail(failure.what(), failure.why == actors::set_error::kind::too_large ? 30s : 1s);
  } catch (const std::exception& failure) {
    return fail(failure.what(), 30s);
  }
}

std::map<std::string, replica_state> set_followers::states() const {
  std::map<std::string, replica_state> out;
  const std::lock_guard lock{mutex_};
  for (const auto& [name, its] : followers_)
    if (its.head || its.state.is_lost)
      out.emplace(name, its.state);
  return out;
}

bool set_followers::await_names(std::chrono::milliseconds longest) const {
  return sets_->await_names(longest);
}

std::vector<std::string> set_followers::missing() const {
  return sets_->missing();
}

std::uint64_t set_followers::room() const {
  std::uint64_t used = 0;
  for (const auto& [name, state] : states())
    used += state.memory_bytes;
  const auto free = free_memory_bytes();
  return limit_bytes_ == 0 ? free : std::min(free, limit_bytes_ - std::min(used, limit_bytes_));
}

} // namespace glocal::node
