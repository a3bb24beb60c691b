#include "node/sets/set_lineage.hpp"

#include "node/sets/set_copy.hpp"
#include "node/sets/set_reading.hpp"

#include <algorithm>
#include <fstream>

namespace glocal::node {

set_lineage::set_lineage(const std::filesystem::path& copy)
    : loads_file_{copy.string() + ".loads"}, at_{position_of_copy(copy)} {
  std::error_code absent;
  if (const auto written = std::filesystem::last_write_time(copy, absent); !absent)
    since_ = std::chrono::floor<std::chrono::milliseconds>(std::chrono::file_clock::to_sys(written));
  std::ifstream loads{loads_file_};
  for (std::uint64_t load = 0; loads >> load;)
    former_loads_.push_back(load);
}

void set_lineage::advance(const set_position& to) {
  constexpr std::size_t most_loads = 1000;
  is_lost_ = false;
  if (at_ == to)
    return;
  if (at_ && at_->load != to.load) {
    std::erase(former_loads_, to.load);
    if (former_loads_.size() >= most_loads)
      former_loads_.erase(former_loads_.begin());
    former_loads_.push_back(at_->load);
    std::ofstream loads{loads_file_};
    for (const auto load : former_loads_)
      loads << load << '\n';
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

bool set_lineage::leads_to(const set_rows& rows, const set_head& head) const {
  auto from = at_.value_or(set_position{});
  if (head.end.load != from.load)
    return head.end.load % 2 == 1 && std::ranges::count(former_loads_, head.end.load) == 0;
  if (!head.continues(from)) // the log may have been compacted since
    return head.end.offset > from.offset && !is_lost_;
  from.advance(read_log(rows, head, from.offset));
  return from == head.end;
}

bool set_lineage::is_lost(const set_rows& rows, const set_head* head) {
  if (!at_ || (head != nullptr && leads_to(rows, *head)))
    return false;
  const auto mark =
      rows.execute({store::get_op{store::table::placement, std::string{model::acceptance::key}}}).front().found;
  return is_lost_ = !mark || model::acceptance::time_in(mark->value) < since_;
}

} // namespace glocal::node
