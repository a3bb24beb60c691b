// The mappings that a carrier-grade NAT's function should have, and how full each subscriber's block is.
//
// A mapping lasts while a connection uses it, an operator forwards its port, or it is held for a former owner. A
// connection from outside counts only once it is answered (RFC 7857 section 7). One whose port is outside its
// subscriber's block *lingers*: it keeps the port from the block's new holder, and is used for nothing new.
//
// It says what to change in the kernel, and changes nothing. Threading: none. Memory: about 200 bytes for each mapping,
// and 100 for each connection.
#pragma once

#include "actors/edge/shared/nat_table.hpp"
#include "base/hash.hpp"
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

  /// After each of these three the kernel's sets have to be made equal to elements().
  void set_pool(model::nat_pool pool);
  void set_forwards(std::vector<model::nat_mapping> forwards);
  void adopt(std::uint16_t group, const std::vector<model::nat_mapping>& stored, time_point now);

  /// Only their blocks have events.
  void set_groups(std::set<std::uint16_t> groups) { groups_ = std::move(groups); }

  /// As of conntrack_listener. An entry may be told of many times.
  void began(const conntrack_entry& entry);
  void ended(const conntrack_entry& entry);
  void dump_began() noexcept { ++dumps_; }
  void dump_ended();
  void end_holds(time_point now);
  /// A subscriber has found no port.
  void note_refusal(const model::nat_socket& inner);

  [[nodiscard]] std::vector<element_edit> take_edits() { return std::exchange(edits_, {}); }
  [[nodiscard]] bool has_edits() const noexcept { return !edits_.empty(); }
  [[nodiscard]] actors::nat_news take_news();
  /// Of the sets of mappings, in no order.
  [[nodiscard]] std::vector<set_element> elements() const;

  [[nodiscard]] const std::optional<model::nat_pool>& pool() const noexcept { return pool_; }
  [[nodiscard]] const std::set<std::uint16_t>& groups() const noexcept { return groups_; }
  /// By the subscriber's address, of the blocks that have mappings. Forwards count while connections use them.
  [[nodiscard]] const std::unordered_map<std::uint32_t, block_use>& use() const noexcept { return use_; }

private:
  /// A socket in one word.
  using socket_key = std::uint64_t;
  struct known_mapping {
    model::nat_mapping sockets;
    std::uint32_t connections = 0;
    bool is_forward = false;
    /// The zero time: it is not held.
    time_point held_until{};
    /// It is in its subscriber's block, and is not closed.
    bool fits = false;
    /// It was a forward. Its connections keep the port, and no new one gets in: else a visitor could hold it open.
    bool is_closed = false;
    /// A session restores a mapping of TCP, and one that has only asked DNS is not missed.
    bool is_worth_storing = false;
    /// What settle() has last done for it.
    bool is_counted = false, is_told = false, is_lingering = false;
  };
  struct known_entry {
    socket_key outer = 0;
    std::uint32_t id = 0, dump = 0;
  };
  struct hash_of_tuple {
    std::size_t operator()(const five_tuple& of) const noexcept { return hash_value(of, private_hash_seed()); }
  };

  known_mapping& make(const model::nat_mapping& sockets);
  /// Its port leads to this inner socket from now on, and the socket to this port.
  known_mapping& force(const model::nat_mapping& sockets);
  void release(const known_entry& entry);
  /// Brings counts and news up to date with the mapping, and removes it if nothing keeps it.
  void settle(socket_key outer);
  void count(const model::nat_mapping& sockets, bool is_taken);
  void leave_socket(const known_mapping& of);
  void set_closed(known_mapping& its, bool is_closed);
  void list_elements(const known_mapping& of, const std::function<void(set_element)>& take) const;

  std::optional<model::nat_pool> pool_;
  std::set<std::uint16_t> groups_;
  std::vector<model::nat_mapping> forwards_;
  /// By public socket; and by inner socket the public one that its new connections get.
  std::unordered_map<socket_key, known_mapping> mappings_;
  std::unordered_map<socket_key, socket_key> outward_;
  /// By original tuple.
  std::unordered_map<five_tuple, known_entry, hash_of_tuple> entries_;
  std::uint32_t dumps_ = 0;
  std::deque<std::pair<time_point, socket_key>> holds_;
  std::unordered_map<std::uint32_t, block_use> use_;
  /// How many mappings linger, by inner and public address.
  std::map<std::pair<ip_address, ip_address>, std::uint32_t> lingering_;
  bool has_lingering_changed_ = false;
  std::vector<element_edit> edits_;
  actors::nat_news news_;
};

} // namespace glocal::node
