#include "actors/edge/shared/edge_sets.hpp"

#include "actors/model/subscriber_keys.hpp"

#include <utility>

#include <ranges>

namespace glocal::actors {

std::string text_of(const model::match_sets& named) {
  std::string out;
  for (const auto& [key, name] : {std::pair{"set=", &named.set},
                                  {"source_set=", &named.source_set},
                                  {"destination_set=", &named.destination_set}})
    if (!name->empty())
      out.append(out.empty() ? "" : ",").append(key).append(*name);
  if (!named.except.empty())
    out.append(out.empty() ? "" : ",").append("exceptions=").append(std::to_string(named.except.size()));
  return out;
}

bool has_subscribers(const set_uses& uses, const std::string& set, model::tenant_id tenant) {
  if (model::own_sets::is_one(set))
    return model::own_sets::tenant_of(set) == tenant;
  const auto use = uses.find(set);
  return use == uses.end() ? tenant == 0 : use->second.tenants.contains(tenant);
}

members::claim_source source_of_claims(std::string_view set) noexcept {
  using enum members::claim_source;
  return !model::own_sets::is_one(set)                  ? file
         : set.starts_with(model::own_sets::accounting) ? session
         : set.starts_with(model::own_sets::leases)     ? lease
                                                        : record;
}

std::string holder_in(const named_members& sets, const ip_prefix& address, members::label_history::time_point when) {
  std::string out;
  members::claim_rank best;
  for (const auto& [name, set] : sets) {
    const std::lock_guard lock{set->mutex};
    auto found = set->former_labels.label_at(set->list, address, when);
    if (const members::claim_rank rank{source_of_claims(name), found.length};
        !found.label.empty() && (out.empty() || rank.beats(best))) {
      out = std::move(found.label);
      best = rank;
    }
  }
  return out;
}

namespace {

bool has_names(const shared_members& set) {
  const std::lock_guard lock{set.mutex};
  return set.list.names() > 0;
}

} // namespace

std::string edge_sets::label_at(model::tenant_id tenant, const ip_address& address,
                                members::label_history::time_point when) const {
  const std::lock_guard lock{mutex_};
  return holder_in(subscribers_of(tenant).read, {address, address.bits()}, when);
}

std::optional<std::string> edge_sets::holder_of(model::tenant_id tenant, const ip_address& address) const {
  const auto sets = of_subscribers(tenant);
  const auto leaves_it_out = [&](const auto& set) {
    return std::ranges::any_of(set.second->elsewhere, [&](const auto& each) { return each.contains(address); });
  };
  if (!sets || sets->has_unread || std::ranges::any_of(sets->read, leaves_it_out))
    return {};
  if (const auto changed = unknown_holders(tenant)) {
    dataplane::packet_fields from;
    from.source = from.destination = address;
    auto answer = dataplane::membership::yes;
    changed->narrow(dataplane::set_subject::source, {&from, 1}, {&answer, 1});
    if (answer == dataplane::membership::yes)
      return {};
  }
  return holder_in(sets->read, {address, address.bits()});
}

void edge_sets::need_all_holders(const std::string& who, bool is_needed) {
  const std::lock_guard lock{mutex_};
  if (is_needed ? needing_all_holders_.insert(who).second : needing_all_holders_.erase(who) > 0)
    on_use_();
}

bool edge_sets::needs_all(const std::string& name) const {
  const std::lock_guard lock{mutex_};
  if (!uses_ || !uses_->contains(name))
    return !needing_all_holders_.empty();
  const auto& use = uses_->at(name);
  return use.needs_all || (!use.tenants.empty() && !needing_all_holders_.empty());
}

subscriber_sets edge_sets::subscribers_of(model::tenant_id tenant) const {
  subscriber_sets out;
  for (const auto& [name, held] : sets_) {
    if (!uses_ || !has_subscribers(*uses_, name, tenant))
      continue;
    if (held.members)
      out.read.emplace_back(name, held.members);
    else
      out.has_unread = true;
  }
  return out;
}

std::optional<subscriber_sets> edge_sets::of_subscribers(model::tenant_id tenant) const {
  const std::lock_guard lock{mutex_};
  if (!uses_ || !is_listed_)
    return {};
  auto out = subscribers_of(tenant);
  for (const auto& [name, held] : sets_)
    if (!held.members)
      out.has_any_unread = true;
    else if (name == model::own_sets::of_records(tenant))
      out.records = held.members;
    else if (!model::own_sets::is_one(name) && has_names(*held.members))
      out.with_names.emplace_back(name, held.members);
  return out;
}

std::set<model::tenant_id> edge_sets::tenants() const {
  std::set<model::tenant_id> out{0};
  const std::lock_guard lock{mutex_};
  for (const auto& [name, held] : sets_)
    out.insert(model::own_sets::tenant_of(name).value_or(0));
  for (const auto& [name, use] : uses_.value_or(set_uses{}))
    out.insert_range(use.tenants);
  return out;
}

void changed_members::add(const changed_members& more) {
  constexpr std::size_t most_noted = 1 << 16;
  number = std::max(number, more.number);
  is_all |= more.is_all || addresses.size() + names.size() + more.addresses.size() + more.names.size() > most_noted;
  if (is_all) {
    addresses.clear();
    names.clear();
  } else {
    addresses.insert_range(more.addresses);
    names.insert_range(more.names);
  }
}

changed_members edge_sets::take_changed_records() {
  const std::lock_guard lock{mutex_};
  return std::exchange(changed_, {.number = changed_.number});
}

void edge_sets::on_records(std::function<void()> listener) {
  const std::lock_guard lock{mutex_};
  on_records_ = std::move(listener);
}

bool edge_sets::await_names(std::chrono::milliseconds longest) const {
  std::unique_lock lock{mutex_};
  const auto may_have_names = [](const auto& set) { return set.second.members && has_names(*set.second.members); };
  return (name_tables_.empty() && std::ranges::none_of(sets_, may_have_names)) ||
         has_joined_.wait_for(lock, longest, [this, wanted = changed_.number] { return joined_up_to_ >= wanted; });
}

void edge_sets::note_records(changed_members more) {
  const bool was_empty = changed_.empty();
  more.number = changed_.number + 1;
  changed_.add(more);
  if (was_empty)
    on_records_();
}

void edge_sets::note_changed_records(std::span<const std::string_view> keys) {
  changed_members more;
  for (const auto key : keys)
    if (const auto address = members::address_of(key))
      more.addresses.insert(*address);
    else if (const auto name = members::name_in(key))
      more.names.emplace(*name);
  if (const std::lock_guard lock{mutex_}; !more.empty())
    note_records(std::move(more));
}

std::optional<dataplane::set_questions> edge_sets::questions(model::tenant_id tenant,
                                                             const model::match_sets& named) const {
  const std::lock_guard lock{mutex_};
  auto sets = tables_of(tenant, named);
  if (!sets)
    return {};
  dataplane::set_questions out{std::move(*sets)};
  for (const auto& each : named.except)
    if (auto its = tables_of(tenant, each.sets))
      out.except.push_back({each.match, std::move(*its)});
  return out;
}

std::optional<std::vector<dataplane::set_question>> edge_sets::tables_of(model::tenant_id tenant,
                                                                         const model::named_sets& named) const {
  using enum dataplane::set_subject;
  std::vector<dataplane::set_question> out;
  for (const auto& [subject, name] :
       {std::pair{packet, &named.set}, {source, &named.source_set}, {destination, &named.destination_set}}) {
    if (name->empty())
      continue;
    const auto held = sets_.find(*name);
    const auto of_names = name_tables_.find({tenant, *name});
    const bool is_held = held != sets_.end(), is_named = of_names != name_tables_.end();
    const bool awaits_names =
        !are_names_joined_ && (sets_.contains(model::own_sets::of_records(tenant)) ||
                               (is_held && held->second.members && has_names(*held->second.members)));
    if (!is_listed_ || awaits_names)
      out.push_back({nullptr, subject});
    else if (is_held)
      out.push_back({held->second.table, subject, is_named ? of_names->second : nullptr});
    else if (is_named)
      out.push_back({of_names->second, subject});
    else
      return {};
  }
  return out;
}

dataplane::membership edge_sets::ask(model::tenant_id tenant, const model::match_sets& named,
                                     const dataplane::packet_fields& packet) const {
  auto out = dataplane::membership::no;
  if (const auto all = questions(tenant, named))
    dataplane::ask_sets(*all, {&packet, 1}, {&out, 1});
  return out;
}

std::vector<std::string> edge_sets::missing() const {
  std::vector<std::string> out;
  const std::lock_guard lock{mutex_};
  for (const auto& [name, use] : uses_.value_or(set_uses{}))
    if (is_listed_ && !sets_.contains(name) &&
        !std::ranges::contains(name_tables_ | std::views::keys | std::views::values, name))
      out.push_back(name);
  return out;
}

edge_sets::versions edge_sets::version() const {
  const std::lock_guard lock{mutex_};
  return version_;
}

void edge_sets::on_change(std::function<void()> listener) {
  const std::lock_guard lock{mutex_};
  on_change_ = std::move(listener);
}

void edge_sets::use(set_uses uses) {
  const std::lock_guard lock{mutex_};
  if (uses_ == uses)
    return;
  uses_ = std::move(uses);
  on_use_();
  note_records({.is_all = true});
}

std::optional<set_uses> edge_sets::uses() const {
  const std::lock_guard lock{mutex_};
  return uses_;
}

void edge_sets::on_use(std::function<void()> listener) {
  const std::lock_guard lock{mutex_};
  on_use_ = std::move(listener);
}

void edge_sets::await_list() {
  const std::lock_guard lock{mutex_};
  is_listed_ = are_names_joined_ = false;
}

void edge_sets::list(const std::set<std::string>& names) {
  const std::lock_guard lock{mutex_};
  if (std::exchange(is_listed_, true))
    return;
  for (const auto& name : names)
    sets_.try_emplace(name);
  ++version_.tables;
  on_change_();
  note_records({.is_all = true});
}

void edge_sets::put(const std::string& name, std::shared_ptr<const dataplane::member_table> table,
                    std::shared_ptr<const shared_members> members) {
  held_set former{std::move(table), std::move(members)}; // freed after the lock
  const std::lock_guard lock{mutex_};
  std::swap(sets_[name], former);
  tell_of(name, version_.tables);
  note_records({.is_all = true});
}

void edge_sets::erase(const std::string& name) {
  decltype(sets_)::node_type former; // freed after the lock
  const std::lock_guard lock{mutex_};
  if ((former = sets_.extract(name)))
    tell_of(name, version_.tables);
  note_records({.is_all = true});
}

void edge_sets::put_name_tables(name_table_map tables, std::uint64_t up_to) {
  const std::lock_guard lock{mutex_};
  joined_up_to_ = std::max(joined_up_to_, up_to);
  has_joined_.notify_all();
  if (std::exchange(are_names_joined_, true) && tables == name_tables_)
    return;
  name_tables_.swap(tables); // the former are freed after the lock
  ++version_.tables;
  on_change_();
}

void edge_sets::put_unknown_holders(table_by_tenant tables) {
  const std::lock_guard lock{mutex_};
  if (tables == unknown_holders_)
    return;
  unknown_holders_.swap(tables); // the former are freed after the lock
  ++version_.tables;
  on_change_();
}

std::shared_ptr<const dataplane::member_table> edge_sets::unknown_holders(model::tenant_id tenant) const {
  const std::lock_guard lock{mutex_};
  const auto found = unknown_holders_.find(tenant);
  return found != unknown_holders_.end() ? found->second : nullptr;
}

void edge_sets::note_changed_members(const std::string& name) {
  const std::lock_guard lock{mutex_};
  tell_of(name, version_.members);
}

void edge_sets::tell_of(const std::string& name, std::uint64_t& version) {
  if (!uses_ || !uses_->contains(name))
    return;
  ++version;
  on_change_();
}

} // namespace glocal::actors
