// The mappings that a carrier-grade NAT's function should have, and how full each subscriber's block is.
//
// A mapping lasts while a connection uses it, an operator forwards its port, or it is held for a former owner. A
// connection from outside counts only once it is answered (RFC 7857 section 7). One whose port is outside its
// subscriber's block *lingers*: it keeps the port from the block's new holder, and is used for nothing new.
// One whose address has left the pool gets no replies any more, so its connections are *stranded*, and are ended.
//
// It says what to change in the kernel, and changes nothing. What concerns all mappings is done in steps, between which
// events may come; the containers are ordered, so that a walk can go on where it was, and none is ever rehashed.
// Threading: none. Memory: about 230 bytes for each mapping, and 80 for each connection.
#pragma once

#include "actors/edge/shared/nat_table.hpp"
#include "node/drivers/conntrack_event.hpp"
#include "node/drivers/nat_rules.hpp"

#include <deque>
#include <map>
#include <unordered_map>

namespace glocal::node {

/// Taken ports of one block, for TCP, UDP and ICMP.
using block_use = std::array<std::uint32_t, 3>;

class nat_books {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// As long as an idle mapping of UDP lasts.
  static constexpr std::chrono::minutes holding_time{5};

  /// It is in force for all mappings once step() has returned false. @param is_kernel_empty the table is a new one.
  void set_pool(model::nat_pool pool, bool is_kernel_empty);
  /// Cost: linear in the forwards.
  void set_forwards(actors::forward_lists forwards);
  /// Closes the mappings that these addresses had before their times, but for open forwards.
  /// @return the public sockets of all their closed mappings. Cost: linear in these addresses and their mappings.
  [[nodiscard]] std::vector<model::nat_socket> close(const actors::ended_addresses& which);
  /// Holds a former owner's mappings.
  void adopt(std::span<const model::nat_mapping> stored, time_point now);
  /// Has the next steps tell of the group's mappings.
  void report(std::uint16_t group) { walks_.push_back({walk::kind::report, group}); }
  /// Looks at up to `most` mappings or connections for set_pool() and report(). @return whether more is to do.
  [[nodiscard]] bool step(std::size_t most);

  /// Only their blocks have events.
  void set_groups(std::set<std::uint16_t> groups) { groups_ = std::move(groups); }

  /// As of conntrack_listener. An entry may be told of many times.
  void began(const conntrack_entry& entry, time_point now = std::chrono::steady_clock::now());
  void ended(const conntrack_entry& entry);
  void dump_began() noexcept { ++dumps_; }
  void dump_ended();
  /// Of up to `most` mappings. @return whether more are due.
  [[nodiscard]] bool end_holds(time_point now, std::size_t most);
  /// A subscriber has found no port.
  void note_refusal(const model::nat_socket& inner);
  void note_unowned(const five_tuple& connection) { news_.unowned.push_back(connection); }

  [[nodiscard]] std::vector<element_edit> take_edits() { return std::exchange(edits_, {}); }
  [[nodiscard]] std::size_t waiting_edits() const noexcept { return edits_.size(); }
  /// The conntrack entries to erase.
  [[nodiscard]] std::vector<model::zoned_tuple> take_stranded() { return std::exchange(stranded_, {}); }
  [[nodiscard]] bool has_news() const noexcept { return !news_.empty() || has_lingering_changed_; }
  [[nodiscard]] actors::nat_news take_news();

  [[nodiscard]] const std::optional<model::nat_pool>& pool() const noexcept { return pool_; }
  [[nodiscard]] const std::set<std::uint16_t>& groups() const noexcept { return groups_; }
  /// By the subscriber's address, of the blocks that have mappings. Forwards count while connections use them.
  [[nodiscard]] const std::unordered_map<std::uint32_t, block_use>& use() const noexcept { return use_; }

private:
  /// A socket in one word.
  using socket_key = std::uint64_t;
  /// What the kept sets have of a mapping.
  struct kept_elements {
    /// 0: none.
    socket_key draw = 0;
    bool inward = false, outward = false;
    /// Counts only while it is `table_`.
    std::uint32_t table = 0;
  };
  struct known_mapping {
    model::nat_mapping sockets;
    std::uint32_t connections = 0;
    /// Of an open forward, and of a barred one.
    bool is_forward = false, is_barred = false;
    /// When its first connection began. The zero time: at a former owner.
    time_point since = time_point::max();
    /// The zero time: it is not held.
    time_point held_until{};
    /// It was a forward, or a former holder's. Its connections keep the port, and no new one gets in: else a visitor
    /// could hold it open.
    bool is_closed = false;
    /// A session restores a mapping of TCP, and one that has only asked DNS is not missed.
    bool is_worth_storing = false;
    /// What settle() has last done for it.
    bool is_counted = false, is_told = false, is_lingering = false;
    kept_elements kept{};
  };
  struct known_entry {
    socket_key outer = 0;
    std::uint32_t id = 0, dump = 0;
  };
  /// Source and destination of an original tuple.
  using entry_key = std::pair<socket_key, socket_key>;
  /// A change of the pool takes the first three. Elements are withdrawn before any is added, as the draw that one
  /// mapping had may be another's now.
  struct walk {
    enum class kind : std::uint8_t { withdraw, add, strand, report } what = kind::report;
    std::uint16_t group = 0;
    /// Of mappings only the first counts.
    entry_key next{};
  };

  known_mapping& make(const model::nat_mapping& sockets);
  /// Its port leads to this inner socket from now on, and the socket to this port.
  known_mapping& force(const model::nat_mapping& sockets);
  void close_block(const model::port_block& block, time_point before, std::vector<model::nat_socket>& closed);
  void release(const known_entry& entry);
  /// Brings the kernel, counts and news up to date with the mapping, and removes it if nothing keeps it.
  /// @param has_events not for a block that has moved, which is in the class's history.
  void settle(socket_key outer, bool has_events = true);
  void count(const model::nat_mapping& sockets, bool is_taken, bool has_events);
  /// @return whether the new connections of its inner socket get this mapping.
  bool claim_socket(const model::nat_mapping& sockets, bool wants_it);
  void keep(known_mapping& its, kept_elements wanted);
  void discard_drawn(const model::nat_mapping& sockets);
  void strand_if_outside(const entry_key& entry, socket_key outer);
  /// These two return whether the walk has more to do.
  bool walk_mappings(walk& which, std::size_t most);
  bool walk_entries(walk& which, std::size_t most);

  std::optional<model::nat_pool> pool_, former_pool_;
  /// Counts the kernel's tables.
  std::uint32_t table_ = 0;
  std::deque<walk> walks_;
  std::set<std::uint16_t> groups_;
  actors::forward_lists forwards_;
  /// By public socket; and by inner socket the public one that its new connections get.
  std::map<socket_key, known_mapping> mappings_;
  std::map<socket_key, socket_key> outward_;
  std::map<entry_key, known_entry> entries_;
  std::uint32_t dumps_ = 0;
  std::deque<std::pair<time_point, socket_key>> holds_;
  std::unordered_map<std::uint32_t, block_use> use_;
  /// How many mappings linger, by inner and public address.
  std::map<std::pair<ip_address, ip_address>, std::uint32_t> lingering_;
  bool has_lingering_changed_ = false;
  std::vector<element_edit> edits_;
  std::vector<model::zoned_tuple> stranded_;
  actors::nat_news news_;
};

} // namespace glocal::node
