#include "actors/mano/edge_commands.hpp"

#include "actors/edge/vnf/vnf_host.hpp"

#include <utility>

namespace glocal::mano {

struct edge_commands::command {
  std::string node, instance;
  std::uint16_t kind = 0;
  std::string body;
  /// Null once it has been called.
  reply_callback done;
  /// Of the instance's row, when the first copy was sent.
  store::revision version = 0;
  time_point deadline{}, last_sent{};
  unsigned copies = 0, unanswered = 0;

  void finish(const model::lifecycle_reply& reply) { std::exchange(done, nullptr)(reply); }
};

void note_failure(edge_presence& edges, const std::string& node, const caf::error& error) {
  if (runtime::as_transport_error(error) == runtime::transport_errc::unreachable)
    edges.note_away(node);
}

void edge_commands::send(const std::string& node, const model::instantiate_request& request, reply_callback done) {
  begin({node, request.instance.name, actors::mano_kind::instantiate, model::encode(request), std::move(done)},
        delivery::repeated);
}

void edge_commands::send(const std::string& node, const model::terminate_request& request, delivery how,
                         reply_callback done) {
  begin({node, request.instance, actors::mano_kind::terminate, model::encode(request), std::move(done)}, how);
}

void edge_commands::send(const std::string& node, const model::state_request& request, delivery how,
                         reply_callback done) {
  begin({node, request.instance, actors::mano_kind::run_command, model::encode(request), std::move(done)}, how);
}

void edge_commands::begin(command made, delivery how) {
  made.version = version_of(made.instance);
  made.deadline = self_.clock().now() + actors::instantiate_timeout;
  const auto sent = std::make_shared<command>(std::move(made));
  if (how == delivery::repeated)
    repeated_.push_back(sent);
  send_copy(sent);
}

void edge_commands::send_copy(const std::shared_ptr<command>& sent) {
  sent->last_sent = self_.clock().now();
  ++sent->unanswered;
  const auto copy = ++sent->copies;
  const auto left = std::max(std::chrono::ceil<std::chrono::milliseconds>(sent->deadline - sent->last_sent),
                             std::chrono::milliseconds{1});
  runtime::request(&self_, transport_, {sent->node, actors::edge_names::vnf_host(sent->node)},
                   runtime::make_message(sent->kind, std::string_view{sent->body}), left)
      .then(
          [this, sent, copy](const runtime::wire_message& answer) {
            hear(sent, copy,
                 model::decode<model::lifecycle_reply>(answer.text())
                     .value_or(model::lifecycle_reply{std::nullopt, "the answer can't be read"}));
          },
          [this, sent, copy](const caf::error& error) {
            note_failure(edges_, sent->node, error);
            hear(sent, copy, {std::nullopt, runtime::describe(error)});
          });
}

void edge_commands::hear(const std::shared_ptr<command>& sent, unsigned copy, const model::lifecycle_reply& reply) {
  --sent->unanswered;
  if (!sent->done)
    return;
  // An edge that was asked again keeps the failure of a start for the next command, where it would count a second time.
  if (reply.has_failed_to_start && copy < sent->copies && may_repeat(*sent))
    return send_copy(sent);
  if (reply.done || reply.output || reply.has_failed_to_start || sent->unanswered == 0)
    sent->finish(reply);
}

void edge_commands::repeat() {
  const auto now = self_.clock().now();
  // A callback may send other commands.
  for (auto& sent : std::exchange(repeated_, {})) {
    if (sent->done && now - sent->last_sent >= repeat_pause && now < sent->deadline) {
      if (may_repeat(*sent))
        send_copy(sent);
      else
        sent->finish({std::nullopt, "edge " + sent->node + " has not answered yet"});
    }
    if (sent->done)
      repeated_.push_back(std::move(sent));
  }
}

bool edge_commands::may_repeat(const command& sent) const {
  return is_active_() && version_of(sent.instance) == sent.version;
}

store::revision edge_commands::version_of(const std::string& instance) const {
  const auto known = instances_.all().find(instance);
  return known == instances_.all().end() ? 0 : known->second.version;
}

} // namespace glocal::mano
