#include "actors/edge/sessions/nat_forwards.hpp"

#include <ranges>

namespace glocal::actors {
namespace {

/// So many take a few milliseconds. The keeper looks ten times a second, so 5,000 addresses have their turn in one.
constexpr std::size_t holders_at_once = 500;
constexpr std::chrono::milliseconds between_holder_questions{50};
/// An order is written just before the sets change.
constexpr std::chrono::seconds until_sets_follow{5};

} // namespace

nat_forwards::nat_forwards(const session_context& context, const nat_class& nat, std::string instance)
    : context_{context}, tenant_{nat.tenant}, instance_{std::move(instance)},
      watch_{context.store.watch(store::table::sets, model::nat_keys::forwards_of(nat.name),
                                 [this](const store::watch_event& event) { follow(event); })} {}

nat_forwards::~nat_forwards() {
  context_.store.unwatch(watch_);
  context_.settings.sets->need_all_holders(instance_, false);
}

void nat_forwards::follow(const store::watch_event& event) {
  using kind = store::watch_event::kind;
  if (event.what != kind::put && event.what != kind::erase && event.what != kind::live)
    return;
  has_all_ |= event.what == kind::live;
  rows_.erase(event.entry.key);
  if (auto forward = event.what == kind::put ? model::decode<model::nat_forward>(event.entry.value) : std::nullopt)
    rows_.emplace(event.entry.key, std::move(*forward));
  have_rows_changed_ = true;
  context_.look_soon();
}

void nat_forwards::expect_change(const ended_addresses& of) {
  for (const auto& prefix : of.prefixes() | std::views::keys)
    for (auto at = holders_.lower_bound(prefix.address); at != holders_.end() && prefix.contains(at->first); ++at)
      expected_[at->first] = context_.now() + until_sets_follow;
  next_asking_ = {};
}

std::optional<forward_lists> nat_forwards::take_change() {
  if (!has_all_)
    return std::nullopt;
  if (std::exchange(have_rows_changed_, false))
    list_addresses();
  if (context_.now() >= next_asking_)
    ask_about_some();
  if (!std::exchange(is_due_, false))
    return std::nullopt;
  forward_lists out;
  for (const auto& [inner, outer, own] : rows_ | std::views::values) {
    const auto& present = holders_.at(inner.address);
    const bool is_open = !own || (present && context_.settings.sets->names.same(*own, *present));
    (is_open ? out.open : out.barred).push_back({inner, outer});
  }
  return out;
}

void nat_forwards::list_addresses() {
  context_.settings.sets->need_all_holders(instance_, !rows_.empty());
  auto former = std::exchange(holders_, {});
  for (const auto& forward : rows_ | std::views::values)
    if (auto known = former.extract(forward.inner.address))
      holders_.insert(std::move(known));
    else if (const auto [at, is_new] = holders_.try_emplace(forward.inner.address); is_new)
      ask_about(*at);
  is_due_ = true;
}

void nat_forwards::ask_about_some() {
  const auto now = context_.now();
  next_asking_ = now + between_holder_questions;
  std::erase_if(expected_, [&](const auto& each) { return each.second < now || !holders_.contains(each.first); });
  for (const auto& address : expected_ | std::views::keys)
    ask_about(*holders_.find(address));
  auto at = holders_.lower_bound(next_);
  for (std::size_t asked = 0; asked < holders_at_once && at != holders_.end(); ++asked)
    ask_about(*at++);
  next_ = at != holders_.end() ? at->first : ip_address{};
}

void nat_forwards::ask_about(holder_by_address::value_type& one) {
  auto now = context_.settings.sets->holder_of(tenant_, one.first);
  is_due_ |= now != one.second;
  one.second = std::move(now);
}

} // namespace glocal::actors
