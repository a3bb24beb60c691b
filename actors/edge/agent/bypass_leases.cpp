#include "actors/edge/agent/bypass_leases.hpp"

#include "actors/edge/shared/bypass_messages.hpp"
#include "actors/edge/shared/session_messages.hpp"

#include <algorithm>
#include <ranges>

namespace glocal::actors {

namespace {

/// Takes so many from the front as one message holds.
template <class Item>
std::vector<Item> take_some(std::span<const Item>& rest) {
  const auto some = rest.first(std::min(rest.size(), model::most_bypass_items));
  rest = rest.subspan(some.size());
  return {some.begin(), some.end()};
}

} // namespace

std::uint64_t bypass_leases::now_ns() const {
  return dataplane::to_ns(context_.now().time_since_epoch());
}

void bypass_leases::begin(lease& it, std::string edge) {
  last_id_ = std::max(last_id_ + 1, now_ns());
  it = {.edge = std::move(edge), .id = last_id_, .renewed_ns = now_ns()};
}

/// The switch has one time for all leases, so one has to go before it would end the others.
bool bypass_leases::is_ending(const lease& it) const {
  constexpr std::chrono::milliseconds ahead{1500};
  return now_ns() >= it.renewed_ns + dataplane::to_ns(model::bypass_lease - ahead) &&
         context_.settings.bypass.ends_with_lease;
}

void bypass_leases::ask(const model::vnf_instance& instance, const model::bypass_request::question& question) {
  const auto [it, is_new] = leases_.try_emplace(instance.name);
  if (is_new) // that of one which has moved is ended by its former edge, or runs out
    begin(it->second, instance.node);
  it->second.questions.push_back(question);
}

void bypass_leases::release(const std::string& instance, std::uint64_t question) {
  if (const auto it = leases_.find(instance); it != leases_.end())
    it->second.released.push_back(question);
}

bypass_leases::outcome bypass_leases::take(const std::string& edge, const model::bypass_news& news) {
  const auto found = leases_.find(news.instance);
  if (found == leases_.end() || found->second.id != news.lease || found->second.edge != edge)
    return outcome::is_stale;
  auto& it = found->second;
  it.renewed_ns = std::clamp(news.sent_ns, it.renewed_ns, now_ns());
  if (news.series == 0 || news.number != it.heard + 1 || (it.heard > 0 && news.series != it.series) || is_ending(it)) {
    // The next lease's first request confirms it. An edge without the instance would only say the same again.
    if (news.number == 0)
      leases_.erase(found);
    else
      begin(it, edge);
    return outcome::has_ended;
  }
  it.series = news.series;
  it.heard = news.number;
  return outcome::holds;
}

std::vector<std::string> bypass_leases::tick(const std::function<bool(const std::string&)>& is_in_use) {
  std::vector<std::string> out;
  std::erase_if(leases_, [&](auto& each) {
    const bool has_ended = is_ending(each.second);
    if (has_ended)
      out.push_back(each.first);
    return has_ended || !is_in_use(each.first);
  });
  for (auto& each : leases_ | std::views::values)
    each.is_due = true;
  return out;
}

void bypass_leases::flush() {
  for (auto& [instance, it] : leases_) {
    const auto questions = std::exchange(it.questions, {});
    const auto released = std::exchange(it.released, {});
    std::span<const model::bypass_request::question> to_ask{questions};
    std::span<const std::uint64_t> to_release{released};
    while (std::exchange(it.is_due, false) || !to_ask.empty() || !to_release.empty()) {
      const model::bypass_request request{instance, it.id, now_ns(), take_some(to_ask),
                                          to_ask.empty() ? take_some(to_release) : std::vector<std::uint64_t>{}};
      if (context_.settings.transport.out)
        runtime::cast(&context_.self, context_.settings.transport, {it.edge, edge_names::session_keeper(it.edge)},
                      runtime::make_message(bypass_kind::request, model::encode(request)));
    }
  }
}

std::uint64_t bypass_leases::until_ns() const {
  auto first = UINT64_MAX;
  for (const auto& each : leases_ | std::views::values)
    if (each.heard > 0)
      first = std::min(first, context_.settings.bypass.ends_with_lease ? each.renewed_ns : now_ns());
  return first != UINT64_MAX ? first + dataplane::to_ns(model::bypass_lease) : 0;
}

} // namespace glocal::actors
