#include "actors/edge/sessions/nat_holder.hpp"

#include "base/cluster_clock.hpp"
#include "base/events.hpp"

#include <algorithm>
#include <ranges>

namespace glocal::actors {
namespace {

using model::nat_member;

/// Connections move only to a member that has lasted so long.
constexpr std::chrono::seconds steady_time{10};
/// Groups that come closer together are one event.
constexpr std::chrono::milliseconds between_gifts{500};
constexpr std::chrono::seconds least_shyness{15}, most_shyness{900};

} // namespace

nat_holder::nat_holder(const session_context& context, state_client& state, session_holder& sessions, nat_class nat,
                       std::function<void(std::vector<block_event>)> record)
    : context_{context}, state_{state}, sessions_{sessions}, table_{*sessions.owner().table->nat()},
      instance_{sessions.owner().instance.name}, nat_{std::move(nat)}, record_{std::move(record)},
      pulse_{context,
             nat_.name,
             {instance_, context.settings.node, sessions.owner().table->identity()},
             sessions.owner().table},
      owners_watch_{state.subscribe(topic::key(store::table::placement, model::nat_keys::owners(nat_.name)),
                                    [this](const state_event&) {
                                      are_owners_stale_ = true;
                                      context_.look_soon();
                                    })} {
  table_.listen(guard_.posted<nat_news>(context_, [this](nat_news news) { take(std::move(news)); }));
}

nat_holder::~nat_holder() {
  state_.unsubscribe(owners_watch_);
}

void nat_holder::take(nat_news news) {
  for (const auto& [mapping, is_there] : news.mappings)
    if (const auto own = groups_.find(nat_.pool.group_of(mapping.outer.address)); own != groups_.end())
      own->second.note(mapping, is_there);
  for (auto& group : groups_ | std::views::values)
    group.rows().write_some();
  if (!news.events.empty())
    record_(std::move(news.events));
  for (const auto& each : news.stranded)
    endings_.add(each);
  end_misplaced(news.unowned);
  if (news.lingering) {
    auto& report = pulse_.report();
    report.has_more_lingering = news.lingering->size() > model::nat_heartbeat::most_lingering;
    report.lingering = report.has_more_lingering ? std::vector<model::nat_mapping>{} : std::move(*news.lingering);
  }
}

/// A flow keeps its path when its subscriber's block moves to another group. If the function no longer knows it, it
/// would be dropped here for as long as it sends. Once it is ended, its next packet gets the new group's path.
void nat_holder::end_misplaced(const std::vector<five_tuple>& dropped) {
  if (dropped.empty() || !paths_.is_current())
    return;
  const auto crossed = paths_.crossed(nat_.pool.groups);
  for (const auto& each : dropped)
    if (const auto block = nat_.pool.block_of(each.source);
        block && !crossed[nat_.pool.group_of(block->address)].contains(instance_))
      endings_.add(each);
}

void nat_holder::put_all_again() {
  for (auto& group : groups_ | std::views::values)
    group.rows().put_all_again();
}

void nat_holder::look(const holder_view& view, const std::set<std::string>& unreachable) {
  context_.look_later();
  // A class that is made anew with other groups has other instances.
  if (const auto* now = view.vnf_class; now != nullptr && now->nat && now->nat->groups == nat_.pool.groups)
    is_pool_due_ |= std::exchange(nat_.pool, *now->nat) != *now->nat;
  if (auto forwards = forwards_.take_change())
    table_.set_forwards(std::move(*forwards));
  if (forwards_.has_all()) // or a forwarded port could be given out
    give_pool();
  paths_.follow_services();
  endings_.write_some();
  if (!sessions_.is_restored())
    return;

  pulse_.look(owners_.members);
  nat_outlook seen{pulse_.self(), paths_.crossed(nat_.pool.groups), pulse_.dead()};
  seen.self.wants = view.row != nullptr ? demand_of(*view.row) : nat_member::demand::none;
  follow_owners();
  for (auto& [number, group] : groups_) {
    group.look(view.row != nullptr && view.row->takes_flows() && view.row->carries_sessions);
    if (group.state() == nat_group::phase::released)
      seen.released.emplace(number, group.heir());
  }
  if (pulse_.has_row() && paths_.is_current() && view.is_current) {
    give_groups(seen, unreachable);
    keep_owners(seen);
  }
  allocate();
}

void nat_holder::give_pool() {
  if (!is_pool_due_ || context_.now() < next_pool_ || std::exchange(is_giving_pool_, true))
    return;
  is_pool_due_ = false;
  const auto given = [this, fingerprint = nat_.pool.fingerprint()](const std::string& refusal) {
    is_giving_pool_ = false;
    context_.look_soon();
    if (!refusal.empty()) {
      is_pool_due_ = true;
      next_pool_ = context_.now() + std::chrono::seconds{1};
      return context_.note_error("instance " + instance_ + " cannot load the pool of its NAT, will retry: " + refusal);
    }
    has_pool_ = true;
    pulse_.report().pool = fingerprint;
    pulse_.report().pool_since =
        std::chrono::ceil<std::chrono::milliseconds>(cluster_clock::now().time_since_epoch()).count();
  };
  table_.set_pool(nat_.pool, guard_.posted<std::string>(context_, given));
}

nat_member::demand nat_holder::demand_of(const model::vnf_instance& row) const {
  if (!row.takes_flows() || row.node != context_.settings.node)
    return nat_member::demand::none;
  return row.is_successor || context_.now() < shy_until_ ? nat_member::demand::last_resort
                                                         : nat_member::demand::fair_share;
}

void nat_holder::keep_owners(const nat_outlook& seen) {
  if (is_calling_)
    return;
  const auto key = model::nat_keys::owners(nat_.name);
  const auto take = guard_([this](const auto& done) { take_owners(done); });
  if (std::exchange(are_owners_stale_, false)) {
    is_calling_ = true;
    context_.store.get(store::table::placement, key, take);
  } else if (const auto next = next_owners(owners_, seen); next != owners_) {
    is_calling_ = true;
    context_.store.compare_and_set(store::table::placement, key, model::encode(next), owners_version_, 0, take);
  }
}

void nat_holder::take_owners(const expected<store::op_result, store::store_error>& done) {
  is_calling_ = false;
  if (!done) {
    ++context_.counts.store_failures;
    are_owners_stale_ = true;
    return;
  }
  const auto& row = done->found;
  owners_ = (row ? model::decode<model::nat_owners>(row->value) : std::nullopt).value_or(model::nat_owners{});
  owners_version_ = row ? row->version : 0;
  decltype(steady_since_) steady;
  for (const auto& each : owners_.members)
    if (each.wants == nat_member::demand::fair_share)
      steady[each.serial] = steady_since_.try_emplace(each.serial, context_.now()).first->second;
  steady_since_ = std::move(steady);
  // Before the next call, so that a group which has gone and come back begins anew.
  follow_owners();
  context_.look_soon();
}

void nat_holder::follow_owners() {
  const auto serial = pulse_.self().serial;
  if (std::exchange(groups_serial_, serial) != serial)
    groups_.clear();
  const bool is_member = std::ranges::contains(owners_.members, serial, &nat_member::serial);
  std::size_t gained = 0;
  for (std::uint16_t number = 0; number < nat_.pool.groups; ++number)
    if (!is_member || number >= owners_.groups.size() || owners_.groups[number] != instance_)
      groups_.erase(number);
    else if (groups_.try_emplace(number, context_, nat_, table_, paths_, instance_, number).second)
      ++gained;
  if (gained > 0)
    tell_at_ = context_.now() + between_gifts;
  if (!tell_at_ || context_.now() < *tell_at_)
    return;
  tell_at_.reset();
  log_event(event_kind::steering, spdlog::level::info,
            fmt::format("instance {} owns {} of the {} groups of public addresses of class {}", instance_,
                        groups_.size(), nat_.pool.groups, nat_.name));
}

void nat_holder::give_groups(const nat_outlook& seen, const std::set<std::string>& unreachable) {
  const auto now = context_.now();
  bool is_busy = is_preparing_gift_;
  for (auto& [number, group] : groups_) {
    if (group.state() < nat_group::phase::leaving &&
        std::ranges::contains(owners_.members, group.paths_went_to(), &nat_member::instance)) {
      if (seen.self.wants != nat_member::demand::none && now >= shy_until_) {
        shyness_ =
            now - shy_until_ > most_shyness ? least_shyness : std::clamp(2 * shyness_, least_shyness, most_shyness);
        shy_until_ = now + shyness_;
      }
      release(number, group.paths_went_to());
    }
    is_busy |= group.state() >= nat_group::phase::leaving;
  }
  const auto may_get = [&](const nat_member& other, bool has_paths) {
    const auto steady = steady_since_.find(other.serial);
    return !unreachable.contains(other.node) && !seen.dead.contains(other.serial) &&
           (!has_paths || (steady != steady_since_.end() && now - steady->second >= steady_time));
  };
  const auto gift = is_busy ? std::nullopt : next_gift(owners_, seen, may_get);
  if (!gift)
    return;
  if (!seen.crossed[gift->group].contains(instance_))
    return release(gift->group, gift->heir);
  is_preparing_gift_ = true;
  sessions_.store_young_sessions(guard_([this, gift = *gift] {
    is_preparing_gift_ = false;
    release(gift.group, gift.heir);
  }));
}

void nat_holder::release(std::uint16_t group, const std::string& heir) {
  const auto own = groups_.find(group);
  if (own == groups_.end() || own->second.state() >= nat_group::phase::leaving)
    return;
  allocate([post = context_.post, stopped = own->second.leave(heir)] { post(stopped); });
}

void nat_holder::allocate(std::function<void()> done) {
  decltype(allocating_) wanted{{}, groups_serial_};
  for (const auto& [number, group] : groups_)
    if (group.state() == nat_group::phase::allocating)
      wanted.first.insert(number);
  if (std::exchange(allocating_, wanted) != wanted || done)
    table_.allocate(std::move(wanted.first), wanted.second, std::move(done));
}

} // namespace glocal::actors
