#include "actors/policy/delay_table.hpp"

#include <algorithm>
#include <cmath>
#include <limits>

namespace glocal::policy {
namespace {

/// No comparison with it holds, so std::min and std::max keep what they had.
constexpr float unmeasured = std::numeric_limits<float>::quiet_NaN();
constexpr float endless = std::numeric_limits<float>::infinity();

} // namespace

edge_id delay_table::number(std::string_view edge) {
  if (edge.empty())
    return unknown_edge;
  const auto known = numbers_.find(std::string{edge});
  if (known != numbers_.end())
    return known->second;
  if (names_.size() == max_edges)
    return unknown_edge;
  const auto fresh = static_cast<edge_id>(names_.size());
  names_.emplace_back(edge);
  numbers_.emplace(edge, fresh);
  reaches_.emplace_back().to_pivots_us.fill(unmeasured);
  if (names_.size() > side_)
    grow();
  return fresh;
}

edge_id delay_table::find(const std::string& edge) const {
  const auto known = numbers_.find(edge);
  return known != numbers_.end() ? known->second : unknown_edge;
}

std::string_view delay_table::name(edge_id edge) const noexcept {
  return edge < names_.size() ? std::string_view{names_[edge]} : std::string_view{};
}

void delay_table::set(edge_id from, edge_id to, float delay_us) {
  if (from >= names_.size() || to >= names_.size() || from == to)
    return;
  auto& slot = delays_[from * side_ + to];
  if (slot >= 0) {
    sum_us_ -= slot;
    --measured_;
    --reaches_[to].measured_by;
  }
  // Also refuses what is not a number.
  slot = delay_us >= 0 ? delay_us : -1.0f;
  if (slot >= 0) {
    sum_us_ += slot;
    ++measured_;
    ++reaches_[to].measured_by;
    consider_as_pivot(to);
  }
  for (std::size_t i = 0; i < pivots_.size(); ++i)
    if (const auto pivot = pivots_[i]; pivot == from || pivot == to) {
      const auto other = pivot == from ? to : from;
      reaches_[other].to_pivots_us[i] = measured_us(other, pivot);
    }
}

void delay_table::consider_as_pivot(edge_id edge) {
  if (std::ranges::count(pivots_, edge) > 0)
    return;
  auto place = pivots_.size();
  if (place < most_pivots) {
    pivots_.push_back(edge);
  } else {
    const auto measured_by = [this](edge_id of) { return reaches_[of].measured_by; };
    const auto weakest = std::ranges::min_element(pivots_, {}, measured_by);
    if (measured_by(edge) <= 2 * measured_by(*weakest)) // or equals would take turns with each row of a snapshot
      return;
    *weakest = edge;
    place = static_cast<std::size_t>(weakest - pivots_.begin());
  }
  for (edge_id other = 0; other < reaches_.size(); ++other)
    reaches_[other].to_pivots_us[place] = measured_us(other, edge);
}

float delay_table::measured_us(edge_id from, edge_id to) const noexcept {
  if (from == to)
    return 0;
  if (const auto there = at(from, to); there >= 0)
    return there;
  const auto back = at(to, from);
  return back >= 0 ? back : unmeasured;
}

std::optional<float> delay_table::known_us(edge_id from, edge_id to) const noexcept {
  if (from >= names_.size() || to >= names_.size())
    return std::nullopt;
  const auto measured = measured_us(from, to);
  return std::isnan(measured) ? estimate_us(from, to) : measured;
}

std::optional<float> delay_table::estimate_us(edge_id from, edge_id to) const noexcept {
  const auto &one = reaches_[from].to_pivots_us, &other = reaches_[to].to_pivots_us;
  // Side by side, as the processor's vectors are: a planner asks for thousands whenever a digest comes.
  std::array<float, 4> upper{endless, endless, endless, endless}, lower{};
  for (std::size_t i = 0; i < pivots_.size(); i += upper.size())
    for (std::size_t lane = 0; lane < upper.size(); ++lane) {
      upper[lane] = std::min(upper[lane], one[i + lane] + other[i + lane]);
      lower[lane] = std::max(lower[lane], std::abs(one[i + lane] - other[i + lane]));
    }
  const auto most = std::ranges::min(upper);
  if (most == endless)
    return std::nullopt;
  // A way to a pivot that is lossy, or a detour, can raise the lower bound to any height.
  return (std::min(std::ranges::max(lower), most) + most) / 2;
}

void delay_table::grow() {
  const auto side = std::clamp<std::size_t>(side_ * 2, 8, max_edges);
  std::vector<float> grown(side * side, -1.0f);
  for (std::size_t row = 0; row < side_; ++row)
    std::copy_n(delays_.begin() + static_cast<std::ptrdiff_t>(row * side_), side_,
                grown.begin() + static_cast<std::ptrdiff_t>(row * side));
  delays_ = std::move(grown);
  side_ = side;
}

} // namespace glocal::policy
