#pragma once
// A Map-Server's copy of the subscriptions in table `subscriptions` (RFC 9437), by key, by EID and by the node that
// serves them.
//
// Invariant: the two indexes follow from the rows. Threading: one owner.

#include "actors/lisp/requester_book.hpp"

#include <map>
#include <set>
#include <string>

namespace glocal::lisp {

/// Prefixes that a subscriber has yet to be told of, each with the times that it was sent already.
using news_list = std::map<ip_prefix, std::uint32_t>;

struct subscription_state {
  /// Its EID and its server are changed by the table alone.
  model::lisp_subscription what;
  store::revision version = 0;
  /// A publication or a takeover is writing its row.
  bool busy = false;
  news_list news;
};

class subscription_table {
public:
  static constexpr std::size_t max_subscriptions = 1'000'000;

  enum class outcome : std::uint8_t {
    stored,
    /// It was erased, can't be read, or is older than the copy.
    not_stored,
    no_room
  };
  /// Follows a put or an erasure. A row that can't be read counts as erased.
  [[nodiscard]] outcome apply(const store::watch_event& event);
  /// This node has written `server` into the row, ahead of the watch.
  void set_server(subscription_state& of, const std::string& server);

  /// Null if there is none.
  [[nodiscard]] subscription_state* find(const std::string& key);
  /// Calls `visit(key, state)` for those whose EID holds `eid` or lies inside it.
  template <class Visit>
  void for_overlapping(const instance_prefix& eid, Visit visit) {
    lisp::for_overlapping(by_eid_, eid, [&](const instance_prefix&, const std::set<std::string>& keys) {
      for (const auto& key : keys)
        visit(key, rows_.at(key));
    });
  }

  [[nodiscard]] const std::map<std::string, subscription_state>& rows() const noexcept { return rows_; }
  /// How many subscriptions each node serves; nodes with none are absent.
  [[nodiscard]] const std::map<std::string, std::size_t>& served_by() const noexcept { return served_by_; }
  [[nodiscard]] bool is_full() const noexcept { return rows_.size() >= max_subscriptions; }

private:
  void erase(const std::string& key);
  void count_server(const std::string& node, int change);

  std::map<std::string, subscription_state> rows_;
  std::map<instance_prefix, std::set<std::string>> by_eid_;
  std::map<std::string, std::size_t> served_by_;
};

} // namespace glocal::lisp
