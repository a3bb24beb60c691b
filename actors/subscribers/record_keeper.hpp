#pragma once
// The actor through which a store or MANO node changes subscribers' records. Loads take turns, which bounds their
// memory. Changes of single records take turns of their own, so a suspension does not queue behind loads.
//
// State: none that a restart loses. A change that it interrupts was made wholly or not at all.

#include "actors/sets/store_work.hpp"
#include "actors/subscribers/record_changes.hpp"

#include <variant>

namespace glocal::actors {

/// The keeper takes what it points to, and answers with a record_reply. Both stay within the node.
struct record_request {
  using change = std::variant<record_load, record_edit, record_removal>;
  std::shared_ptr<change> wanted;
};
struct record_reply {
  expected<record_outcome, set_error> outcome;
};

struct record_keeper_state {
  static constexpr const char* kind = "record keeper";
  std::uint64_t loads = 0, edits = 0, refused = 0, waiting = 0;
};

class record_keeper : public runtime::observed_actor {
public:
  static constexpr const char* usual_name = "subscribers/records";

  record_keeper(caf::actor_config& config, std::shared_ptr<const file_claims> claims);

  caf::behavior make_behavior() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  void begin(const record_request& request);

  const std::shared_ptr<const file_claims> claims_;
  store_work loads_{*this}, edits_{*this};
  record_keeper_state state_;
};

} // namespace glocal::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::record_request)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(glocal::actors::record_reply)
