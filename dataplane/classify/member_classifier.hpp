#pragma once
// A classifier with further rules that hold only for the members of sets.
//
// Such a rule is not multiplied by its set: its own fields are compared, and then the set's table is asked. So the
// rules and their ids never change, as the switch expects, while members do; and a new service builds no table anew.
//
// Threading: immutable but for the tables; any number of threads look up at once.

#include "dataplane/classify/member_table.hpp"

#include <vector>

namespace glocal::dataplane {

struct set_question {
  /// Null: the set is not read yet.
  std::shared_ptr<const member_table> table;
  set_subject subject = set_subject::packet;
  /// The addresses that the set's names hold; null if it has no names.
  std::shared_ptr<const member_table> of_names{};

  /// As member_table::narrow(), for the members of both tables. It does nothing while the set is not read.
  void narrow(std::span<const packet_fields> packets, std::span<membership> answers) const noexcept;
};

/// A packet has to fit all of `sets`, and none of `except`.
struct set_questions {
  struct exception {
    rule_match match;
    std::vector<set_question> sets;
  };
  std::vector<set_question> sets{};
  std::vector<exception> except{};

  [[nodiscard]] bool are_read() const noexcept;
};

/// What all the sets together say of each packet. REQUIRES: as member_table::narrow().
void ask_sets(const set_questions& questions, std::span<const packet_fields> packets,
              std::span<membership> answers) noexcept;

struct member_rule {
  rule_match match;
  set_questions questions;
  /// The rule is for replies: the sets are asked about the opposite direction.
  bool is_mirror = false;
  /// By the sets' answer. Nothing: the rule does not match.
  std::array<std::optional<rule_outcome>, membership_count> outcomes{};
};

class member_classifier final : public classifier {
public:
  /// Of equal priorities the earlier of `rules` wins, and any of them against one of `others`, which may be null.
  member_classifier(classifier_ptr others, std::vector<member_rule> rules)
      : others_{std::move(others)}, rules_{std::move(rules)} {}

  using classifier::lookup;
  /// Cost: a comparison for each of `rules`, and a lookup for each set of those that match.
  void lookup(std::span<const packet_fields> keys, std::span<rule_id> out) const noexcept override;
  void lookup_v4(std::span<const packed_v4> keys, std::span<rule_id> out,
                 std::span<bool> is_common) const noexcept override;
  [[nodiscard]] rule_outcome outcome(rule_id id) const noexcept override;
  [[nodiscard]] std::size_t size() const noexcept override { return rules_.size() + (others_ ? others_->size() : 0); }

private:
  /// Puts the rules into `out` where they win against what is there.
  void overrule(std::span<const packet_fields> keys, std::span<rule_id> out) const noexcept;

  const classifier_ptr others_;
  const std::vector<member_rule> rules_;
};

} // namespace glocal::dataplane
