#include "node/daemon/store_caller.hpp"

#include "node/daemon/http_api.hpp"
#include "node/daemon/store_view.hpp"
#include "runtime/errors.hpp"

#include <string>

namespace glocal::node {

std::vector<store::entry> store_caller::read_table(store::table table) const {
  /// A scan of every slot of every node, with a store node down in between.
  constexpr std::chrono::seconds scan_timeout{10};
  const auto view = find(store_view_name);
  if (!view)
    throw api_refusal{503, "the store view is not running", "unavailable"};
  scanned_table answer;
  std::string failure;
  caf::scoped_actor self{system_};
  self->request(view, scan_timeout, scan_table{table})
      .receive([&](scanned_table& scanned) { answer = std::move(scanned); },
               [&](const caf::error& error) { failure = runtime::describe(error); });
  if (!failure.empty())
    throw api_refusal{503, "table " + std::string{store::name(table)} + " can't be read: " + failure, "unavailable"};
  return std::move(answer.entries);
}

} // namespace glocal::node
