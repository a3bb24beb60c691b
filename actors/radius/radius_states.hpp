#pragma once
// What the actors of RADIUS accounting report, and status and metrics read (runtime/actor/declared_state.hpp).

#include <cstdint>
#include <string>
#include <vector>

namespace glocal::actors::radius {

struct listener_state {
  static constexpr const char* kind = "RADIUS listener";
  std::uint64_t taken = 0, unauthentic = 0, malformed = 0;
};

struct accountant_state {
  static constexpr const char* kind = "RADIUS accountant";
  /// Requests that were answered with the store, answered with the disk alone, and not answered.
  std::uint64_t recorded = 0, deferred = 0, failed = 0;
  /// Those on the disk that the store has yet to get, and the age of the oldest.
  std::uint64_t backlog = 0, backlog_age_s = 0;
  /// Why the store, and why the disk, has failed last; empty when it works.
  std::string store_problem{}, disk_problem{};
  /// The edges that do not know all new holders of the backlog.
  std::vector<std::string> untold_edges{};
  /// Open sessions whose rate can't be used, and a few of them for people.
  std::uint64_t unusable_rates = 0;
  std::vector<std::string> rate_examples{};
};

struct follower_state {
  static constexpr const char* kind = "accounting follower";
  /// Addresses that have a new holder of whom the store knows nothing yet, so that they begin no flows.
  std::uint64_t held_addresses = 0;
};

} // namespace glocal::actors::radius
