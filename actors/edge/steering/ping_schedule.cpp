#include "actors/edge/steering/ping_schedule.hpp"

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>
#include <vector>

namespace glocal::actors {
namespace {

enum class queue : std::uint8_t { published, unpublished, lost, never_heard };
constexpr std::size_t queues = 4;

queue queue_of(const link_pace& link) {
  if (link.is_silent)
    return link.unheard == link_pace::never ? queue::never_heard : queue::lost;
  return link.is_published ? queue::published : queue::unpublished;
}

void choose_steady(std::span<link_pace* const> links) {
  for (auto* link : links)
    link->is_steady = link->is_needed || links.size() <= few_links;
  std::array<link_pace*, witnesses> first{};
  auto not_silent = links | std::views::filter([](const link_pace* link) { return !link->is_silent; });
  const auto last = std::ranges::partial_sort_copy(not_silent, first, {}, &link_pace::rank, &link_pace::rank).out;
  for (auto* link : std::ranges::subrange{first.begin(), last})
    link->is_steady = true;
}

/// One that has just answered an earlier ping is only farther away than a period.
bool is_suspect(const link_pace& link, std::uint32_t failures) {
  return link.missed > 0 && link.missed < failures && link.unheard > 0;
}

} // namespace

void choose_pings(std::span<link_pace* const> links, std::uint32_t failures) {
  choose_steady(links);
  const bool has_witness =
      std::ranges::any_of(links, [](const link_pace* link) { return link->is_steady && link->unheard == 0; });
  auto stand_ins = has_witness ? 0 : witnesses;
  std::array<link_pace*, queues> next{};
  std::vector<std::pair<link_pace*, std::uint64_t>> due;
  for (auto* link : links) {
    const bool stands_in = stand_ins > 0 && link->unheard == 0;
    stand_ins -= stands_in ? 1 : 0;
    if (link->is_steady || link->rested == link_pace::never || stands_in || is_suspect(*link, failures)) {
      due.emplace_back(link, link->streak);
      continue;
    }
    if (auto*& first = next.at(std::to_underlying(queue_of(*link))); first == nullptr || link->rested > first->rested)
      first = link;
  }
  for (auto* link : next)
    if (link != nullptr)
      due.emplace_back(link, link->streak);
  for (auto* link : links) {
    link->streak = 0;
    ++link->rested;
  }
  for (const auto& [link, streak] : due) {
    link->streak = streak + 1;
    link->rested = 0;
  }
}

bool nobody_answers(std::span<link_pace* const> links, std::uint32_t pings) {
  const auto is_judged = [&](const link_pace* link) { return link->streak >= pings; };
  return std::ranges::any_of(links, is_judged) && std::ranges::all_of(links, [&](const link_pace* link) {
           return (is_judged(link) ? link->missed : link->unheard) >= pings;
         });
}

} // namespace glocal::actors
