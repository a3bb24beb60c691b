#include "actors/edge/xtr/xtr_actor.hpp"

#include "actors/lisp/mapping_database.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/delegation.hpp"
#include "actors/model/keys.hpp"

namespace glocal::actors {
namespace {

constexpr std::chrono::seconds tick_period{1};

/// Brings what comes to the actor: there is too little of it to answer it where it arrives.
class to_actor final : public lisp::datagram_handler {
public:
  explicit to_actor(caf::actor_addr whom) : whom_{std::move(whom)} {}

  void handle(std::span<const lisp::datagram_view> received, std::size_t, lisp::datagram_batch&) override {
    xtr_datagrams out;
    for (const auto& [remote, local, payload] : received)
      out.all.push_back({remote, local, {payload.begin(), payload.end()}});
    if (const auto actor = caf::actor_cast<caf::actor>(whom_))
      caf::anon_send(actor, std::move(out));
  }

private:
  const caf::actor_addr whom_;
};

/// As a site that registered it would have it in table `mappings`. REQUIRES: it has a record.
model::eid_mapping mapping_of(const lisp::map_cache_effects::news& news) {
  model::eid_mapping out;
  out.tenant = news.eid.instance_id;
  out.eid = news.eid.prefix;
  auto& said = out.registration.emplace();
  said.site = model::found_elsewhere;
  said.record = lisp::pack_record(*news.record);
  said.proxy_reply = true;
  const lisp::locator* best = nullptr;
  for (const auto& one : news.record->locators) {
    const auto* plain = one.rloc.get_if<ip_address>();
    if (plain == nullptr || one.priority == lisp::unusable_priority)
      continue;
    said.rlocs.push_back(*plain);
    if (best == nullptr || one.priority < best->priority)
      best = &one;
  }
  if (best != nullptr)
    out.rloc = *best->rloc.get_if<ip_address>();
  return out;
}

bool is_found_elsewhere(const std::optional<model::eid_mapping>& mapping) {
  return mapping && mapping->registration && mapping->registration->site == model::found_elsewhere;
}

} // namespace

xtr_actor::xtr_actor(caf::actor_config& config, xtr_settings settings, caf::actor store_client,
                     std::shared_ptr<runtime::directory> directory)
    : runtime::observed_actor{config, "xTR", edge_names::xtr(settings.node)}, settings_{std::move(settings)},
      directory_{std::move(directory)}, store_{*this, std::move(store_client)}, cache_{settings_.cache} {}

caf::behavior xtr_actor::make_behavior() {
  state_.subscribe(topic::held(store::table::mappings), [this](const state_event& event) { follow(event); });
  state_.hold(topic::mappings_found(settings_.lease), [this](const state_event&) { ask_again(); });
  delayed_send(this, tick_period, runtime::tick_atom_v);
  return caf::message_handler{
      [this](const find_eid& wanted) {
        const auto host = ip_prefix::make(wanted.address, wanted.address.bits());
        step([&](auto& out) { cache_.find({wanted.tenant, host}, clock().now(), out); });
      },
      [this](const xtr_datagrams& received) {
        step([&](auto& out) {
          for (const auto& one : received.all)
            cache_.receive(one, clock().now(), out);
        });
      },
      [this](runtime::tick_atom) {
        step([&](auto& out) { cache_.tick(clock().now(), out); });
        mend_rows();
        delayed_send(this, tick_period, runtime::tick_atom_v);
      },
      [this](const lease_regained&) {
        for (const auto& [key, value] : known_)
          publish(key);
      },
  }
      .or_else(store_.handler())
      .or_else(state_.handler());
}

void xtr_actor::on_exit() {
  if (port_)
    port_->serve(nullptr);
}

void xtr_actor::ask_again() {
  if (!std::exchange(is_live_, true))
    asks_until_ = clock().now() + settings_.cache.tries * (settings_.cache.pause + tick_period);
  for (const auto& [tenant, eids] : std::exchange(found_before_, {}))
    step([&, host = ip_prefix::make(eids.address, eids.address.bits()), id = tenant](auto& out) {
      cache_.find({id, host}, clock().now(), out);
    });
}

void xtr_actor::follow(const state_event& event) {
  if (!event.is_change())
    return;
  const auto mapping = event.copy<model::eid_mapping>();
  const auto* map_resolver = mapping ? model::map_resolver_of(*mapping) : nullptr;
  const auto known = delegations_.find(event.entry.key);
  if (map_resolver != nullptr) {
    const lisp::instance_prefix eids{mapping->tenant, mapping->eid};
    delegations_.insert_or_assign(event.entry.key, eids);
    step([&](auto& out) { cache_.delegate(eids, *map_resolver, out); });
  } else if (known != delegations_.end()) {
    const auto eids = known->second;
    delegations_.erase(known);
    step([&](auto& out) { cache_.delegate(eids, std::nullopt, out); });
  }
  if (event.entry.lease != settings_.lease || !is_found_elsewhere(mapping)) {
    rows_.erase(event.entry.key);
    return;
  }
  rows_.insert_or_assign(event.entry.key, event.entry);
  if (!is_live_)
    found_before_.push_back({mapping->tenant, mapping->eid});
}

template <class Step>
void xtr_actor::step(Step what) {
  lisp::map_cache_effects out;
  what(out);
  if (!out.datagrams.empty())
    send_datagrams(out.datagrams);
  for (const auto& news : out.known)
    take(news);
  if (out.absent.empty())
    return;
  if (const auto agent = directory_->find(edge_names::switch_agent(settings_.node)))
    for (const auto& eid : out.absent)
      send(agent, eid_absent{eid.instance_id, eid.prefix});
}

void xtr_actor::send_datagrams(const lisp::datagram_batch& datagrams) {
  if (!port_) {
    auto opened = settings_.open_port();
    if (!opened)
      return note_error("cannot open the LISP control port, so external mapping systems cannot be reached: " +
                        opened.error());
    port_ = std::move(*opened);
    port_->serve(std::make_shared<to_actor>(address()));
  }
  port_->send(datagrams);
}

void xtr_actor::take(const lisp::map_cache_effects::news& news) {
  const auto key = model::keys::mapping(news.eid.instance_id, news.eid.prefix);
  if (news.record) {
    // Each packet to an EID that the switch does not know yet brings the same news.
    const auto value = model::encode(mapping_of(news));
    const bool is_new = std::exchange(known_[key], value) != value;
    const auto row = rows_.find(key);
    if (is_new || (!writing_.contains(key) && (row == rows_.end() || row->second.value != value)))
      publish(key);
  } else if (known_.erase(key) > 0 || rows_.contains(key)) { // also where another edge has written it since
    publish(key);
  }
}

void xtr_actor::call(const std::string& lane, store::operation op,
                     std::function<void(const store::batch_reply&)> done) {
  const auto open = writing_.emplace(key_of(op));
  paced_.execute(lane, {std::move(op)}, [this, open, done = std::move(done)](const store::batch_reply& reply) {
    writing_.erase(open);
    done(reply);
  });
}

void xtr_actor::publish(const std::string& key) {
  call("reads", store::get_op{store::table::mappings, key}, [this, key](const store::batch_reply& got) {
    if (!got)
      unpublished_.insert(key);
    else
      replace(key, got->front().found);
  });
}

void xtr_actor::replace(const std::string& key, const std::optional<store::entry>& row) {
  const auto known = known_.find(key);
  if (row ? !is_found_elsewhere(model::decode<model::eid_mapping>(row->value)) : known == known_.end())
    return;
  const auto version = row ? row->version : 0;
  store::operation change = store::erase_op{store::table::mappings, key, version};
  if (known != known_.end())
    change = store::compare_and_set_op{store::table::mappings, key, known->second, version, settings_.lease};
  call("writes", std::move(change), [this, key](const store::batch_reply& done) {
    if (done && done->front().code == store::op_code::conflict)
      replace(key, done->front().found);
    else if (!done || !done->front().ok())
      unpublished_.insert(key);
  });
}

/// What another edge has written over is left alone: two that have heard differently would take turns.
void xtr_actor::mend_rows() {
  if (!writing_.empty())
    return;
  for (const auto& [key, row] : rows_) {
    const auto known = known_.find(key);
    if (known != known_.end() && known->second != row.value)
      unpublished_.insert(key);
    else if (known == known_.end() && clock().now() >= asks_until_)
      call("erasures", store::erase_op{store::table::mappings, key, row.version}, [](const store::batch_reply&) {});
  }
  for (const auto& key : std::exchange(unpublished_, {}))
    if (known_.contains(key))
      publish(key);
}

runtime::state_entries xtr_actor::state_summary() const {
  const auto& counted = cache_.counters();
  return {{"delegations", delegations_.size()},
          {"eids", cache_.size()},
          {"asked", counted.asked},
          {"map_replies", counted.map_replies},
          {"map_notifies", counted.map_notifies},
          {"smrs", counted.smrs},
          {"unanswered", counted.unanswered},
          {"refused", counted.refused}};
}

} // namespace glocal::actors
