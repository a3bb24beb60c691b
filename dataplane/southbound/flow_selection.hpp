#pragma once
// Which flows are to end: those of some prefixes and tuples that began before a time. And which have moved to
// another path.
//
// Threading: filled by one thread, and then shared as const. To ask allocates nothing.

#include "base/net.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace glocal::dataplane {

class flow_selection {
public:
  /// @param before_ns CLOCK_MONOTONIC.
  void add(std::uint32_t tenant, const ip_prefix& ends, std::uint64_t before_ns) {
    auto& known = prefixes_[{tenant, ends}];
    known = std::max(known, before_ns);
    lengths_.emplace(ends.address.family, ends.length);
  }
  void add(std::uint32_t tenant, const five_tuple& tuple, std::uint64_t before_ns) {
    auto& known = tuples_[{tenant, tuple.canonical()}];
    known = std::max(known, before_ns);
  }

  void add_moved(std::uint32_t from_path, const five_tuple& forward, std::uint64_t before_ns) {
    auto& known = moved_[{from_path, responder_of(forward)}];
    known = std::max(known, before_ns);
  }

  [[nodiscard]] bool empty() const noexcept { return prefixes_.empty() && tuples_.empty() && moved_.empty(); }

  /// Also true of other flows to the same responder: behind a NAT nothing else of the tuple is the same.
  [[nodiscard]] bool may_have_moved(std::uint32_t path, const five_tuple& forward,
                                    std::uint64_t began_ns) const noexcept {
    const auto found = moved_.find({path, responder_of(forward)});
    return found != moved_.end() && began_ns < found->second;
  }

  /// Cost: O(log size) for each length that its prefixes have.
  [[nodiscard]] bool has(std::uint32_t tenant, const five_tuple& tuple, std::uint64_t began_ns = 0) const noexcept {
    const auto is_in = [&](const auto& all, const auto& wanted) {
      const auto found = all.find({tenant, wanted});
      return found != all.end() && began_ns < found->second;
    };
    return is_in(tuples_, tuple.canonical()) || std::ranges::any_of(lengths_, [&](const auto& each) {
             return each.first == tuple.source.family &&
                    (is_in(prefixes_, ip_prefix::make(tuple.source, each.second)) ||
                     is_in(prefixes_, ip_prefix::make(tuple.destination, each.second)));
           });
  }

private:
  [[nodiscard]] static five_tuple responder_of(five_tuple forward) noexcept {
    forward.source = {};
    forward.source_port = 0;
    return forward;
  }

  std::map<std::pair<std::uint32_t, ip_prefix>, std::uint64_t> prefixes_;
  std::map<std::pair<std::uint32_t, five_tuple>, std::uint64_t> tuples_, moved_;
  std::set<std::pair<ip_family, std::uint8_t>> lengths_;
};

} // namespace glocal::dataplane
