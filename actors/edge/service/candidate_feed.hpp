#pragma once
// Keeps a service's chain_chooser up to date. It subscribes to the digests of the chain's classes and, if the policy
// weighs them, the links between edges.
//
// Of a large class the chooser gets this edge's subset of the instances (a "hand", actors/policy/deal.hpp). The
// listener hears of each change after the chooser has it. Threading: used only from within the module's actor.

#include "actors/edge/service/all_hands.hpp"
#include "actors/edge/service/chain_chooser.hpp"
#include "actors/edge/service/near_instances.hpp"
#include "actors/edge/service/service_context.hpp"
#include "actors/edge/shared/digest_reader.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace glocal::actors {

class candidate_feed {
public:
  struct listener {
    std::function<void(const model::class_digest&)> candidates_changed;
    std::function<void(const class_traits&)> class_changed;
    /// The digests that the store had at the start are known. Called once.
    std::function<void()> became_live = [] {};
  };

  candidate_feed(const service_context& context, chain_chooser& chooser, listener tell);
  candidate_feed(const candidate_feed&) = delete;
  candidate_feed& operator=(const candidate_feed&) = delete;

  /// Subscribes. Call it once.
  void start();
  /// Subscribes to the links between edges with instances, if the policy weighs links. Among few edges that is done
  /// at the start. Among many, each change would go to all edges, so it waits until the service has a flow here.
  void follow_all_links();
  /// Takes what the controller has said of the chain's classes.
  void follow_classes();
  [[nodiscard]] bool is_live() const noexcept { return live_ == context_.settings.service.chain.size(); }
  /// Each class of the chain has at least one candidate.
  [[nodiscard]] bool has_candidates() const;
  /// Or the store has said for a while that one has none: a broken class is not the edge's fault.
  [[nodiscard]] bool is_ready() const;
  /// The chooser could choose this instance now.
  [[nodiscard]] bool is_candidate(const std::string& vnf_class, const std::string& instance) const;
  /// For a trace: the candidates of a choice, with the version and age of their digests.
  [[nodiscard]] std::vector<trace_choice> explained(const chain_chooser::explanation& why) const;
  /// Rows of table `digests` that were ignored; the last good one stays in force.
  [[nodiscard]] std::uint64_t malformed_digests() const noexcept { return reader_.malformed(); }

private:
  /// What is known of one class, and since when.
  struct known_digest {
    std::vector<std::string> candidates;
    store::revision version = 0;
    std::chrono::steady_clock::time_point received;
    bool is_suspect = false;
    /// When its watch first had all that the store has.
    std::optional<std::chrono::steady_clock::time_point> live_since;
    /// Of a class that is dealt into hands, this edge's, and whether it has been seen.
    std::uint32_t hand = 0;
    bool has_hand = false;
    subscription_id hand_watch = 0;
  };

  void follow_digest(const std::string& vnf_class, const state_event& event);
  /// Watches the hand of a class that is this edge's.
  void follow_hand(const std::string& vnf_class, std::uint32_t hands);
  void take(const model::class_digest& digest, store::revision version);
  void offer(const model::class_digest& candidates);
  void follow_link(const state_event& event);

  const service_context& context_;
  chain_chooser& chooser_;
  const listener tell_;
  digest_reader reader_{context_.note_error};
  near_instances near_;
  all_hands all_hands_;
  /// Per class of the chain, as last seen.
  std::map<std::string, known_digest> digests_;
  /// Watches of digests that have been live.
  std::size_t live_ = 0;
  /// Only until the edges are counted.
  subscription_id edges_watch_ = 0;
  bool follows_all_links_ = false;
};

} // namespace glocal::actors
