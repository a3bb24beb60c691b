#include "actors/edge/shared/edge_sets.hpp"

#include "actors/model/subscriber_keys.hpp"

#include <utility>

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

std::string edge_sets::label_at(model::tenant_id tenant, const ip_address& address,
                                members::label_history::time_point when) const {
  const std::lock_guard lock{mutex_};
  for (const auto& [name, held] : sets_) {
    if (!held.members || !has_subscribers(name, tenant))
      continue;
    const std::lock_guard of_members{held.members->mutex};
    if (auto label = held.members->former_labels.label_at(held.members->list, address, when); !label.empty())
      return label;
  }
  return {};
}

bool edge_sets::has_subscribers(const std::string& name, model::tenant_id tenant) const {
  if (!uses_)
    return false;
  if (model::own_sets::is_one(name))
    return name == model::own_sets::of_accounting(tenant) || name == model::own_sets::of_leases(tenant);
  const auto use = uses_->find(name);
  return use == uses_->end() ? tenant == 0 : use->second.tenants.contains(tenant);
}

std::optional<subscriber_sets> edge_sets::of_subscribers(model::tenant_id tenant) const {
  const std::lock_guard lock{mutex_};
  if (!uses_ || !is_listed_)
    return {};
  subscriber_sets out;
  for (const auto& [name, held] : sets_) {
    if (!has_subscribers(name, tenant))
      continue;
    if (held.members)
      out.read.emplace_back(name, held.members);
    else
      out.has_unread = true;
  }
  return out;
}

void edge_sets::on_records(record_listener listener) {
  const std::lock_guard lock{mutex_};
  on_records_ = std::move(listener);
}

void edge_sets::note_changed_records(std::span<const std::string_view> keys) {
  const std::lock_guard lock{mutex_};
  on_records_(keys);
}

std::optional<dataplane::set_questions> edge_sets::questions(const model::match_sets& named) const {
  const std::lock_guard lock{mutex_};
  auto sets = tables_of(named);
  if (!sets)
    return {};
  dataplane::set_questions out{std::move(*sets)};
  for (const auto& each : named.except)
    if (auto its = tables_of(each.sets))
      out.except.push_back({each.match, std::move(*its)});
  return out;
}

std::optional<std::vector<dataplane::set_question>> edge_sets::tables_of(const model::named_sets& named) const {
  using enum dataplane::set_subject;
  std::vector<dataplane::set_question> out;
  for (const auto& [subject, name] :
       {std::pair{packet, &named.set}, {source, &named.source_set}, {destination, &named.destination_set}}) {
    if (name->empty())
      continue;
    const auto held = sets_.find(*name);
    if (held == sets_.end() && is_listed_)
      return {};
    out.push_back({held == sets_.end() ? nullptr : held->second.table, subject});
  }
  return out;
}

dataplane::membership edge_sets::ask(const model::match_sets& named, const dataplane::packet_fields& packet) const {
  auto out = dataplane::membership::no;
  if (const auto all = questions(named))
    dataplane::ask_sets(*all, {&packet, 1}, {&out, 1});
  return out;
}

std::vector<std::string> edge_sets::missing() const {
  std::vector<std::string> out;
  const std::lock_guard lock{mutex_};
  for (const auto& [name, use] : uses_.value_or(set_uses{}))
    if (is_listed_ && !sets_.contains(name))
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
  on_records_({});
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
  is_listed_ = false;
}

void edge_sets::list(const std::set<std::string>& names) {
  const std::lock_guard lock{mutex_};
  if (std::exchange(is_listed_, true))
    return;
  for (const auto& name : names)
    sets_.try_emplace(name);
  ++version_.tables;
  on_change_();
  on_records_({});
}

void edge_sets::put(const std::string& name, std::shared_ptr<const dataplane::member_table> table,
                    std::shared_ptr<const shared_members> members) {
  held_set former{std::move(table), std::move(members)}; // freed after the lock
  const std::lock_guard lock{mutex_};
  std::swap(sets_[name], former);
  tell_of(name, version_.tables);
  on_records_({});
}

void edge_sets::erase(const std::string& name) {
  decltype(sets_)::node_type former; // freed after the lock
  const std::lock_guard lock{mutex_};
  if ((former = sets_.extract(name)))
    tell_of(name, version_.tables);
  on_records_({});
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
