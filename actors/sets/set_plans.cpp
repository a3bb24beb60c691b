#include "actors/sets/set_plans.hpp"

#include "actors/model/subscriber_keys.hpp"

namespace glocal::actors {

using model::subscriber_keys::all_plans;

void follow_plan_row(set_plans& plans, std::string_view key, std::string_view value) {
  const std::string set{key.substr(all_plans.size())}, line = "set " + std::string{value};
  std::string_view rest = line;
  if (const auto plan = members::take_plan(rest); plan && plan->has_limit())
    plans[set] = *plan;
  else
    plans.erase(set);
}

set_plans read_plans(const set_rows& rows) {
  set_plans out;
  for (const auto& row : rows.scan(all_plans))
    follow_plan_row(out, row.key, row.value);
  return out;
}

void write_plan(const set_rows& rows, const std::string& set, members::rate_plan plan) {
  const auto key = std::string{all_plans} + set;
  (void)rows.execute({plan.has_limit() ? store::operation{store::put_op{store::table::sets, key, plan_text(plan), 0}}
                                       : store::erase_op{store::table::sets, key}});
}

} // namespace glocal::actors
