#include "actors/subscribers/meter_book.hpp"

#include "base/hash.hpp"

#include <atomic>
#include <ranges>

namespace glocal::actors {
namespace {

std::uint64_t holder_mark(const subscriber_name& id) noexcept {
  return hash_text(id.label, id.tenant) | 1;
}

std::uint32_t byte_time_of(std::uint32_t kbps) noexcept {
  constexpr std::uint64_t of_one_kbps = std::uint64_t{8'000'000} << meter_fraction_bits;
  return kbps == 0 ? 0
                   : static_cast<std::uint32_t>(of_one_kbps /
                                                std::clamp(kbps, members::least_rate_kbps, members::most_rate_kbps));
}

void set_rates(subscriber_meter& meter, members::rate_plan plan) noexcept {
  for (const auto& [way, kbps] : {std::pair{meter_down, plan.down_kbps}, {meter_up, plan.up_kbps}})
    if (const auto wanted = byte_time_of(kbps); std::atomic_ref{meter.byte_time[way]}.exchange(wanted) != wanted)
      std::atomic_ref{meter.due_ns[way]} = 0; // the burst of a slow plan is a debt of many seconds
}

byte_counts take_counts(subscriber_meter& meter) noexcept {
  const auto take = [&](int way) -> std::uint64_t {
    const std::atomic_ref bytes{meter.bytes[way]};
    return bytes.load(std::memory_order_relaxed) != 0 ? bytes.exchange(0) : 0;
  };
  return {take(meter_down), take(meter_up)};
}

ip_prefix prefix_in(std::string_view key) noexcept {
  return members::address_of(key).value_or(ip_prefix{});
}

} // namespace

meter_book::meter_book(std::span<subscriber_meter> meters, members::name_rule names) : meters_{meters}, names_{names} {
  used() = std::min<std::uint64_t>(used(), meters_.size() - 1);
  for (std::uint32_t index = 1; index <= used(); ++index)
    if (meters_[index].holder == 0 || !inherited_.emplace(meters_[index].holder, index).second)
      free_meter(index);
}

std::optional<std::uint32_t> meter_book::take_meter(const subscriber_name& id) {
  if (const auto former = inherited_.extract(holder_mark(id)))
    return former.mapped();
  if (!has_room())
    return std::nullopt;
  if (free_.empty())
    free_.push_back(static_cast<std::uint32_t>(++used()));
  const auto index = free_.back();
  free_.pop_back();
  meters_[index].holder = holder_mark(id);
  return index;
}

void meter_book::free_meter(std::uint32_t index) {
  set_rates(meters_[index], {});
  (void)take_counts(meters_[index]);
  meters_[index].holder = 0;
  free_.push_back(index);
}

bool meter_book::assign(model::tenant_id tenant, const ip_prefix& address, const std::optional<address_terms>& terms) {
  const address_key key{tenant, members::key_of(address)};
  if (const auto former = addresses_.find(key); former != addresses_.end()) {
    if (former->second == terms)
      return true;
    const auto& id = *changed_.emplace(tenant, names_.fold(former->second.label)).first;
    subscribers_.at(id).addresses.erase(address);
    addresses_.erase(former);
    editor_.erase(tenant, address);
  }
  if (!terms)
    return true;
  const subscriber_name id{tenant, names_.fold(terms->label)};
  auto its = subscribers_.find(id);
  if (its == subscribers_.end()) {
    const auto meter = take_meter({tenant, terms->label});
    if (!meter)
      return false;
    its = subscribers_.emplace(id, subscriber{*meter, terms->label}).first;
  }
  its->second.addresses.insert(address);
  its->second.idle_since.reset();
  changed_.insert(id);
  addresses_.emplace(key, *terms);
  (void)editor_.set({.tenant = tenant,
                     .prefix = address,
                     .rloc = {},
                     .behind = dataplane::far_end::unknown,
                     .mark = its->second.meter});
  return true;
}

void meter_book::apply_plan(model::tenant_id tenant, subscriber& to) {
  members::rate_plan own, of_sets;
  for (const auto& address : to.addresses) {
    const auto& terms = addresses_.at({tenant, members::key_of(address)});
    own = lower_of(own, terms.own);
    of_sets = lower_of(of_sets, terms.of_sets);
  }
  to.plan = own.has_limit() ? own : of_sets;
  set_rates(meters_[to.meter], to.plan);
}

dataplane::set_meters meter_book::order() {
  if (!changed_.empty())
    table_ = addresses_.empty() ? nullptr : editor_.table();
  for (const auto& id : std::exchange(changed_, {}))
    apply_plan(id.tenant, subscribers_.at(id));
  return {table_, meters_};
}

void meter_book::collect(time_point now, const std::function<void(const subscriber_name&, byte_counts)>& take) {
  const auto has_retired = [&](std::optional<time_point>& since) {
    since = since.value_or(now);
    return now - *since > retirement;
  };
  for (auto each = subscribers_.begin(); each != subscribers_.end();) {
    auto& [id, its] = *each;
    if (const auto counts = take_counts(meters_[its.meter]); counts != byte_counts{})
      take({id.tenant, its.spelling}, counts);
    if (its.addresses.empty() && !changed_.contains(id) && has_retired(its.idle_since)) {
      free_meter(its.meter);
      each = subscribers_.erase(each);
    } else
      ++each;
  }
  if (are_all_known_ && has_retired(all_known_since_))
    for (const auto index : std::exchange(inherited_, {}) | std::views::values)
      free_meter(index);
}

std::vector<ip_prefix> meter_book::within(model::tenant_id tenant, const ip_prefix& outer) const {
  std::vector<ip_prefix> out;
  for (auto each = addresses_.lower_bound({tenant, members::key_of(outer)});
       each != addresses_.end() && each->first.first == tenant && outer.contains(prefix_in(each->first.second)); ++each)
    out.push_back(prefix_in(each->first.second));
  return out;
}

void meter_book::each(
    const std::function<void(model::tenant_id, const ip_prefix&, const address_terms&)>& visit) const {
  for (const auto& [key, terms] : addresses_)
    visit(key.first, prefix_in(key.second),
          {subscribers_.at({key.first, names_.fold(terms.label)}).spelling, terms.own, terms.of_sets});
}

std::optional<meter_book::subscriber_view> meter_book::find(const subscriber_name& id) const {
  const auto found = subscribers_.find({id.tenant, names_.fold(id.label)});
  if (found == subscribers_.end() || found->second.addresses.empty())
    return std::nullopt;
  return subscriber_view{
      {id.tenant, found->second.spelling}, {std::from_range, found->second.addresses}, found->second.plan};
}

std::optional<meter_book::subscriber_view> meter_book::find(model::tenant_id tenant, const ip_prefix& address) const {
  for (int length = address.length; length >= 0; --length)
    if (const auto found = addresses_.find(
            {tenant, members::key_of(ip_prefix::make(address.address, static_cast<std::uint8_t>(length)))});
        found != addresses_.end())
      return find({tenant, found->second.label});
  return std::nullopt;
}

} // namespace glocal::actors
