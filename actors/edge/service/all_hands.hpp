#pragma once
// Every candidate of a large class, for the one policy that needs them all: `consistent` gives a connection the same
// instance at any edge and any time, which no hand does (actors/policy/deal.hpp).
//
// The hands of a deal are rows of their own, and come one by one. What is there is a whole deal when all say the same
// of their number and size, and no instance is in two of them; until then the former one holds.
//
// Threading: part of an actor, whose handler() runs the callbacks. Cost: a watch for each hand, so a row a second for
// each 64 instances; O(instances) for a deal.

#include "actors/edge/service/chain_chooser.hpp"
#include "actors/edge/shared/digest_reader.hpp"
#include "actors/state/state_client.hpp"

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace glocal::actors {

class all_hands {
public:
  /// Is told the members of a class whenever they are others; none once it is not dealt any more.
  using listener = std::function<void(const std::string& vnf_class, const chain_chooser::members&)>;

  all_hands(state_client& state, digest_reader& reader, listener tell)
      : state_{state}, reader_{reader}, tell_{std::move(tell)} {}
  all_hands(const all_hands&) = delete;
  all_hands& operator=(const all_hands&) = delete;
  ~all_hands() = default;

  /// The class's own row, which says how many more there are.
  void follow(const model::class_digest& first);

private:
  struct dealt_class {
    /// In order; `watches` are of those behind the first.
    std::vector<model::class_digest> hands;
    std::vector<subscription_id> watches;
    chain_chooser::members told;
  };

  [[nodiscard]] subscription_id watch(const std::string& vnf_class, std::uint32_t hand);
  void tell_if_whole(const std::string& vnf_class, dealt_class& its);

  state_client& state_;
  digest_reader& reader_;
  const listener tell_;
  std::map<std::string, dealt_class> classes_;
};

} // namespace glocal::actors
