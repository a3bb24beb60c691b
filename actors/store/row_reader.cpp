#include "actors/store/row_reader.hpp"

#include "base/thread.hpp"

#include <utility>

namespace glocal::actors {

row_reader::row_reader(caf::actor_config& config, std::string name)
    : runtime::observed_actor{config, "store reader", std::move(name)} {}

caf::behavior row_reader::make_behavior() {
  if (getf(is_detached_flag)) {
    name_thread("store/reader");
    give_way_on_waking(); // the shard has others to wake yet
  }
  return {
      [this](row_lookups& wanted) {
        for (auto& each : wanted.all)
          look_up(each);
        return std::move(wanted);
      },
  };
}

void row_reader::look_up(row_lookups::lookup& wanted) try {
  ++lookups_;
  wanted.found = wanted.source.rows->find(wanted.in, wanted.key);
  wanted.is_read = true;
  found_ += wanted.found ? 1 : 0;
} catch (const store::rows_lost& lost) {
  note_error(lost.what());
}

runtime::state_entries row_reader::state_summary() const {
  return {{"lookups", std::to_string(lookups_)}, {"found", std::to_string(found_)}};
}

} // namespace glocal::actors
