#include "dataplane/offload/openflow/session.hpp"

#include <algorithm>
#include <utility>

namespace glocal::dataplane::openflow {

session::session(std::uint64_t now_ns) : waiting_since_ns_{now_ns}, now_ns_{now_ns} {
  write_hello(output_, next_id());
}

transaction session::next_request_id() {
  if (awaited_.empty())
    waiting_since_ns_ = now_ns_;
  return awaited_.emplace_back(next_id());
}

bool session::take_answer(transaction xid, bool has_more) {
  const auto found = std::ranges::find(awaited_, xid);
  if (found == awaited_.end())
    return false;
  if (!has_more)
    awaited_.erase(found);
  waiting_since_ns_ = now_ns_;
  return true;
}

expected<void, std::string> session::set_time(std::uint64_t now_ns) {
  now_ns_ = now_ns;
  const auto silence_ns = now_ns - waiting_since_ns_;
  if (has_hello_ && awaited_.empty() && silence_ns >= second_ns)
    write_echo_request(output_, next_request_id());
  else if (silence_ns >= answer_timeout_ns)
    return unexpected{"the switch has not answered for " + std::to_string(answer_timeout_ns / second_ns) + " s"};
  return {};
}

expected<void, std::string> session::receive(byte_view stream, std::uint64_t now_ns, const listener& heard) {
  now_ns_ = now_ns;
  input_.insert(input_.end(), stream.begin(), stream.end());
  byte_view left{input_};
  for (;;) {
    const auto next = read_message(left);
    if (!next)
      return unexpected{"the switch has sent " + next.error()};
    if (!*next)
      break;
    if (auto followed = follow(**next, heard); !followed)
      return followed;
    left = left.subspan((*next)->length);
  }
  input_.erase(input_.begin(), input_.end() - static_cast<std::ptrdiff_t>(left.size()));
  if (ports_.size() > max_switch_ports)
    return unexpected{"the switch lists more than " + std::to_string(max_switch_ports) + " ports"};
  return {};
}

expected<void, std::string> session::follow(const message& heard, const listener& pass_on) {
  const auto& body = heard.body;
  if (!std::exchange(has_hello_, true)) {
    if (const auto* greeting = std::get_if<hello>(&body); greeting == nullptr || !greeting->speaks_1_3)
      return unexpected{std::string{"the switch does not speak OpenFlow 1.3; enable that version there"}};
    write_features_request(output_, next_request_id());
    return {};
  }
  if (const auto* echo = std::get_if<echo_request>(&body)) {
    write_echo_reply(output_, heard.xid, echo->data);
  } else if (const auto* error = std::get_if<error_reply>(&body)) {
    if (!is_open_ || take_answer(heard.xid))
      return unexpected{"the switch refuses a request that every OpenFlow 1.3 switch has to answer: " +
                        to_string(*error)};
    pass_on(heard);
  } else if (const auto* change = std::get_if<port_change>(&body)) {
    if (change->is_gone)
      ports_.erase(change->port.number);
    else
      ports_[change->port.number] = change->port;
    ++port_changes_;
  } else if (std::holds_alternative<returned_packet>(body)) {
    pass_on(heard);
  } else if (!std::holds_alternative<std::monostate>(body)) {
    const auto* ports = std::get_if<port_list>(&body);
    const auto* entries = std::get_if<entry_list>(&body);
    if (!take_answer(heard.xid, (ports != nullptr && ports->has_more) || (entries != nullptr && entries->has_more)))
      return unexpected{std::string{"the switch has answered a request that was not made"}};
    if (const auto* told = std::get_if<features>(&body)) {
      features_ = *told;
      write_config_request(output_, next_request_id());
    } else if (const auto* config = std::get_if<config_reply>(&body)) {
      write_config(output_, next_id(), config->flags); // they are the whole switch's, so they stay
      write_port_request(output_, next_request_id());
    } else if (ports != nullptr) {
      for (const auto& port : ports->ports)
        ports_[port.number] = port;
      ++port_changes_;
      is_open_ = is_open_ || !ports->has_more;
    } else if (is_open_) {
      pass_on(heard);
    }
  }
  return {};
}

const port_description* session::find_port(const std::string& name) const {
  const port_description* by_number = nullptr;
  for (const auto& [number, port] : ports_) {
    if (port.name == name)
      return &port;
    if (std::to_string(number) == name)
      by_number = &port;
  }
  return by_number;
}

const port_description* session::find_port(std::uint32_t number) const {
  const auto found = ports_.find(number);
  return found != ports_.end() ? &found->second : nullptr;
}

} // namespace glocal::dataplane::openflow
