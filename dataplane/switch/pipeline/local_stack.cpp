#include "dataplane/switch/pipeline/local_stack.hpp"

#include "dataplane/switch/tables/check_ends.hpp"
#include "dataplane/wire/health_check.hpp"

#include <algorithm>
#include <random>

namespace glocal::dataplane {
namespace {

std::uint64_t draw_nonce() {
  std::random_device entropy;
  return std::uint64_t{entropy()} << 32 | entropy();
}

/// An edge pings only to probe its link. Without an answer it takes this edge for unreachable, as it is for its
/// packets.
drop_verdict refuses_probe(const forwarding_tables& tables, const port_config& port, const arrival& in) noexcept {
  if (port.kind != port_kind::underlay || !tables.is_edge(in.parsed.tuple.source))
    return {};
  const auto mark = read_check(in.frame.view(), in.parsed);
  return tables.refuses_secret(mark ? mark->secret : 0);
}

} // namespace

bool is_our_echo(const port_config& port, const arrival& in) noexcept {
  return is_echo_request(in.parsed) && owns(port, in.parsed.tuple.destination) &&
         !destination_mac(in.frame.data).is_multicast();
}

local_stack::local_stack(switch_context& context, const forwarding_tables& tables, link_layer& link, advertiser& duties,
                         control_path& control)
    : context_{context}, tables_{tables}, link_{link}, advertiser_{duties}, control_{control},
      check_nonce_{draw_nonce()} {}

bool local_stack::take(const port_config& port, arrival& in) noexcept {
  // We put nothing together: neither what is for ourselves nor overlay packets, whose MTU is ours to choose.
  if (in.parsed.is_fragment && (is_neighbour_message(in.parsed) || owns(port, in.parsed.tuple.destination))) {
    context_.drop(in.frame, drop_reason::fragment);
    return true;
  }
  if (is_neighbour_message(in.parsed)) {
    answer_neighbour(port, in);
    return true;
  }
  if (take_check(port, in) || advertiser_.take(port, in) || control_.to_daemons(port, in, control_path::origin::link))
    return true;
  if (!is_our_echo(port, in))
    return false;
  if (is_martian_source(in.parsed.tuple.source)) {
    context_.drop(in.frame, drop_reason::martian_source);
    return true;
  }
  if (const auto bad = refuses_probe(tables_, port, in)) {
    if (*bad == drop_reason::no_secret_yet) // edges start at different times, and no traffic is lost with a probe
      context_.sink->release(in.frame);
    else
      context_.drop(in.frame, *bad);
    return true;
  }
  make_echo_reply(in.frame.data, in.parsed);
  if (in.frame.is_traced()) [[unlikely]]
    context_.trace.answered(in.frame);
  context_.transmit(port.id, in.frame);
  return true;
}

bool local_stack::learn_from(const port_config& port, const neighbour_message& message) noexcept {
  const bool is_about_us = owns(port, message.target);
  if (message.op == neighbour_message::operation::advertise || (message.is_gratuitous() && !is_about_us)) {
    link_.learn(port, message.target, message.link_address, false);
    return false;
  }
  if (is_about_us && !message.asker.is_unspecified() && !owns(port, message.asker) && is_on_link(port, message.asker))
    link_.learn(port, message.asker, message.link_address, true);
  return true;
}

void local_stack::answer_neighbour(const port_config& port, arrival& in) noexcept {
  const auto message = decode_neighbour(in.frame.view(), in.parsed);
  if (!message)
    return context_.drop(in.frame, message.error());
  if (!learn_from(port, *message))
    return context_.sink->release(in.frame);
  if (!owns(port, message->target) || !advertiser_.answers_for(port, message->target))
    return context_.drop(in.frame, drop_reason::not_for_us);
  if (const auto bad = write_advertisement(in.frame, *message, port.mac, port.is_arm() ? in.parsed.vlan : 0))
    return context_.drop(in.frame, *bad);
  if (in.frame.is_traced()) [[unlikely]]
    context_.trace.answered(in.frame);
  if (port.is_arm())
    context_.count_check(port.id, in.frame);
  context_.transmit(port.id, in.frame);
}

void local_stack::announce(const port_config& port) noexcept {
  for (const auto& own : port.addresses)
    advertiser_.announce(port, own.address);
}

void local_stack::greet_visitor(const port_config& port, const arrival& in) noexcept {
  constexpr std::uint32_t most_a_second = 10;
  const auto& source = in.parsed.tuple.source;
  if (!in.parsed.is_ip() || !may_roam_to(port, source))
    return;
  const auto* route = tables_.eids().lookup(port.tenant, source);
  if ((route == nullptr || route->port != port.id) &&
      announcements_[port.id].take(token_rate::of(most_a_second, 0), context_.now_ns))
    announce(port);
}

void local_stack::execute(const send_check& order) noexcept {
  const auto ends = ends_of(order, tables_.ports());
  if (!ends)
    return context_.counted.commands_refused.add();
  check_fields fields;
  fields.source = ends->source;
  fields.destination = ends->destination;
  const bool is_ping = order.protocol == ip_protocol::icmp;
  fields.protocol = is_ping && !fields.source.is_v4() ? ip_protocol::icmp6 : order.protocol;
  fields.port = order.port;
  fields.mark = {check_nonce_, context_.now_ns, order.sequence, order.slot};
  if (order.into == no_port && tables_.is_edge(fields.destination)) {
    fields.mark.secret = tables_.secrets().sent;
    if (fields.mark.secret == 0)
      return;
  }
  packet question;
  if (!context_.sink->allocate(question)) // not sent, so nobody misses the answer
    return;
  if (write_check(question, fields))
    return context_.sink->release(question);
  checks_[order.slot] = {ends->from->id, ends->to != ends->from ? ends->to->id : no_port,
                         std::max(checks_[order.slot].highest_sent, order.sequence)};
  context_.counted.checks[order.slot].sent.set(order.sequence);
  context_.count_check(order.slot, question);
  link_.send(*ends->from, next_hop(*ends->from, fields.destination), question);
}

/// True when the packet was a check of ours, and is dealt with. One that comes back by the way it went, or twice, says
/// nothing about the function.
bool local_stack::take_check(const port_config& port, arrival& in) noexcept {
  const auto mark = read_check(in.frame.view(), in.parsed);
  if (!mark || mark->nonce != check_nonce_ || mark->slot >= max_checks) [[likely]]
    return false;
  const auto& way = checks_[mark->slot];
  auto& counted = context_.counted.checks[mark->slot];
  const bool is_for_us = owns(port, in.parsed.tuple.destination);
  if (is_for_us && port.id == way.answered_by) {
    answer_check(in.frame.data, in.parsed);
    context_.count_check(mark->slot, in.frame);
    context_.transmit(port.id, in.frame);
    return true;
  }
  if (is_for_us && port.id == way.asked_by && mark->sequence > counted.answered.value() &&
      mark->sequence <= way.highest_sent && mark->sent_ns <= context_.now_ns) {
    counted.round_trip_ns.set(context_.now_ns - mark->sent_ns);
    counted.answers.add();
    counted.answered.set(mark->sequence);
  }
  context_.sink->release(in.frame);
  return true;
}

} // namespace glocal::dataplane
