#pragma once
// Takes the rows of table `digests` that an actor has subscribed to.
//
// A malformed row must not read as "this class has no instances": that would refuse all new flows of its services.
// Threading: used only from within its actor.

#include "actors/edge/shared/log_throttle.hpp"
#include "actors/model/model.hpp"
#include "actors/state/state_row.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace glocal::actors {

class digest_reader {
public:
  /// @param note_error records a failure as the actor's last error.
  explicit digest_reader(std::function<void(std::string)> note_error) : note_error_{std::move(note_error)} {}

  /// What the row says now; an erased one has no candidates. Nothing when the event is no change, or when the value is
  /// malformed or of another class: that is counted and logged, and the caller keeps the last good digest.
  [[nodiscard]] std::optional<model::class_digest> read(const std::string& vnf_class, const state_event& event);
  [[nodiscard]] std::uint64_t malformed() const noexcept { return malformed_; }

private:
  const std::function<void(std::string)> note_error_;
  std::uint64_t malformed_ = 0;
  log_throttle log_;
};

} // namespace glocal::actors
