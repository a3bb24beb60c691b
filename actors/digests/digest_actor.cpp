#include "actors/digests/digest_actor.hpp"

#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "actors/policy/deal.hpp"
#include "base/hash.hpp"
#include "store/api/slots.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace glocal::actors {

using store::watch_event;

namespace {

/// Of four edges they fill half of what a policy chooses from.
constexpr std::size_t most_at_an_edge = 8;
/// Among so few a new one makes a difference at once. Of many, some are new at any time.
constexpr std::size_t few_instances = 8;

/// What digests have of a report. The processor time and memory of an idle function change too.
auto digested(const model::instance_status& status) {
  return std::tie(status.instance, status.healthy, status.flows, status.rate_pps);
}

/// The rows that a class of these candidates has for its edges, by key; none unless it is dealt.
std::map<std::string, std::string> rows_by_edge(const std::string& vnf_class,
                                                const std::vector<model::class_digest::candidate>& least_loaded_first) {
  std::map<std::string, std::string> out;
  if (policy::hands_for(least_loaded_first.size()) == 1)
    return out;
  std::map<std::string_view, model::class_digest> digests;
  for (const auto& each : least_loaded_first)
    if (auto& there = digests[each.node].candidates; there.size() < most_at_an_edge)
      there.push_back(each);
  for (auto& [edge, digest] : digests) {
    digest.vnf_class = vnf_class;
    out.emplace(model::keys::digest_at(vnf_class, edge), model::encode(digest));
  }
  return out;
}

} // namespace

digest_actor::digest_actor(caf::actor_config& config, digest_settings settings, caf::actor client)
    : runtime::observed_actor{config, "digests", "store/digests"}, settings_{std::move(settings)},
      store_{*this, std::move(client)} {}

caf::behavior digest_actor::make_behavior() {
  watch(store::table::digests, &digest_actor::on_digest);
  watch(store::table::instances, &digest_actor::on_instance);
  watch(store::table::status, &digest_actor::on_status);
  return caf::message_handler{
      [this](runtime::tick_atom) { publish(dirty_); },
      [this](runtime::wake_atom) { publish(urgent_); },
      [this](runtime::sweep_atom) { take_over(); },
  }
      .or_else(store_.handler());
}

void digest_actor::watch(store::table of, void (digest_actor::*on_change)(const watch_event&)) {
  unread_.insert(of);
  doubtful_.insert(of);
  (void)store_.watch(of, "", [this, of, on_change](const watch_event& event) {
    if (event.what == watch_event::kind::put || event.what == watch_event::kind::erase)
      return (this->*on_change)(event);
    if (event.what != watch_event::kind::live) {
      doubtful_.insert(of);
      return;
    }
    doubtful_.erase(of);
    if (unread_.erase(of) > 0)
      for (const auto& [vnf_class, state] : classes_)
        mark(vnf_class, true);
  });
}

void digest_actor::on_digest(const watch_event& event) {
  const auto& key = event.entry.key;
  const auto vnf_class = key.substr(key.find('/') + 1); // all of it for a first hand
  auto& rows = key.starts_with('@') ? stored_by_edge_[vnf_class] : stored_;
  if (event.what == watch_event::kind::put)
    rows[key] = event.entry.value;
  else
    rows.erase(key);
  const auto known = classes_.find(vnf_class);
  if (known == classes_.end())
    return;
  if (auto& state = known->second; key == vnf_class && event.entry.value != state.written) {
    state.writes &= state.rank == 0;
    awaited_.erase(vnf_class);
  }
  mark(vnf_class);
}

void digest_actor::on_status(const watch_event& event) {
  const auto vnf_class = event.entry.key.substr(0, event.entry.key.find('/'));
  const auto [its, is_new] = classes_.try_emplace(vnf_class);
  if (is_new) {
    its->second.rank = rank_for(vnf_class);
    its->second.writes = its->second.rank == 0;
  }
  auto& instances = its->second.instances;
  if (event.what == watch_event::kind::erase) {
    instances.erase(event.entry.key);
    return mark(vnf_class, true);
  }
  auto status = model::decode<model::instance_status>(event.entry.value);
  if (!status)
    return note_error("table status has a malformed row under key " + event.entry.key);
  const auto known = instances.find(event.entry.key);
  // Incarnations are in no order: they are from the clocks of whichever edges had the instance.
  if (known != instances.end() && status->incarnation == known->second.incarnation &&
      status->sequence < known->second.sequence)
    return;
  const bool has_failed = known != instances.end() && known->second.healthy && !status->healthy;
  const bool is_awaited = known == instances.end() && status->healthy && instances.size() < few_instances;
  const bool is_news = known == instances.end() || digested(known->second) != digested(*status);
  instances.insert_or_assign(event.entry.key, std::move(*status));
  if (is_news)
    mark(vnf_class, has_failed || is_awaited);
}

void digest_actor::on_instance(const watch_event& event) {
  std::string vnf_class;
  bool is_urgent = false;
  if (event.what == watch_event::kind::erase) {
    const auto gone = instances_.extract(event.entry.key);
    if (gone)
      vnf_class = gone.mapped().vnf_class;
  } else if (auto instance = model::decode<model::vnf_instance>(event.entry.value)) {
    vnf_class = instance->vnf_class;
    // As when one fails: nobody is to be sent there.
    const auto known = instances_.find(event.entry.key);
    is_urgent = known != instances_.end() && known->second.takes_flows() && !instance->takes_flows();
    instances_.insert_or_assign(event.entry.key, std::move(*instance));
  } else {
    note_error("table instances has a malformed row under key " + event.entry.key);
  }
  if (classes_.contains(vnf_class))
    mark(vnf_class, is_urgent);
}

void digest_actor::mark(const std::string& vnf_class, bool is_urgent) {
  if (!unread_.empty()) // a digest of some instances would send all flows to these
    return;
  is_urgent |= !stored_.contains(model::keys::digest(vnf_class));
  if (const auto& state = classes_.at(vnf_class); !state.writes || (state.rank > 0 && !is_urgent))
    return stand_by(vnf_class);
  auto& due = is_urgent ? urgent_ : dirty_;
  if (due.empty())
    is_urgent ? delayed_send(this, settings_.urgent_pace, runtime::wake_atom_v)
              : delayed_send(this, settings_.pace, runtime::tick_atom_v);
  due.insert(vnf_class);
}

void digest_actor::publish(std::set<std::string>& due) {
  for (const auto& vnf_class : std::exchange(due, {}))
    if (auto& state = classes_.at(vnf_class); state.writes)
      publish(vnf_class, state);
}

void digest_actor::publish(const std::string& vnf_class, class_state& state) {
  const auto all = candidates_of(state);
  if (is_stored(vnf_class, all))
    return;
  policy::random_source random{hash_text(vnf_class, state.deals++)};
  const auto hands = policy::deal(all.size(), random);
  const auto done = [this, vnf_class](const expected<store::op_result, store::store_error>& done) {
    if (done)
      return;
    ++failures_;
    note_error("the digest of class " + vnf_class + " could not be written: " + std::string{store::name(done.error())});
    classes_.at(vnf_class).writes = false; // it may be cut off, and know less and less
    stand_by(vnf_class);
  };
  const auto by_edge = rows_by_edge(vnf_class, all);
  const auto& were = stored_by_edge_[vnf_class];
  for (const auto& [key, value] : by_edge)
    if (const auto was = were.find(key); was == were.end() || was->second != value)
      store_.put(store::table::digests, key, value, 0, done);
  for (const auto& [key, value] : were)
    if (!by_edge.contains(key))
      store_.erase(store::table::digests, key, done);
  // The first hand says how many there are, so the others are there before it and go after it.
  const auto count = static_cast<std::uint32_t>(hands.size());
  for (auto hand = count; hand-- > 0;) {
    model::class_digest digest{vnf_class, {}, hand, count, static_cast<std::uint32_t>(all.size())};
    for (const auto place : hands[hand])
      digest.candidates.push_back(all[place]);
    state.written = model::encode(digest);
    ++written_;
    store_.put(store::table::digests, model::keys::digest(vnf_class, hand), state.written, 0, done);
  }
  for (auto hand = count; stored_.contains(model::keys::digest(vnf_class, hand)); ++hand)
    store_.erase(store::table::digests, model::keys::digest(vnf_class, hand), done);
}

void digest_actor::stand_by(const std::string& vnf_class) {
  awaited_.try_emplace(vnf_class, clock().now());
  if (!std::exchange(is_standing_by_, true))
    delayed_send(this, settings_.patience / 4, runtime::sweep_atom_v);
}

void digest_actor::take_over() {
  is_standing_by_ = false;
  for (const auto& [vnf_class, since] : std::exchange(awaited_, {})) {
    auto& state = classes_.at(vnf_class);
    // Who has taken over is still a little later than the first: else it would not notice when that is back.
    const auto wait = state.writes ? settings_.patience / 4 : static_cast<int>(state.rank) * settings_.patience;
    if (!doubtful_.empty() || clock().now() < since + settings_.pace + wait) {
      // What another has written meanwhile comes with the watch.
      awaited_.emplace(vnf_class, doubtful_.empty() ? since : clock().now());
      stand_by(vnf_class);
    } else if (state.rank == 0 || !is_stored(vnf_class, candidates_of(state))) {
      take_overs_ += state.rank == 0 || state.writes ? 0 : 1;
      state.writes = true;
      publish(vnf_class, state);
    }
  }
}

bool digest_actor::is_stored(const std::string& vnf_class, const candidates& wanted) const {
  const auto hands = policy::hands_for(wanted.size());
  candidates found;
  for (std::uint32_t hand = 0; hand < hands; ++hand) {
    const auto row = stored_.find(model::keys::digest(vnf_class, hand));
    const auto digest = row == stored_.end() ? std::nullopt : model::decode<model::class_digest>(row->second);
    if (!digest || digest->hands != hands)
      return false;
    found.insert(found.end(), digest->candidates.begin(), digest->candidates.end());
  }
  const auto by_name = [](candidates some) {
    std::ranges::sort(some, {}, &model::class_digest::candidate::instance);
    return some;
  };
  if (stored_.contains(model::keys::digest(vnf_class, static_cast<std::uint32_t>(hands))) ||
      by_name(std::move(found)) != by_name(wanted))
    return false;
  const auto by_edge = rows_by_edge(vnf_class, wanted);
  const auto were = stored_by_edge_.find(vnf_class);
  return were == stored_by_edge_.end() ? by_edge.empty() : were->second == by_edge;
}

digest_actor::candidates digest_actor::candidates_of(const class_state& state) const {
  candidates all;
  bool capacities_known = true;
  for (const auto& [key, status] : state.instances) {
    const auto place = instances_.find(model::keys::instance(status.instance));
    if (!status.healthy || place == instances_.end() || !place->second.takes_flows())
      continue;
    const auto& instance = place->second;
    capacities_known &= instance.capacity > 0;
    all.push_back({status.instance, instance.node, instance.rloc, status.flows, status.rate_pps, instance.capacity});
  }
  const auto load = [&](const auto& each) {
    return static_cast<double>(each.flows) / (capacities_known ? static_cast<double>(each.capacity) : 1.0);
  };
  std::sort(all.begin(), all.end(), [&](const auto& a, const auto& b) {
    return std::tuple<double, const std::string&>{load(a), a.instance} <
           std::tuple<double, const std::string&>{load(b), b.instance};
  });
  return all;
}

std::size_t digest_actor::rank_for(const std::string& vnf_class) const {
  const auto& ring = *settings_.ring;
  const auto slot = store::slot_of(store::table::digests, model::keys::digest(vnf_class), ring.slot_count());
  const auto order = *ring.owners(slot, ring.nodes().size());
  return static_cast<std::size_t>(std::ranges::find(order, settings_.node) - order.begin());
}

runtime::state_entries digest_actor::state_summary() const {
  const auto writing = std::ranges::count_if(classes_, [](const auto& each) { return each.second.writes; });
  return {{"classes", classes_.size()},     {"writes_for", writing}, {"take_overs", take_overs_},
          {"instances", instances_.size()}, {"written", written_},   {"failures", failures_}};
}

} // namespace glocal::actors
