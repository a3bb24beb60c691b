#include "actors/subscribers/lease_book.hpp"

#include "actors/model/subscriber_keys.hpp"
#include "base/hash.hpp"

#include <spdlog/fmt/fmt.h>

#include <ranges>

namespace glocal::actors {
namespace {

constexpr std::string_view all_granted = "lease/";

struct granted_lease {
  seen_lease last;
  /// Of the first of its grants in a row.
  unix_ms since = 0;
  /// Its holder, if that is not the label of `last`.
  std::optional<std::string> name{};

  [[nodiscard]] const std::string& holder() const noexcept { return name ? *name : last.label; }
  /// 0.3.0 has stored no remote ids.
  [[nodiscard]] bool goes_on_with(const seen_lease& next) const {
    return last.label == next.label || (!last.circuit && last.label == next.circuit);
  }
  [[nodiscard]] std::string key() const { return fmt::format("{}{}/{}", all_granted, last.tenant, last.address); }
};

class lease_claims {
public:
  /// @param until as of tenure.
  void add(const granted_lease& lease, unix_ms until, bool is_first) {
    const auto& seen = lease.last;
    const auto address = parse_prefix(seen.address);
    if (!address || !members::parse_member("any", lease.holder()))
      return;
    by_tenant_[seen.tenant].push_back(
        {.address = *address,
         .held = {hash_text(lease.holder()) << 2 | 2, lease.since, lease.holder(), lease.since, until},
         .confirmed = seen.at,
         .is_first = is_first,
         .is_news = is_first || until != 0});
  }
  void hand_to(holder_ledger& holders) const {
    for (const auto& [tenant, claims] : by_tenant_)
      holders.take(claims, tenant);
  }

private:
  std::map<model::tenant_id, std::vector<claim>> by_tenant_;
};

} // namespace

store::put_op seen_lease::row() const {
  return {store::table::sets, fmt::format("{}{}/{}", model::subscriber_keys::all_seen_leases, tenant, address),
          fields::to_json(*this), 0};
}

void take_leases(holder_ledger& holders, bool are_circuits_unique) {
  const auto& rows = holders.rows();
  rows.scan(model::subscriber_keys::all_seen_leases, [&](const std::vector<store::entry>& page) {
    std::vector<granted_lease> leases;
    store::batch reads, writes, erasures;
    for (const auto& row : page) {
      erasures.emplace_back(store::erase_op{store::table::sets, row.key, row.version});
      if (const auto seen = row_in<seen_lease>(row.value); seen && parse_prefix(seen->address))
        reads.emplace_back(store::get_op{store::table::sets, leases.emplace_back(*seen, seen->at).key()});
    }
    lease_claims claims;
    for (const auto& [next, read] : std::views::zip(leases, rows.execute_all(std::move(reads)))) {
      const auto& seen = next.last;
      const auto known = read.found ? row_in<granted_lease>(read.found->value) : std::nullopt;
      const bool goes_on = known && known->goes_on_with(seen), is_taken_back = seen.until == seen.at;
      if ((known && known->last.at > seen.at) || (is_taken_back && !goes_on))
        continue;
      next.since = goes_on ? known->since : seen.at;
      if (goes_on && known->holder() != seen.label)
        next.name = known->holder();
      else if (!goes_on && are_circuits_unique)
        next.name = seen.circuit;
      claims.add(next, is_taken_back ? seen.at : 0, !goes_on);
      writes.emplace_back(store::compare_and_set_op{store::table::sets, next.key(), fields::to_json(next),
                                                    read.found ? read.found->version : 0, 0});
    }
    claims.hand_to(holders);
    (void)rows.execute_all(std::move(writes));
    (void)rows.execute_all(std::move(erasures));
  });
}

void expire_leases(holder_ledger& holders, unix_ms now) {
  holders.rows().scan(all_granted, [&](const std::vector<store::entry>& page) {
    lease_claims claims;
    store::batch erasures;
    for (const auto& row : page)
      if (const auto lease = row_in<granted_lease>(row.value);
          lease && lease->last.until != 0 && lease->last.until < now) {
        claims.add(*lease, lease->last.until, false);
        erasures.emplace_back(store::erase_op{store::table::sets, row.key, row.version});
      }
    claims.hand_to(holders);
    (void)holders.rows().execute_all(std::move(erasures));
  });
}

} // namespace glocal::actors
