#include "actors/members/member_list.hpp"

#include <numeric>
#include <utility>

namespace glocal::members {

namespace {

/// A run is searched from its beginning: a few cache lines, against the 130 bytes that the map takes for each run.
constexpr std::size_t usual_run_bytes = 448;

/// Where a key is or would be in a run.
struct run_place {
  std::size_t at = 0, bytes = 0;
  std::optional<record> found{};
};

run_place place_in(std::string_view run, std::string_view key) noexcept {
  auto rest = run;
  for (;;) {
    const auto at = run.size() - rest.size();
    const auto one = take_record(rest);
    const auto order = one ? one->key.compare(key) : 1;
    if (order > 0)
      return {at};
    if (order == 0)
      return {at, run.size() - rest.size() - at, one};
  }
}

} // namespace

void member_list::count(record one, std::ptrdiff_t step) noexcept {
  const auto by = static_cast<std::size_t>(step);
  size_ += by;
  bytes_ += by * one.bytes();
  if (const auto address = address_of(one.key)) {
    by_length_[address->address.is_v4() ? 0 : 1][address->length] += by;
    labelled_ += one.label.empty() ? 0 : by;
  } else {
    (name_in(one.key) ? names_ : matches_) += by;
  }
}

bool member_list::put(record one) {
  count(one, 1);
  if (one.key > highest_) {
    highest_ = one.key;
    auto last = std::prev(runs_.end());
    if (last->second.size() >= usual_run_bytes) {
      last->second.shrink_to_fit();
      last = runs_.emplace_hint(runs_.end(), one.key, std::string{});
    }
    append(last->second, one);
    return true;
  }
  const auto next = runs_.upper_bound(one.key);
  auto& run = std::prev(next)->second;
  const auto place = place_in(run, one.key);
  if (place.found)
    count(*place.found, -1);
  std::string packed;
  append(packed, one);
  run.replace(place.at, place.bytes, packed);
  if (run.size() > 2 * usual_run_bytes) {
    std::string_view upper = run;
    while (upper.size() > run.size() / 2 + max_label_bytes && take_record(upper)) {
    }
    auto rest = upper;
    if (const auto first = take_record(rest)) {
      runs_.emplace_hint(next, first->key, upper);
      run.resize(run.size() - upper.size());
      run.shrink_to_fit();
    }
  }
  return !place.found;
}

bool member_list::erase(std::string_view key) {
  const auto run = std::prev(runs_.upper_bound(key));
  const auto place = place_in(run->second, key);
  if (!place.found)
    return false;
  count(*place.found, -1);
  if (run->second.erase(place.at, place.bytes).empty() && run != runs_.begin())
    runs_.erase(run);
  return true;
}

std::optional<record> member_list::find(std::string_view key) const {
  return key > highest_ ? std::nullopt : place_in(std::prev(runs_.upper_bound(key))->second, key).found;
}

template <class Visit>
void member_list::each_containing(const ip_prefix& inner, const Visit& visit) const {
  const auto& lengths = by_length_[inner.address.is_v4() ? 0 : 1];
  for (std::size_t length = inner.length + 1; length-- > 0;)
    if (lengths[length] > 0)
      if (const auto found = find(key_of(ip_prefix::make(inner.address, static_cast<std::uint8_t>(length))));
          found && !visit(*found))
        return;
}

std::vector<record> member_list::containing(const ip_prefix& inner) const {
  std::vector<record> out;
  each_containing(inner, [&](record one) {
    out.push_back(one);
    return true;
  });
  return out;
}

std::optional<record> member_list::labelled_around(const ip_prefix& inner) const {
  std::optional<record> out;
  if (labelled_ > 0)
    each_containing(inner, [&](record one) {
      if (!one.label.empty())
        out = one;
      return !out;
    });
  return out;
}

void member_list::each_after(std::string_view after, const std::function<bool(record)>& visit) const {
  const auto first = std::prev(runs_.upper_bound(after));
  for (auto run = first; run != runs_.end(); ++run)
    for (std::string_view rest = run->second; const auto one = take_record(rest);)
      if ((run != first || one->key > after) && !visit(*one))
        return;
}

void member_list::each(const std::function<void(record)>& visit) const {
  for (const auto& [lowest, run] : runs_)
    for (std::string_view rest = run; const auto one = take_record(rest);)
      visit(*one);
}

std::size_t member_list::v4_addresses() const noexcept {
  return std::accumulate(by_length_[0].begin(), by_length_[0].end(), std::size_t{0});
}

void each_pair(const member_list& one, const member_list& other,
               const std::function<void(std::optional<record>, std::optional<record>)>& visit) {
  auto run = other.runs_.begin();
  std::string_view rest = run->second;
  const auto take_next = [&] {
    while (rest.empty() && std::next(run) != other.runs_.end())
      rest = (++run)->second;
    return take_record(rest);
  };
  auto next = take_next();
  one.each([&](record each) {
    for (; next && next->key < each.key; next = take_next())
      visit(std::nullopt, next);
    visit(each, next && next->key == each.key ? std::exchange(next, take_next()) : std::nullopt);
  });
  for (; next; next = take_next())
    visit(std::nullopt, next);
}

bool each_change(std::string_view log, const std::function<void(bool is_added, record)>& visit) {
  while (!log.empty()) {
    const auto operation = log.front();
    log.remove_prefix(1);
    const auto one = take_record(log);
    if (!one || (operation != addition && operation != removal) || !is_key(one->key))
      return false;
    visit(operation == addition, *one);
  }
  return true;
}

} // namespace glocal::members
