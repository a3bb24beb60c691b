#include "tests/edges/traffic.hpp"

#include "dataplane/wire/testing/packet_builder.hpp"

#include <spdlog/fmt/fmt.h>

#include <algorithm>

namespace glocal::edges {

namespace tcp_flag = dataplane::tcp_flag;
using phase = connection::phase;

namespace {

constexpr std::string_view payload_mark = "packet ";

/// Nothing of the edges' own checks.
std::optional<std::size_t> number_of(const bytes& frame, const dataplane::parsed_packet& parsed) {
  const std::string payload{reinterpret_cast<const char*>(frame.data()) + parsed.payload_offset, parsed.payload_length};
  if (parsed.is_icmp() || !payload.starts_with(payload_mark))
    return std::nullopt;
  return std::stoul(payload.substr(payload_mark.size()));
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
    for (const auto& [first, count, when] : service.branches) // there is one at most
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
  cluster->send(who.edge, dataplane::testing::packet_builder{}.ip(who.address, nobody).udp(9, 9).build());
}

void traffic::send(const packet& what) {
  packets_.push_back(what);
  const auto& of = connections[what.connection];
  const auto& client = hosts[of.client];
  cluster->send(what.is_of_client ? client.edge : hosts[of.server].edge,
                frame_of(packets_.size() - 1, what.is_of_client ? client.address : of.source));
}

bytes traffic::frame_of(std::size_t number, const std::string& client_address, std::uint16_t vlan) const {
  const auto& what = packets_[number];
  auto tuple = connections[what.connection].tuple;
  tuple.source = parse_ip(client_address).value();
  if (!what.is_of_client)
    tuple = tuple.reversed();
  dataplane::testing::packet_builder out;
  out.ip(to_string(tuple.source), to_string(tuple.destination));
  if (vlan != 0)
    out.vlan(vlan);
  if (tuple.protocol == ip_protocol::tcp)
    out.tcp(tuple.source_port, tuple.destination_port, what.flags);
  else
    out.udp(tuple.source_port, tuple.destination_port);
  return out.payload(std::string{payload_mark} + std::to_string(number)).build();
}

/// A function that rewrites is a NAT, and has an address of its own by the number in its name.
bytes traffic::cross(const lasting_functions::function& function, bytes frame) {
  if (stuck.contains(function.instance.name))
    return {};
  const auto parsed = dataplane::testing::parsed(frame);
  const auto number = number_of(frame, parsed);
  if (!number)
    return frame;
  auto& what = packets_[*number];
  what.crossed.push_back({function.instance.name, function.vnf_class.name,
                          function.vnf_class.stateful ? function.memory : "",
                          function.vnf_class.when_down == model::fallback::pass});
  if (!function.vnf_class.rewrites)
    return frame;
  const auto& name = function.instance.name;
  const auto outside =
      (parsed.tuple.source.is_v4() ? "198.51.100." : "2001:db8:198::") + name.substr(name.rfind('-') + 1);
  if (what.is_of_client)
    return frame_of(*number, outside, parsed.vlan);
  return to_string(parsed.tuple.destination) == outside
             ? frame_of(*number, hosts[connections[what.connection].client].address, parsed.vlan)
             : bytes{};
}

void traffic::receive(const std::string& edge, const bytes& frame) {
  const auto parsed = dataplane::testing::parsed(frame);
  const auto number = number_of(frame, parsed);
  if (!number)
    return;
  auto& it = connections[packets_[*number].connection];
  const auto& to = hosts[packets_[*number].is_of_client ? it.server : it.client];
  if (to.edge != edge || to.address != to_string(parsed.tuple.destination))
    return;
  judge(packets_[*number]);
  const auto what = packets_[*number];
  it.heard = cluster->now();
  if (what.is_of_client)
    it.source = to_string(parsed.tuple.source);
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

void traffic::judge(packet& arrived) {
  auto& it = connections[arrived.connection];
  const auto note = [&](const std::string& wrong) {
    wrongs.push_back(fmt::format("{} ms: a packet {} {} {}", cluster->now().count(),
                                 arrived.is_of_client ? "of" : "against", to_string(it.tuple), wrong));
  };
  if (std::exchange(arrived.has_arrived, true))
    note("came twice");
  if (!arrived.is_of_client)
    std::ranges::reverse(arrived.crossed);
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
  const bool is_excused =
      it.is == phase::opening || it.is == phase::over || it.may_pass || it.heard <= it.is_excused_until;
  const auto& all = cluster->config.vnf_classes;
  // docs/cluster-file.md, "replies": one that has no row passes where no class is stateful. The way is still to be
  // chosen.
  const bool may_lack_row = is_excused && !arrived.is_of_client;
  if (may_lack_row && classes.empty())
    it.is_excused_until = std::max(it.is_excused_until, cluster->now());
  const auto is_taken = [&](const std::vector<std::string>& chain) {
    auto needed = chain;
    std::erase_if(needed, [&](const auto& name) {
      const auto& its = *std::ranges::find(all, name, &model::vnf_class::name);
      return its.when_down == model::fallback::pass || (may_lack_row && chain.size() == 1 && !its.stateful);
    });
    return classes == chain || classes == needed;
  };
  if (std::ranges::none_of(chains_of(it), is_taken))
    note("crossed no chain of its service:" + way);
  if (const auto former = std::exchange(it.way, way); former != way && !is_excused)
    note("crossed" + way + " in place of" + former);
}

} // namespace glocal::edges
