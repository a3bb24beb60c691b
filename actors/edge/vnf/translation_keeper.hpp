#pragma once
// Publishes the tuples that this edge's NATs and proxies make (table `translations`), under the edge's lease. By them
// another edge finds the path of a reply that it does not know, and an operator finds a flow by its public address.
//
// The switch says which tuples there are, and when they end. Only the function says which flow each was made of; if it
// does not, the row says that this is unknown. A row is written once the function has been asked, and no packet waits
// for it. Only where the reply may come to any of several edges is it written at once, and the first packet held.
//
// The flow exporter, if there is one, hears when each translation begins and ends. The end of a flow waits for the
// function's answer, so that the shortest one has its original too.
//
// A new keeper takes over the rows that name its node, so that they outlive the former process's lease.

#include "actors/edge/shared/messages.hpp"
#include "actors/edge/shared/record_messages.hpp"
#include "actors/edge/shared/vnf_driver.hpp"
#include "actors/store/client/actor_store.hpp"
#include "runtime/actor/directory.hpp"
#include "runtime/actor/observed.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace glocal::actors {

struct translation_keeper_settings {
  std::string node;
  store::lease_id lease = 0;
  /// Off where the driver does not block and time is virtual.
  bool detached_driver = true;
};

/// The thread that has asked a function → translation keeper.
struct function_answered {
  std::string instance;
  std::vector<std::pair<five_tuple, model::tenant_id>> asked;
  translation_report report;
  /// Empty: none.
  std::string failure;
};

class translation_keeper : public runtime::observed_actor {
public:
  translation_keeper(caf::actor_config& config, translation_keeper_settings settings,
                     std::shared_ptr<vnf_driver> driver, caf::actor store_client,
                     std::shared_ptr<runtime::directory> directory);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  using key = std::pair<five_tuple, model::tenant_id>;
  struct entry {
    model::translation row;
    /// Of the row, if the store's last answer about it said so.
    std::optional<store::revision> version{};
    /// Until then the function is asked again.
    std::chrono::steady_clock::time_point asked_until{};
    bool may_be_stored = false, has_ended = false;
    /// The function has named its original since the switch last told of it.
    bool is_answered = false;
    /// The function has not answered at all since then.
    bool awaits_answer = false;
    /// Of its flow, if that was before the answer.
    std::optional<std::chrono::steady_clock::time_point> early_end{};
    /// Of the packet that waits for the row's next write.
    dataplane::hold_id hold = dataplane::no_hold;
    /// When the switch last told of it, and when its present original began to have it.
    std::chrono::steady_clock::time_point told_at{}, since{};
  };
  /// Of one instance.
  struct questions {
    std::set<key> waiting;
    bool is_asked = false;
  };

  void take(const flows_translated::item& news);
  void end(const key& which, entry& its, std::chrono::steady_clock::time_point when);
  void look_later();
  void look();
  void ask(const std::string& instance, questions& its);
  void take(const function_answered& answer);
  void learn(const std::string& instance, const translation_report::pair& said);
  void record(const entry& its, std::optional<std::chrono::steady_clock::time_point> until);
  void send_records();
  void write_some();
  void note_written(const key& which, bool is_erasure, const store::op_result* result);
  void release(program_flows held);
  void take_over_some();

  const translation_keeper_settings settings_;
  const std::shared_ptr<vnf_driver> driver_;
  const std::shared_ptr<runtime::directory> directory_;
  actor_store store_;
  std::map<key, entry> entries_;
  std::map<std::string, questions> questions_;
  /// Whose rows are to be written or erased.
  std::set<key> due_;
  translations_recorded records_;
  /// Where the search for a former keeper's rows goes on. It begins when an instance that rewrites is here.
  std::string continuation_;
  enum class search : std::uint8_t { not_needed, due, under_way, done } search_ = search::not_needed;
  /// One batch at a time, so that the writes of a row stay in order.
  bool is_writing_ = false;
  bool will_look_ = false;
};

} // namespace glocal::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::function_answered)
