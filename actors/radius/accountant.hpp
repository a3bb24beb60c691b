#pragma once
// Carries out a node's accounting requests in their order, and answers them (RFC 2866 section 2).
//
// A request goes to the store, and is answered when the edges have the change. One that the store has not taken in
// time goes to the backlog on the node's disk, and is answered then: a gateway ends the sessions whose accounting gets
// no answer. The store gets the backlog before all else. A request that both take is carried out twice, which does no
// harm. It also ends the sessions that have fallen silent.
//
// Invariant: a request is answered only when the store or the disk has it, so a restart loses none of those.
// Threading: spawn it detached, as it sends the responses itself.

#include "actors/radius/backlog.hpp"
#include "actors/radius/edge_link.hpp"
#include "actors/radius/listener.hpp"
#include "actors/radius/radius_sessions.hpp"

namespace glocal::actors::radius {

class accountant : public runtime::observed_actor {
public:
  /// accel-ppp sends a request again after 3 s, and gives up after the third.
  static constexpr std::chrono::seconds longest_wait_for_store{1};

  struct parts {
    accounting_rules rules;
    std::shared_ptr<const radius_socket> socket;
    std::shared_ptr<radius::backlog> backlog;
    /// Of this actor alone.
    std::shared_ptr<holder_ledger> holders;
    runtime::transport transport;
    std::vector<std::string> edges;
  };

  accountant(caf::actor_config& config, parts given);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  using time_point = caf::actor_clock::time_point;
  using shared_reports = std::vector<std::shared_ptr<const std::vector<report>>>;

  struct unanswered {
    std::uint64_t number = 0;
    time_point came;
    shared_reports::value_type reports;
    std::vector<unsent_response> responses;
  };
  /// How far the sets that accounting changes have come, and whether all nodes can be asked for that.
  struct progress {
    std::map<std::string, set_position> sets{};
    bool are_nodes_current = false;
  };

  [[nodiscard]] static progress progress_of(const set_rows& rows, const accounting_rules& rules);

  void accept(arrived_requests& requests);
  /// Gives the store and the disk what is due, if they are free.
  void go_on();
  void record_waiting();
  void record_backlog();
  void expire_silent();
  /// Tells the edges of what a former process or actor has left in the backlog behind that file.
  void survey_backlog(std::uint64_t behind);
  void defer_waiting();
  /// @return whether the step has succeeded.
  bool note_store(const set_error* failure);
  void sweep();

  /// Of the first that wait, and the number of the last of them.
  [[nodiscard]] std::pair<shared_reports, std::uint64_t> first_waiting() const;
  /// Takes out those up to that number.
  [[nodiscard]] std::vector<unsent_response> take_waiting(std::uint64_t last);
  [[nodiscard]] bool has_backlog() const { return parts_.backlog->size().files != 0; }

  const parts parts_;
  const std::shared_ptr<session_book> book_;
  edge_link edges_;
  store_work recording_{*this}, deferring_{*this}, sweeping_{*this};
  std::deque<unanswered> waiting_;
  std::size_t waiting_requests_ = 0;
  std::uint64_t last_number_ = 0;
  /// Before these, what has failed is not tried again.
  time_point store_pause_, disk_pause_;
  time_point recording_since_;
  bool is_waking_ = false;
  /// Since when the store has got all requests.
  unix_ms listening_since_ = unix_now();
  std::vector<std::string> silent_;
  accountant_state state_;
  runtime::bounded_log log_{spdlog::level::warn, "failures of RADIUS accounting"};
};

} // namespace glocal::actors::radius
