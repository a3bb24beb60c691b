#pragma once
// The connections of one running instance: the border between the session keeper and the function's conntrack.
//
// Threading: any thread may call, and no call blocks. Calls are carried out in their order. Callbacks come one at a
// time, in the order of what they tell, on a thread of the table's choice.

#include "actors/edge/shared/ended_addresses.hpp"
#include "actors/model/session.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

namespace glocal::actors {

struct session_news {
  /// Original tuples of entries that were reported, and have gone. This was before what `changed` says.
  std::vector<model::zoned_tuple> ended{};
  /// Entries that are worth storing. Each comes again when it has changed, and now and then when it has not.
  std::vector<model::connection> changed{};
  /// All that report_all() has asked for is reported.
  bool is_complete = false;
  /// The function is being stopped. Nothing follows, and its entries have not ended by that.
  bool has_closed = false;

  struct watched_entry {
    /// As session_edits::watched has it.
    model::zoned_tuple tuple;
    /// Nothing: there is none, or no more. Then the tuple is not watched any longer.
    std::optional<model::connection> entry{};
  };
  std::vector<watched_entry> watched{};
};

struct session_edits {
  /// Original tuples. Those that were reported are then reported as ended.
  std::vector<model::zoned_tuple> erased{};
  /// Each takes the place of an entry with its original tuple, and counts as reported.
  std::vector<model::connection> restored{};
  /// Reply tuples that the function must give to no connection of its own, from now on; and no longer.
  std::vector<model::zoned_tuple> reserved{}, released{};
  /// Releases what was reserved before the last listen(), and not since.
  bool releases_former = false;
  /// Original tuples of entries whose packets are about to skip the function. It checks their TCP windows no more, and
  /// they are worth storing.
  std::vector<model::zoned_tuple> skipped{};
  /// Tuples of either direction. The entry of each, in that zone or else in zone 0, is told at once and after each
  /// change; and no longer. listen() ends all watches.
  std::vector<model::zoned_tuple> watched{}, unwatched{};
};

class nat_table;

class session_table {
public:
  virtual ~session_table() = default;

  /// The same for as long as the function lives, also in the edge's next process.
  [[nodiscard]] virtual std::uint64_t identity() const = 0;
  /// In place of the former listener. It hears of what there is at report_all().
  virtual void listen(std::function<void(session_news)> listener) = 0;
  /// @param is_leaving from now on every entry is worth storing at once, and one that closes is reported as changed.
  virtual void report_all(bool is_leaving) = 0;
  /// @param done gets, for each of `restored`, whether the function has it now. It is not called after has_closed.
  virtual void edit(session_edits edits, std::function<void(std::vector<bool>)> done) = 0;
  /// Erases the entries that these addresses have begun or got before their times, also those that were never reported.
  /// A carrier-grade NAT closes their mappings too. A table that does not know when its entries began does nothing.
  /// @param includes_tcp or else TCP's entries stay, for the resets to pass.
  virtual void forget(const ended_addresses& /*which*/, bool /*includes_tcp*/) {}
  /// Null unless the function is a carrier-grade NAT. It lives as long as this.
  [[nodiscard]] virtual nat_table* nat() { return nullptr; }
};

} // namespace glocal::actors
