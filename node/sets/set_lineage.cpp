#include "node/sets/set_lineage.hpp"

#include "actors/sets/set_reading.hpp"
#include "base/log.hpp"
#include "base/os/state_file.hpp"
#include "node/sets/set_copy.hpp"

#include <algorithm>
#include <istream>

namespace glocal::node {

set_lineage::set_lineage(const std::filesystem::path& copy)
    : loads_file_{copy.string() + ".loads"}, at_{position_of_copy(copy)} {
  std::error_code absent;
  if (const auto written = std::filesystem::last_write_time(copy, absent); !absent)
    since_ = std::chrono::floor<std::chrono::milliseconds>(std::chrono::file_clock::to_sys(written));
  if (!read_state_lines(loads_file_,
                        "this edge does not notice a store that is rolled back to a former load of the set",
                        [this](std::istream& line) { return !(line >> former_loads_.emplace_back()).fail(); }))
    former_loads_.clear();
}

void set_lineage::advance(const actors::set_position& to) {
  constexpr std::size_t most_loads = 1000;
  is_lost_ = false;
  if (at_ == to)
    return;
  if (at_ && at_->load != to.load) {
    std::erase(former_loads_, to.load);
    if (former_loads_.size() >= most_loads)
      former_loads_.erase(former_loads_.begin());
    former_loads_.push_back(at_->load);
    std::string lines;
    for (const auto load : former_loads_)
      lines += std::to_string(load) + '\n';
    if (const auto failure = write_state_file(loads_file_, lines))
      spdlog::warn("cannot write {}: {}", loads_file_.string(), failure.message());
  }
  at_ = to;
  since_ = model::acceptance::now();
}

void set_lineage::forget() {
  at_.reset();
  former_loads_.clear();
  is_lost_ = false;
  std::error_code ignored;
  std::filesystem::remove(loads_file_, ignored);
}

bool set_lineage::leads_to(const actors::set_rows& rows, const actors::set_head& head) const {
  auto from = at_.value_or(actors::set_position{});
  if (head.end.load != from.load)
    return head.end.load % 2 == 1 && std::ranges::count(former_loads_, head.end.load) == 0;
  if (!head.continues(from)) // the log may have been compacted since
    return head.end.offset > from.offset && !is_lost_;
  from.advance(actors::read_log(rows, head, from.offset));
  return from == head.end;
}

bool set_lineage::is_lost(const actors::set_rows& rows, const actors::set_head* head) {
  if (!at_ || (head != nullptr && leads_to(rows, *head)))
    return false;
  const auto mark =
      rows.execute({store::get_op{store::table::placement, std::string{model::acceptance::key}}}).front().found;
  return is_lost_ = !mark || model::acceptance::time_in(mark->value) < since_;
}

} // namespace glocal::node
