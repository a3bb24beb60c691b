#include "actors/edge/service/flow_publisher.hpp"

#include "actors/edge/shared/messages.hpp"
#include "actors/model/keys.hpp"
#include "store/api/batches.hpp"

#include <utility>

namespace glocal::actors {

flow_publisher::flow_publisher(const service_context& context, listener tell)
    : context_{context}, tell_{std::move(tell)}, records_{context.settings.service.name, context.settings.edge} {}

void flow_publisher::publish(std::vector<proposed_flow> flows) {
  const auto publication = [this](const proposed_flow& flow) {
    const auto& settings = context_.settings;
    const auto& packet = flow.packet;
    auto label = settings.sets->label_of(packet.tenant, packet.tuple.source);
    auto row = label.empty() && !is_inbound(packet) && !packet.is_midstream
                   ? records_.encode(flow.path, packet.tuple, packet.tenant)
                   : model::encode(model::flow_record{settings.service.name, settings.edge, flow.path, packet.tuple,
                                                      packet.tenant, std::move(label), is_inbound(packet),
                                                      packet.is_midstream});
    return store::put_if_absent_op{store::table::flows, model::keys::flow(packet.tenant, packet.tuple), std::move(row),
                                   settings.lease};
  };
  store::send_in_batches(std::move(flows), publication, [this](auto operations, auto some) {
    // Each flow goes on when its own store node has answered: when those of a burst waited for the slowest of all
    // nodes, half of the new flows took a quarter longer.
    const auto sent = proposed_.insert(proposed_.end(), std::move(some));
    unanswered_ += sent->size();
    context_.store.execute_in_parts(
        std::move(operations), [this, begun = context_.now(), sent, left = sent->size()](
                                   std::span<const std::uint32_t> places, const store::batch_reply& results) mutable {
          answer_published(*sent, places, results, context_.now() - begun);
          if (places.empty() || (left -= places.size()) == 0)
            proposed_.erase(sent);
        });
  });
}

/// @param places of those among `flows` that have a result; none: all that have been left.
void flow_publisher::answer_published(std::vector<proposed_flow>& flows, std::span<const std::uint32_t> places,
                                      const store::batch_reply& results, std::chrono::nanoseconds took) {
  publish_latency_.record(static_cast<std::uint64_t>(took.count()));
  if (!results)
    context_.note_error("cannot publish new flows in the store: " + std::string{store::name(results.error())});
  // Of a call that has failed as a whole, some may have been written.
  const bool is_shed = !places.empty() && !results && results.error() == store::store_error::overloaded;
  std::vector<std::uint32_t> left;
  if (places.empty()) {
    for (std::uint32_t i = 0; i < flows.size(); ++i)
      if (!flows[i].is_answered)
        left.push_back(i);
    places = left;
  }
  unanswered_ -= places.size();
  for (const auto place : places)
    flows[place].is_answered = true;
  tell_({flows, places, results, took, is_shed});
}

void flow_publisher::list(std::vector<connection_key>& out) const {
  for (const auto& flows : proposed_)
    for (const auto& flow : flows)
      out.push_back(connection_of(flow.packet));
}

} // namespace glocal::actors
