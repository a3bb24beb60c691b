#include "actors/mano/central_decider.hpp"

#include "actors/edge/service/central_link.hpp"
#include "actors/edge/shared/service_rules.hpp"
#include "actors/state/state_cache.hpp"
#include "base/hash.hpp"

namespace glocal::actors {
namespace {

/// A question waits one or two of these for the catalogue.
constexpr std::chrono::milliseconds early_question_time{500};
/// A chooser holds watches. Starting one again delays a flow by a round trip to the store.
constexpr std::chrono::minutes idle_chooser_time{10};

} // namespace

central_decider::central_decider(caf::actor_config& config, runtime::transport transport, caf::actor store_client)
    : runtime::observed_actor{config, "central decider", std::string{model::central_decider_name}},
      transport_{std::move(transport)}, store_client_{store_client}, store_{*this, std::move(store_client)} {}

caf::behavior central_decider::make_behavior() {
  catalogue_.start();
  cache_ = spawn<state_cache, caf::linked>(
      state_cache_settings{.transport = transport_, .name = std::string{model::central_decider_name} + "-cache"},
      store_client_);
  set_down_handler([this](const caf::down_msg& down) {
    for (auto& [name, service] : services_)
      std::erase_if(service.choosers, [&](const auto& each) { return each.second.actor == down.source; });
  });
  return caf::message_handler{
      [this](runtime::wire_request_atom, const std::string& from,
             const runtime::wire_message& message) -> caf::result<runtime::wire_message> {
        auto question = message.kind == central_kind::question ? model::decode<model::chain_question>(message.text())
                                                               : std::nullopt;
        if (!question)
          return make_error(runtime::transport_errc::malformed);
        auto promise = make_response_promise();
        take({from, std::move(*question), promise, clock().now()});
        sweep_later();
        return promise;
      },
      [this](runtime::sweep_atom) { sweep(); },
  }
      .or_else(catalogue_.handler())
      .or_else(store_.handler());
}

void central_decider::on_exit() {
  send_exit(std::exchange(cache_, nullptr), caf::exit_reason::user_shutdown);
  for (auto& [name, service] : services_)
    end_choosers(service, clock().now());
  early_.clear();
}

void central_decider::follow_catalogue(const catalogue_view& before) {
  const auto& now = catalogue_.now();
  for_each_change(before.services, now.services, [this](const std::string& name, const auto& service) {
    if (auto former = services_.extract(name))
      end_choosers(former.mapped(), clock().now());
    if (service && service->decide == model::decider::central)
      services_.emplace(name, central_service{*service, cookie_of(*service)});
  });
  for (const auto& [name, service] : services_)
    for (const auto& [edge, chooser] : service.choosers)
      chooser.classes->set(traits_of_chain(service.descriptor, now.classes));
  for (auto& each : std::exchange(early_, {}))
    take(std::move(each));
}

void central_decider::take(asked one) {
  const auto known = services_.find(one.question.service);
  if (known == services_.end() || known->second.cookie != one.question.cookie) {
    if (early_.size() < most_waiting_questions)
      early_.push_back(std::move(one));
    else
      one.promise.deliver(make_error(runtime::transport_errc::refused, "it has another version of the service"));
    return;
  }
  auto& chooser = known->second.choosers[one.edge];
  if (!chooser.actor)
    chooser = start_chooser(known->second, one.edge);
  chooser.asked_at = clock().now();
  request(chooser.actor, runtime::default_timeout, std::move(one.question))
      .then([promise = one.promise](runtime::wire_message& answer) mutable { promise.deliver(std::move(answer)); },
            [promise = one.promise](caf::error& error) mutable { promise.deliver(std::move(error)); });
}

central_decider::running_chooser central_decider::start_chooser(const central_service& service,
                                                                const std::string& edge) {
  service_module_settings settings;
  settings.service = service.descriptor;
  settings.classes = std::make_shared<chain_classes>(traits_of_chain(service.descriptor, catalogue_.now().classes));
  settings.edge = edge;
  settings.seed = hash_text(edge, static_cast<std::uint64_t>(clock().now().time_since_epoch().count()));
  settings.transport = transport_;
  return {spawn<central_chooser, caf::monitored>(settings, store_client_, cache_), settings.classes, {}};
}

void central_decider::end_choosers(central_service& service, std::chrono::steady_clock::time_point asked_until) {
  std::erase_if(service.choosers, [&](const auto& each) {
    const bool ends = each.second.asked_at <= asked_until;
    if (ends)
      send_exit(each.second.actor, caf::exit_reason::user_shutdown);
    return ends;
  });
}

void central_decider::sweep() {
  is_sweep_due_ = false;
  const auto now = clock().now();
  for (auto& each : std::exchange(early_, {}))
    if (now - each.at < early_question_time)
      early_.push_back(std::move(each));
    else
      each.promise.deliver(make_error(runtime::transport_errc::refused, "it has another version of the service"));
  bool has_work = !early_.empty();
  for (auto& [name, service] : services_) {
    end_choosers(service, now - idle_chooser_time);
    has_work |= !service.choosers.empty();
  }
  if (has_work)
    sweep_later();
}

void central_decider::sweep_later() {
  if (!std::exchange(is_sweep_due_, true))
    delayed_send(this, early_question_time, runtime::sweep_atom_v);
}

runtime::state_entries central_decider::state_summary() const {
  runtime::state_list names;
  for (const auto& [name, service] : services_)
    names.push_back(name);
  return {{"services", names}, {"waiting", early_.size()}};
}

} // namespace glocal::actors
