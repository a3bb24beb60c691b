#include "actors/edge/sessions/flow_finder.hpp"

#include <memory>
#include <utility>

namespace glocal::actors {
namespace {

class flow_search : public std::enable_shared_from_this<flow_search> {
public:
  struct probe {
    std::size_t entry = 0;
    store::table in = store::table::flows;
    model::tenant_id tenant = 0;
    five_tuple tuple;
    /// Of the first one: the tuple on the function's other side, which is the flow's if that was begun from outside.
    std::optional<five_tuple> other_side{};
  };

  flow_search(store::store& from, dataplane::flow_projection projection, std::size_t entries,
              std::function<void(found_flows)> done)
      : store_{from}, projection_{projection}, found_(entries), done_{std::move(done)} {}

  void read(std::vector<probe> probes) {
    /// Through so many NATs in a row, or translations that lead in a circle.
    constexpr int most_rounds = 6;
    if (probes.empty() || ++rounds_ > most_rounds)
      return done_(std::move(found_));
    store::batch operations;
    for (auto& each : probes)
      operations.emplace_back(store::get_op{each.in, model::keys::flow(each.tenant, project(projection_, each.tuple))});
    store_.execute(std::move(operations),
                   [self = shared_from_this(), probes = std::move(probes)](const store::batch_reply& done) {
                     done ? self->take(probes, *done) : self->done_(std::nullopt);
                   });
  }

private:
  void take(const std::vector<probe>& probes, const std::vector<store::op_result>& results) {
    std::vector<probe> next;
    for (std::size_t i = 0; i < probes.size(); ++i) {
      const auto& [entry, in, tenant, tuple, other_side] = probes[i];
      const auto& row = results[i].found;
      if (!row && other_side) {
        next.push_back({entry, store::table::translations, tenant, tuple});
        if (*other_side != tuple)
          next.push_back({entry, store::table::flows, tenant, *other_side});
      } else if (row && in == store::table::flows) {
        if (const auto flow = model::decode<model::flow_record>(row->value))
          found_[entry].push_back({tenant, project(projection_, tuple), row->version, flow->path});
      } else if (const auto made = row ? model::decode<model::translation>(row->value) : std::nullopt;
                 made && made->original) {
        next.push_back({entry, store::table::flows, tenant, *made->original, made->original});
      } else if (made) {
        found_[entry].push_back({tenant, project(projection_, tuple), row->version, made->path, true});
      }
    }
    for (auto& each : found_) // of a connection from outside, both the flow and its translation are found
      std::erase_if(each, [all = each](const found_flow& one) {
        return one.is_translation && std::ranges::any_of(all, [&](const found_flow& other) {
                 return !other.is_translation && other.tenant == one.tenant;
               });
      });
    std::erase_if(next, [this](const probe& each) {
      return std::ranges::contains(found_[each.entry], each.tenant, &found_flow::tenant);
    });
    read(std::move(next));
  }

  store::store& store_;
  const dataplane::flow_projection projection_;
  std::vector<std::vector<found_flow>> found_;
  const std::function<void(found_flows)> done_;
  int rounds_ = 0;
};

} // namespace

void find_flows(store::store& from, dataplane::flow_projection projection, const std::set<model::tenant_id>& tenants,
                const std::vector<model::connection>& entries, std::function<void(found_flows)> done) {
  std::vector<flow_search::probe> probes;
  for (std::size_t i = 0; i < entries.size(); ++i)
    for (const auto tenant : tenants)
      probes.push_back({i, store::table::flows, tenant, entries[i].original.tuple, entries[i].reply.tuple.reversed()});
  std::make_shared<flow_search>(from, projection, entries.size(), std::move(done))->read(std::move(probes));
}

} // namespace glocal::actors
