// Keeps the kernel of a carrier-grade NAT's instance equal to its books (nat_books.hpp).
//
// Work that grows with the mappings or the subscribers is done in steps of some milliseconds, and events are read
// between them. Threading: use(), groups_served() and ownership() on any thread; all else on the one that follows the
// instance's conntrack.
#pragma once

#include "node/drivers/conntrack_follower.hpp"
#include "node/drivers/nat_books.hpp"
#include "node/drivers/nat_ownership.hpp"

#include <atomic>
#include <memory>
#include <mutex>

namespace glocal::node {

struct nat_use {
  std::set<std::uint16_t> groups;
  /// Those of them whose ports the kernel gives out now.
  std::size_t groups_served = 0;
  model::nat_pool pool;
  /// Of the subscribers in those groups that have mappings.
  std::vector<std::pair<ip_address, block_use>> blocks;
  /// How often a subscriber has run out of ports; at most once in 10 s for each protocol.
  std::uint64_t exhaustions = 0;
};

class nat_function final : public conntrack_listener {
public:
  using clock = std::chrono::steady_clock;
  /// Tells this of all events that have come, and answers the questions that wait for them.
  using event_reader = std::function<void()>;

  /// REQUIRES: load_nat_rules() has run in the namespace. @error text for the operator.
  [[nodiscard]] static expected<std::unique_ptr<nat_function>, std::string> open(const std::string& network_namespace);

  void began(const conntrack_entry& entry) override;
  void ended(const conntrack_entry& entry) override;
  void dump_began() override;
  void listed(const conntrack_entry& entry) override { began(entry); }
  void dump_ended() override;

  /// As of actors::nat_table. The kernel has each change when the call returns.
  void listen(std::function<void(actors::nat_news)> listener) { listener_ = std::move(listener); }
  [[nodiscard]] std::string set_pool(const model::nat_pool& pool, const event_reader& read_events);
  void set_forwards(actors::forward_lists forwards, const event_reader& read_events);
  /// As nat_books::close().
  [[nodiscard]] std::vector<model::nat_socket> close_mappings(const actors::ended_addresses& which,
                                                              const event_reader& read_events);
  void adopt(std::uint16_t group, const std::vector<model::nat_mapping>& mappings, const event_reader& read_events);
  /// @param order what ownership() has said to these groups.
  void allocate(const std::set<std::uint16_t>& groups, nat_ownership::order order, const event_reader& read_events);
  [[nodiscard]] nat_ownership& ownership() noexcept { return ownership_; }
  [[nodiscard]] std::size_t groups_served() const { return has_all_blocks_ ? ownership_.served() : 0; }

  /// Does what is due. @return when to call it again.
  [[nodiscard]] clock::time_point look(const event_reader& read_events);
  /// Gives the kernel and the listener what waits.
  void flush(const event_reader& read_events);
  /// As of nat_books.
  [[nodiscard]] std::vector<model::zoned_tuple> take_stranded() { return books_.take_stranded(); }
  /// Stops all allocation, and lets go of the namespace.
  void close();

  /// Nothing until it has a pool.
  [[nodiscard]] std::optional<nat_use> use() const;

private:
  nat_function(std::string network_namespace, set_elements sets, set_elements for_ownership)
      : network_namespace_{std::move(network_namespace)}, sets_{std::move(sets)}, ownership_{std::move(for_ownership)} {
  }

  /// Adds or erases the blocks of `of` that `but`, if there is one, does not have alike.
  void edit_blocks(element_edit::kind what, const model::nat_pool& of, const model::nat_pool* but,
                   const event_reader& read_events);
  /// Calls `step` with the books locked, until it returns false.
  void work_in_steps(const std::function<bool()>& step, const event_reader& read_events);
  void apply(std::span<const element_edit> edits, const event_reader& read_events);
  void tell();
  void look_for_refusals();
  void repair(const event_reader& read_events);

  const std::string network_namespace_;
  std::optional<set_elements> sets_;
  nat_ownership ownership_;
  std::function<void(actors::nat_news)> listener_;
  /// The pool that the kernel has. Nothing: what it has is not known.
  std::optional<model::nat_pool> loaded_;
  std::atomic<bool> has_all_blocks_ = false;
  /// The errno of an edit that has failed since the table was made, or 0.
  int failure_ = 0;
  /// The elements of `refused` and `unowned` that were told lately, and when.
  std::map<set_element, clock::time_point> told_;
  clock::time_point next_news_{}, next_round_{}, next_repair_{};

  /// Guards these two against use().
  mutable std::mutex mutex_;
  nat_books books_;
  std::uint64_t exhaustions_ = 0;
};

} // namespace glocal::node
