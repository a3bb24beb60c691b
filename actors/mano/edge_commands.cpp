#include "actors/mano/edge_commands.hpp"

#include "actors/edge/vnf/vnf_host.hpp"

namespace glocal::mano {

void note_failure(edge_presence& edges, const std::string& node, const caf::error& error) {
  if (runtime::as_transport_error(error) == runtime::transport_errc::unreachable)
    edges.note_away(node);
}

void edge_commands::send(const std::string& node, const model::instantiate_request& command,
                         const reply_callback& done) {
  send(node, actors::mano_kind::instantiate, model::encode(command), done);
}

void edge_commands::send(const std::string& node, const model::terminate_request& command, const reply_callback& done) {
  send(node, actors::mano_kind::terminate, model::encode(command), done);
}

void edge_commands::send(const std::string& node, const model::state_request& command, const reply_callback& done) {
  send(node, actors::mano_kind::run_command, model::encode(command), done);
}

void edge_commands::send(const std::string& node, std::uint16_t kind, const std::string& body,
                         const reply_callback& done) {
  runtime::request(&self_, transport_, {node, actors::edge_names::vnf_host(node)},
                   runtime::make_message(kind, std::string_view{body}), actors::instantiate_timeout)
      .then(
          [done](const runtime::wire_message& answer) {
            auto reply = model::decode<model::lifecycle_reply>(answer.text());
            done(reply ? std::move(*reply) : model::lifecycle_reply{std::nullopt, "the answer can't be read"});
          },
          [this, node, done](const caf::error& error) {
            note_failure(edges_, node, error);
            done({std::nullopt, runtime::describe(error)});
          });
}

} // namespace glocal::mano
