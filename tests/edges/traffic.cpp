#include "tests/edges/traffic.hpp"

#include "dataplane/overlay/encapsulation.hpp"
#include "dataplane/overlay/lisp_header.hpp"
#include "dataplane/wire/testing/packet_builder.hpp"

#include <spdlog/fmt/fmt.h>

#include <algorithm>

namespace glocal::edges {

namespace tcp_flag = dataplane::tcp_flag;
using phase = connection::phase;

namespace {

constexpr std::string_view payload_mark = "packet ";

constexpr std::size_t macs_bytes = 12;
/// In eights, as fragments are cut.
constexpr std::size_t payload_bytes = 24;

std::string payload_of(std::size_t number) {
  return fmt::format("{}{:<{}}", payload_mark, number, payload_bytes - payload_mark.size());
}

bytes build(const five_tuple& tuple, std::uint8_t flags, const std::string& payload) {
  dataplane::testing::packet_builder out;
  out.ip(to_string(tuple.source), to_string(tuple.destination));
  if (tuple.protocol == ip_protocol::tcp)
    out.tcp(tuple.source_port, tuple.destination_port, flags);
  else
    out.udp(tuple.source_port, tuple.destination_port);
  return out.payload(payload).build();
}

/// "Packet too big", from the frame's destination.
bytes error_about(const bytes& frame) {
  const auto tuple = dataplane::testing::parsed(frame).tuple;
  const bool is_v4 = tuple.source.is_v4();
  auto message = dataplane::testing::from_hex(is_v4 ? "03 04 0000 0000 0500" : "02 00 0000 0000 0500");
  message.insert(message.end(), frame.begin() + dataplane::ethernet_header_bytes, frame.end());
  return dataplane::testing::packet_builder{}
      .ip(to_string(tuple.destination), to_string(tuple.source))
      .raw(is_v4 ? ip_protocol::icmp : ip_protocol::icmp6, std::move(message))
      .build();
}

ip_address address_of_nat(const lasting_functions::function& nat, const ip_address& like) {
  const auto& name = nat.instance.name;
  return parse_ip((like.is_v4() ? "198.51.100." : "2001:db8:198::") + name.substr(name.rfind('-') + 1)).value();
}

bytes tagged(bytes frame, std::uint16_t vlan) {
  if (vlan != 0) {
    const auto tag = dataplane::testing::from_hex(fmt::format("8100 {:04x}", vlan));
    frame.insert(frame.begin() + macs_bytes, tag.begin(), tag.end());
  }
  return frame;
}

} // namespace

void traffic::talk() {
  for (std::size_t i = 0; i < connections.size(); ++i) {
    auto& it = connections[i];
    if (it.is == phase::open && it.is_brief)
      it.is = phase::closing;
    if (it.is == phase::closing && it.tuple.protocol != ip_protocol::tcp)
      it.is = phase::over;
    if (it.is == phase::opening)
      send({i, true, false, tcp_flag::syn});
    else if (it.is == phase::closing)
      send({i, true, false, tcp_flag::fin | tcp_flag::ack});
    else if (it.is == phase::open && cluster->now() >= it.silent_until)
      send({i, !it.server_asks, false, tcp_flag::ack});
  }
}

std::set<std::vector<std::string>> traffic::chains_of(const connection& it) const {
  std::set<std::vector<std::string>> out;
  for (const auto& service : services.at(it.service)) {
    auto chain = service.chain;
    for (const auto& [first, count, when, sets] : service.branches) // there is one at most
      if (!when.front().source->contains(it.tuple.source))
        chain.erase(chain.begin() + first, chain.begin() + first + count);
    out.insert(std::move(chain));
  }
  if (it.may_pass)
    out.emplace();
  return out;
}

void traffic::announce(const host& who) const {
  const auto* const nobody = parse_ip(who.address)->is_v4() ? "192.0.2.1" : "2001:db8:192::1";
  cluster->send(who.edge, who.attachment,
                dataplane::testing::packet_builder{}.ip(who.address, nobody).udp(9, 9).build());
}

std::size_t traffic::lost() const {
  return static_cast<std::size_t>(std::ranges::count(packets_, false, &packet::has_arrived));
}

void traffic::send(packet what) {
  const auto& of = connections[what.connection];
  const auto first = packets_.size();
  what.was_unknown_in_store = of.is_unknown_in_store;
  if (of.is_in_pieces && what.is == form::whole) {
    what.is = form::first_piece;
    packets_.push_back(what);
    what.is = form::last_piece;
  }
  packets_.push_back(what);
  const auto& from = hosts[what.is_of_client ? of.client : of.server];
  const bool is_overtaken = first % 3 == 0;
  for (auto i = first; i < packets_.size(); ++i) {
    auto frame =
        frame_of(is_overtaken ? first + packets_.size() - 1 - i : i, what.is_of_client ? from.address : of.source);
    from.edge == in_site ? send_from_site(what, frame)
                         : cluster->send(entry_of(from, of), from.attachment, std::move(frame));
  }
}

/// What is for a NAT's address goes to the edge that it came from (docs/functions.md, "Functions that rewrite").
void traffic::send_from_site(const packet& what, const bytes& frame) {
  const auto& of = connections[what.connection];
  const auto& to = hosts[what.is_of_client ? of.server : of.client];
  const auto edge = cluster->now() >= to.site_errs_until ? to.edge : to.edge == "a" ? "b" : "a";
  const auto rloc = what.is_of_client || of.source == to.address
                        ? cluster->machines.at(edge).config->underlay->rloc.address
                        : of.gleaned;
  auto inside = dataplane::testing::from_hex(fmt::format("08 000000 {:06x} 00", to.tenant)); // RFC 9300 section 5.3
  inside.insert(inside.end(), frame.begin() + dataplane::ethernet_header_bytes, frame.end());
  cluster->send_in_underlay(dataplane::testing::packet_builder{}
                                .ip(to_string(site_rloc), to_string(rloc))
                                .udp(dataplane::lisp_data_port, dataplane::lisp_data_port)
                                .payload(std::move(inside))
                                .build());
}

void traffic::receive_in_underlay(const bytes& frame) {
  const auto outer = dataplane::testing::parsed(frame);
  if (outer.tuple.destination != site_rloc || outer.tuple.destination_port != dataplane::lisp_data_port)
    return;
  const auto inside = byte_view{frame}.subspan(outer.payload_offset + dataplane::lisp_header_bytes);
  auto inner = dataplane::testing::from_hex(std::to_integer<int>(inside[0]) >> 4 == 4 ? "0800" : "86dd");
  inner.insert(inner.begin(), frame.begin(), frame.begin() + macs_bytes);
  inner.insert(inner.end(), inside.begin(), inside.end());
  if (const auto number = number_of(inner, dataplane::testing::parsed(inner)))
    connections[packets_[*number].connection].gleaned = outer.tuple.source;
  receive(in_site, "hosts", inner);
}

const std::string& traffic::edge_of(const connection& it) const {
  return hosts[hosts[it.client].edge == in_site ? it.server : it.client].edge;
}

bytes traffic::frame_of(std::size_t number, const std::string& client_address) const {
  const auto& what = packets_[number];
  auto tuple = connections[what.connection].tuple;
  tuple.source = parse_ip(client_address).value();
  if (!what.is_of_client)
    tuple = tuple.reversed();
  if (what.is == form::whole)
    return build(tuple, what.flags, payload_of(number));
  if (what.is == form::error)
    return error_about(build(tuple.reversed(), what.flags, payload_of(number)));
  const auto first = what.is == form::first_piece ? number : number - 1;
  const auto whole = build(tuple, what.flags, payload_of(first) + payload_of(first + 1));
  const auto cut = dataplane::udp_header_bytes + payload_bytes;
  return dataplane::testing::fragment_of(whole, static_cast<std::uint32_t>(first), (number - first) * cut, cut);
}

std::optional<std::size_t> traffic::number_of(const bytes& frame, const dataplane::parsed_packet& parsed) const {
  const std::string_view all{reinterpret_cast<const char*>(frame.data()), parsed.l3_offset + parsed.ip_total_length};
  const auto payload = all.substr(all.size() - std::min(all.size(), payload_bytes));
  if (!payload.starts_with(payload_mark))
    return std::nullopt;
  const auto number = std::stoul(std::string{payload.substr(payload_mark.size())});
  return parsed.is_icmp() == (packets_.at(number).is == form::error) ? std::optional{number} : std::nullopt;
}

/// A NAT has an address of its own by the number in its name. Another that rewrites maps prefixes one to one (RFC
/// 6296).
bytes traffic::cross(const lasting_functions::function& function, bytes frame) {
  if (stuck.contains(function.instance.name))
    return {};
  const auto parsed = dataplane::testing::parsed(frame);
  const auto number = number_of(frame, parsed);
  if (!number)
    return frame;
  auto& what = packets_[*number];
  const auto* entry = function.conntrack ? track(function, what, parsed) : nullptr;
  if (function.conntrack && entry == nullptr)
    return {};
  what.crossed.push_back({function.instance.name, function.vnf_class.name,
                          entry != nullptr              ? "session/" + std::to_string(entry->mark)
                          : function.vnf_class.stateful ? function.memory
                                                        : "",
                          function.vnf_class.when_down == model::fallback::pass});
  if (!function.vnf_class.rewrites)
    return frame;
  auto client = what.is_of_client ? parsed.tuple.source : parsed.tuple.destination;
  if (function.vnf_class.name != "nat") {
    client.octets[1] ^= 0x80U;
    return tagged(frame_of(*number, to_string(client)), parsed.vlan);
  }
  const auto outside = to_string(entry != nullptr ? entry->reply.tuple.destination : address_of_nat(function, client));
  auto& inside = connections[what.connection].inside;
  if (what.is_of_client) {
    inside = to_string(client);
    return tagged(frame_of(*number, outside), parsed.vlan);
  }
  return to_string(client) == outside && !inside.empty() ? tagged(frame_of(*number, inside), parsed.vlan) : bytes{};
}

/// Whatever the client sends makes an entry. A function that rewrites has a zone for each tag.
const model::connection* traffic::track(const lasting_functions::function& function, const packet& what,
                                        const dataplane::parsed_packet& parsed) {
  auto& it = connections[what.connection];
  it.is_carried = true;
  auto forward = it.tuple;
  forward.source = what.is_of_client ? parsed.tuple.source : parsed.tuple.destination;
  const model::zoned_tuple seen{what.is_of_client ? forward : forward.reversed(), parsed.vlan};
  const bool is_tcp = forward.protocol == ip_protocol::tcp && what.is != form::error;
  if (const auto* entry = function.conntrack->see(seen, is_tcp ? what.flags : std::uint8_t{0})) {
    if (marks_.at(entry->mark) != std::pair{what.connection, function.vnf_class.name})
      note(what, "met the session of another tenant or class at " + function.instance.name);
    return entry;
  }
  auto reply = forward.reversed();
  if (function.vnf_class.rewrites && !what.is_of_client)
    return nullptr;
  if (function.vnf_class.rewrites)
    reply.destination = address_of_nat(function, forward.source);
  marks_.emplace_back(what.connection, function.vnf_class.name);
  return &function.conntrack->add({forward, parsed.vlan}, {reply, parsed.vlan},
                                  static_cast<std::uint32_t>(marks_.size() - 1));
}

void traffic::take_reset(const std::string& attachment, const five_tuple& tuple) {
  for (auto& it : connections) {
    if (it.is == phase::over || it.tuple != tuple.reversed() || hosts[it.client].attachment != attachment)
      continue;
    if (!it.has_changed_service)
      wrongs.push_back(fmt::format("{} ms: {} was reset", cluster->now().count(), to_string(it.tuple)));
    it.is = phase::over;
  }
}

void traffic::receive(const std::string& edge, const std::string& attachment, const bytes& frame) {
  const auto parsed = dataplane::testing::parsed(frame);
  const auto number = number_of(frame, parsed);
  if ((parsed.tcp_flags & tcp_flag::rst) != 0)
    return take_reset(attachment, parsed.tuple);
  if (!number)
    return;
  auto& it = connections[packets_[*number].connection];
  const auto& to = hosts[packets_[*number].is_of_client ? it.server : it.client];
  if (to.attachment != attachment)
    return note(packets_[*number], "came to the attachment " + attachment + " of another tenant");
  if (!is_behind(to, edge) || to.address != to_string(parsed.tuple.destination))
    return;
  judge(packets_[*number]);
  const auto what = packets_[*number];
  if (what.is == form::error) {
    it.warned = cluster->now();
    return;
  }
  it.heard = cluster->now();
  if (what.is != form::whole && !packets_[what.is == form::first_piece ? *number + 1 : *number - 1].has_arrived)
    return;
  if (what.is_of_client)
    it.source = to_string(parsed.tuple.source);
  if (!what.is_answer && it.has_errors)
    send({what.connection, !what.is_of_client, true, what.flags, form::error});
  if (!what.is_answer)
    return send({what.connection, !what.is_of_client, true, static_cast<std::uint8_t>(what.flags | tcp_flag::ack)});
  it.answered = cluster->now();
  if (it.is == phase::opening) {
    it.is = phase::open;
    send({what.connection, true, true, tcp_flag::ack});
  } else if (it.is == phase::closing && (what.flags & tcp_flag::fin) != 0) {
    it.is = phase::over;
    send({what.connection, true, true, tcp_flag::ack});
  }
}

void traffic::note(const packet& about, const std::string& wrong) {
  constexpr std::array forms{"a packet", "a first fragment", "a last fragment", "an error"};
  const auto& it = connections[about.connection];
  wrongs.push_back(fmt::format("{} ms: {} {} {} in tenant {} {}", cluster->now().count(),
                               forms.at(static_cast<std::size_t>(about.is)), about.is_of_client ? "of" : "against",
                               to_string(it.tuple), hosts[it.client].tenant, wrong));
}

bool traffic::may_be_stateless(const connection& it) const {
  const auto is_stateful = [&](const std::string& name) {
    return std::ranges::find(cluster->config.vnf_classes, name, &model::vnf_class::name)->stateful;
  };
  return std::ranges::any_of(services.at(it.service),
                             [&](const auto& service) { return std::ranges::none_of(service.chain, is_stateful); });
}

void traffic::judge(packet& arrived) {
  auto& it = connections[arrived.connection];
  if (std::exchange(arrived.has_arrived, true))
    note(arrived, "came twice");
  if (!arrived.is_of_client)
    std::ranges::reverse(arrived.crossed);
  else if (arrived.is != form::error) // which makes no entry
    it.is_unknown_at_server = it.is_unknown_in_store = false;
  // docs/descriptors.md, "Replies": one without an entry and a row passes if the service has no stateful class.
  const bool may_have_passed = !arrived.is_of_client && arrived.crossed.empty() && may_be_stateless(it);
  if (may_have_passed && (arrived.was_unknown_in_store || it.is_unknown_in_store))
    return; // the client's edge still has the flow, which must keep its way
  std::vector<std::string> classes;
  std::string way;
  it.instances.clear();
  for (const auto& function : arrived.crossed) {
    if (!function.memory.empty())
      it.instances.push_back(function.instance);
    classes.push_back(function.vnf_class);
    if (!function.may_be_left_out)
      way += " " + (function.memory.empty() ? function.vnf_class : function.memory);
  }
  if (std::ranges::any_of(it.instances, is_lost)) // it may have been overtaken by one that took the new way
    it.is_excused_until = std::max(it.is_excused_until, cluster->now());
  // docs/subscribers.md, "Running flows": by the same classes it keeps its instances, unless one has zones.
  const auto& all = cluster->config.vnf_classes;
  const auto has_zones = [&](const std::string& name) {
    const auto its = std::ranges::find(all, name, &model::vnf_class::name);
    return its->rewrites && its->tenants.size() != 1;
  };
  if (const auto before = std::exchange(it.classes, classes);
      it.changes_service && (before != classes || std::ranges::any_of(classes, has_zones)))
    it.is_excused_until = std::max(it.is_excused_until, cluster->now());
  const bool is_excused =
      it.is == phase::opening || it.is == phase::over || it.may_pass || it.heard <= it.is_excused_until;
  // The flow itself may be forgotten. Then its way is still to be chosen.
  const bool is_undecided = may_have_passed && is_excused;
  if (is_undecided)
    it.is_excused_until = std::max(it.is_excused_until, cluster->now());
  const auto is_taken = [&](const std::vector<std::string>& chain) {
    auto needed = chain;
    std::erase_if(needed, [&](const auto& name) {
      return std::ranges::find(all, name, &model::vnf_class::name)->when_down == model::fallback::pass;
    });
    return classes == chain || classes == needed;
  };
  if (!is_undecided && std::ranges::none_of(chains_of(it), is_taken))
    note(arrived, "crossed no chain of its service:" + way);
  if (const auto former = std::exchange(it.way, way); former != way && !is_excused)
    note(arrived, "crossed" + way + " in place of" + former);
}

} // namespace glocal::edges
