#include "actors/edge/service/candidate_feed.hpp"

#include "actors/edge/shared/watched_link.hpp"
#include "actors/model/keys.hpp"
#include "actors/policy/deal.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace glocal::actors {

using store::watch_event;

candidate_feed::candidate_feed(const service_context& context, chain_chooser& chooser, listener tell)
    : context_{context}, chooser_{chooser}, tell_{std::move(tell)},
      near_{context.state, reader_, context.settings.edge, [this](const auto& candidates) { offer(candidates); }},
      all_hands_{context.state, reader_,
                 [this](const auto& vnf_class, const auto& all) { chooser_.update(vnf_class, all); }} {}

void candidate_feed::start() {
  follow_classes();
  for (const auto& vnf_class : context_.settings.service.chain)
    context_.state.subscribe(topic::key(store::table::digests, model::keys::digest(vnf_class)),
                             [this, vnf_class, was_live = false](const state_event& event) mutable {
                               follow_digest(vnf_class, event);
                               if (event.what != watch_event::kind::live || std::exchange(was_live, true))
                                 return;
                               if (++live_; is_live())
                                 tell_.became_live();
                             });
  if (!policy::weighs_links(context_.settings.service.policy.kind))
    return;
  context_.state.subscribe(topic::prefix(store::table::links, model::keys::link(context_.settings.edge, "")),
                           [this](const state_event& event) { follow_link(event); });
  edges_watch_ = context_.state.subscribe(topic::edges(),
                                          [this, edges = std::set<std::string>{}](const state_event& event) mutable {
                                            constexpr std::size_t few_edges = 32;
                                            if (const auto* edge = event.now<known_edge>())
                                              edges.insert(edge->name);
                                            if (event.what != watch_event::kind::live)
                                              return;
                                            context_.state.unsubscribe(edges_watch_);
                                            if (edges.size() <= few_edges)
                                              follow_all_links();
                                          });
}

void candidate_feed::follow_all_links() {
  if (!std::exchange(follows_all_links_, true) && policy::weighs_links(context_.settings.service.policy.kind))
    context_.state.subscribe(topic::prefix(store::table::links, std::string{model::keys::all_shared_links}),
                             [this](const state_event& event) { follow_link(event); });
}

void candidate_feed::follow_digest(const std::string& vnf_class, const state_event& event) {
  if (event.what == watch_event::kind::suspect || event.what == watch_event::kind::live) {
    auto& known = digests_[vnf_class];
    known.is_suspect = event.what == watch_event::kind::suspect;
    if (!known.is_suspect && !known.live_since)
      known.live_since = context_.now();
    return;
  }
  const auto digest = reader_.read(vnf_class, event);
  if (!digest)
    return;
  if (context_.settings.service.policy.kind == policy::kind::consistent || chooser_.is_per_subscriber(vnf_class))
    all_hands_.follow(*digest);
  else
    follow_hand(vnf_class, digest->hands);
  // Until the own hand is there the first one serves.
  if (const auto& known = digests_[vnf_class]; known.hand == 0 || !known.has_hand)
    take(*digest, event.entry.version);
}

void candidate_feed::follow_hand(const std::string& vnf_class, std::uint32_t hands) {
  auto& known = digests_[vnf_class];
  const auto hand = policy::hand_of(context_.settings.edge, hands);
  if (hand == known.hand)
    return;
  if (known.hand != 0)
    context_.state.unsubscribe(known.hand_watch);
  known.hand = hand;
  known.has_hand = false;
  if (hand == 0)
    return;
  known.hand_watch =
      context_.state.subscribe(topic::key(store::table::digests, model::keys::digest(vnf_class, hand)),
                               [this, vnf_class](const state_event& event) {
                                 if (event.what == watch_event::kind::suspect || event.what == watch_event::kind::live)
                                   digests_[vnf_class].is_suspect = event.what == watch_event::kind::suspect;
                                 if (event.what != watch_event::kind::put)
                                   return;
                                 const auto digest = reader_.read(vnf_class, event);
                                 if (!digest)
                                   return;
                                 digests_[vnf_class].has_hand = true;
                                 take(*digest, event.entry.version);
                               });
}

void candidate_feed::take(const model::class_digest& digest, store::revision version) {
  auto& known = digests_[digest.vnf_class];
  known.version = version;
  known.received = context_.now();
  policy::weighs_links(context_.settings.service.policy.kind) ? offer(near_.with(digest)) : offer(digest);
}

void candidate_feed::offer(const model::class_digest& candidates) {
  auto& names = digests_[candidates.vnf_class].candidates;
  names.clear();
  for (const auto& each : candidates.candidates)
    names.push_back(each.instance);
  chooser_.update(candidates);
  tell_.candidates_changed(candidates);
}

void candidate_feed::follow_classes() {
  for (const auto& vnf_class : context_.settings.classes->read(context_.self.address())) {
    chooser_.when_down(vnf_class.name, vnf_class.when_down);
    chooser_.per_subscriber(vnf_class.name, vnf_class.is_per_subscriber);
    tell_.class_changed(vnf_class);
  }
}

void candidate_feed::follow_link(const state_event& event) {
  if (event.entry.key.starts_with(model::keys::shared_link(context_.settings.edge, "")))
    return; // a copy, which goes with this edge's last instance
  if (event.what == watch_event::kind::put) {
    const auto* link = event.now<model::link_state>();
    if (link == nullptr)
      return context_.note_error("table links: ignoring the malformed value of key " + event.entry.key);
    chooser_.update(*link);
    if (link->from == context_.settings.edge)
      near_.measured(link->to, price_us(*link));
  } else if (const auto gone = erased_link(event)) {
    chooser_.erase_link(gone->from, gone->to);
    if (gone->from == context_.settings.edge)
      near_.measured(gone->to, std::nullopt);
  }
}

bool candidate_feed::is_ready() const {
  /// Sound instances of a cluster that is starting are there by then.
  constexpr std::chrono::seconds longest_wait{3};
  return std::ranges::all_of(context_.settings.service.chain, [&](const auto& vnf_class) {
    const auto known = digests_.find(vnf_class);
    return known != digests_.end() &&
           (!known->second.candidates.empty() ||
            (known->second.live_since && context_.now() - *known->second.live_since >= longest_wait));
  });
}

bool candidate_feed::has_candidates() const {
  return std::ranges::all_of(context_.settings.service.chain, [&](const auto& vnf_class) {
    const auto known = digests_.find(vnf_class);
    return known != digests_.end() && !known->second.candidates.empty();
  });
}

bool candidate_feed::is_candidate(const std::string& vnf_class, const std::string& instance) const {
  if (chooser_.is_member(vnf_class, instance))
    return true;
  const auto known = digests_.find(vnf_class);
  return known != digests_.end() &&
         std::ranges::find(known->second.candidates, instance) != known->second.candidates.end();
}

std::vector<trace_choice> candidate_feed::explained(const chain_chooser::explanation& why) const {
  std::vector<trace_choice> out;
  const auto now = context_.now();
  for (std::size_t i = 0; i < why.classes.size() && i < context_.settings.service.chain.size(); ++i) {
    if (why.classes[i].empty()) // of a branch the flow does not take
      continue;
    trace_choice choice;
    choice.vnf_class = context_.settings.service.chain[i];
    if (const auto known = digests_.find(choice.vnf_class); known != digests_.end()) {
      choice.version = known->second.version;
      choice.age_s = std::chrono::duration<double>{now - known->second.received}.count();
      choice.is_suspect = known->second.is_suspect;
    }
    choice.candidates = why.classes[i];
    out.push_back(std::move(choice));
  }
  return out;
}

} // namespace glocal::actors
