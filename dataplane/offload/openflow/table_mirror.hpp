#pragma once
// The entries that this edge wants in its switch, and what it takes to have them there and no others.
//
// Each entry has a cookie of its own, whose upper 24 bits name the edge. A write counts once a barrier behind it has
// been answered. The switch's list of the edge's entries is read again and again: it brings the counters, missing
// entries are written again, and unknown ones are deleted. The same repairs a lost session and a restart of either
// side.
//
// Invariant: an entry with another cookie is never deleted.
// Threading: one thread.

#include "dataplane/offload/openflow/session.hpp"

#include <unordered_map>
#include <utility>

namespace glocal::dataplane::openflow {

/// In the order in which a switch that has lost all gets them.
enum class entry_kind : std::uint8_t {
  /// Connects a port to the software switch.
  wiring,
  /// Keeps from the offload what it must not handle; a switch may lack the fields for that.
  guard,
  forwarding,
  tunnel,
  flow
};

struct entry_counts {
  std::uint64_t packets = 0, frame_bytes = 0;
};

class table_mirror {
public:
  /// Owns an entry, or none. The mirror outlives it.
  class entry {
  public:
    entry(table_mirror& in, entry_kind kind) noexcept : in_{in}, kind_{kind} {}
    entry(entry&& other) noexcept : in_{other.in_}, kind_{other.kind_}, cookie_{std::exchange(other.cookie_, 0)} {}
    entry& operator=(entry&&) = delete;
    ~entry() { clear(); }

    /// Writes nothing if it is so already. @param label comes back in a refusal.
    void set(table_entry wanted, std::uint32_t label = 0);
    /// Writes it again, which restarts its timeouts.
    void renew();
    void clear();

    [[nodiscard]] bool is_set() const noexcept { return cookie_ != 0; }
    /// As of the last list, since it was set with this match. They never fall. REQUIRES: is_set().
    [[nodiscard]] entry_counts counts() const;

  private:
    table_mirror& in_;
    entry_kind kind_;
    std::uint64_t cookie_ = 0;
  };

  struct refusal {
    entry_kind kind = entry_kind::wiring;
    std::uint32_t label = 0;
    error_reply error;
  };

  /// Unknown entries that are kept from one list. Further ones are deleted after a later list.
  static constexpr std::size_t max_inherited = std::size_t{1} << 20;

  /// @param owner its low 24 bits name the edge. @param seed differs from that of a former process.
  table_mirror(std::uint64_t owner, std::uint64_t seed);

  /// Asks for the first list. @param to is open, and stays until disconnect().
  void connect(session& to);
  void disconnect();
  /// That list has been read, and changes go to the switch.
  [[nodiscard]] bool is_synchronised() const noexcept { return is_synchronised_; }
  /// @return the entry that the switch has refused, if it says so. That stays set, and is written again only in a new
  /// session, or if the table was full.
  [[nodiscard]] std::optional<refusal> follow(const message& heard);

  /// Unless a list is under way.
  void request_list();
  [[nodiscard]] bool is_listing() const noexcept { return is_listing_; }
  /// How many lists were asked for.
  [[nodiscard]] std::uint64_t lists() const noexcept { return lists_; }

  /// What is written from now on takes effect after all before; and that will be confirmed.
  void fence();
  /// Changes that are not confirmed yet; and all that were ever sent.
  [[nodiscard]] std::size_t unconfirmed() const noexcept { return unconfirmed_.size(); }
  [[nodiscard]] std::uint64_t changes() const noexcept { return changes_; }
  /// Whether the first `count` of changes() are confirmed, or were of a former session.
  [[nodiscard]] bool has_confirmed(std::uint64_t count) const noexcept {
    return unconfirmed_.empty() || unconfirmed_.front().sent_before >= count;
  }

  /// Whether the switch has entries of the edge's former process.
  [[nodiscard]] bool has_inherited() const noexcept { return !inherited_.empty(); }
  /// Deletes them: at once those with a hard timeout, which lead packets to the others, and the rest after the next
  /// list.
  void end_inherited();
  /// All entries of the edge, and nothing is written from then on.
  void delete_all();

private:
  struct row {
    table_entry wanted;
    entry_kind kind = entry_kind::wiring;
    std::uint32_t label = 0;
    /// Writes that are not confirmed.
    std::uint32_t writes = 0;
    /// The switch may have another version of it.
    bool is_doubtful = false;
    bool is_refused = false;
    /// The last list that had it, or that was asked for before it was confirmed.
    std::uint64_t list = 0;
    /// What the switch had counted before it lost the entry, and has now.
    entry_counts former{}, listed{};
  };
  struct change {
    transaction xid = 0;
    /// 0 for a barrier or a deletion.
    std::uint64_t cookie = 0;
    std::uint64_t sent_before = 0;
  };

  void write(std::uint64_t cookie, row& changed);
  void send_deletion(std::uint64_t cookie);
  void note_sent(transaction xid, std::uint64_t cookie);
  void confirm(transaction barrier);
  [[nodiscard]] std::optional<refusal> note_refusal(transaction xid, const error_reply& error);
  void compare(const listed_entry& listed);
  void finish_list();

  const std::uint64_t owner_, first_cookie_;
  std::uint64_t next_cookie_;
  std::unordered_map<std::uint64_t, row> rows_;
  session* session_ = nullptr;
  bool is_synchronised_ = false, is_listing_ = false, keeps_inherited_ = true;
  std::uint64_t lists_ = 0, changes_ = 0;
  std::deque<change> unconfirmed_;
  std::size_t unfenced_ = 0;
  /// As of the last list, and of the one that is being read.
  std::vector<listed_entry> inherited_, unknown_;
};

/// Makes `held` own exactly the entries of `wanted`. Those that keep their place in the list are not written again.
void set_all(std::vector<table_mirror::entry>& held, table_mirror& in, entry_kind kind,
             std::vector<table_entry> wanted);

} // namespace glocal::dataplane::openflow
