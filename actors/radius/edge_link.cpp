#include "actors/radius/edge_link.hpp"

#include "base/random.hpp"

#include <ranges>

namespace glocal::actors::radius {

std::vector<dated_holder> holders_named_by(std::span<const report> reports) {
  std::vector<dated_holder> out;
  for (const auto& said : reports)
    // An older update may be of a former holder, and only the store knows that.
    if (!said.label.empty() && (said.status == status::start ||
                                (said.status == status::interim && said.received - said.when <= repeated_within_ms)))
      for (const auto& each : said.addresses)
        out.push_back({{each.prefix, said.label}, said.began.value_or(said.when)});
  return out;
}

edge_link::edge_link(runtime::observed_actor& owner, runtime::transport transport,
                     const std::vector<std::string>& edges, std::uint32_t tenant)
    : owner_{owner}, transport_{std::move(transport)}, tenant_{tenant}, list_{random_bits()} {
  for (const auto& name : edges)
    edges_.try_emplace(name);
}

void edge_link::ask(const std::string& name, runtime::wire_message question, std::chrono::milliseconds within,
                    const std::function<void(std::optional<edge_reply>)>& then) {
  runtime::request(&owner_, transport_, {name, follower_name(name)}, std::move(question), within)
      .then([then](const runtime::wire_message& reply) { then(reply_in(reply)); },
            [then](const caf::error&) { then(std::nullopt); });
}

void edge_link::await(const std::map<std::string, set_position>& sets, std::function<void()> done) {
  awaited_changes changes;
  for (const auto& [name, position] : sets)
    if (std::exchange(awaited_[name], position) != position)
      changes.sets.emplace(name, position);
  if (changes.sets.empty() || !is_allowed_)
    return done();
  const auto open = std::make_shared<std::size_t>(1);
  const auto close_one = [open, done = std::make_shared<std::function<void()>>(std::move(done))] {
    if (--*open == 0)
      (*done)();
  };
  const auto question = message_of(changes);
  for (auto& [name, its] : edges_) {
    const bool counts = !its.is_late;
    *open += counts ? 1 : 0;
    ask(name, question, longest_wait_for_edges, [&its, counts, close_one](std::optional<edge_reply> reply) {
      its.is_late = !reply || !reply->has_changes;
      if (counts)
        close_one();
    });
  }
  close_one();
}

void edge_link::tell(const std::vector<dated_holder>& holders) {
  const auto before = holders_.size();
  for (const auto& [who, began] : holders) {
    const auto [known, is_first] = latest_.try_emplace(who.address, holders_.size(), began);
    auto& [place, known_began] = known->second;
    if (began < known_began)
      continue;
    known_began = began;
    if (is_first || holders_[place].label != who.label) {
      place = holders_.size();
      holders_.push_back(who);
    }
  }
  if (holders_.size() != before)
    repeat();
}

void edge_link::take_back() {
  if (holders_.empty())
    return;
  holders_ = {};
  latest_.clear();
  list_ = random_bits();
  for (auto& its : edges_ | std::views::values) {
    its.told = 0;
    its.has_former = true;
  }
  repeat();
}

void edge_link::repeat() {
  for (const auto& [name, its] : edges_)
    if (is_allowed_ && (!holders_.empty() || its.has_former))
      tell_more(name);
}

void edge_link::tell_more(const std::string& name) {
  // With the longest labels they fit a message.
  constexpr std::ptrdiff_t most_together = 2000;
  constexpr std::chrono::seconds timeout{2};
  auto& its = edges_.at(name);
  if (std::exchange(its.is_being_told, true))
    return;
  const auto first = holders_.begin() + static_cast<std::ptrdiff_t>(its.told);
  const holder_news news{list_, its.told, tenant_, {first, first + std::min(most_together, holders_.end() - first)}};
  ask(name, message_of(news), timeout,
      [this, name, &its, list = list_, end = its.told + news.holders.size()](std::optional<edge_reply> reply) {
        its.is_being_told = false;
        if (!reply)
          return;
        if (list != list_)
          return tell_more(name);
        its.has_former = false;
        const auto before = std::exchange(its.told, std::min<std::uint64_t>(reply->holders, holders_.size()));
        if (its.told < holders_.size() && (its.told == end || its.told < before))
          tell_more(name);
      });
}

std::vector<std::string> edge_link::untold() const {
  std::vector<std::string> out;
  for (const auto& [name, its] : edges_)
    if (its.told < holders_.size())
      out.push_back(name);
  return out;
}

} // namespace glocal::actors::radius
