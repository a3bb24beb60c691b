// One instance's part in a carrier-grade NAT (docs/nat.md): gives its function the pool and the forwards, keeps it a
// member, and takes and gives groups of public addresses (nat_sharing.hpp, nat_group.hpp).
//
// It believes the owners' row only as the store has answered it, one call at a time. A watch could show it a group as
// its own that it has given away since. Threading: used only from within the session keeper.
#pragma once

#include "actors/edge/sessions/nat_endings.hpp"
#include "actors/edge/sessions/nat_forwards.hpp"
#include "actors/edge/sessions/nat_group.hpp"
#include "actors/edge/sessions/nat_pulse.hpp"
#include "actors/edge/sessions/nat_sharing.hpp"
#include "actors/edge/sessions/session_holder.hpp"

namespace glocal::actors {

class nat_holder {
public:
  /// All three outlive this. REQUIRES: the holder's table is a NAT's.
  nat_holder(const session_context& context, state_client& state, session_holder& sessions, nat_class nat,
             std::function<void(std::vector<block_event>)> record);
  nat_holder(const nat_holder&) = delete;
  nat_holder& operator=(const nat_holder&) = delete;
  ~nat_holder();

  /// Does what is due, and asks for the next call. @param unreachable edges that do not answer this one.
  void look(const holder_view& view, const std::set<std::string>& unreachable);
  /// These addresses have ended, and may get other holders.
  void expect_other_holders(const ended_addresses& of) { forwards_.expect_change(of); }
  /// The function has ended.
  void resign() { pulse_.resign(); }
  /// The lease has taken all rows with it.
  void put_all_again();

  [[nodiscard]] const nat_class& vnf_class() const noexcept { return nat_; }
  /// Those whose ports the function gives out now.
  [[nodiscard]] std::size_t groups_served() const { return table_.groups_served(); }
  /// The function has its rules.
  [[nodiscard]] bool has_pool() const noexcept { return has_pool_; }

private:
  using time_point = session_context::time_point;

  void take(nat_news news);
  void end_misplaced(const std::vector<five_tuple>& dropped);
  void give_pool();
  [[nodiscard]] model::nat_member::demand demand_of(const model::vnf_instance& row) const;
  void keep_owners(const nat_outlook& seen);
  void take_owners(const expected<store::op_result, store::store_error>& done);
  void follow_owners();
  void give_groups(const nat_outlook& seen, const std::set<std::string>& unreachable);
  void release(std::uint16_t group, const std::string& heir);
  void allocate(std::function<void()> done = {});

  const session_context& context_;
  state_client& state_;
  session_holder& sessions_;
  nat_table& table_;
  const std::string instance_;
  nat_class nat_;
  const std::function<void(std::vector<block_event>)> record_;
  nat_pulse pulse_;
  nat_paths paths_{context_, state_, nat_.name, instance_};
  nat_endings endings_{context_, nat_.tenant};
  nat_forwards forwards_{context_, nat_, instance_};

  /// Whether the function has any pool, has yet to get the present one, and is getting one.
  bool has_pool_ = false, is_pool_due_ = true, is_giving_pool_ = false;
  time_point next_pool_{};

  model::nat_owners owners_;
  store::revision owners_version_ = 0;
  bool are_owners_stale_ = true, is_calling_ = false;
  /// By serial, since when each member has wanted its fair share.
  std::map<std::uint64_t, time_point> steady_since_;

  /// Owned under `groups_serial_`.
  std::map<std::uint16_t, nat_group> groups_;
  std::uint64_t groups_serial_ = 0;
  /// What the function was told last: the groups, and the serial.
  std::pair<std::set<std::uint16_t>, std::uint64_t> allocating_;
  bool is_preparing_gift_ = false;
  /// Others have led its paths away although it runs. It asks for no share until then, and each time for longer.
  time_point shy_until_{};
  std::chrono::seconds shyness_{0};

  /// When to say on the timeline how many groups it has.
  std::optional<session_context::time_point> tell_at_;
  callback_guard guard_;
  subscription_id owners_watch_;
};

} // namespace glocal::actors
