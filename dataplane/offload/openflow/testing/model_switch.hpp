#pragma once
// An OpenFlow switch as far as its controller can tell: it answers requests and keeps tables, and forwards nothing.
// tests/system/offload/test_openflow_switch.py has the real one.

#include "dataplane/offload/openflow/controller.hpp"

#include <algorithm>
#include <tuple>

namespace glocal::dataplane::openflow::testing {

class model_switch {
public:
  struct row {
    std::uint64_t cookie = 0, packets = 0;
    std::uint16_t hard_timeout = 0;
    bytes instructions{};
  };
  /// Table, priority and match.
  using key = std::tuple<std::uint8_t, std::uint16_t, bytes>;

  /// Port N has the Nth name.
  std::vector<std::string> ports{"soft", "a", "b", "c"};
  std::map<key, row> rows;
  std::uint8_t tables = 8;
  /// Of table 1.
  std::size_t room = SIZE_MAX;
  /// Flow-mods that added a 5-tuple.
  std::size_t flows_added = 0;

  [[nodiscard]] static bytes greeting() {
    bytes out;
    write_hello(out, 1);
    return out;
  }

  /// @param stream whole messages.
  [[nodiscard]] bytes answer(byte_view stream) {
    bytes out;
    for (; !stream.empty(); stream = stream.subspan(load_be16(&stream[2])))
      follow(stream.first(load_be16(&stream[2])), out);
    return out;
  }

  /// Whether the entry is a flow's, and which source port that has.
  [[nodiscard]] static std::optional<std::uint16_t> flow_in(const key& entry) {
    const auto& when = std::get<bytes>(entry);
    constexpr std::uint32_t udp_source = 0x8000'1e02;
    const bool is_flow = when.size() > 12 && load_be32(&when[when.size() - 12]) == udp_source;
    return is_flow ? std::optional{load_be16(&when[when.size() - 8])} : std::nullopt;
  }
  [[nodiscard]] std::map<std::uint16_t, row*> flows() {
    std::map<std::uint16_t, row*> out;
    for (auto& [entry, its] : rows)
      if (const auto port = flow_in(entry))
        out[*port] = &its;
    return out;
  }
  [[nodiscard]] bool has_gates() const {
    return std::ranges::any_of(rows, [](const auto& each) { return each.second.hard_timeout != 0; });
  }

private:
  static void reply(bytes& to, std::uint8_t type, byte_view request, const bytes& body) {
    const auto start = to.size();
    append_number(to, std::uint64_t{4} << 56 | std::uint64_t{type} << 48 | load_be32(&request[4]), 8);
    to.insert(to.end(), body.begin(), body.end());
    store_length(to, start);
  }

  void follow(byte_view request, bytes& out) {
    bytes body;
    switch (load_u8(&request[1])) {
    case 2: return reply(out, 3, request, {});
    case 5:
      body.resize(24);
      body[12] = std::byte{tables};
      return reply(out, 6, request, body);
    case 7: return reply(out, 8, request, bytes(4));
    case 14: return change_table(request, out);
    case 18: return reply(out, 19, request, load_be16(&request[8]) == 13 ? list_ports() : list_rows());
    case 20: return reply(out, 21, request, {});
    default: return;
    }
  }

  void change_table(byte_view request, bytes& out) {
    const auto cookie = load_be64(&request[8]), mask = load_be64(&request[16]);
    if (load_u8(&request[25]) != 0) {
      std::erase_if(rows, [&](const auto& each) { return ((each.second.cookie ^ cookie) & mask) == 0; });
      return;
    }
    const std::size_t match_bytes = load_be16(&request[50]);
    const auto when = request.subspan(52, match_bytes - 4), rest = request.subspan(48 + (match_bytes + 7) / 8 * 8);
    const key entry{load_u8(&request[24]), load_be16(&request[30]), {when.begin(), when.end()}};
    if (flow_in(entry) && !rows.contains(entry) && flows().size() >= room)
      return reply(out, 1, request, {std::byte{0}, std::byte{5}, std::byte{0}, std::byte{1}});
    flows_added += flow_in(entry) ? 1 : 0;
    auto& its = rows[entry];
    its = {cookie, its.packets, load_be16(&request[28]), {rest.begin(), rest.end()}};
  }

  [[nodiscard]] bytes list_ports() const {
    bytes out(8 + 64 * ports.size());
    store_be16(out.data(), 13);
    for (std::size_t i = 0; i < ports.size(); ++i) {
      store_be32(&out[8 + 64 * i], static_cast<std::uint32_t>(i + 1));
      std::memcpy(&out[8 + 64 * i + 16], ports[i].data(), ports[i].size());
    }
    return out;
  }

  /// Also those of other controllers, as a switch would that ignores the cookie of the request.
  [[nodiscard]] bytes list_rows() const {
    bytes out(8 + 56 * rows.size());
    store_be16(out.data(), 1);
    auto* at = out.data() + 8;
    for (const auto& [entry, its] : rows) {
      store_be16(at, 56);
      store_be16(at + 16, its.hard_timeout);
      store_be64(at + 24, its.cookie);
      store_be64(at + 32, its.packets);
      store_be64(at + 40, its.packets * 114);
      at += 56;
    }
    return out;
  }
};

/// From port 0 to a function at `to`.
[[nodiscard]] inline offload_entry udp_flow(std::uint16_t source_port, std::uint32_t path = 2, port_id to = 1) {
  return {{0, {}, {}, {ip_address::v4(1), ip_address::v4(2), source_port, 53, ip_protocol::udp}},
          {.port = to, .destination = {}, .source = {}, .mtu = 1500, .outer = {}, .hop = 0},
          path};
}

inline void add_three_ports(entry_slots& to) {
  for (const port_id id : {0, 1, 2})
    to.add_port(id, {std::string(1, static_cast<char>('a' + id)), 0, 1500});
}

} // namespace glocal::dataplane::openflow::testing
