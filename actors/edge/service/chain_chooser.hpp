#pragma once
// The local decision as a service module asks for it: digests and links of the global state in, instances out. The
// choosing itself is the pure library actors/policy; here its values meet those of the store's tables.
//
// Deterministic for a seed. Not thread-safe: it lives in one service module.
// Source: paper section "local decisions"; the policies' own: docs/policies.md.

#include "actors/edge/service/shared_chain.hpp"
#include "actors/edge/service/subscriber_ring.hpp"
#include "actors/edge/shared/edge_sets.hpp"
#include "actors/edge/shared/weighed_candidate.hpp"
#include "actors/model/model.hpp"
#include "actors/policy/chain_planner.hpp"
#include "actors/policy/maglev.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

namespace glocal::actors {

/// The class that had no healthy instance.
struct no_candidate {
  std::string vnf_class;
};

/// Of a link, to a policy: a lost packet counts as the 200 ms until it is sent again.
[[nodiscard]] double price_us(const model::link_state& link) noexcept;

/// Copies choose alike from then on: a copy's choice foretells the original's.
class chain_chooser {
public:
  /// A service with more spares new ones.
  static constexpr std::size_t many_paths = policy::repertoire::size / 2;

  /// @param classes of the chain, in order. @param edge where it is decided. @param branches see model::service.
  /// @param sets for branches that name some.
  chain_chooser(const policy::settings& rule, std::vector<std::string> classes, const std::string& edge,
                std::uint64_t seed, std::vector<model::chain_branch> branches = {},
                std::shared_ptr<const edge_sets> sets = nullptr);

  /// A newer digest of a class; an empty one means no healthy instance is known.
  void update(const model::class_digest& digest);
  /// Instances by name, and their edges.
  using members = std::map<std::string, std::string>;
  /// All candidates of a class that is dealt in hands: `consistent` chooses among these. None: the digest has them all.
  /// REQUIRES: at most policy::maglev_table::size.
  void update(const std::string& vnf_class, const members& all);
  /// Whether it is one of those, at an edge that answers.
  [[nodiscard]] bool is_member(const std::string& vnf_class, const std::string& instance) const;
  /// What happens while no instance of the class is healthy: with `pass` chains have model::bypassed in its place.
  void when_down(const std::string& vnf_class, model::fallback rule);
  /// Whether the subscriber's address chooses the class's instance, in the place of the policy.
  void per_subscriber(const std::string& vnf_class, bool is_so);
  [[nodiscard]] bool is_per_subscriber(const std::string& vnf_class) const { return rings_.contains(vnf_class); }
  /// Whether a class of the chain has no candidate here, and can't be gone without.
  [[nodiscard]] bool lacks_candidate() const;
  /// Edges that do not answer this one: their instances are no candidates here, whatever is published.
  void unreachable(std::set<std::string> edges);
  /// A newer measurement between two edges.
  void update(const model::link_state& link);
  /// Nobody measures between these two edges any more.
  void erase_link(const std::string& from, const std::string& to);
  /// How many paths the service has: of many, it spares new ones (policy::flow_request).
  void count_paths(std::size_t published) noexcept { spares_paths_ = published > many_paths; }

  /// Why a choice fell as it did: the rule, and for each class of the chain all candidates before the choice was
  /// counted.
  struct explanation {
    std::string reason;
    double cost = 0;
    bool reused = false;
    /// None of a class that the flow does not cross, nor where `consistent` chose among all members.
    std::vector<std::vector<weighed_candidate>> classes;
    /// The node that chose for the edge; empty: the edge itself did.
    std::string mano{};
  };

  /// One instance per class, in order, or model::not_crossed; and counts the choice.
  /// @param now any monotonic clock, for the age of reused chains. @param egress the edge of the destination, if known.
  /// Cost: a few us; with `why`, O(candidates) texts.
  [[nodiscard]] expected<shared_chain, no_candidate> choose(model::tenant_id tenant, const five_tuple& tuple,
                                                            std::chrono::nanoseconds now, explanation* why = nullptr,
                                                            const std::string& egress = {});

  /// Why least-loaded made the last choice in the place of the service's script; empty if it did not.
  [[nodiscard]] const std::string& script_error() const noexcept { return script_error_; }

  /// A choice that was not used after all (another edge's decision won): it no longer counts.
  void forget(const std::vector<std::string>& instances);

  /// The same for flows that are to share a chain; 0 without `reuse`.
  [[nodiscard]] std::uint64_t similarity(model::tenant_id tenant, const five_tuple& tuple) const;
  [[nodiscard]] bool has_class_per_subscriber() const noexcept { return !rings_.empty(); }
  /// `chosen`, with the instances of such classes that `used` has, where these still take flows.
  [[nodiscard]] shared_chain kept_to(const shared_chain& chosen, const std::vector<std::string>& used,
                                     explanation* why) const;

private:
  using places = std::array<std::uint8_t, policy::max_layers>;
  struct hash_of_places {
    std::size_t operator()(const places& of) const noexcept { return hash_bytes(of.data(), of.size()); }
  };
  /// The flows that take the same branches: they cross the same classes, and choose for themselves.
  struct route {
    /// By place in the chain.
    std::vector<std::size_t> classes;
    /// None where nothing is crossed.
    std::optional<policy::chain_planner> planner;
    /// Chains that were chosen since the candidates changed last, by their places among those.
    std::unordered_map<places, shared_chain, hash_of_places> named;
  };

  /// Those members of a class whose edges answer.
  struct whole_class {
    members all;
    std::vector<std::string> reached;
    policy::maglev_table table;
  };

  /// The chain with its instances of large classes chosen among all members.
  [[nodiscard]] shared_chain among_all(const shared_chain& of_hands, std::uint64_t hash, explanation* why) const;
  /// Offers the planners what is left of the class's digest.
  void refresh(const std::string& vnf_class);
  template <class Change>
  void change_delays(Change change);
  /// @error the first class of a branch whose set is not read yet.
  [[nodiscard]] expected<route*, no_candidate> route_of(model::tenant_id tenant, const five_tuple& tuple);
  void refresh_ring(const std::string& vnf_class);
  /// The chain with the subscriber's own instances of the classes that are per subscriber.
  [[nodiscard]] shared_chain of_subscriber(const shared_chain& chosen, model::tenant_id tenant,
                                           const ip_address& subscriber, explanation* why) const;
  [[nodiscard]] const shared_chain& name(route& taken, const places& candidates) const;
  void explain(const route& taken, const policy::chosen_chain& chosen, explanation& why) const;

  const policy::settings rule_;
  const std::vector<std::string> classes_;
  const std::vector<model::chain_branch> branches_;
  const std::shared_ptr<const edge_sets> sets_;
  /// Of the classes that are per subscriber.
  std::map<std::string, subscriber_ring> rings_;
  /// By the branches taken: bit i says whether branches_[i] is.
  std::vector<route> routes_;
  std::map<std::string, model::class_digest> digests_;
  std::map<std::string, std::shared_ptr<const whole_class>> whole_;
  /// Classes that chains go without while they are down.
  std::set<std::string> optional_;
  std::set<std::string> unreachable_;
  bool spares_paths_ = false;
  std::string script_error_;
  /// By class of the chain and candidate, for the explanation only.
  std::vector<std::vector<double>> rates_;
};

/// The id a chain is tried under first: a hash of its content, so that two edges that decide the same chain at the same
/// moment share one path. Even and not 0, see model::path_id.
[[nodiscard]] model::path_id first_path_id(const std::string& service, const std::vector<std::string>& instances);
/// The id to try after `id` turned out to hold another chain.
[[nodiscard]] model::path_id next_path_id(model::path_id id) noexcept;
/// Whether the path was made for these instances, and not steered to them: its id is among their first 64.
[[nodiscard]] bool is_made_for(model::path_id id, const std::string& service,
                               const std::vector<std::string>& instances);

} // namespace glocal::actors
