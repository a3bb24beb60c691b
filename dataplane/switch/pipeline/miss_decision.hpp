#pragma once
// What becomes of a packet that has no exact-match entry. The slow path executes the verdict, and `trace --simulate`
// reports it.
//
// Threading: pure functions.

#include "dataplane/switch/pipeline/flow_cache.hpp"

namespace glocal::dataplane {

struct miss_verdict {
  enum class kind : std::uint8_t {
    drop,
    /// The same, and its source is told.
    reject,
    /// Hold it and ask the agent.
    punt,
    /// Its NSH header names its path and step.
    join_path,
    /// Its connection is on a path here, and its source may send by several attachments: flow_cache::admit().
    admit,
    /// Traffic of no service, which gets an entry if the settings say so.
    pass,
    /// The same, although a rule matches: only an entry spares its next packets the question.
    pass_with_entry,
    /// An ICMP error, or a packet from or to an edge's own address: it goes to its destination, and begins no flow.
    pass_alone
  };

  kind what = kind::drop;
  drop_reason reason = drop_reason::no_route;
  /// punt.
  packet_in_reason question = packet_in_reason::rule;
  /// Whether the rules had a say, and what that was.
  bool is_classified = false;
  std::optional<rule_outcome> matched{};
  /// As arrival::counts_as_matched.
  bool counts_as_matched = false;
};

/// Why a router forwards no such packet. Asked on a miss only, because what it refuses never gets an entry.
[[nodiscard]] drop_verdict unforwardable(const parsed_packet& parsed) noexcept;

/// Whether nothing can be decided of the packet before a lookup. @param entry what the table has for it.
[[nodiscard]] inline bool lacks_mappings(const forwarding_tables& tables, const flow_cache& flows, const arrival& in,
                                         flow_table::entry entry) noexcept {
  return !tables.coverage().is_whole() && !(entry && flows.is_fresh(entry.flow)) && !unforwardable(in.parsed) &&
         !tables.coverage().covers(in.where.tenant(), in.parsed.tuple);
}

/// REQUIRES: the packet lacks no mappings, or is surely spoofed.
[[nodiscard]] miss_verdict decide_miss(const switch_config& config, const forwarding_tables& tables,
                                       const flow_cache& flows, const arrival& in, classifier_answer answer) noexcept;

} // namespace glocal::dataplane
