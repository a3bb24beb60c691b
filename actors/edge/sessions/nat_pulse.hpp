// The heartbeats of a carrier-grade NAT's instances: writes that of one, and ends those of others that have fallen
// silent.
//
// An instance may give out ports for `lease` after it has sent a heartbeat that the store took. Another one erases that
// row, by its version, when it has seen it unchanged for `silence`, which is longer. No later heartbeat can succeed
// then, so the member has stopped for good. Only the rates of the two clocks matter. Threading: used only from within
// the session keeper.
#pragma once

#include "actors/edge/sessions/session_context.hpp"
#include "actors/model/nat_rows.hpp"

#include <map>
#include <set>

namespace glocal::actors {

class nat_pulse {
public:
  using time_point = session_context::time_point;
  static constexpr std::chrono::milliseconds period{500}, lease{2500}, silence{3000};

  /// @param context outlives this. @param self its serial is drawn here.
  nat_pulse(const session_context& context, std::string vnf_class, model::nat_member self);
  nat_pulse(const nat_pulse&) = delete;
  nat_pulse& operator=(const nat_pulse&) = delete;
  ~nat_pulse();

  /// Does what is due. @param members those to find out about.
  void look(const std::vector<model::nat_member>& members);
  /// Lets the others take over at once. REQUIRES: the function gives out no more ports.
  void resign();

  /// It has another serial whenever its row was erased.
  [[nodiscard]] const model::nat_member& self() const noexcept { return self_; }
  [[nodiscard]] bool has_row() const noexcept { return version_ != 0; }
  [[nodiscard]] time_point lease_end() const noexcept { return lease_end_; }
  /// Serials.
  [[nodiscard]] const std::set<std::uint64_t>& dead() const noexcept { return dead_; }
  /// What the next heartbeats say.
  [[nodiscard]] model::nat_heartbeat& report() noexcept { return report_; }

private:
  struct seen_row {
    store::revision version = 0;
    /// When it is erased, unless it changes.
    time_point due;
  };

  void beat();
  void take_answer(const expected<store::op_result, store::store_error>& done, time_point sent);
  void erase_silent();
  void confirm_deaths(const std::vector<model::nat_member>& members);

  const session_context& context_;
  const std::string vnf_class_;
  model::nat_member self_;
  model::nat_heartbeat report_;
  store::revision version_ = 0;
  time_point lease_end_{}, next_beat_{};
  /// After the store was away, the others get time for their next heartbeat.
  time_point no_erasure_before_{};
  /// By key.
  std::map<std::string, seen_row> rows_;
  std::set<std::uint64_t> dead_;
  bool is_live_ = false, is_beating_ = false, is_asking_ = false;
  callback_guard guard_;
  store::watch_id watch_;
};

} // namespace glocal::actors
