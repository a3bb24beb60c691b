#include "actors/edge/sessions/session_holder.hpp"

#include "actors/model/recipe.hpp"
#include "base/events.hpp"
#include "base/log.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace glocal::actors {
namespace {

/// By then the digests have told all edges that it takes no more flows, so no connection begins during the handover.
constexpr std::chrono::milliseconds last_flows_time{500};
/// Longer than an heir follows the rows after its switch, and than edges disagree on a path.
constexpr std::chrono::seconds stray_time{5};
/// A function that is made anew takes over its rows long before, unless it fails to start.
constexpr std::chrono::minutes closed_time{10};
constexpr std::chrono::milliseconds between_tellings{500};

bool is_named_by(const model::service_path& path, const std::string& instance) {
  return std::ranges::contains(path.names(), instance);
}

} // namespace

session_holder::session_holder(const session_context& context, session_owner owner, listener tell)
    : context_{context}, owner_{std::move(owner)}, tell_{std::move(tell)} {
  owner_.table->listen(guard_.posted<session_news>(context_, [this](const session_news& news) { take(news); }));
}

void session_holder::take(const session_news& news) {
  if (start_ ? start_->has_all_rows() : is_restored_) // all are reported again after the start
    writer_.take(news);
  if (news.is_complete && !after_reports_.empty()) {
    writer_.after_storing(std::move(after_reports_.front()));
    after_reports_.pop_front();
  }
  granter_.take(news.watched);
  if (news.has_closed)
    close();
  granter_.flush();
  writer_.look();
  if (news.has_closed || !std::ranges::includes(owner_.paths | std::views::keys, writer_.paths() | std::views::keys))
    context_.look_later();
}

void session_holder::close() {
  closed_at_ = closed_at_.value_or(context_.now());
  granter_.follow(nullptr, {});
  start_.reset();
  takeovers_.clear();
  reserver_.reset();
}

bool session_holder::is_over() const noexcept {
  return closed_at_ && writer_.paths().empty() && writer_.waiting() == 0;
}

void session_holder::look(const holder_view& view) {
  owner_.paths.clear();
  for (const auto& [id, known] : view.paths)
    owner_.paths.emplace(id, known->path.tenant);
  if (view.vnf_class != nullptr)
    owner_.pool = view.vnf_class->nat;
  look_at_bypass(view);
  if (!closed_at_ && (!is_restored_ || start_))
    look_at_start(view);
  if (reserver_)
    reserver_->look();
  if (!closed_at_ && is_restored_) {
    look_at_handovers(view);
    look_at_leaving(view);
  }
  look_at_strays(view);
  writer_.look();
}

void session_holder::look_at_start(const holder_view& view) {
  if (!start_) {
    if (!view.is_current || view.vnf_class == nullptr)
      return;
    if (view.vnf_class->rewrites && owner_.table->nat() == nullptr)
      reserver_.emplace(context_, owner_);
    start_.emplace(context_, owner_, writer_, owner_.instance.name, tagging_for(view));
  }
  if (!is_restored_) {
    const auto is_crossed = [this](const auto& each) {
      return std::ranges::contains(each.second->path.instances, owner_.instance.name);
    };
    start_->want(view.paths | std::views::filter(is_crossed) | std::views::keys | std::ranges::to<std::vector>());
  }
  start_->look();
  if (is_restored_ || view.awaits_pool || !start_->is_complete() || (reserver_ && !reserver_->is_ready()))
    return;
  is_restored_ = true;
  if (const auto counts = start_->take_counts(); counts.restored + counts.lost > 0)
    log_event(event_kind::failover, counts.lost > 0 ? spdlog::level::warn : spdlog::level::info,
              fmt::format("instance {} was made anew; sessions: {} carried over, {} lost", owner_.instance.name,
                          counts.restored, counts.lost));
  tell_.sessions_restored();
  store_all(false, [this] {
    if (start_)
      start_->erase_former_rows();
    start_.reset();
  });
}

void session_holder::store_all(bool is_leaving, std::function<void()> then) {
  after_reports_.push_back(std::move(then));
  owner_.table->report_all(is_leaving);
}

void session_holder::store_young_sessions(std::function<void()> then) {
  stores_young_until_ = time_point::max();
  store_all(true, [this, then = std::move(then)] {
    stores_young_until_ = context_.now() + stray_time;
    then();
  });
}

/// Before its arms are open the instance has no tags, and takes those that it had.
session_import::tagging session_holder::tagging_for(const holder_view& view) {
  if (view.vnf_class == nullptr || !view.vnf_class->rewrites)
    return {};
  const auto give = [this](const model::tags_by_path& wished, std::function<void()> done) {
    if (is_restored_)
      return tell_.admit_paths(wished | std::views::keys | std::ranges::to<std::set>(), std::move(done));
    auto tags = context_.settings.tags->of(owner_.instance.name);
    for (const auto& [id, tag] : wished)
      if (!std::ranges::contains(tags | std::views::values, tag) && tags.emplace(id, tag).second)
        context_.settings.tags->give(owner_.instance.name, id, tag);
    done();
  };
  return {give, view.vnf_class->tenants.size() != 1};
}

void session_holder::look_at_handovers(const holder_view& view) {
  std::map<std::string, versioned_paths> pending;
  std::set<model::path_id> fresh;
  for (const auto& [id, known] : view.paths)
    for (const auto& [position, heir, can_wait] : known->path.handovers)
      if (heir == owner_.instance.name) {
        const auto& source = known->path.instances[position];
        pending[source].emplace(id, known);
        // It may be on the path already, for the flows' other end.
        if ((!takeovers_.contains(source) || !takeovers_.at(source).has(id)) &&
            !std::ranges::contains(known->path.instances, heir))
          fresh.insert(id);
      }
  let_go(fresh); // from an earlier time here: the source may have forgotten them since
  for (const auto& source : pending | std::views::keys)
    takeovers_.try_emplace(source, context_, owner_, writer_, source, tagging_for(view));
  for (auto& [source, takeover] : takeovers_)
    takeover.look(pending[source]);
  std::erase_if(takeovers_, [](const auto& each) { return each.second.is_over(); });
}

/// An instance that its class has outdated grants nothing: the new rules may refuse what it has accepted.
void session_holder::look_at_bypass(const holder_view& view) {
  const auto* of = view.vnf_class;
  owner_.grants_by_mark = of != nullptr && of->bypass == model::bypass_mode::marked;
  const bool grants = !closed_at_ && of != nullptr && of->bypass != model::bypass_mode::never && view.row != nullptr &&
                      view.row->phase != model::instance_phase::starting && view.row->recipe == model::recipe_of(*of);
  std::set<model::path_id> crossing;
  for (const auto& [id, known] : view.paths)
    if (grants && std::ranges::contains(known->path.instances, owner_.instance.name))
      crossing.insert(crossing.end(), id);
  granter_.follow(grants ? of : nullptr, std::move(crossing));
  granter_.flush();
}

void session_holder::look_at_leaving(const holder_view& view) {
  if (view.row == nullptr || view.row->takes_flows() || view.row->phase == model::instance_phase::starting) {
    leaving_since_.reset();
    ++departures_;
    const bool has_stored_young = stores_young_until_ && context_.now() >= *stores_young_until_;
    if (has_stored_young)
      stores_young_until_.reset();
    if (std::exchange(departure_, departure::none) != departure::none || has_stored_young)
      store_all(false, [] {});
    return;
  }
  leaving_since_ = leaving_since_.value_or(context_.now());
  if (departure_ == departure::none && context_.now() - *leaving_since_ >= last_flows_time) {
    departure_ = departure::storing;
    store_all(true, [this, number = departures_] {
      if (number == departures_)
        departure_ = departure::stored;
    });
  }
  // `vnf apply` waits for the handover, and so for the end of the former version's grants.
  if (departure_ == departure::stored && !view.paths.empty() && context_.now() >= next_telling_ &&
      !granter_.awaits_confirmation()) {
    next_telling_ = context_.now() + between_tellings;
    tell_.sessions_stored();
  }
  if (departure_ == departure::none || !view.paths.empty())
    context_.look_later();
}

/// The store is asked, as the edge's cache may be behind, or have dropped a path.
void session_holder::look_at_strays(const holder_view& view) {
  const auto now = context_.now();
  const bool is_abandoned = closed_at_ && (now - *closed_at_ >= closed_time ||
                                           (view.is_current && view.row == nullptr && view.paths.empty()));
  if (is_abandoned)
    (void)writer_.drop(writer_.paths() | std::views::keys | std::ranges::to<std::set>());
  std::erase_if(strays_, [&](const auto& each) {
    return view.paths.contains(each.first) || !writer_.paths().contains(each.first);
  });
  std::vector<model::path_id> due;
  store::batch operations;
  for (const auto id : writer_.paths() | std::views::keys)
    if (!view.paths.contains(id) && now - strays_.try_emplace(id, now).first->second >= stray_time &&
        due.size() < store::limits::batch_operations) {
      due.push_back(id);
      operations.emplace_back(store::get_op{store::table::paths, model::keys::path(id)});
    }
  if (!strays_.empty() || closed_at_)
    context_.look_later();
  if (due.empty() || std::exchange(is_asking_, true))
    return;
  context_.store.execute(
      std::move(operations), guard_([this, due](const store::batch_reply& done) {
        is_asking_ = false;
        std::set<model::path_id> left, gone;
        for (std::size_t i = 0; i < due.size(); ++i) {
          if (!done || strays_.erase(due[i]) == 0 || owner_.paths.contains(due[i]))
            continue;
          const auto& found = (*done)[i].found;
          if (const auto path = found ? model::decode<model::service_path>(found->value) : std::nullopt; !path)
            gone.insert(due[i]);
          else if (!is_named_by(*path, owner_.instance.name))
            left.insert(due[i]);
        }
        // Their flows may be decided again, and come by this instance.
        closed_at_ ? (void)writer_.drop(gone) : writer_.find_again(gone);
        let_go(left);
        writer_.look();
      }));
}

void session_holder::let_go(const std::set<model::path_id>& paths) {
  if (auto tuples = writer_.drop(paths); !tuples.empty() && context_.settings.rules.lets_go)
    owner_.table->edit({.erased = std::move(tuples)}, [](const auto&) {});
}

} // namespace glocal::actors
