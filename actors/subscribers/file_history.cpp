#include "actors/subscribers/file_history.hpp"

#include "actors/edge/shared/edge_sets.hpp"
#include "base/hash.hpp"
#include "base/random.hpp"

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <charconv>
#include <ranges>

namespace glocal::actors {
namespace {

constexpr std::string_view all_labelled_sets = "labelled/", all_label_changes = "labels/";
/// One more has the prefixes that are wider than a /24 or a /48.
constexpr unsigned label_buckets = 64;

struct labelled_set {
  std::vector<model::tenant_id> tenants{};
};

unsigned bucket_of(const ip_prefix& address) {
  const std::uint8_t length = address.address.is_v4() ? 24 : 48;
  return address.length < length ? label_buckets
                                 : hash_text(members::key_of(ip_prefix::make(address.address, length))) % label_buckets;
}

std::string changes_of(const std::string& set) {
  return fmt::format("{}{}/", all_label_changes, set);
}

std::string changes_of(const std::string& set, unsigned bucket) {
  return fmt::format("{}{:02}/", changes_of(set), bucket);
}

unix_ms time_of_changes(std::string_view key) {
  std::int64_t microseconds = 0;
  std::from_chars(key.data() + key.rfind('/') + 1, key.data() + key.size(), microseconds);
  return microseconds / 1000;
}

/// Those of each bucket in the order of time.
std::vector<store::entry> rows_in_order(const set_rows& rows, const std::string& keys) {
  auto out = rows.scan(keys);
  std::ranges::sort(out, {}, &store::entry::key);
  return out;
}

void each_line_change(const store::entry& row, const std::function<void(line_change, members::record)>& visit) {
  for (std::string_view rest = row.value; !rest.empty();) {
    const auto what = static_cast<line_change>(rest.front());
    rest.remove_prefix(1);
    const auto one = members::take_record(rest);
    if (!one || !members::address_of(one->key))
      throw set_error{set_error::kind::damaged,
                      "row " + row.key + " of table sets is malformed; run: glocal erase sets " + row.key};
    visit(what, *one);
  }
}

/// Appends the claims in some rows of one set. @param is_wanted says so of a claim's address and label.
void read_claims(const set_rows& rows, const std::string& set, const std::string& keys,
                 const std::function<bool(const ip_prefix&, std::string_view)>& is_wanted,
                 std::vector<held_address>& to) {
  std::map<std::string, std::size_t, std::less<>> open;
  for (const auto& row : rows_in_order(rows, keys))
    each_line_change(row, [&, when = time_of_changes(row.key)](line_change what, members::record one) {
      if (const auto former = open.find(one.key); former != open.end()) {
        to[former->second].held.until = when;
        open.erase(former);
      }
      if (const auto address = members::address_of(one.key).value_or(ip_prefix{});
          what == line_change::claimed && is_wanted(address, one.label)) {
        open.emplace(one.key, to.size());
        to.push_back({address, {.label = std::string{one.label}, .since = when}, source_of_claims(set)});
      }
    });
}

std::vector<std::string> sets_in_scope(const set_rows& rows, const history_scope& scope) {
  std::vector<std::string> out;
  for (const auto& [set, tenants] : sets_with_label_history(rows))
    if (scope.tenant ? std::ranges::contains(tenants, *scope.tenant) : !tenants.empty())
      out.push_back(set);
  return out;
}

/// @param old the rows of one bucket before some time, in their order.
void keep_last_changes(const set_rows& rows, std::span<const store::entry> old) {
  std::set<std::string_view> is_followed;
  store::batch writes;
  for (const auto& row : old | std::views::reverse) {
    std::string kept;
    each_line_change(row, [&](line_change what, members::record one) {
      if (is_followed.insert(one.key).second && what != line_change::removed)
        members::append(kept += static_cast<char>(what), one);
    });
    if (kept.empty())
      writes.emplace_back(store::erase_op{store::table::sets, row.key});
    else if (kept != row.value)
      writes.emplace_back(store::compare_and_set_op{store::table::sets, row.key, std::move(kept), row.version, 0});
  }
  for (auto& each : writes | std::views::reverse) // the oldest first, so that no claim outlasts its removal
    (void)rows.execute({std::move(each)});
}

} // namespace

void label_changes::add(line_change what, members::record of) {
  const auto address = members::address_of(of.key);
  if (!address)
    return;
  auto& values = rows_[bucket_of(*address)];
  if (values.empty() || values.back().size() >= set_row_bytes)
    values.emplace_back();
  members::append(values.back() += static_cast<char>(what), {of.key, what == line_change::removed ? "" : of.label});
}

void label_changes::write(const set_rows& rows, const std::string& set, const std::vector<model::tenant_id>& tenants,
                          std::chrono::system_clock::time_point when) const {
  if (rows_.empty())
    return;
  const auto now = std::chrono::floor<std::chrono::microseconds>(when).time_since_epoch().count();
  const auto step = random_bits() >> 32;
  store::batch writes;
  if (!tenants.empty())
    writes.emplace_back(store::put_op{store::table::sets, std::string{all_labelled_sets} + set,
                                      fields::to_json(labelled_set{tenants}), 0});
  for (const auto& [bucket, values] : rows_)
    for (const auto& [part, value] : std::views::enumerate(values))
      writes.emplace_back(store::put_op{
          store::table::sets, fmt::format("{}{:017}-{:08x}-{}", changes_of(set, bucket), now, step, part), value, 0});
  (void)rows.execute_all(std::move(writes));
}

given_lines read_given_lines(const set_rows& rows, const std::string& set) {
  given_lines out;
  for (const auto& row : rows_in_order(rows, changes_of(set)))
    each_line_change(row, [&](line_change what, members::record one) {
      for (const auto& [list, of] :
           {std::pair{&out.in_force, line_change::claimed}, {&out.voided, line_change::voided}})
        (void)(what == of ? list->put(one) : list->erase(one.key));
    });
  return out;
}

bool has_label_history(const set_rows& rows, const std::string& set) {
  return rows.execute({store::get_op{store::table::sets, std::string{all_labelled_sets} + set}}).front().ok();
}

std::map<std::string, std::vector<model::tenant_id>> sets_with_label_history(const set_rows& rows) {
  std::map<std::string, std::vector<model::tenant_id>> out;
  for (const auto& row : rows.scan(all_labelled_sets))
    out[row.key.substr(all_labelled_sets.size())] = row_in<labelled_set>(row.value).value_or(labelled_set{}).tenants;
  return out;
}

std::vector<held_address> claims_of_files(const set_rows& rows, const ip_prefix& address, const history_scope& scope) {
  std::vector<held_address> out;
  for (const auto& set : sets_in_scope(rows, scope))
    for (const auto bucket : std::set{bucket_of(address), label_buckets})
      read_claims(
          rows, set, changes_of(set, bucket), [&](const ip_prefix& claimed, auto) { return claimed.contains(address); },
          out);
  return out;
}

std::vector<held_address> claims_of_files(const set_rows& rows, const std::string& name, const history_scope& scope) {
  const auto is_its = [&, folded = scope.names.fold(name)](const ip_prefix&, std::string_view label) {
    return scope.names.fold(label) == folded;
  };
  std::vector<held_address> out;
  for (const auto& set : sets_in_scope(rows, scope))
    read_claims(rows, set, changes_of(set), is_its, out);
  return out;
}

void forget_label_history(const set_rows& rows, unix_ms before) {
  const auto bucket_in = [](const store::entry& row) {
    return std::string_view{row.key}.substr(0, row.key.rfind('/'));
  };
  for (const auto& set : sets_with_label_history(rows) | std::views::keys) {
    auto old = rows_in_order(rows, changes_of(set));
    std::erase_if(old, [&](const auto& row) { return time_of_changes(row.key) >= before; });
    for (const auto bucket : old | std::views::chunk_by([&](const auto& one, const auto& next) {
                               return bucket_in(one) == bucket_in(next);
                             }))
      keep_last_changes(rows, bucket);
  }
}

} // namespace glocal::actors
