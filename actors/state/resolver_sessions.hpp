#pragma once
// What each edge has subscribed to at a resolver, and the news that wait for it.
//
// Invariant: an edge that has applied all its items holds just the rows of its subscriptions, and the instances that
// those paths name. An instance comes before a path that names it, and goes after it.
// Pure value. A change costs O(log subscriptions), and as much for each edge that it concerns.

#include "actors/state/resolver_protocol.hpp"
#include "actors/state/topic_table.hpp"

#include <deque>
#include <map>
#include <set>
#include <string>

namespace glocal::actors {

class resolver_sessions {
public:
  /// Of one edge. Beyond either its session ends: it can hold no more, or takes less than comes.
  static constexpr std::size_t most_subscriptions = std::size_t{1} << 19, most_waiting_items = std::size_t{1} << 20;

  /// @param rows outlives this, and each of its changes is given to follow().
  explicit resolver_sessions(const row_index& rows) : rows_{rows} {}

  /// Begins the edge's session if it has none. False when it is beyond a bound, or uses a number twice.
  [[nodiscard]] bool apply(const std::string& edge, const resolver_request& request);
  void end(const std::string& edge);
  /// @return the edges that have news.
  [[nodiscard]] std::set<std::string> follow(const row_change& change);

  /// The next items, until they have about so many bytes.
  [[nodiscard]] std::vector<resolver_item> take(const std::string& edge, std::size_t bytes);
  [[nodiscard]] std::size_t waiting(const std::string& edge) const { return sessions_.at(edge).items.size(); }
  /// Different ones, of all edges.
  [[nodiscard]] std::size_t topics() const noexcept { return edges_.all().size(); }

private:
  struct session {
    std::string edge;
    /// By their numbers; the one for an instance that paths name has none.
    std::map<std::uint64_t, topic> numbered{};
    topic_table<std::uint64_t> wanted{};
    /// How many of its paths name each.
    std::map<std::string, std::size_t> instances{};
    std::deque<resolver_item> items{};
  };

  void subscribe(session& to, const topic& wanted, std::uint64_t number);
  void unsubscribe(session& from, const topic& wanted, std::uint64_t number);
  /// Each does nothing unless it is a path.
  void add_instances(session& to, const row_value& path);
  void remove_instances(session& from, const row_value& path);
  [[nodiscard]] std::set<std::string> concerned_by(const shared_row& row, const shared_value& value) const;

  const row_index& rows_;
  std::map<std::string, session> sessions_;
  topic_table<std::string> edges_;
};

} // namespace glocal::actors
