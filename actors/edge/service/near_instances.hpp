#pragma once
// The instances of large classes at this edge and the nearest others, for policies that weigh links.
//
// An edge's hand of such a class is dealt by load (actors/policy/deal.hpp): with an instance at each of 200 edges, the
// edge's own would be in it one second of four. So each edge's least loaded ones have a row of their own, and four of
// these rows are watched beside the hand.
//
// Threading: none; it lives in an actor. Cost: while a class is large, O(edges measured) for each change of a link.

#include "actors/edge/shared/digest_reader.hpp"
#include "actors/model/model.hpp"
#include "actors/state/state_client.hpp"

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace glocal::actors {

class near_instances {
public:
  /// Besides this one.
  static constexpr std::size_t nearest_edges = 3;
  /// A class has other instances nearby than it had at its last hand.
  using news = std::function<void(const model::class_digest& candidates)>;

  near_instances(state_client& state, digest_reader& reader, std::string edge, news has_changed)
      : state_{state}, reader_{reader}, edge_{std::move(edge)}, has_changed_{std::move(has_changed)} {}

  /// Those nearby, and of the hand as many as a digest has room for. A class that is not dealt is left as it is.
  [[nodiscard]] model::class_digest with(const model::class_digest& hand);
  /// Of the link from this edge. @param price_us none when it is measured no more.
  void measured(const std::string& to, std::optional<double> price_us);

private:
  struct place {
    subscription_id watch = 0;
    std::vector<model::class_digest::candidate> candidates;
  };
  struct large_class {
    model::class_digest hand;
    std::map<std::string, place> by_edge;
  };

  /// Whether they are others now.
  bool choose_edges();
  void watch_edges(large_class& of);
  void follow(const std::string& vnf_class, const std::string& edge, const state_event& event);
  [[nodiscard]] static model::class_digest merged(const large_class& of);

  state_client& state_;
  digest_reader& reader_;
  const std::string edge_;
  const news has_changed_;
  std::map<std::string, double> prices_us_;
  /// With this one; kept up only while a class is large.
  std::set<std::string> edges_;
  std::map<std::string, large_class> classes_;
};

} // namespace glocal::actors
