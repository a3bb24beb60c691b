// The forwards of a carrier-grade NAT as one instance is to have them: each is open only while its holder has the
// address. One whose address has another holder, or one that this edge can't tell yet, is barred.
//
// The edge's sets tell nobody whose address has changed, so the addresses are asked about in turns. Those that an order
// has just named are asked about each time. Threading: used only from within the session keeper.
#pragma once

#include "actors/edge/sessions/session_context.hpp"
#include "actors/edge/shared/nat_class.hpp"
#include "actors/edge/shared/nat_table.hpp"

namespace glocal::actors {

class nat_forwards {
public:
  /// @param context outlives this.
  nat_forwards(const session_context& context, const nat_class& nat, std::string instance);
  nat_forwards(const nat_forwards&) = delete;
  nat_forwards& operator=(const nat_forwards&) = delete;
  ~nat_forwards();

  /// The sets are about to name other holders for these.
  void expect_change(const ended_addresses& of);
  /// Call it in each look. @return all forwards, if the function lacks a change of them.
  [[nodiscard]] std::optional<forward_lists> take_change();
  /// The store's rows have been read.
  [[nodiscard]] bool has_all() const noexcept { return has_all_; }

private:
  using time_point = session_context::time_point;
  /// Nothing: this edge can't tell.
  using holder_by_address = std::map<ip_address, std::optional<std::string>>;

  void follow(const store::watch_event& event);
  void list_addresses();
  void ask_about_some();
  void ask_about(holder_by_address::value_type& one);

  const session_context& context_;
  const model::tenant_id tenant_;
  const std::string instance_;
  /// By key.
  std::map<std::string, model::nat_forward> rows_;
  holder_by_address holders_;
  /// Whose turn it is.
  ip_address next_{};
  /// Until when each is asked about out of turn.
  std::map<ip_address, time_point> expected_;
  time_point next_asking_{};
  bool has_all_ = false, have_rows_changed_ = false, is_due_ = false;
  store::watch_id watch_;
};

} // namespace glocal::actors
