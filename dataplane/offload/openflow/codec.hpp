#pragma once
// The OpenFlow 1.3 messages that a controller of exact-match entries writes and reads.
//
// Debian has no OpenFlow library for C or C++. Source: OpenFlow 1.3.5 section 7.
// Threading: pure functions.

#include "base/expected.hpp"
#include "dataplane/offload/openflow/table_entry.hpp"

#include <string>
#include <variant>

namespace glocal::dataplane::openflow {

/// Stands in a request and in its answer.
using transaction = std::uint32_t;

// Each of these appends one message.
void write_hello(bytes& to, transaction xid);
void write_echo_request(bytes& to, transaction xid);
void write_echo_reply(bytes& to, transaction xid, byte_view data);
void write_features_request(bytes& to, transaction xid);
void write_config_request(bytes& to, transaction xid);
/// Asks for whole packets in packet-ins. Until then Open vSwitch sends no events to a controller that has dialled it.
void write_config(bytes& to, transaction xid, std::uint16_t flags);
void write_port_request(bytes& to, transaction xid);
/// For the entries of all tables whose cookie is `cookie` under `mask`.
void write_entry_request(bytes& to, transaction xid, std::uint64_t cookie, std::uint64_t mask);
void write_barrier(bytes& to, transaction xid);
/// An entry that it replaces leaves it its counters.
void write_add(bytes& to, transaction xid, std::uint64_t cookie, const table_entry& entry);
void write_delete(bytes& to, transaction xid, std::uint64_t cookie, std::uint64_t mask = UINT64_MAX);
void write_packet_out(bytes& to, transaction xid, std::uint32_t port, byte_view frame);

struct hello {
  bool speaks_1_3 = false;
};
struct error_reply {
  std::uint16_t type = 0, code = 0;

  [[nodiscard]] bool is_table_full() const noexcept { return type == 5 && code == 1; }
};
/// `bad action, code 1`
[[nodiscard]] std::string to_string(const error_reply& error);

struct echo_request {
  byte_view data;
};
struct echo_reply {};
struct barrier_reply {};
struct features {
  std::uint64_t datapath_id = 0;
  std::uint8_t tables = 0;
};
struct config_reply {
  std::uint16_t flags = 0;
};
struct port_description {
  std::uint32_t number = 0;
  mac_address mac{};
  /// Any bytes.
  std::string name{};
  bool has_link = false;
};
struct port_list {
  std::vector<port_description> ports;
  bool has_more = false;
};
struct port_change {
  port_description port;
  bool is_gone = false;
};
struct listed_entry {
  std::uint64_t cookie = 0, packets = 0, frame_bytes = 0;
  bool has_hard_timeout = false;
};
struct entry_list {
  std::vector<listed_entry> entries;
  bool has_more = false;
};
struct returned_packet {
  byte_view frame;
};

struct message {
  transaction xid = 0;
  /// Of the whole message.
  std::size_t length = 0;
  /// `monostate`: one that a switch may send, and that says nothing to this controller. Views point into the input.
  std::variant<std::monostate, hello, error_reply, echo_request, echo_reply, barrier_reply, features, config_reply,
               port_list, port_change, entry_list, returned_packet>
      body{};
};

/// The message at the front of `stream`; nothing while only a part of it is there.
/// @error what is wrong with it, as in "a message of version 1". The stream can't be read on.
[[nodiscard]] expected<std::optional<message>, std::string> read_message(byte_view stream);

} // namespace glocal::dataplane::openflow
