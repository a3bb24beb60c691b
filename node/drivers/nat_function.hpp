// Keeps the kernel of a carrier-grade NAT's instance equal to its books (nat_books.hpp).
//
// Threading: use() on any thread; all else on the one that follows the instance's conntrack.
#pragma once

#include "node/drivers/conntrack_follower.hpp"
#include "node/drivers/nat_books.hpp"

#include <mutex>

namespace glocal::node {

struct nat_use {
  std::set<std::uint16_t> groups;
  model::nat_pool pool;
  /// Of the subscribers in those groups that have mappings.
  std::vector<std::pair<ip_address, block_use>> blocks;
  /// How often a subscriber has run out of ports; at most once in 10 s for each protocol.
  std::uint64_t exhaustions = 0;
};

class nat_function final : public conntrack_listener {
public:
  using clock = std::chrono::steady_clock;

  /// REQUIRES: prepare_nat() has run in the namespace.
  nat_function(std::string network_namespace, set_elements sets)
      : network_namespace_{std::move(network_namespace)}, sets_{std::move(sets)} {}

  void began(const conntrack_entry& entry) override;
  void ended(const conntrack_entry& entry) override;
  void dump_began() override;
  void listed(const conntrack_entry& entry) override { began(entry); }
  void dump_ended() override;

  /// As of actors::nat_table.
  void listen(std::function<void(actors::nat_news)> listener) { listener_ = std::move(listener); }
  [[nodiscard]] std::string set_pool(const model::nat_pool& pool);
  void set_forwards(std::vector<model::nat_mapping> forwards);
  void adopt(std::uint16_t group, const std::vector<model::nat_mapping>& mappings);
  void allocate(const std::set<std::uint16_t>& groups, clock::time_point until);

  /// Does what is due. @param read_events tells this of all events that have come. @return when to call it again.
  [[nodiscard]] clock::time_point look(const std::function<void()>& read_events);
  /// Makes the kernel's sets equal to the books, if they may differ.
  void compare(const std::function<void()>& read_events);
  /// Gives the kernel and the listener what waits.
  void flush();
  /// Stops all allocation, and lets go of the namespace.
  void close();

  /// Nothing until it has a pool.
  [[nodiscard]] std::optional<nat_use> use() const;

private:
  [[nodiscard]] expected<void, int> load_blocks(const model::nat_pool& pool, const model::nat_pool* present);
  void apply(std::span<const element_edit> edits);
  void look_for_refusals();

  const std::string network_namespace_;
  std::optional<set_elements> sets_;
  std::function<void(actors::nat_news)> listener_;
  /// The pool that the kernel has, if that is known.
  std::optional<model::nat_pool> loaded_;
  std::set<set_element> refused_;
  clock::time_point next_flush_{}, next_refusals_{}, next_comparison_{};
  bool has_failed_ = false;

  /// Guards these two against use().
  mutable std::mutex mutex_;
  nat_books books_;
  std::uint64_t exhaustions_ = 0;
};

} // namespace glocal::node
