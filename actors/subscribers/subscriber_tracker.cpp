#include "actors/subscribers/subscriber_tracker.hpp"

#include "actors/model/subscriber_keys.hpp"
#include "actors/sets/set_limits.hpp"
#include "actors/subscribers/subscriber_finder.hpp"
#include "base/log.hpp"
#include "base/os/thread_watch.hpp"
#include "runtime/actor/atoms.hpp"
#include "runtime/actor/declared_state.hpp"

#include <ranges>

namespace glocal::actors {

using namespace std::chrono_literals;

namespace {

struct names_review {
  changed_members for_meters{};
  std::map<std::string, std::uint64_t> prefixes{};
  std::map<std::string, std::string> problems{};
};

names_review join_names(edge_sets& sets, const std::map<model::tenant_id, subscriber_sets>& by_tenant,
                        const changed_members& due, std::map<model::tenant_id, name_tables>& tables) {
  names_review out;
  edge_sets::name_table_map in_force;
  const auto uses = sets.uses().value_or(set_uses{});
  bool needs_all = false;
  std::erase_if(tables, [&](const auto& each) { return !by_tenant.contains(each.first); });
  for (const auto& [tenant, of_tenant] : by_tenant) {
    const auto [place, is_new] = tables.try_emplace(tenant, sets.names);
    auto& its = place->second;
    if (due.is_all || is_new)
      its.review_all(of_tenant);
    else
      out.for_meters.addresses.insert_range(its.review(of_tenant, due.addresses, due.names));
    for (const auto& [set, joined] : its.by_set()) {
      if (joined.table)
        in_force[{tenant, set}] = joined.table;
      if (joined.has_changed)
        sets.note_changed_members(set);
      if (!joined.problem.empty())
        out.problems[set] = joined.problem;
      out.prefixes[set] += joined.addresses.size();
      needs_all |= uses.contains(set) && uses.at(set).needs_all;
    }
  }
  sets.need_all_holders("names", needs_all);
  sets.put_name_tables(std::move(in_force), due.number);
  return out;
}

struct meters_review {
  dataplane::set_meters order;
  std::size_t subscribers = 0;
  bool has_all = true;
};

meters_review assign_meters(edge_meters& meters, const std::map<model::tenant_id, subscriber_sets>& by_tenant,
                            const changed_members& due, const set_plans& plans) {
  return meters.with_book([&](meter_book& book) {
    bool has_all = true;
    std::uint64_t looked_at = 0;
    for (const auto& [tenant, local] : meters.local()) {
      const auto& sets = by_tenant.at(tenant);
      for (const auto& [name, members] : sets.read) {
        const std::lock_guard of_members{members->mutex};
        looked_at += members->list.size();
      }
      note_progress(longest_work_on(looked_at));
      subscriber_finder finder{tenant, local, sets, plans, book};
      if (due.is_all)
        has_all &= finder.review_all();
      else
        for (const auto& member : due.addresses)
          has_all &= finder.review(member);
    }
    book.retire_inherited();
    return meters_review{book.order(), book.size(), has_all};
  });
}

} // namespace

subscriber_tracker::subscriber_tracker(caf::actor_config& config, const std::string& node,
                                       std::shared_ptr<edge_sets> sets, std::shared_ptr<edge_meters> meters,
                                       caf::actor cache, std::function<void(dataplane::set_meters)> tell)
    : runtime::observed_actor{config, subscriber_tracker_state::kind, name_at(node)}, sets_{std::move(sets)},
      meters_{std::move(meters)}, tell_{std::move(tell)}, cache_{*this, std::move(cache)} {}

caf::behavior subscriber_tracker::make_behavior() {
  sets_->on_records([self = caf::actor_cast<caf::actor>(this)] { caf::anon_send(self, runtime::wake_atom_v); });
  if (meters_)
    cache_.subscribe(topic::prefix(store::table::sets, std::string{model::subscriber_keys::all_plans}),
                     [this](const store::watch_event& event) { follow_plan(event); });
  send(this, runtime::tick_atom_v);
  return caf::message_handler{[this](runtime::wake_atom) { review_names(); },
                              [this](runtime::wake_atom, bool) {
                                are_meters_resting_ = false;
                                review_meters();
                              },
                              [this](runtime::tick_atom) {
                                delayed_send(this, 1s, runtime::tick_atom_v);
                                if (order_)
                                  tell_(*order_);
                                for_meters_.is_all |= state_.has_too_many && meters_work_.open() == 0 &&
                                                      std::chrono::steady_clock::now() - all_meters_reviewed_ > 1min;
                                review_names();
                              }}
      .or_else(cache_.handler());
}

void subscriber_tracker::on_exit() {
  sets_->on_records([] {});
}

void subscriber_tracker::follow_plan(const store::watch_event& event) {
  using enum store::watch_event::kind;
  const auto former = plans_;
  if (event.what == put || event.what == erase)
    follow_plan_row(plans_, event.entry.key, event.what == put ? std::string_view{event.entry.value} : "");
  has_all_plans_ |= event.what == live;
  for_meters_.is_all |= former != plans_;
  review_meters();
}

std::optional<subscriber_tracker::sets_by_tenant> subscriber_tracker::sets_to_review(bool awaits_all) const {
  // A set that this edge can't take must not keep the others from it.
  const bool is_patient = std::chrono::steady_clock::now() - began_ < 1min;
  auto tenants = sets_->tenants();
  if (meters_)
    tenants.insert_range(meters_->local() | std::views::keys);
  sets_by_tenant out;
  for (const auto tenant : tenants) {
    auto sets = sets_->of_subscribers(tenant);
    if (!sets || (is_patient && (awaits_all ? sets->has_any_unread : sets->has_unread)))
      return {};
    out[tenant] = std::move(*sets);
  }
  return out;
}

void subscriber_tracker::review_names() {
  const auto news = sets_->take_changed_records();
  for_names_.add(news);
  for_meters_.add(news);
  review_meters();
  if (names_work_.open() > 0 || for_names_.empty())
    return;
  auto by_tenant = sets_to_review(true);
  if (!by_tenant)
    return;
  names_work_.run([sets = sets_, by_tenant = std::move(*by_tenant), due = std::exchange(for_names_, {}),
                   tables = tables_] { return join_names(*sets, by_tenant, due, *tables); },
                  [this](expected<names_review, set_error>& done) {
                    for_meters_.add(done.value().for_meters);
                    state_.prefixes_of_names = std::move(done->prefixes);
                    state_.failing_sets = std::move(done->problems);
                    review_names();
                  });
}

void subscriber_tracker::review_meters() {
  /// The switch gets a new table for each review.
  constexpr auto least_rest = 50ms;
  if (!meters_ || !has_all_plans_ || are_meters_resting_ || meters_work_.open() > 0 || for_meters_.empty())
    return;
  auto by_tenant = sets_to_review(false);
  if (!by_tenant)
    return;
  const bool is_all = for_meters_.is_all;
  meters_work_.run([meters = meters_, by_tenant = std::move(*by_tenant), due = std::exchange(for_meters_, {}),
                    plans = plans_] { return assign_meters(*meters, by_tenant, due, plans); },
                   [this, is_all, least_rest](expected<meters_review, set_error>& done) {
                     if (!done.value().has_all && !state_.has_too_many)
                       spdlog::warn(
                           "this edge has more subscribers than flow.capacity; the others have no plan and no usage");
                     state_.has_too_many = !done->has_all || (state_.has_too_many && !is_all);
                     state_.subscribers = done->subscribers;
                     if (is_all)
                       all_meters_reviewed_ = std::chrono::steady_clock::now();
                     if (order_ || done->order.addresses)
                       tell_(order_.emplace(std::move(done->order)));
                     are_meters_resting_ = true;
                     delayed_send(this, least_rest, runtime::wake_atom_v, true);
                   });
}

runtime::state_entries subscriber_tracker::state_summary() const {
  return runtime::entries_of(state_);
}

} // namespace glocal::actors
