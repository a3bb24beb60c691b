#include "node/drivers/instance_conntrack.hpp"

#include "base/hash.hpp"
#include "base/os/thread.hpp"
#include "base/os/thread_watch.hpp"
#include "node/drivers/conntrack_endings.hpp"
#include "node/drivers/conntrack_watch.hpp"
#include "node/drivers/named_namespace.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <fstream>
#include <ranges>
#include <system_error>

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

namespace glocal::node {
namespace {

using session_clock = session_tracker::clock;

/// Waking a reader is paid for by the packet that makes the event, so it is done once for many.
constexpr std::chrono::milliseconds between_session_reads{2};
/// A lost translation can't be made up for. The smallest socket holds 330 events, so this takes 330,000 a second.
constexpr std::chrono::milliseconds between_translation_reads{1};
/// Between two such runs the events are read, so that the smallest socket does not overflow with those of the edits.
constexpr std::size_t session_entries_at_once = 256;
/// News wait for more for so long. An entry that has ended is still in the store meanwhile.
constexpr std::chrono::milliseconds session_news_delay{20};
constexpr std::string_view not_followed = "its conntrack is no longer followed";

} // namespace

class instance_conntrack::worker final : public conntrack_listener {
public:
  worker(std::string network_namespace, conntrack_follower follower, conntrack_editor editor, const arm_prefixes& arms,
         std::atomic<std::uint64_t>& lost, conntrack_uses uses, std::shared_ptr<nat_function> nat)
      : network_namespace_{std::move(network_namespace)}, follower_{std::move(follower)}, editor_{std::move(editor)},
        lost_{lost}, has_sessions_{uses.sessions}, tracker_{[arms](const conntrack_entry& entry) {
          return entry.mark != conntrack_reservations::mark && !arms.ipv4.contains(entry.original.source);
        }},
        nat_{std::move(nat)} {
    if (uses.translations)
      translations_.emplace();
  }

  void began(const conntrack_entry& entry) override {
    if (translations_)
      translations_->table().began(entry);
    changed(entry);
  }
  void changed(const conntrack_entry& entry) override {
    if (has_sessions_)
      tracker_.began(entry);
    watch_.note_changed(entry);
    if (nat_)
      nat_->began(entry);
  }
  void ended(const conntrack_entry& entry) override {
    if (translations_)
      translations_->table().ended(entry);
    if (!has_sessions_)
      return;
    tracker_.ended(entry);
    watch_.note_ended(entry);
    reservations_.note_ended(entry);
    if (nat_)
      nat_->ended(entry);
  }
  void dump_began() override {
    if (translations_)
      translations_->table().dump_began();
    tracker_.dump_began();
    if (nat_)
      nat_->dump_began();
  }
  void listed(const conntrack_entry& entry) override {
    if (translations_)
      translations_->table().listed(entry);
    if (!has_sessions_)
      return;
    tracker_.listed(entry);
    if (entry.mark == conntrack_reservations::mark)
      reservations_.note_found(entry);
    if (nat_)
      nat_->listed(entry);
  }
  void dump_ended() override {
    if (translations_)
      translations_->table().dump_ended();
    tracker_.dump_ended();
    watch_.doubt_all();
    if (nat_)
      nat_->dump_ended();
  }

  /// Any thread. Each read of events answers, so a question does not wait for a long job.
  [[nodiscard]] std::future<conntrack_translations::answer> ask(std::vector<five_tuple> translated) {
    return translations_.value().ask(std::move(translated));
  }

  void listen(std::function<void(actors::session_news)> listener) {
    listener_ = std::move(listener);
    reservations_.doubt_all();
    watch_.clear();
  }

  void report_all(bool is_leaving) {
    read_events();
    tracker_.report_all(is_leaving);
    for (const auto asked = session_clock::now();
         tracker_.next_due().value_or(session_clock::time_point::max()) <= asked;) {
      read_some();
      if (!has_time_to_wait())
        tell();
    }
    tell(true);
  }

  [[nodiscard]] std::vector<bool> edit(const actors::session_edits& edits) {
    read_events();
    reservations_.reserve(edits.reserved);
    reservations_.release(edits.released);
    if (edits.releases_former)
      reservations_.release_former();
    erase(edits.erased);
    std::vector<bool> out;
    for (const auto some : edits.restored | std::views::chunk(session_entries_at_once))
      restore({some.begin(), some.end()}, out);
    if (nat_ && !edits.restored.empty()) // their ports are taken before their paths come
      nat_->flush(keeping_up());
    reservations_.make_missing();
    prepare_for_bypass(edits.skipped);
    watch_.remove(edits.unwatched);
    watch_.add(edits.watched);
    watch_.read_some(session_entries_at_once);
    tell();
    return out;
  }

  void forget(const actors::ended_addresses& which, bool includes_tcp) {
    read_events();
    // The mappings first, or the next packet from outside would make its entry again.
    const auto closed = nat_ ? nat_->close_mappings(which, keeping_up()) : std::vector<model::nat_socket>{};
    read_events();
    endings_.add(which, includes_tcp, closed, session_clock::now());
  }

  /// @return when it has to be called again, if no event comes before.
  [[nodiscard]] std::optional<session_clock::time_point> look() {
    read_some();
    erase(endings_.take_some(tracker_, session_clock::now()));
    for (; !to_soften_.empty() && to_soften_.front().first <= session_clock::now(); to_soften_.pop_front())
      editor_.make_lenient(to_soften_.front().second);
    const bool is_waiting = has_time_to_wait();
    if (!is_waiting)
      tell();
    auto out = nat_ ? std::optional{nat_->look(keeping_up())} : std::nullopt;
    for (const auto& due : {tracker_.next_due(), endings_.next_due(), follower_.next_dump(),
                            is_waiting ? std::optional{next_news_} : std::nullopt,
                            watch_.has_due() ? std::optional{session_clock::now()} : std::nullopt,
                            to_soften_.empty() ? std::nullopt : std::optional{to_soften_.front().first}})
      if (due && (!out || *due < *out))
        out = due;
    return out;
  }

  void close() {
    if (translations_) {
      translations_->begin_read();
      translations_->end_read(unexpected{std::string{not_followed}}, std::nullopt);
    }
    if (nat_)
      nat_->close();
    if (listener_)
      listener_({.has_closed = true});
  }
  [[nodiscard]] int events_descriptor() const noexcept { return follower_.events_descriptor(); }

  void read_events() {
    note_progress();
    tracker_.set_time(session_clock::now());
    if (translations_)
      translations_->begin_read();
    const auto outcome = follower_.read(*this); // after a failure it dumps again
    lost_ += follower_.take_lost() + (translations_ ? translations_->table().take_lost() : 0);
    if (translations_)
      translations_->end_read(outcome, follower_.next_dump());
    reservations_.make_missing();
    if (nat_)
      editor_.erase(nat_->take_stranded());
  }
  [[nodiscard]] nat_function::event_reader keeping_up() {
    return [this] { read_events(); };
  }

private:
  void read_some() {
    read_events();
    const auto due = tracker_.due(session_entries_at_once);
    for (auto [name, found] : std::views::zip(due, editor_.find(due)))
      tracker_.take(name, std::move(found));
    watch_.read_some(session_entries_at_once);
  }

  void erase(const std::vector<model::zoned_tuple>& originals) {
    for (const auto some : originals | std::views::chunk(session_entries_at_once)) {
      for (const auto& each : some)
        tracker_.forget(each);
      editor_.erase(std::span{some});
      read_events();
    }
  }

  /// The packets that still cross the function undo half of the leniency, so it is set once more behind them.
  void prepare_for_bypass(const std::vector<model::zoned_tuple>& entries) {
    std::vector<model::zoned_tuple> of_tcp;
    for (const auto& each : entries) {
      tracker_.note_active(each);
      if (each.tuple.protocol == ip_protocol::tcp)
        of_tcp.push_back(each);
    }
    if (of_tcp.empty())
      return;
    (void)established_timeout();
    editor_.make_lenient(of_tcp);
    to_soften_.emplace_back(session_clock::now() + std::chrono::seconds{1}, std::move(of_tcp));
  }

  [[nodiscard]] bool has_time_to_wait() const { return session_clock::now() < next_news_; }

  void tell(bool is_complete = false) {
    auto news = tracker_.take_news();
    news.is_complete = is_complete;
    news.watched = watch_.take_news();
    if (!listener_ || (news.ended.empty() && news.changed.empty() && news.watched.empty() && !is_complete))
      return;
    next_news_ = session_clock::now() + session_news_delay;
    listener_(std::move(news));
  }

  void restore(std::vector<model::connection> entries, std::vector<bool>& out) {
    for (auto& each : entries) {
      // Its source's entry had less while data were unacknowledged.
      if (each.state == model::tcp_state::established)
        each.timeout = std::max(each.timeout, established_timeout());
      each.timeout = std::max(each.timeout, std::chrono::seconds{1});
    }
    auto codes = editor_.create(entries);
    for (std::size_t i = 0; i < entries.size(); ++i) {
      auto& entry = entries[i];
      if (codes[i] == EEXIST)
        codes[i] = replace(entry);
      if (codes[i] == ENOENT && std::exchange(entry.master, {}))
        codes[i] = editor_.create({&entry, 1}).front();
      if (codes[i] == 0)
        tracker_.expect(entry);
      out.push_back(codes[i] == 0);
    }
    read_events();
  }

  /// In the way may be its own former entry, or a reservation; but another connection keeps its tuple.
  int replace(const model::connection& entry) {
    std::vector<model::zoned_tuple> in_the_way;
    for (const auto& found : editor_.find(std::array{entry.original, entry.reply})) {
      if (found && found->original != entry.original && found->mark != conntrack_reservations::mark)
        return EEXIST;
      if (found)
        in_the_way.push_back(found->original);
    }
    editor_.erase(in_the_way);
    return editor_.create({&entry, 1}).front();
  }

  /// An entry that knows no windows may never see its data acknowledged, or a retransmission
  /// end. So the shorter time-outs for those become this one.
  std::chrono::seconds established_timeout() {
    if (!established_timeout_) {
      int seconds = 0;
      (void)edit_namespace(network_namespace_, [&](network_editor& inside) {
        if (std::ifstream{"/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_established"} >> seconds)
          for (const std::string which : {"unacknowledged", "max_retrans"})
            inside.set_sysctl("netfilter/nf_conntrack_tcp_timeout_" + which, seconds);
      });
      established_timeout_.emplace(seconds);
    }
    return *established_timeout_;
  }

  const std::string network_namespace_;
  conntrack_follower follower_;
  conntrack_editor editor_;
  std::atomic<std::uint64_t>& lost_;
  const bool has_sessions_;
  std::optional<conntrack_translations> translations_;
  session_tracker tracker_;
  const std::shared_ptr<nat_function> nat_;
  conntrack_reservations reservations_{editor_};
  conntrack_watch watch_{editor_};
  conntrack_endings endings_;
  std::deque<std::pair<session_clock::time_point, std::vector<model::zoned_tuple>>> to_soften_;
  std::function<void(actors::session_news)> listener_;
  session_clock::time_point next_news_{};
  std::optional<std::chrono::seconds> established_timeout_;
};

class instance_conntrack::nat_calls final : public actors::nat_table {
public:
  explicit nat_calls(instance_conntrack& of) : of_{of} {}

  void listen(std::function<void(actors::nat_news)> listener) override {
    add([listener = std::move(listener)](nat_function& nat, worker&) mutable { nat.listen(std::move(listener)); });
  }
  void set_pool(model::nat_pool pool, std::function<void(std::string)> done) override {
    add([pool = std::move(pool), done = std::move(done)](nat_function& nat, worker& at) {
      done(nat.set_pool(pool, at.keeping_up()));
    });
  }
  void set_forwards(actors::forward_lists forwards) override {
    add([forwards = std::move(forwards)](nat_function& nat, worker& at) mutable {
      nat.set_forwards(std::move(forwards), at.keeping_up());
    });
  }
  void adopt(std::uint16_t group, std::vector<model::nat_mapping> mappings) override {
    add([group, mappings = std::move(mappings)](nat_function& nat, worker& at) {
      nat.adopt(group, mappings, at.keeping_up());
    });
  }
  void renew(std::uint64_t serial, session_clock::time_point until) override {
    of_.nat_->ownership().renew(serial, until);
  }
  void allocate(std::set<std::uint16_t> groups, std::uint64_t serial, std::function<void()> done) override {
    const auto order = of_.nat_->ownership().own(groups, serial);
    add([groups = std::move(groups), order, done = std::move(done)](nat_function& nat, worker& at) {
      nat.allocate(groups, order, at.keeping_up());
      if (done)
        done();
    });
  }
  [[nodiscard]] std::size_t groups_served() const override { return of_.nat_->groups_served(); }

private:
  void add(std::move_only_function<void(nat_function&, worker&)> job) {
    of_.add([&nat = *of_.nat_, job = std::move(job)](worker& at) mutable {
      at.read_events();
      job(nat, at);
    });
  }

  instance_conntrack& of_;
};

expected<std::shared_ptr<instance_conntrack>, std::string>
instance_conntrack::open(const std::string& network_namespace, const arm_prefixes& arms,
                         std::atomic<std::uint64_t>& lost, conntrack_uses uses, conntrack_follower_settings settings) {
  std::shared_ptr<nat_function> nat;
  if (uses.nat) {
    auto opened = nat_function::open(network_namespace);
    if (!opened)
      return unexpected{opened.error()};
    nat = std::move(*opened);
  }
  settings.follows_changes = uses.sessions;
  auto follower = conntrack_follower::open(network_namespace, settings);
  if (!follower)
    return unexpected{follower.error()};
  auto editor = conntrack_editor::open(network_namespace);
  if (!editor)
    return unexpected{editor.error()};
  // The kernel gives each namespace a cookie that it never gives again until it boots.
  std::uint64_t cookie = 0;
  socklen_t size = sizeof cookie;
  std::string boot;
  if (::getsockopt(follower->events_descriptor(), SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &size) != 0 ||
      !(std::ifstream{"/proc/sys/kernel/random/boot_id"} >> boot))
    return unexpected{"cannot identify the instance's namespace: " + std::generic_category().message(errno)};
  try {
    return std::shared_ptr<instance_conntrack>{new instance_conntrack{
        std::make_unique<worker>(network_namespace, std::move(*follower), std::move(*editor), arms, lost, uses, nat),
        hash_text(boot, cookie), uses, nat}};
  } catch (const std::system_error& refusal) {
    return unexpected{"cannot start a thread that follows conntrack: " + refusal.code().message()};
  }
}

instance_conntrack::instance_conntrack(std::unique_ptr<worker> made, std::uint64_t identity, conntrack_uses uses,
                                       std::shared_ptr<nat_function> nat)
    : identity_{identity}, uses_{uses}, worker_{std::move(made)}, nat_{std::move(nat)},
      nat_calls_{nat_ ? std::make_unique<nat_calls>(*this) : nullptr}, wake_{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)} {
  if (!wake_)
    throw std::system_error{errno, std::generic_category()};
  thread_ = std::jthread{[this](const std::stop_token& stop) { run(stop); }};
}

instance_conntrack::~instance_conntrack() = default;

void instance_conntrack::listen(std::function<void(actors::session_news)> listener) {
  std::unique_lock lock{mutex_};
  if (is_closed_) {
    lock.unlock();
    return listener({.has_closed = true});
  }
  jobs_.emplace_back([listener = std::move(listener)](worker& at) mutable { at.listen(std::move(listener)); });
  ::eventfd_write(wake_.get(), 1);
}

void instance_conntrack::report_all(bool is_leaving) {
  add([is_leaving](worker& at) { at.report_all(is_leaving); });
}

void instance_conntrack::edit(actors::session_edits edits, std::function<void(std::vector<bool>)> done) {
  add([edits = std::move(edits), done = std::move(done)](worker& at) { done(at.edit(edits)); });
}

void instance_conntrack::forget(const actors::ended_addresses& which, bool includes_tcp) {
  add([which, includes_tcp](worker& at) { at.forget(which, includes_tcp); });
}

actors::nat_table* instance_conntrack::nat() {
  return nat_calls_.get();
}

std::optional<nat_use> instance_conntrack::use_of_nat() const {
  return nat_ ? nat_->use() : std::nullopt;
}

conntrack_translations::answer instance_conntrack::translations(std::vector<five_tuple> translated) {
  std::unique_lock lock{mutex_};
  if (is_closed_ || !uses_.translations)
    return unexpected{std::string{not_followed}};
  auto answer = worker_->ask(std::move(translated));
  ::eventfd_write(wake_.get(), 1);
  lock.unlock();
  return answer.get();
}

void instance_conntrack::add(std::move_only_function<void(worker&)> job) {
  const std::lock_guard lock{mutex_};
  if (is_closed_)
    return;
  jobs_.push_back(std::move(job));
  ::eventfd_write(wake_.get(), 1);
}

void instance_conntrack::close() {
  {
    const std::lock_guard lock{mutex_};
    if (std::exchange(is_closed_, true))
      return;
  }
  thread_ = {};
  worker_->close();
  worker_.reset();
}

void instance_conntrack::run(const std::stop_token& stop) {
  const watched_thread watch{uses_.translations ? "conntrack" : "sessions"};
  give_way_on_waking();
  const std::stop_callback wake{stop, [this] { ::eventfd_write(wake_.get(), 1); }};
  const auto pause = uses_.translations ? between_translation_reads : between_session_reads;
  for (bool is_last = false; !is_last;) {
    is_last = stop.stop_requested();
    eventfd_t wakes = 0;
    ::eventfd_read(wake_.get(), &wakes);
    std::unique_lock lock{mutex_};
    auto jobs = std::exchange(jobs_, {});
    lock.unlock();
    for (auto& job : jobs) {
      note_progress();
      job(*worker_);
    }
    note_progress();
    if (stop.stop_requested())
      continue;
    const auto due = worker_->look();
    if (due && *due <= session_clock::now())
      continue;
    std::array waits{pollfd{wake_.get(), POLLIN, 0}, pollfd{worker_->events_descriptor(), POLLIN, 0}};
    if (::poll(waits.data(), 1, static_cast<int>(pause.count())) != 0)
      continue;
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(due.value_or(session_clock::now()) - session_clock::now());
    while_idle([&] {
      ::poll(waits.data(), waits.size(), due ? static_cast<int>(std::max<std::int64_t>(left.count(), 0)) : -1);
    });
  }
}

} // namespace glocal::node
