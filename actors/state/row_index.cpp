#include "actors/state/row_index.hpp"

#include <algorithm>
#include <bit>

namespace glocal::actors {
namespace {

/// What a row's places in the index take beside its key and value, about.
constexpr std::uint64_t row_overhead_bytes = 64;

bool is_stored(const store::entry& row) noexcept {
  return row.table != store::table::mappings || !is_derived(row.key);
}

std::uint8_t common_bits(const ip_address& one, const ip_address& other) noexcept {
  for (std::size_t i = 0; i < one.octets.size(); ++i)
    if (const auto differing = static_cast<std::uint8_t>(one.octets[i] ^ other.octets[i]); differing != 0)
      return static_cast<std::uint8_t>(8 * i + static_cast<std::size_t>(std::countl_zero(differing)));
  return one.bits();
}

} // namespace

bool row_index::host::operator<(const host& other) const noexcept {
  const auto order =
      std::tie(tenant, eid.address.family, eid) <=> std::tie(other.tenant, other.eid.address.family, other.eid);
  return order != 0 ? order < 0 : other.row && (!row || row->key < other.row->key);
}

std::optional<row_change> row_index::put(shared_row row, shared_value value) {
  if (const auto known = rows_.find(row); known != rows_.end() && **known == *row)
    return std::nullopt;
  auto change = erase(row->table, row->key).value_or(row_change{});
  enter(row, *value);
  change.now = std::move(row);
  change.value = std::move(value);
  return change;
}

std::optional<row_change> row_index::erase(store::table in, const std::string& key) {
  auto former = find(in, key);
  if (!former)
    return std::nullopt;
  auto value = decode_row(*former);
  remove(former, *value);
  return row_change{.former = std::move(former), .now = {}, .former_value = std::move(value), .value = {}};
}

void row_index::enter(const shared_row& row, const row_value& value) {
  rows_.insert(row);
  for (auto& each : topics_of(*row, value))
    if (each.what == topic::kind::hosts) {
      hosts_.insert({each.tenant, each.eids, row});
      ++host_lengths_[each.eids.length];
    } else if (each.what != topic::kind::path && each.what != topic::kind::instance) {
      by_topic_[std::move(each)].insert(row);
    }
  if (is_stored(*row))
    size_ = {size_.rows + 1, size_.bytes + payload_bytes(*row) + row_overhead_bytes};
}

void row_index::remove(const shared_row& row, const row_value& value) {
  rows_.erase(row);
  for (const auto& each : topics_of(*row, value))
    if (each.what == topic::kind::hosts) {
      hosts_.erase({each.tenant, each.eids, row});
      --host_lengths_[each.eids.length];
    } else if (const auto its = by_topic_.find(each); its != by_topic_.end()) {
      its->second.erase(row);
      if (its->second.empty())
        by_topic_.erase(its);
    }
  if (is_stored(*row))
    size_ = {size_.rows - 1, size_.bytes - payload_bytes(*row) - row_overhead_bytes};
}

shared_row row_index::find(store::table in, const std::string& key) const {
  const auto known = rows_.find(row_name{in, key});
  return known != rows_.end() ? *known : nullptr;
}

std::vector<shared_row> row_index::rows_of(const topic& wanted) const {
  std::vector<shared_row> out;
  if (wanted.what == topic::kind::hosts)
    return hosts_overlapping(wanted.tenant, wanted.eids);
  if (wanted.what == topic::kind::held) {
    for (auto at = rows_.lower_bound(row_name{wanted.of, {}}); at != rows_.end() && (*at)->table == wanted.of; ++at)
      out.push_back(*at);
  } else if (wanted.what == topic::kind::path || wanted.what == topic::kind::instance) {
    if (auto row = find(wanted.of, wanted.name))
      out.push_back(std::move(row));
  } else if (const auto its = by_topic_.find(wanted); its != by_topic_.end()) {
    out.assign(its->second.begin(), its->second.end());
  }
  return out;
}

std::vector<shared_row> row_index::hosts_overlapping(model::tenant_id tenant, const ip_prefix& eids) const {
  std::vector<shared_row> out;
  const auto add = [&](const ip_prefix& from, bool with_inner) {
    const host first{tenant, from};
    for (auto at = hosts_.lower_bound(first);
         at != hosts_.end() && at->is_beside(first) && (with_inner ? from.contains(at->eid) : at->eid == from); ++at)
      out.push_back(at->row);
  };
  for (std::uint8_t length = 0; length < eids.length; ++length)
    if (host_lengths_[length] > 0)
      add(ip_prefix::make(eids.address, length), false);
  add(eids, true);
  return out;
}

/// Its two neighbours in the order of addresses decide: no other mapping has more leading bits in common with it.
ip_prefix row_index::cover_of(model::tenant_id tenant, const ip_address& address) const {
  const host beyond{tenant, {address, UINT8_MAX}};
  auto length = zone_length(address.family);
  const auto keep_clear_of = [&](const host& other) {
    if (other.is_beside(beyond))
      length = std::max(length, other.eid.contains(address)
                                    ? other.eid.length
                                    : static_cast<std::uint8_t>(common_bits(address, other.eid.address) + 1));
  };
  const auto next = hosts_.lower_bound(beyond);
  if (next != hosts_.end())
    keep_clear_of(*next);
  if (next != hosts_.begin())
    keep_clear_of(*std::prev(next));
  return ip_prefix::make(address, length);
}

} // namespace glocal::actors
