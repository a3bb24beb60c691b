#pragma once
// The connection tracking of a simulated function, in virtual time, and the session_table that its edge has of it.

#include "actors/edge/shared/session_table.hpp"

#include <chrono>
#include <deque>
#include <map>
#include <set>

namespace glocal::edges {

class imagined_conntrack final : public actors::session_table {
public:
  /// @param timeout of all entries that are open.
  imagined_conntrack(std::uint64_t identity, std::chrono::seconds timeout) : identity_{identity}, timeout_{timeout} {}

  // What the function does.

  /// The entry that a packet belongs to, which follows it. Null if there is none, or a SYN comes for a closed one.
  [[nodiscard]] const model::connection* see(const model::zoned_tuple& packet, std::uint8_t tcp_flags);
  const model::connection& add(const model::zoned_tuple& original, const model::zoned_tuple& reply, std::uint32_t mark);
  /// Whether a NAT has to look for another port.
  [[nodiscard]] bool is_taken(const model::zoned_tuple& reply) const;
  /// What a NAT without zones on its outside has made this tuple of.
  [[nodiscard]] std::optional<five_tuple> original_of(const five_tuple& translated) const;
  void forget(const model::zoned_tuple& original);
  using session_table::forget;
  /// Sets or clears the mark that grants bypass, of the entry that has this tuple in either direction.
  void mark(const five_tuple& tuple, bool grants);
  /// The entry that has this tuple in either direction, in any zone. Null if there is none.
  [[nodiscard]] const model::connection* entry_of(const five_tuple& tuple) const;
  /// Whether the edge has said that its packets are about to skip the function.
  [[nodiscard]] bool is_lenient(const model::connection& of) const { return entries_.at(of.original).is_lenient; }
  [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }
  /// It refuses what is restored beyond this many entries.
  std::size_t capacity = SIZE_MAX;
  /// For so long after each entry that it has restored it does nothing that the edge asks for.
  std::chrono::milliseconds time_to_restore{0};

  // What the cluster does.

  /// As the table's thread does. @return whether anything was done.
  bool run(std::chrono::milliseconds now);
  /// The edge's process has ended.
  void detach();
  void close();

  [[nodiscard]] std::uint64_t identity() const override { return identity_; }
  void listen(std::function<void(actors::session_news)> listener) override;
  void report_all(bool is_leaving) override;
  void edit(actors::session_edits edits, std::function<void(std::vector<bool>)> done) override;

private:
  struct entry {
    model::connection said;
    std::chrono::milliseconds began{0}, used{0};
    /// By direction.
    std::array<bool, 2> has_fin{};
    bool is_reported = false, is_due = true, is_lenient = false;
  };

  [[nodiscard]] std::vector<bool> carry_out(const actors::session_edits& edits);
  bool tell(bool is_complete);

  const std::uint64_t identity_;
  const std::chrono::seconds timeout_;
  std::chrono::milliseconds now_{0}, looked_at_{0}, busy_until_{0};
  std::map<model::zoned_tuple, entry> entries_;
  std::map<model::zoned_tuple, model::zoned_tuple> by_reply_;
  std::set<model::zoned_tuple> reserved_, formerly_reserved_;
  std::vector<model::zoned_tuple> ended_;
  /// With what was last told of each.
  std::map<model::zoned_tuple, std::optional<model::connection>> watched_;
  std::vector<actors::session_news::watched_entry> watched_ends_;
  std::deque<std::function<void()>> jobs_;
  std::function<void(actors::session_news)> listener_;
  bool is_leaving_ = false, is_closed_ = false;
};

} // namespace glocal::edges
