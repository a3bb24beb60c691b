#pragma once
// The record that answers a question about an EID: a mapping's, or a negative one (RFC 9301 sections 5.5 and 8.3).
//
// A view of the mappings and the sites, which outlive it. Threading: their owner's.

#include "actors/lisp/mapping_database.hpp"
#include "actors/lisp/site_table.hpp"

namespace glocal::lisp {

class mapping_answers {
public:
  struct answer {
    mapping_record record;
    /// Set when an ETR is to answer.
    const mapped_eid* forward_to = nullptr;
    /// The prefix of the record: it holds what was asked for, and hides no longer prefix beside that.
    ip_prefix about;
  };

  mapping_answers(const mapping_database& database, const site_table& sites) : database_{database}, sites_{sites} {}

  [[nodiscard]] answer answer_for(const instance_prefix& wanted) const;
  /// What a subscriber is told: the whole mapping of exactly that prefix if there is one, else as answer_for().
  [[nodiscard]] mapping_record news_of(const instance_prefix& eid) const;

private:
  [[nodiscard]] answer negative_answer_for(const instance_prefix& wanted) const;

  const mapping_database& database_;
  const site_table& sites_;
};

} // namespace glocal::lisp
