#include "actors/edge/agent/host_cache.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace glocal::actors {
namespace {

/// Flows that begin together must not evict each other's mappings; and a resolver takes only so many subscriptions.
constexpr std::size_t least_pulls = 64, greatest_pulls = std::size_t{1} << 18;
/// Beyond those of the covers: for tenants, and for answers that have yet to evict others.
constexpr std::size_t spare_marks = 8192;
/// A cover that has had so many is dropped, and narrower ones take its place as packets come.
constexpr unsigned most_inner_changes = 16;

std::array<ip_prefix, 2> all_addresses() {
  return {ip_prefix{{.family = ip_family::v4}}, ip_prefix{{.family = ip_family::v6}}};
}

} // namespace

host_cache::host_cache(const agent_context& context)
    : context_{context}, most_pulls_{std::clamp(context.settings.most_host_mappings, least_pulls, greatest_pulls)},
      marks_{std::make_shared<dataplane::coverage_marks>(most_pulls_ + spare_marks)} {}

void host_cache::start() {
  for (const auto& attachment : context_.settings.attachments)
    pull_tenant(attachment.tenant).is_own = true;
  if (const auto former = context_.southbound.coverage(); !former.is_whole()) {
    for (const auto& route : former.prefixes->routes() | std::views::join)
      if (dataplane::is_covered(route) && route.prefix.length == 0)
        pull_tenant(route.tenant);
      else if (dataplane::is_covered(route) && route.prefix.length >= zone_length(route.prefix.address.family))
        awaited_.insert(pull({route.tenant, route.prefix}).subscription);
  }
  for (const auto& tenant : tenants_ | std::views::values)
    awaited_.insert(tenant.subscription);
}

host_cache::tenant_pull& host_cache::pull_tenant(model::tenant_id id) {
  const auto [its, is_new] = tenants_.try_emplace(id);
  if (!is_new)
    return its->second;
  its->second.mark = new_mark();
  its->second.subscription = context_.state.hold(topic::of_tenant(id), [this, id](const state_event&) {
    const auto& tenant = tenants_.at(id);
    awaited_.erase(tenant.subscription);
    for (const auto& all : all_addresses())
      (void)prefixes_.set(dataplane::covered_prefix(id, all, tenant.mark));
    note_change();
  });
  return its->second;
}

/// Behind its tenant, whose answer so comes first.
host_cache::host_pull& host_cache::pull(const tenant_eid& asked) {
  auto& tenant = pull_tenant(asked.first);
  const auto [its, is_new] = pulls_.try_emplace(asked);
  if (is_new) {
    ++tenant.pulls;
    its->second.subscription =
        context_.state.hold(topic::hosts(asked.first, asked.second),
                            [this, asked](const state_event& live) { take_answer(asked, live.cover); });
    on_probation_.emplace(its->second.subscription, asked);
  }
  return its->second;
}

void host_cache::look_up(model::tenant_id tenant, const ip_address& address) {
  if (!context_.state.mode().is_whole && (pulls_.size() < most_pulls_ || context_.state.mode().is_current))
    pull({tenant, ip_prefix::make(address, address.bits())});
}

/// Another resolver may answer again, with another cover.
void host_cache::take_answer(const tenant_eid& asked, const ip_prefix& cover) {
  auto& its = pulls_.at(asked);
  awaited_.erase(its.subscription);
  note_change();
  if (const auto former = std::exchange(its.cover, std::nullopt))
    uncover(asked.first, *former);
  if (const auto other = covers_.find({asked.first, cover}); other != covers_.end() && its.is_ahead)
    drop(other->second);
  if (context_.state.mode().is_whole || !covers_.try_emplace({asked.first, cover}, asked).second)
    return drop(asked);
  its.cover = cover;
  if (its.mark == 0)
    its.mark = new_mark();
  (void)prefixes_.set(dataplane::covered_prefix(asked.first, cover, its.mark));
}

/// The switch stops using the cover before its rows go: they go when the resolver has heard of this.
void host_cache::drop(tenant_eid asked) {
  const auto gone = pulls_.extract(asked).mapped();
  context_.state.unsubscribe(gone.subscription);
  on_probation_.erase(gone.subscription);
  proven_.erase(gone.subscription);
  awaited_.erase(gone.subscription);
  --tenants_.at(asked.first).pulls;
  if (gone.mark != 0)
    free_marks_.push_back(gone.mark);
  if (gone.cover)
    uncover(asked.first, *gone.cover);
}

void host_cache::uncover(model::tenant_id tenant, const ip_prefix& cover) {
  covers_.erase({tenant, cover});
  if (zones_.contains({tenant, cover}))
    (void)prefixes_.set(dataplane::uncovered_prefix(tenant, cover));
  else
    prefixes_.erase(tenant, cover);
  note_change();
}

void host_cache::follow(const tenant_fact& fact, bool is_there) {
  const tenant_eid zone{fact.tenant, fact.prefix};
  if (fact.what == tenant_fact::kind::site)
    return;
  if (fact.what == tenant_fact::kind::size && is_there)
    sizes_[fact.tenant] = fact.hosts;
  else if (fact.what == tenant_fact::kind::size)
    sizes_.erase(fact.tenant);
  else if (is_there && zones_.insert(zone).second && !covers_.contains(zone))
    (void)prefixes_.set(dataplane::uncovered_prefix(fact.tenant, fact.prefix));
  else if (!is_there && zones_.erase(zone) > 0 && !covers_.contains(zone))
    prefixes_.erase(fact.tenant, fact.prefix);
  has_new_zones_ = true;
  note_change();
}

void host_cache::follow(const model::eid_mapping& host) {
  for (auto length = zone_length(host.eid.address.family); length < host.eid.length && !covers_.empty(); ++length)
    if (const auto around = covers_.find({host.tenant, ip_prefix::make(host.eid.address, length)});
        around != covers_.end())
      if (auto& its = pulls_.at(around->second); !its.is_ahead && ++its.inner_changes > most_inner_changes) {
        ++evictions_;
        drop(around->second);
      }
}

void host_cache::follow_mode() {
  if (context_.state.mode().is_whole)
    for (const auto& asked : covers_ | std::views::values | std::ranges::to<std::vector>())
      drop(asked);
  has_new_zones_ = true;
  note_change();
}

/// The smallest tenants first, as far as half of the cache goes.
void host_cache::fetch_ahead() {
  std::set<std::pair<std::uint64_t, model::tenant_id>> by_size;
  for (const auto& [id, hosts] : sizes_)
    if (const auto tenant = tenants_.find(id); tenant != tenants_.end() && tenant->second.is_own)
      by_size.emplace(hosts, id);
  std::set<tenant_eid> wanted;
  std::uint64_t hosts = 0;
  for (const auto& [size, id] : by_size)
    if (hosts += size; 2 * hosts <= context_.settings.most_host_mappings)
      for (auto zone = zones_.lower_bound({id, {}}); zone != zones_.end() && zone->first == id; ++zone)
        wanted.insert(*zone);

  std::vector<tenant_eid> outgrown;
  for (const auto& [asked, its] : pulls_)
    if (its.is_ahead && !wanted.contains(asked))
      outgrown.push_back(asked);
  for (const auto& asked : outgrown)
    drop(asked);
  for (const auto& zone : wanted) {
    auto& its = pull(zone);
    its.is_ahead = true;
    on_probation_.erase(its.subscription);
    proven_.erase(its.subscription);
  }
}

/// A quarter is kept for new ones, which have had no time to prove their use.
void host_cache::make_room() {
  while (on_probation_.size() + proven_.size() > most_pulls_) {
    ++evictions_;
    drop((4 * on_probation_.size() > most_pulls_ ? on_probation_ : proven_).begin()->second);
  }
}

bool host_cache::take_change() {
  const bool is_whole = context_.state.mode().is_whole;
  if (!is_whole && std::exchange(has_new_zones_, false))
    fetch_ahead();
  make_room();
  if (!std::exchange(has_changed_, false) || (is_whole && coverage_.is_whole()))
    return false;
  coverage_ = is_whole ? dataplane::eid_coverage{} : dataplane::eid_coverage{prefixes_.table(), marks_};
  return true;
}

void host_cache::tick() {
  const auto& mode = context_.state.mode();
  if (mode.is_whole || context_.now() - looked_at_ < look_period)
    return;
  looked_at_ = context_.now();
  std::vector<tenant_eid> idle;
  for (auto& [asked, its] : pulls_) {
    if (its.is_ahead || !its.cover)
      continue;
    its.idle = take_mark(its.mark) ? 0 : its.idle + 1;
    if (its.looks++ > 0 && its.idle == 0 && on_probation_.erase(its.subscription) > 0)
      proven_.emplace(its.subscription, asked);
    else if (its.idle > 1 && proven_.erase(its.subscription) > 0)
      on_probation_.emplace(its.subscription, asked);
    if (its.idle >= idle_looks && mode.is_current)
      idle.push_back(asked);
  }
  evictions_ += idle.size();
  for (const auto& asked : idle)
    drop(asked);
  drop_idle_tenants();
  // A flow looks at its ends once for each table, and so marks them again.
  if (!pulls_.empty() || !std::ranges::all_of(tenants_ | std::views::values, &tenant_pull::is_own))
    note_change();
}

void host_cache::drop_idle_tenants() {
  for (auto at = tenants_.begin(); at != tenants_.end();) {
    auto& [id, its] = *at;
    its.idle = take_mark(its.mark) || its.pulls > 0 ? 0 : its.idle + 1;
    if (its.is_own || its.idle < idle_looks || !context_.state.mode().is_current) {
      ++at;
      continue;
    }
    context_.state.unsubscribe(its.subscription);
    for (const auto& all : all_addresses())
      prefixes_.erase(id, all);
    if (its.mark != 0)
      free_marks_.push_back(its.mark);
    ++evictions_;
    note_change();
    at = tenants_.erase(at);
  }
}

/// 0 when there are no more: such a cover is pulled again once a minute.
std::uint32_t host_cache::new_mark() {
  if (free_marks_.empty())
    return last_mark_ + 1 < marks_->size() ? ++last_mark_ : 0;
  const auto mark = free_marks_.back();
  free_marks_.pop_back();
  return mark;
}

bool host_cache::take_mark(std::uint32_t mark) {
  return mark != 0 && (*marks_)[mark].exchange(false, std::memory_order_relaxed);
}

void host_cache::note_change() {
  has_changed_ = true;
  context_.refresh_soon();
}

} // namespace glocal::actors
