#include "actors/subscribers/edge_meters.hpp"

namespace glocal::actors {

std::vector<meter_book::subscriber_view> edge_meters::find(const std::string& wanted) const {
  const auto address = parse_prefix(wanted);
  std::vector<meter_book::subscriber_view> out;
  const std::lock_guard lock{mutex_};
  for (const auto& [tenant, prefixes] : local_)
    if (auto found = address ? book_.find(tenant, *address) : book_.find({tenant, wanted}))
      out.push_back(std::move(*found));
  return out;
}

} // namespace glocal::actors
