#include "actors/edge/sessions/tuple_reserver.hpp"

#include <utility>

namespace glocal::actors {
namespace {

/// When a session passes from one instance to the next, the erasure of its old row may come before the new one.
constexpr std::chrono::seconds reservation_linger{2};

} // namespace

tuple_reserver::tuple_reserver(const session_context& context, const session_owner& owner)
    : context_{context}, owner_{owner} {
  watch(model::keys::sessions_lent_by(owner.instance.name));
  if (owner.instance.is_successor)
    watch(model::keys::sessions_of(owner.instance.heir));
}

tuple_reserver::~tuple_reserver() {
  for (const auto id : watches_)
    context_.store.unwatch(id);
}

void tuple_reserver::watch(const std::string& prefix) {
  watches_.push_back(context_.store.watch(
      store::table::sessions, prefix, [this, was_live = false](const store::watch_event& event) mutable {
        if (event.what == store::watch_event::kind::live && !std::exchange(was_live, true))
          ++live_;
        follow(event);
        context_.look_soon();
      }));
}

void tuple_reserver::follow(const store::watch_event& event) {
  using kind = store::watch_event::kind;
  if ((event.what != kind::put && event.what != kind::erase) || !context_.settings.rules.reserves_tuples)
    return;
  if (const auto former = rows_.extract(event.entry.key))
    gone_.emplace_back(context_.now() + reservation_linger, former.mapped());
  const auto row = event.what == kind::put ? model::decode<model::session>(event.entry.value) : std::nullopt;
  if (!row || !row->entry.is_translated())
    return;
  rows_.emplace(event.entry.key, row->entry.reply);
  if (++users_[row->entry.reply] == 1)
    edits_.reserved.push_back(row->entry.reply);
}

void tuple_reserver::look() {
  for (; !gone_.empty() && gone_.front().first <= context_.now(); gone_.pop_front())
    if (const auto& tuple = gone_.front().second; --users_.at(tuple) == 0) {
      users_.erase(tuple);
      edits_.released.push_back(tuple);
    }
  if (!gone_.empty())
    context_.look_later();
  const bool is_first = live_ == watches_.size() && !std::exchange(has_asked_, true);
  edits_.releases_former = is_first;
  if (is_first)
    owner_.table->edit(std::exchange(edits_, {}), guard_.posted<std::vector<bool>>(context_, [this](const auto&) {
      is_ready_ = true;
      context_.look_soon();
    }));
  else if (!edits_.reserved.empty() || !edits_.released.empty())
    owner_.table->edit(std::exchange(edits_, {}), [](const auto&) {});
}

} // namespace glocal::actors
