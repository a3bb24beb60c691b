#include "actors/state/row_supply.hpp"

#include "base/events.hpp"
#include "base/hash.hpp"
#include "base/log.hpp"

#include <ranges>
#include <utility>

namespace glocal::actors {
namespace {

/// So often a second resolver is asked to have the tables ready, for the day that the first fails.
constexpr unsigned ticks_between_questions = 30;

} // namespace

row_supply::row_supply(caf::event_based_actor& self, store::store& from, const runtime::transport& transport,
                       settings how, listener tell)
    : self_{self}, store_{from}, transport_{transport}, settings_{std::move(how)}, tell_{std::move(tell)},
      next_resolver_{hash_text(transport.node) >> 1}, session_{self.id() << 32} {
  open_mirror();
  ask_next_resolver(false); // it may know that the tables are too large, long before the mirror does
}

void row_supply::subscribe(const topic& wanted) {
  wanted_.insert(wanted);
  for (auto* link : {link_.get(), next_link_.get()})
    if (link != nullptr)
      link->subscribe(wanted);
  tell_.review_soon();
}

void row_supply::unsubscribe(const topic& wanted) {
  wanted_.erase(wanted);
  for (auto* link : {link_.get(), next_link_.get()})
    if (link != nullptr)
      link->unsubscribe(wanted);
  tell_.review_soon();
}

const row_index& row_supply::rows() const noexcept {
  return is_whole_ ? mirror_->rows() : link_ ? link_->rows() : unfinished_;
}

std::optional<ip_prefix> row_supply::answer_to(const topic& wanted) const {
  if (is_whole_) // of all tables: until then the mirror may be dropped for a resolver
    return mirror_->is_live() ? std::optional{wanted.eids} : std::nullopt;
  if (!link_)
    return std::nullopt;
  return wanted.is_resolved() ? link_->answer_to(wanted) : wanted.eids;
}

bool row_supply::is_current() const {
  return is_whole_ ? mirror_->is_current() : link_ && link_->is_current();
}

bool row_supply::fits(const state_size& tables, std::uint64_t times) const noexcept {
  const auto& room = settings_.room;
  return room.rows == 0 || settings_.resolvers.empty() ||
         (times * tables.rows <= room.rows && times * tables.bytes <= room.bytes);
}

void row_supply::open_mirror() {
  const auto changed = [this](const row_change& change) {
    if (is_whole_)
      tell_.changed(change);
    tell_.review_soon();
  };
  const auto turned = [this] {
    if (is_whole_)
      tell_.answered(nullptr);
    tell_.review_soon();
  };
  mirror_ = std::make_unique<table_mirror>(store_, table_mirror::listener{changed, turned});
}

void row_supply::open_next_link() {
  const auto changed = [this](const resolver_link& from, const row_change& change) {
    if (&from == link_.get())
      tell_.changed(change);
  };
  const auto answered = [this](const resolver_link& from, const topic& wanted) {
    if (&from == link_.get())
      tell_.answered(&wanted);
  };
  const auto& resolver = settings_.resolvers[next_resolver_++ % settings_.resolvers.size()];
  next_link_ = std::make_unique<resolver_link>(self_, transport_, resolver, ++session_,
                                               resolver_link::listener{changed, answered, tell_.review_soon});
  heard_.reset();
  for (const auto& wanted : wanted_)
    next_link_->subscribe(wanted);
}

bool row_supply::needs_next_link() const {
  if (is_whole_)
    return !fits(mirror_->rows().size());
  // One that is behind gives way only to one that is not: that one might be further behind.
  return !link_ || link_->has_failed() || (!link_->is_current() && heard_ && heard_->is_current);
}

void row_supply::review() {
  review_next_link();
  review_mirror();
  if (!next_link_ && needs_next_link() && failures_ < settings_.resolvers.size())
    open_next_link();
  for (auto* link : {link_.get(), next_link_.get()})
    if (link != nullptr)
      link->send();
}

void row_supply::review_mirror() {
  if (is_whole_) {
    // The store need not send the rest of a first snapshot that is too large.
    if (mirror_->is_live() || !heard_ || (fits(heard_->tables) && fits(mirror_->rows().size())))
      return;
    is_whole_ = false;
    unfinished_ = std::exchange(mirror_, nullptr)->rows();
    return;
  }
  // Only well below the bound, or tables of about that size would be read again and again.
  const auto is_small = [this](std::uint64_t times) { return link_ && fits(link_->standing()->tables, times); };
  if (!mirror_ && is_small(2) && link_->is_current())
    open_mirror();
  else if (mirror_ && (!is_small(1) || !fits(mirror_->rows().size())))
    mirror_.reset();
  if (!mirror_ || !mirror_->is_current())
    return;
  log_event(event_kind::change, spdlog::level::info,
            "all mappings, paths and instances fit this edge's cache again, so it holds them all");
  is_whole_ = true;
  next_link_.reset();
  tell_differences(std::exchange(link_, nullptr)->rows());
}

void row_supply::review_next_link() {
  if (!next_link_)
    return;
  if (next_link_->has_failed()) {
    tell_.failed("cannot pull state from store node " + next_link_->resolver() + ": " + next_link_->failure());
    if (is_whole_)
      heard_ = next_link_->standing();
    ++failures_;
    next_link_.reset();
    return;
  }
  if (!next_link_->can_take_over([this](const topic& wanted) { return answer_to(wanted).has_value(); }))
    return;
  if (!link_)
    log_event(
        event_kind::change, spdlog::level::info,
        fmt::format("the cluster's {} mappings, paths and instances exceed store.cache, so this edge pulls them on "
                    "demand; while the store is away it forwards only what it has cached",
                    next_link_->standing()->tables.rows));
  const auto& former = rows();
  const auto former_mirror = std::exchange(mirror_, nullptr);
  const auto former_link = std::exchange(link_, std::move(next_link_));
  is_whole_ = false;
  tell_differences(former);
  unfinished_ = {};
}

void row_supply::tell_differences(const row_index& former) {
  const auto& now = rows();
  for (const auto of : mirrored_tables)
    for (auto& row : now.rows_of(topic::held(of)))
      if (auto before = former.find(of, row->key); !before || *before != *row) {
        auto was = before ? decode_row(*before) : nullptr, value = decode_row(*row);
        tell_.changed({std::move(before), std::move(row), std::move(was), std::move(value)});
      }
  for (const auto of : mirrored_tables | std::views::reverse)
    for (auto& row : former.rows_of(topic::held(of)))
      if (!now.find(of, row->key)) {
        auto was = decode_row(*row);
        tell_.changed({std::move(row), nullptr, std::move(was), nullptr});
      }
  tell_.answered(nullptr);
}

void row_supply::tick() {
  failures_ = 0;
  if (link_ && !next_link_ && settings_.resolvers.size() > 1 &&
      (ticks_++ % ticks_between_questions == 0 || !link_->is_current()))
    ask_next_resolver(true);
  if (!next_link_ && needs_next_link())
    tell_.review_soon();
}

void row_supply::ask_next_resolver(bool loads) {
  const auto& all = settings_.resolvers;
  if (all.empty() || settings_.room.rows == 0)
    return;
  // Past one that has not answered, or is behind as well.
  if (link_ && ticks_ > 1 && !(heard_ && heard_->is_current))
    ++next_resolver_;
  if (link_ && all[next_resolver_ % all.size()] == link_->resolver())
    ++next_resolver_;
  heard_.reset();
  runtime::request(&self_, transport_, {all[next_resolver_ % all.size()], std::string{resolver_name}},
                   runtime::make_message(resolver_kind::request, encode(resolver_request{.loads = loads})),
                   resolver_heartbeat)
      .then(
          [supply = std::weak_ptr{alive_}, asked = next_resolver_](const runtime::wire_message& reply) {
            if (const auto self = supply.lock(); self && (*self)->next_resolver_ == asked) {
              (*self)->heard_ = decode_resolver_reply(reply.text());
              (*self)->tell_.review_soon();
            }
          },
          [](const caf::error&) {});
}

} // namespace glocal::actors
