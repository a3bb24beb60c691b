#include "actors/subscribers/flow_endings.hpp"

#include "base/cluster_clock.hpp"

namespace glocal::actors {

void order_ending(const set_rows& rows, model::flow_ending order) {
  using model::flow_ending;
  while (!order.prefixes.empty() || !order.tuples.empty()) {
    flow_ending part{order.tenant, std::chrono::floor<std::chrono::milliseconds>(cluster_clock::now())};
    const auto take = [&](auto& from, auto& to) {
      while (!from.empty() && part.prefixes.size() + part.tuples.size() < flow_ending::most_items)
        to.insert(from.extract(from.begin()));
    };
    take(order.prefixes, part.prefixes);
    take(order.tuples, part.tuples);
    (void)rows.execute({store::put_op{store::table::sets, flow_ending::new_key(), part.row(), 0}});
  }
}

void erase_old_endings(const set_rows& rows) {
  const auto oldest = cluster_clock::passed() - model::flow_ending::lifetime;
  store::batch erasures;
  for (const auto& row : rows.scan(model::flow_ending::all))
    if (const auto order = model::flow_ending::of(row.value); !order || order->issued < oldest)
      erasures.emplace_back(store::erase_op{store::table::sets, row.key});
  (void)rows.execute_all(std::move(erasures));
}

} // namespace glocal::actors
