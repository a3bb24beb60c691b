#pragma once
// The sets that one edge has read, as its switch, its services and its operators ask them.
//
// The edge controller says which sets the services use, and the followers of the store (node/sets/) put here what they
// have read. A set that the store does not have is empty. One that it had when the edge started is *unread* until it is
// here; one that comes later takes the place of the empty one when it is whole.
//
// A set's names stand for the addresses that they hold. The subscriber tracker puts a table of those beside the set's.
//
// Threading: thread-safe. Listeners run on the thread that made the change, and must not call back.

#include "actors/members/holder_rule.hpp"
#include "actors/members/label_history.hpp"
#include "actors/model/model.hpp"
#include "dataplane/classify/member_classifier.hpp"

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <span>

namespace glocal::actors {

/// Members that one thread changes, with `mutex` held, while others look up labels.
struct shared_members {
  members::member_list list;
  /// Empty unless edge_sets::keeps_former_labels.
  members::label_history former_labels;
  /// The members within these prefixes are left out. It does not change.
  std::vector<ip_prefix> elsewhere{};
  mutable std::mutex mutex;
};

struct set_use {
  /// Those whose services take the members for subscribers.
  std::set<model::tenant_id> tenants{};
  /// The members behind other edges matter here, too.
  bool needs_all = false;

  bool operator==(const set_use&) const = default;
};
using set_uses = std::map<std::string, set_use>;

/// `set=kids,destination_set=blocked`; exceptions are counted.
[[nodiscard]] std::string text_of(const model::match_sets& named);

/// Whether the set's labels name subscribers of the tenant: it is one of the tenant's own_sets, the tenant's services
/// take its members for subscribers, or no service names it and the tenant is 0.
[[nodiscard]] bool has_subscribers(const set_uses& uses, const std::string& set, model::tenant_id tenant);
[[nodiscard]] members::claim_source source_of_claims(std::string_view set) noexcept;

using named_members = std::vector<std::pair<std::string, std::shared_ptr<const shared_members>>>;

/// The sets that say who one tenant's subscribers are, by their names.
struct subscriber_sets {
  /// Those whose labels name its subscribers.
  named_members read{};
  /// Those that have names, whatever services take them for. The tenant's records are not among them.
  named_members with_names{};
  /// Null if it has none.
  std::shared_ptr<const shared_members> records{};
  /// One of the first kind is not read yet; any set is.
  bool has_unread = false, has_any_unread = false;
};

/// The members that have come, gone, or got another label or plan.
struct changed_members {
  /// Any may have.
  bool is_all = false;
  std::set<ip_prefix> addresses{};
  /// Folded.
  std::set<std::string> names{};
  /// Counts the changes up to these.
  std::uint64_t number = 0;

  /// Many are taken for all.
  void add(const changed_members& more);
  [[nodiscard]] bool empty() const noexcept { return !is_all && addresses.empty() && names.empty(); }
};

/// The name that holds all of `address`, by holder_rule.hpp; empty if none does. Cost: about 1 us for each set.
[[nodiscard]] std::string
holder_in(const named_members& sets, const ip_prefix& address,
          members::label_history::time_point when = members::label_history::time_point::max());

class edge_sets {
public:
  /// Who holds the address, as far as this edge has read; empty if nobody does.
  [[nodiscard]] std::string label_of(model::tenant_id tenant, const ip_address& address) const {
    return label_at(tenant, address, members::label_history::time_point::max());
  }
  /// The same as it was at that time.
  [[nodiscard]] std::string label_at(model::tenant_id tenant, const ip_address& address,
                                     members::label_history::time_point when) const;
  /// As label_of(), but nothing while this edge can't know: a set is unread, or the address is behind another edge.
  [[nodiscard]] std::optional<std::string> holder_of(model::tenant_id tenant, const ip_address& address) const;
  /// While anybody needs that, the edge also reads who holds the addresses behind other edges. @param who any name.
  void need_all_holders(const std::string& who, bool is_needed);

  /// Both are set before the sets are read. The first says that somebody asks label_at().
  bool keeps_former_labels = false;
  members::name_rule names{};

  /// Nothing until the services and the store's sets are known.
  [[nodiscard]] std::optional<subscriber_sets> of_subscribers(model::tenant_id tenant) const;
  /// Those whose services name a set, or that have own_sets; and 0.
  [[nodiscard]] std::set<model::tenant_id> tenants() const;
  /// What has changed in them since the last call.
  [[nodiscard]] changed_members take_changed_records();
  /// Replaces the listener that is told when that is no longer empty.
  void on_records(std::function<void()> listener);
  /// Waits until the tables of names have all changes of the sets so far. @return false if that takes longer.
  [[nodiscard]] bool await_names(std::chrono::milliseconds longest) const;

  /// What a tenant's rule that names these sets has to ask. Nothing when one of them is empty, so that no packet fits.
  [[nodiscard]] std::optional<dataplane::set_questions> questions(model::tenant_id tenant,
                                                                  const model::match_sets& named) const;
  [[nodiscard]] dataplane::membership ask(model::tenant_id tenant, const model::match_sets& named,
                                          const dataplane::packet_fields& packet) const;
  /// Those that a service names, and that neither the store nor a record has.
  [[nodiscard]] std::vector<std::string> missing() const;

  /// Each rises with a change: of what questions() gives, and of the members within a table.
  struct versions {
    std::uint64_t tables = 0, members = 0;
    bool operator==(const versions&) const = default;
  };
  [[nodiscard]] versions version() const;
  /// Replaces the listener for those changes.
  void on_change(std::function<void()> listener);

  void use(set_uses uses);
  /// Nothing before the first use().
  [[nodiscard]] std::optional<set_uses> uses() const;
  /// Whether the edge has to read the set's members behind other edges, too.
  [[nodiscard]] bool needs_all(const std::string& name) const;
  /// Replaces the listener for changes of uses() and needs_all().
  void on_use(std::function<void()> listener);

  /// All sets are unread from now on, until list() says which of them the store has. Without it the store has none.
  void await_list();
  /// Only the first call after await_list() counts.
  void list(const std::set<std::string>& names);
  void put(const std::string& name, std::shared_ptr<const dataplane::member_table> table,
           std::shared_ptr<const shared_members> members);
  void erase(const std::string& name);
  /// By tenant and set, the addresses that the set's names hold. From await_list() until the first call, a set that may
  /// have names is unread.
  using name_table_map =
      std::map<std::pair<model::tenant_id, std::string>, std::shared_ptr<const dataplane::member_table>>;
  /// @param up_to changed_members::number of the last changes that they have.
  void put_name_tables(name_table_map tables, std::uint64_t up_to);
  /// The addresses whose holder has changed while the sets do not say so yet. They are in no set that is known.
  using table_by_tenant = std::map<model::tenant_id, std::shared_ptr<const dataplane::member_table>>;
  void put_unknown_holders(table_by_tenant tables);
  /// Null if the tenant has none.
  [[nodiscard]] std::shared_ptr<const dataplane::member_table> unknown_holders(model::tenant_id tenant) const;
  /// One of the set's tables has got or lost members in place.
  void note_changed_members(const std::string& name);
  /// These members of some set have come, gone, or got another label or plan.
  void note_changed_records(std::span<const std::string_view> keys);

private:
  struct held_set {
    /// Both null while it is unread.
    std::shared_ptr<const dataplane::member_table> table;
    std::shared_ptr<const shared_members> members;
  };

  /// Nothing when one of them is empty. REQUIRES: `mutex_` is held.
  [[nodiscard]] std::optional<std::vector<dataplane::set_question>> tables_of(model::tenant_id tenant,
                                                                              const model::named_sets& named) const;
  /// REQUIRES: `mutex_` is held.
  [[nodiscard]] subscriber_sets subscribers_of(model::tenant_id tenant) const;
  /// REQUIRES: `mutex_` is held.
  void note_records(changed_members more);
  /// Counts a change of the set, if a service uses it. REQUIRES: `mutex_` is held.
  void tell_of(const std::string& name, std::uint64_t& version);

  mutable std::mutex mutex_;
  std::map<std::string, held_set> sets_;
  std::optional<set_uses> uses_;
  name_table_map name_tables_;
  table_by_tenant unknown_holders_;
  std::set<std::string> needing_all_holders_;
  bool is_listed_ = true, are_names_joined_ = true;
  versions version_;
  std::function<void()> on_change_ = [] {}, on_use_ = [] {}, on_records_ = [] {};
  changed_members changed_;
  std::uint64_t joined_up_to_ = 0;
  mutable std::condition_variable has_joined_;
};

} // namespace glocal::actors
