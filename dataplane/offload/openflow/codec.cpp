#include "dataplane/offload/openflow/codec.hpp"

#include "dataplane/wire/build.hpp"

#include <algorithm>
#include <array>

namespace glocal::dataplane::openflow {
namespace {

constexpr std::uint8_t version_1_3 = 4;
constexpr std::size_t header_bytes = 8, port_bytes = 64, multipart_bytes = 8, listed_entry_bytes = 56;
/// OFPP_ANY, OFPG_ANY and OFP_NO_BUFFER; OFPTT_ALL.
constexpr std::uint32_t any = 0xffff'ffff;
constexpr std::uint8_t all_tables = 0xff;

enum class kind : std::uint8_t {
  hello = 0,
  error = 1,
  echo_request = 2,
  echo_reply = 3,
  experimenter = 4,
  features_request = 5,
  features_reply = 6,
  config_request = 7,
  config_reply = 8,
  set_config = 9,
  packet_in = 10,
  flow_removed = 11,
  port_status = 12,
  packet_out = 13,
  flow_mod = 14,
  multipart_request = 18,
  multipart_reply = 19,
  barrier_request = 20,
  barrier_reply = 21
};
constexpr std::uint16_t multipart_flows = 1, multipart_ports = 13, hello_versions = 1;

/// Appends a message of which `fill` appends the body.
template <class Fill>
void write_message(bytes& to, kind what, transaction xid, const Fill& fill) {
  const auto start = to.size();
  append_number(to, std::uint64_t{version_1_3} << 56 | std::uint64_t{static_cast<std::uint8_t>(what)} << 48 | xid, 8);
  fill();
  store_length(to, start);
}

void append(bytes& to, byte_view more) {
  to.insert(to.end(), more.begin(), more.end());
}

void append_match(bytes& to, const match& when) {
  const auto start = to.size();
  append_number(to, 0x0001'0000, 4); // OFPMT_OXM
  append(to, when.wire());
  store_length(to, start); // without the padding
  append_padding(to, start);
}

/// Its type, its length, and the four bytes after them.
void append_instruction(bytes& to, std::uint16_t type, std::size_t length, std::uint32_t word = 0) {
  append_number(to, std::uint64_t{type} << 48 | std::uint64_t{length} << 32 | word, 8);
}

void append_actions(bytes& to, std::uint16_t instruction, const actions& list) {
  if (list.wire().empty())
    return;
  append_instruction(to, instruction, 8 + list.wire().size());
  append(to, list.wire());
}

void write_flow_mod(bytes& to, transaction xid, std::uint8_t command, std::uint64_t cookie, std::uint64_t mask,
                    const table_entry& entry) {
  constexpr std::uint16_t goto_table = 1, write_metadata = 2, write_actions = 3, apply_actions = 4;
  write_message(to, kind::flow_mod, xid, [&] {
    append_number(to, cookie, 8);
    append_number(to, mask, 8);
    append_number(to, entry.table, 1);
    append_number(to, command, 1);
    for (const auto each : {entry.idle_timeout, entry.hard_timeout, entry.priority})
      append_number(to, each, 2);
    for (const auto each : {any, any, any, 0U}) // buffer, port, group, flags
      append_number(to, each, 4);
    append_match(to, entry.when);
    append_actions(to, apply_actions, entry.applied);
    append_actions(to, write_actions, entry.written);
    if (entry.metadata) {
      append_instruction(to, write_metadata, 24);
      append_number(to, *entry.metadata, 8);
      append_number(to, UINT64_MAX, 8);
    }
    if (entry.next_table)
      append_instruction(to, goto_table, 8, std::uint32_t{*entry.next_table} << 24);
  });
}

/// Nothing if the lengths in it do not fit together.
using read_body = std::optional<decltype(message::body)>;

read_body read_hello(std::uint8_t version, byte_view body) {
  while (body.size() >= 4) {
    const std::size_t length = load_be16(body.data() + 2);
    if (length < 4 || length > body.size())
      return std::nullopt;
    if (load_be16(body.data()) == hello_versions && length >= 8)
      return hello{(load_be32(body.data() + 4) >> version_1_3 & 1) != 0};
    body = body.subspan(std::min(body.size(), (length + 7) / 8 * 8));
  }
  return hello{version >= version_1_3};
}

port_description read_port(const std::byte* at) {
  constexpr std::size_t name_bytes = 16;
  const auto* name = reinterpret_cast<const char*>(at + 16);
  const bool is_down = ((load_be32(at + 32) | load_be32(at + 36)) & 1) != 0; // OFPPC_PORT_DOWN, OFPPS_LINK_DOWN
  return {load_be32(at), mac_at(at + 8), {name, std::find(name, name + name_bytes, '\0')}, !is_down};
}

read_body read_multipart(byte_view body) {
  const auto what = load_be16(body.data());
  const bool has_more = (load_be16(body.data() + 2) & 1) != 0;
  body = body.subspan(multipart_bytes);
  if (what == multipart_ports) {
    port_list out{{}, has_more};
    for (; body.size() >= port_bytes; body = body.subspan(port_bytes))
      out.ports.push_back(read_port(body.data()));
    return body.empty() ? read_body{std::move(out)} : std::nullopt;
  }
  entry_list out{{}, has_more};
  // OpenFlow 1.3 has all ones in a counter that the switch does not keep.
  const auto count_at = [](const std::byte* at) { return load_be64(at) == UINT64_MAX ? 0 : load_be64(at); };
  while (what == multipart_flows && body.size() >= listed_entry_bytes) {
    const auto* at = body.data();
    const std::size_t length = load_be16(at);
    if (length < listed_entry_bytes || length > body.size())
      return std::nullopt;
    out.entries.push_back({load_be64(at + 24), count_at(at + 32), count_at(at + 40), load_be16(at + 16) != 0});
    body = body.subspan(length);
  }
  return what == multipart_flows && body.empty() ? read_body{std::move(out)} : std::nullopt;
}

read_body read_packet_in(byte_view body) {
  constexpr std::size_t match_offset = 16, padding = 2;
  const auto frame_offset =
      match_offset + (load_be16(body.data() + match_offset + 2) + std::size_t{7}) / 8 * 8 + padding;
  return frame_offset <= body.size() ? read_body{returned_packet{body.subspan(frame_offset)}} : std::nullopt;
}

read_body read_body_of(kind what, std::uint8_t version, byte_view body) {
  const auto* at = body.data();
  const auto if_has = [&](std::size_t least, const auto& read) {
    return body.size() >= least ? read_body{read()} : std::nullopt;
  };
  switch (what) {
  case kind::hello: return read_hello(version, body);
  case kind::error: return if_has(4, [&] { return error_reply{load_be16(at), load_be16(at + 2)}; });
  case kind::echo_request: return echo_request{body};
  case kind::echo_reply: return echo_reply{};
  case kind::barrier_reply: return barrier_reply{};
  case kind::features_reply: return if_has(24, [&] { return features{load_be64(at), load_u8(at + 12)}; });
  case kind::config_reply: return if_has(4, [&] { return config_reply{load_be16(at)}; });
  case kind::port_status:
    return if_has(8 + port_bytes, [&] { return port_change{read_port(at + 8), load_u8(at) == 1}; });
  case kind::multipart_reply: return if_has(multipart_bytes, [&] { return read_multipart(body); });
  case kind::packet_in: return if_has(24, [&] { return read_packet_in(body); });
  case kind::experimenter:
  case kind::flow_removed: return std::monostate{};
  default: return std::nullopt;
  }
}

} // namespace

void write_hello(bytes& to, transaction xid) {
  write_message(to, kind::hello, xid, [&] { append_instruction(to, hello_versions, 8, 1U << version_1_3); });
}

void write_echo_request(bytes& to, transaction xid) {
  write_message(to, kind::echo_request, xid, [] {});
}

void write_echo_reply(bytes& to, transaction xid, byte_view data) {
  write_message(to, kind::echo_reply, xid, [&] { append(to, data); });
}

void write_features_request(bytes& to, transaction xid) {
  write_message(to, kind::features_request, xid, [] {});
}

void write_config_request(bytes& to, transaction xid) {
  write_message(to, kind::config_request, xid, [] {});
}

void write_config(bytes& to, transaction xid, std::uint16_t flags) {
  write_message(to, kind::set_config, xid, [&] { append_number(to, std::uint32_t{flags} << 16 | 0xffff, 4); });
}

void write_port_request(bytes& to, transaction xid) {
  write_message(to, kind::multipart_request, xid, [&] { append_number(to, std::uint64_t{multipart_ports} << 48, 8); });
}

void write_entry_request(bytes& to, transaction xid, std::uint64_t cookie, std::uint64_t mask) {
  write_message(to, kind::multipart_request, xid, [&] {
    append_number(to, std::uint64_t{multipart_flows} << 48, 8);
    append_number(to, std::uint64_t{all_tables} << 56 | any, 8); // port
    append_number(to, std::uint64_t{any} << 32, 8);              // group
    append_number(to, cookie, 8);
    append_number(to, mask, 8);
    append_match(to, {});
  });
}

void write_barrier(bytes& to, transaction xid) {
  write_message(to, kind::barrier_request, xid, [] {});
}

void write_add(bytes& to, transaction xid, std::uint64_t cookie, const table_entry& entry) {
  constexpr std::uint8_t add = 0;
  write_flow_mod(to, xid, add, cookie, 0, entry);
}

void write_delete(bytes& to, transaction xid, std::uint64_t cookie, std::uint64_t mask) {
  constexpr std::uint8_t delete_matching = 3;
  write_flow_mod(to, xid, delete_matching, cookie, mask, {.table = all_tables});
}

void write_packet_out(bytes& to, transaction xid, std::uint32_t port, byte_view frame) {
  actions list;
  list.output(port);
  write_message(to, kind::packet_out, xid, [&] {
    append_number(to, std::uint64_t{any} << 32 | controller_port, 8);
    append_number(to, std::uint64_t{list.wire().size()} << 48, 8);
    append(to, list.wire());
    append(to, frame);
  });
}

std::string to_string(const error_reply& error) {
  constexpr std::array names{"hello failed",    "bad request", "bad action",
                             "bad instruction", "bad match",   "flow-mod failed"};
  if (error.is_table_full())
    return "table full";
  if (error.type == UINT16_MAX)
    return "vendor's error " + std::to_string(error.code);
  return (error.type < names.size() ? names[error.type] : "error " + std::to_string(error.type)) + ", code " +
         std::to_string(error.code);
}

expected<std::optional<message>, std::string> read_message(byte_view stream) {
  if (stream.size() < header_bytes)
    return std::optional<message>{};
  const auto version = load_u8(stream.data());
  const auto what = static_cast<kind>(load_u8(stream.data() + 1));
  const std::size_t length = load_be16(stream.data() + 2);
  // These two are sent before a version is agreed on.
  if (version != version_1_3 && what != kind::hello && what != kind::error)
    return unexpected{"a message of version " + std::to_string(version) + ", where OpenFlow 1.3 has 4"};
  if (length > stream.size())
    return std::optional<message>{};
  auto body = length < header_bytes ? std::nullopt
                                    : read_body_of(what, version, stream.subspan(header_bytes, length - header_bytes));
  if (!body)
    return unexpected{"a malformed or unexpected message of type " + std::to_string(static_cast<unsigned>(what))};
  return std::optional{message{load_be32(stream.data() + 4), length, std::move(*body)}};
}

} // namespace glocal::dataplane::openflow
