#include "actors/radius/listener.hpp"

#include "runtime/actor/declared_state.hpp"

namespace glocal::actors::radius {

listener::listener(caf::actor_config& config, std::shared_ptr<const radius_socket> socket, accounting_rules rules,
                   std::shared_ptr<runtime::directory> directory)
    : runtime::observed_actor{config, listener_state::kind, std::string{listener_name}},
      reader_{std::make_shared<reader>(std::move(socket), std::move(rules))}, directory_{std::move(directory)} {}

caf::behavior listener::make_behavior() {
  listen();
  return {[this](runtime::tick_atom) { listen(); }};
}

void listener::listen() {
  struct harvest {
    arrived_requests requests;
    std::vector<std::pair<refusal, ip_address>> refused;
  };
  const auto read = [from = reader_] {
    constexpr std::size_t most_together = 1024;
    // The node's end waits for so long.
    constexpr std::chrono::milliseconds longest_wait{250};
    harvest out;
    auto arrivals = from->socket->receive(most_together, longest_wait);
    const auto now = unix_now();
    for (auto& [asked, sender, answer] : arrivals) {
      if (!asked) {
        out.refused.emplace_back(asked.error(), sender);
        continue;
      }
      if (auto said = report_of(*asked, from->rules, from->clocks, now))
        out.requests.reports.push_back(std::move(*said));
      out.requests.responses.push_back(std::move(answer));
    }
    return out;
  };
  reading_.run(read, [this](expected<harvest, set_error>& got) {
    for (const auto& [why, sender] : got.value().refused)
      note_refusal(why, sender);
    const auto count = got->requests.responses.size();
    state_.taken += count;
    if (const auto accountant = count != 0 ? directory_->find(accountant_name) : caf::actor{})
      send(accountant, std::move(got->requests));
    // Requests that wait a moment are read together, which costs much less than each by itself.
    if (count > 1)
      delayed_send(this, std::chrono::milliseconds{1}, runtime::tick_atom_v);
    else
      listen();
  });
}

void listener::note_refusal(refusal why, const ip_address& sender) {
  const bool is_malformed = why == refusal::malformed;
  ++(is_malformed ? state_.malformed : state_.unauthentic);
  log_.write(to_string(sender), "ignored a RADIUS packet from " + to_string(sender) +
                                    (is_malformed ? ": it is no valid Accounting-Request or Status-Server"
                                                  : ": its secret is not this node's"));
}

runtime::state_entries listener::state_summary() const {
  return runtime::entries_of(state_);
}

} // namespace glocal::actors::radius
