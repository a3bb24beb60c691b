#include "tests/edges/light_edge.hpp"

#include "actors/edge/vnf/vnf_host.hpp"
#include "actors/model/codec.hpp"
#include "actors/model/keys.hpp"
#include "base/hash.hpp"
#include "runtime/actor/atoms.hpp"

#include <utility>

namespace glocal::edges {

using namespace std::chrono_literals;
using actors::topic;

light_edge::light_edge(caf::actor_config& config, light_edge_settings settings, caf::actor store_client)
    : runtime::observed_actor{config, "light edge", settings.name}, settings_{std::move(settings)},
      store_{*this, std::move(store_client)}, lease_{hash_text(settings_.name) | 1} {}

caf::behavior light_edge::make_behavior() {
  const auto ignore = [](const store::watch_event&) {};
  (void)store_.watch(store::table::catalogue, "head", ignore);
  for (const auto& instance : {settings_.instances.front(), settings_.instances.back()})
    (void)store_.watch_key(store::table::digests, model::keys::digest(instance.vnf_class), ignore);
  delayed_send(this, std::chrono::milliseconds{lease_ % 1000}, runtime::tick_atom_v);
  return caf::message_handler{
      [this](runtime::tick_atom) { tick(); },
      [](runtime::wire_request_atom, const std::string&, const runtime::wire_message& order) {
        model::lifecycle_reply reply;
        if (order.kind == actors::mano_kind::instantiate)
          reply.done = model::decode<model::instantiate_request>(order.text()).value().instance;
        return runtime::make_message(actors::mano_kind::lifecycle_reply, model::encode(reply));
      },
  }
      .or_else(store_.handler());
}

void light_edge::tick() {
  delayed_send(this, 1s, runtime::tick_atom_v);
  ++ticks_;
  store_.grant_lease(lease_, 30s, [this](const auto& granted) {
    if (granted)
      publish();
  });
  const auto needed = settings_.needed_hosts();
  if (request_.session == 0 && unanswered_ == 0 && !needed.empty())
    subscribe_anew();
  if (request_.session == 0)
    return;
  for (const auto& host : needed)
    subscribe(topic::hosts(0, ip_prefix::make(host, host.bits())));
  if (request_.sequence == 0 || !request_.subscribe.empty())
    ask();
}

/// The load of each instance changes in each second.
void light_edge::publish() {
  const auto& own = settings_.prefix;
  store::batch rows;
  if (ticks_ <= 3)
    rows.emplace_back(store::put_op{store::table::mappings, model::keys::mapping(0, own.eid), model::encode(own), 0});
  for (const auto& instance : settings_.instances) {
    model::instance_status status;
    status.instance = instance.name;
    status.vnf_class = instance.vnf_class;
    status.incarnation = 1;
    status.sequence = status.packets = ticks_;
    status.healthy = true;
    status.flows = hash_text(instance.name, ticks_) % 8;
    rows.emplace_back(store::put_op{store::table::status, model::keys::status(instance.vnf_class, instance.name),
                                    model::encode(status), lease_});
  }
  if (const auto host = settings_.arriving_host()) {
    const model::eid_mapping here{0, ip_prefix::make(*host, host->bits()), own.node, own.rloc, std::nullopt, "hosts"};
    rows.emplace_back(store::put_op{store::table::mappings, model::keys::mapping(0, here.eid), model::encode(here), 0});
  }
  store_.execute(std::move(rows), [](const store::batch_reply&) {});
}

void light_edge::subscribe_anew() {
  request_ = {.session = ++sessions_};
  for (auto& wanted : std::vector{topic::edges(), topic::of_tenant(0), topic::mappings_of(settings_.name),
                                  topic::instances_at(settings_.name), topic::paths_of(settings_.service)})
    subscribe(std::move(wanted));
}

void light_edge::subscribe(topic wanted) {
  request_.subscribe.push_back({++subscriptions_, std::move(wanted)});
}

void light_edge::ask() {
  ++request_.sequence;
  ++unanswered_;
  runtime::request(this, settings_.transport, {settings_.resolver, std::string{actors::resolver_name}},
                   runtime::make_message(actors::resolver_kind::request, encode(request_)), actors::resolver_timeout)
      .then(
          [this](const runtime::wire_message& reply) {
            --unanswered_;
            if (!actors::decode_resolver_reply(reply.text()).value().is_loaded)
              request_ = {};
            else if (request_.session != 0 && unanswered_ == 0)
              ask();
          },
          [this](const caf::error&) {
            --unanswered_;
            request_ = {};
          });
  request_.subscribe.clear();
}

} // namespace glocal::edges
