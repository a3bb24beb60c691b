#include "actors/edge/sessions/session_import.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace glocal::actors {
namespace {

constexpr std::size_t sessions_restored_at_once = 2000;
/// One that the function is making, and the next. More would only keep a path with an earlier turn waiting.
constexpr std::uint64_t most_edits_under_way = 2;
constexpr std::chrono::milliseconds pause_after_failed_check{100}, between_asks_for_tags{500};

std::optional<model::flow_record> flow_in(const std::string& value, const model::session& of) {
  if (!of.is_of_translation)
    return model::decode<model::flow_record>(value);
  const auto made = model::decode<model::translation>(value);
  return made ? std::optional{model::flow_record{{}, {}, made->path, made->translated, made->tenant}} : std::nullopt;
}

} // namespace

session_import::session_import(const session_context& context, const session_owner& owner, session_writer& writer,
                               const std::string& source, tagging tags)
    : context_{context}, owner_{owner}, writer_{writer}, source_{source}, is_own_{source == owner.instance.name},
      tagging_{std::move(tags)},
      watch_{context.store.watch(store::table::sessions, model::keys::sessions_of(source),
                                 [this](const store::watch_event& event) { follow(event); })} {}

session_import::~session_import() {
  context_.store.unwatch(watch_);
}

void session_import::follow(const store::watch_event& event) {
  using kind = store::watch_event::kind;
  if (is_own_ && is_live_) // it is the writer's
    return;
  if (event.what == kind::live) {
    is_live_ = true;
    context_.look_soon();
  }
  if (event.what != kind::put && event.what != kind::erase)
    return;
  auto& row = *rows_.try_emplace(event.entry.key).first;
  auto& its = row.second;
  auto now = event.what == kind::put ? model::decode<model::session>(event.entry.value) : std::nullopt;
  // The source lets go of a path that has left it. Only that a connection has closed there is still news.
  if (its.restored_as && its.session && switched_.contains(its.session->path) && !(now && is_closed(now->entry.state)))
    return;
  its.session = std::move(now);
  its.version = event.entry.version;
  if (its.restored_as || may_be_wanted(its)) {
    enqueue(row);
    context_.look_soon();
  }
}

bool session_import::is_wanted(const source_row& row) const {
  return may_be_wanted(row) && paths_.contains(row.session->path);
}

bool session_import::may_be_wanted(const source_row& row) const {
  return row.session && !is_closed(row.session->entry.state) && row.session->holder != owner_.table->identity() &&
         (row.session->vnf_class == owner_.instance.vnf_class || !context_.settings.rules.checks_class);
}

void session_import::enqueue(rows_by_key::value_type& row) {
  row.second.is_due = false;
  if (!std::exchange(row.second.is_queued, true))
    (row.second.session && row.second.session->entry.master ? children_ : queue_).push_back(&row);
}

void session_import::want(const std::vector<model::path_id>& paths) {
  const auto before = paths_ | std::views::keys | std::ranges::to<std::set>();
  const auto wanted = paths | std::ranges::to<std::set>();
  if (wanted == before)
    return;
  const auto has_gone = [&](model::path_id id) { return !wanted.contains(id); };
  std::erase_if(switched_, has_gone);
  std::erase_if(order_, has_gone);
  std::erase_if(paths_, [&](const auto& each) { return has_gone(each.first); });
  if (!std::ranges::includes(before, wanted))
    ++round_;
  for (const auto id : paths)
    if (paths_.try_emplace(id, round_).second)
      order_.push_back(id);
  for (auto& row : rows_) {
    auto& its = row.second;
    if (!its.session || (before.contains(its.session->path) && wanted.contains(its.session->path)))
      continue;
    its.restored_as.reset();
    if (is_wanted(its))
      enqueue(row);
  }
}

void session_import::note_switched(model::path_id id, bool is_switched) {
  is_switched ? (void)switched_.insert(id) : (void)switched_.erase(id);
}

bool session_import::has_restored(model::path_id id) const {
  const auto& its = paths_.at(id);
  return its.stored_round >= its.round && !untagged_.contains(id);
}

void session_import::ask_for_tags_again() {
  context_.look_later();
  if (!is_complete() || context_.now() < next_tags_)
    return;
  ++round_;
  for (auto& row : rows_)
    if (is_wanted(row.second) && untagged_.contains(row.second.session->path))
      enqueue(row);
  for (const auto id : std::exchange(untagged_, {}))
    if (const auto its = paths_.find(id); its != paths_.end())
      its->second.round = round_;
}

void session_import::look() {
  if (!untagged_.empty())
    ask_for_tags_again();
  check_some();
  has_read_all_ |= !is_reading();
  restore_some();
  if (!is_reading() && asked_round_ != round_)
    store_restored();
}

bool session_import::is_reading() const noexcept {
  return !is_live_ || is_checking_ || !queue_.empty() || !children_.empty();
}

void session_import::store_restored() {
  std::vector<model::path_id> made;
  bool are_all_made = edits_made_ == edits_sent_;
  for (auto& [id, its] : paths_)
    if (!its.due.empty() || its.last_edit > edits_made_)
      are_all_made = false;
    else if (std::exchange(its.asked_round, round_) < its.round)
      made.push_back(id);
  if (made.empty() && !are_all_made)
    return;
  if (are_all_made)
    asked_round_ = round_;
  writer_.after_storing(guard_([this, made = std::move(made), are_all_made, round = round_] {
    for (const auto id : made)
      if (const auto its = paths_.find(id); its != paths_.end())
        its->second.stored_round = round;
    if (!are_all_made)
      return;
    stored_round_ = round;
    next_tags_ = context_.now() + between_asks_for_tags;
  }));
}

void session_import::check_some() {
  auto& from = queue_.empty() && is_live_ ? children_ : queue_;
  // Until the last of its own rows is there, the watch would take the writer's for a former function's.
  if (is_checking_ || from.empty() || (is_own_ && !is_live_))
    return;
  if (context_.now() < next_try_)
    return context_.look_later();
  std::vector<rows_by_key::value_type*> rows;
  store::batch operations;
  session_edits edits;
  model::tags_by_path wished;
  for (; !from.empty() && rows.size() < sessions_restored_at_once; from.pop_front()) {
    auto& its = from.front()->second;
    its.is_queued = false;
    if (may_be_wanted(its)) {
      rows.push_back(from.front());
      operations.emplace_back(
          store::get_op{its.session->is_of_translation ? store::table::translations : store::table::flows,
                        model::keys::flow(its.session->tenant, its.session->flow)});
      if (is_wanted(its))
        wished.emplace(its.session->path, its.session->tag);
    } else if (its.restored_as) {
      edits.erased.push_back(*std::exchange(its.restored_as, {}));
    }
  }
  if (!edits.erased.empty())
    owner_.table->edit(std::move(edits), [](const auto&) {});
  if (rows.empty())
    return context_.look_soon();
  is_checking_ = true;
  const auto take = [this, rows](const store::batch_reply& done) {
    is_checking_ = false;
    if (!done) {
      ++context_.counts.store_failures;
      next_try_ = context_.now() + pause_after_failed_check;
    }
    for (std::size_t i = 0; i < rows.size(); ++i) {
      auto& its = rows[i]->second;
      const auto& found = done ? (*done)[i].found : std::nullopt;
      if (!done)
        enqueue(*rows[i]);
      if (its.is_queued || !its.session)
        continue;
      const auto flow = found ? flow_in(found->value, *its.session) : std::nullopt;
      const bool is_same = flow && its.session->is_of(*flow, found->version);
      if (is_same)
        its.session->path = flow->path;
      if (is_wanted(its) && (is_same || !context_.settings.rules.checks_flow))
        make_due(*rows[i]);
    }
    look();
  };
  auto read = guard_([this, operations = std::move(operations), take]() mutable {
    context_.store.execute(std::move(operations), guard_(take));
  });
  tagging_.give ? tagging_.give(wished, std::move(read)) : read();
}

void session_import::make_due(rows_by_key::value_type& row) {
  const auto& session = row.second.session.value();
  auto& due = paths_.at(session.path).due;
  // The kernel needs its master first, which may be on a path with a later turn.
  if (const auto& master = session.entry.master)
    if (const auto found = rows_.find(model::keys::session(source_, session.tenant, *master)); found != rows_.end())
      due.push_back(&*found);
  row.second.is_due = true;
  due.push_back(&row);
}

/// Until all is read, the first path has the processors to itself.
void session_import::restore_some() {
  while (edits_sent_ - edits_made_ < most_edits_under_way) {
    std::vector<rows_by_key::value_type*> rows;
    for (const auto id : order_ | std::views::take(has_read_all_ ? std::ssize(order_) : 1))
      for (auto& due = paths_.at(id).due; !due.empty() && rows.size() < sessions_restored_at_once; due.pop_front())
        if (auto& its = due.front()->second; std::exchange(its.is_due, false) && is_wanted(its))
          rows.push_back(due.front());
    if (rows.empty())
      return;
    restore(rows);
  }
}

void session_import::restore(const std::vector<rows_by_key::value_type*>& rows) {
  const auto tags = context_.settings.tags->of(owner_.instance.name);
  session_edits edits;
  std::vector<std::pair<model::session, bool>> sessions;
  for (auto* row : rows) {
    auto session = row->second.session.value();
    if (tagging_.give && !tags.contains(session.path) && may_wait_.contains(session.path)) {
      untagged_.insert(session.path);
      continue;
    }
    if (!fit_zone(session, tags)) {
      count_lost();
      continue;
    }
    if (owner_.grants_by_mark && context_.settings.rules.bypass.clears_mark)
      session.entry.mark &= ~model::bypass_mark;
    const bool is_new = !std::exchange(row->second.restored_as, session.entry.original);
    paths_.at(session.path).last_edit = edits_sent_ + 1;
    edits.restored.push_back(session.entry);
    sessions.emplace_back(std::move(session), is_new);
  }
  if (sessions.empty())
    return;
  ++edits_sent_;
  const auto shared = std::make_shared<decltype(sessions)>(std::move(sessions));
  // Not under this import's guard alone: an entry that the writer does not know would stay for good.
  const auto adopt = writer_.guarded([&writer = writer_, shared](const std::vector<bool>& taken) {
    for (std::size_t i = 0; i < taken.size(); ++i)
      if (taken[i])
        writer.adopt(std::move((*shared)[i].first));
    writer.look();
  });
  const auto count = guard_([this, shared](const std::vector<bool>& taken) {
    ++edits_made_;
    for (std::size_t i = 0; i < taken.size(); ++i)
      if (!taken[i]) {
        count_lost();
      } else if ((*shared)[i].second) {
        ++counts_.restored;
        ++context_.counts.restored;
      }
    look();
  });
  owner_.table->edit(std::move(edits), [post = context_.post, adopt, count](std::vector<bool> taken) {
    post([adopt = adopt, count = count, taken = std::move(taken)]() mutable {
      adopt(taken);
      count(taken);
    });
  });
}

bool session_import::fit_zone(model::session& row, const model::tags_by_path& tags) const {
  const auto former = std::exchange(row.tag, tags.contains(row.path) ? tags.at(row.path) : std::uint16_t{0});
  if (!tagging_.has_zones || former == row.tag || !context_.settings.rules.follows_tags)
    return true;
  for (auto* zone : {&row.entry.original.zone, &row.entry.reply.zone}) {
    if (*zone != 0 && (*zone != former || row.tag == 0))
      return false;
    *zone = *zone != 0 ? row.tag : std::uint16_t{0};
  }
  return true;
}

void session_import::count_lost() {
  ++counts_.lost;
  ++context_.counts.lost;
}

void session_import::erase_former_rows() {
  for (const auto& [key, row] : rows_)
    if (row.session)
      writer_.rows().erase_former(key, row.version);
}

} // namespace glocal::actors
