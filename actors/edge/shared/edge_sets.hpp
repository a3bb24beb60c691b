#pragma once
// The sets that one edge has read, as its switch, its services and its operators ask them.
//
// The edge controller says which sets the services use, and the followers of the store (node/sets/) put here what they
// have read. A set that the store does not have is empty. One that it had when the edge started is *unread* until it is
// here; one that comes later takes the place of the empty one when it is whole.
//
// Threading: thread-safe. Listeners run on the thread that made the change, and must not call back.

#include "actors/members/label_history.hpp"
#include "actors/model/model.hpp"
#include "dataplane/classify/member_classifier.hpp"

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

/// The sets whose members are one tenant's subscribers, in the order in which their labels count.
struct subscriber_sets {
  std::vector<std::pair<std::string, std::shared_ptr<const shared_members>>> read;
  bool has_unread = false;
};

class edge_sets {
public:
  /// The label of the longest prefix around `address`, in the first set that has one; else empty. The sets are those
  /// that the tenant's services name, its own_sets, and for tenant 0 also those that no service names. Cost: about 1 us
  /// for each set.
  [[nodiscard]] std::string label_of(model::tenant_id tenant, const ip_address& address) const {
    return label_at(tenant, address, members::label_history::time_point::max());
  }
  /// The same as it was at that time.
  [[nodiscard]] std::string label_at(model::tenant_id tenant, const ip_address& address,
                                     members::label_history::time_point when) const;
  /// Somebody asks label_at(). Set before the sets are read.
  bool keeps_former_labels = false;

  /// The same sets. Nothing until the services and the store's sets are known.
  [[nodiscard]] std::optional<subscriber_sets> of_subscribers(model::tenant_id tenant) const;
  /// Replaces the listener for changes of those. It gets the keys of the members; none: any may have changed.
  using record_listener = std::function<void(std::span<const std::string_view> keys)>;
  void on_records(record_listener listener);

  /// What a rule that names these sets has to ask. Nothing when one of them is empty, so that no packet fits.
  [[nodiscard]] std::optional<dataplane::set_questions> questions(const model::match_sets& named) const;
  [[nodiscard]] dataplane::membership ask(const model::match_sets& named, const dataplane::packet_fields& packet) const;

  /// Those that a service names, and that the store does not have.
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
  void on_use(std::function<void()> listener);

  /// All sets are unread from now on, until list() says which of them the store has. Without it the store has none.
  void await_list();
  /// Only the first call after await_list() counts.
  void list(const std::set<std::string>& names);
  void put(const std::string& name, std::shared_ptr<const dataplane::member_table> table,
           std::shared_ptr<const shared_members> members);
  void erase(const std::string& name);
  /// The set's table has got or lost members in place.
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
  [[nodiscard]] std::optional<std::vector<dataplane::set_question>> tables_of(const model::named_sets& named) const;
  /// REQUIRES: `mutex_` is held.
  [[nodiscard]] bool has_subscribers(const std::string& name, model::tenant_id tenant) const;
  /// Counts a change of the set, if a service uses it. REQUIRES: `mutex_` is held.
  void tell_of(const std::string& name, std::uint64_t& version);

  mutable std::mutex mutex_;
  std::map<std::string, held_set> sets_;
  std::optional<set_uses> uses_;
  bool is_listed_ = true;
  versions version_;
  std::function<void()> on_change_ = [] {}, on_use_ = [] {};
  record_listener on_records_ = [](auto) {};
};

} // namespace glocal::actors
