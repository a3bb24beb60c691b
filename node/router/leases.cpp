#include "node/router/leases.hpp"

#include "base/hash.hpp"
#include "dataplane/wire/build.hpp"
#include "dataplane/wire/dhcp.hpp"
#include "node/router/dhcp6_options.hpp"

#include <spdlog/fmt/fmt.h>

#include <algorithm>
#include <cctype>

namespace glocal::node {
namespace {

constexpr std::uint8_t ethernet_hardware = 1;
constexpr std::size_t hardware_bytes = 6, most_lease_label_bytes = 128;

/// As text if it is that, and else in hex.
std::string label_of_id(byte_view id) {
  std::string out{reinterpret_cast<const char*>(id.data()), id.size()};
  const auto is_printable = [](unsigned char each) { return each >= ' ' && each <= '~'; };
  if (!out.empty() &&
      (!std::ranges::all_of(out, is_printable) || std::isalnum(out.front()) == 0 || out.back() == ' ')) {
    out.clear();
    for (const auto each : id)
      out += fmt::format("{:02x}", std::to_integer<unsigned>(each));
  }
  return out.size() <= most_lease_label_bytes ? out : fmt::format("{:016x}", hash_text(out));
}

std::string label_of_duid(byte_view duid) {
  constexpr std::uint16_t with_time = 1, plain = 3;
  constexpr std::size_t head_bytes = 4, time_bytes = 4;
  const auto is = [&](std::uint16_t type, std::size_t bytes) {
    return duid.size() == bytes + hardware_bytes && load_be16(duid.data()) == type &&
           load_be16(&duid[2]) == ethernet_hardware;
  };
  return is(with_time, head_bytes + time_bytes) || is(plain, head_bytes)
             ? to_string(dataplane::mac_at(duid.last(hardware_bytes).data()))
             : label_of_id(duid);
}

/// Some access nodes send the client's MAC address as the remote id. That names no node, and the client can change it.
std::string label_of_remote(byte_view id, std::string_view client_mac) {
  const auto digits_of = [](std::string text) {
    std::erase_if(text, [](char each) { return each == ':' || each == '-' || each == '.'; });
    std::ranges::transform(text, text.begin(), [](unsigned char each) { return std::tolower(each); });
    return text;
  };
  const auto out = label_of_id(id);
  return digits_of(out) == digits_of(std::string{client_mac}) ? std::string{} : out;
}

dhcp_lease lease_of_circuit(std::string circuit, const std::string& remote) {
  if (remote.empty())
    return {.address = {}, .label = std::move(circuit)};
  const auto both = remote + '/' + circuit;
  return {.address = {},
          .label = both.size() <= most_lease_label_bytes ? both : fmt::format("{:016x}", hash_text(both)),
          .circuit = std::move(circuit)};
}

/// REQUIRES: the message has options.
std::string label_of_dhcp4_client(byte_view message) {
  namespace dhcp = dataplane::dhcp;
  constexpr std::uint8_t client_id = 61, has_duid = 255;
  constexpr std::size_t duid_at = 5;
  const auto id = dhcp::option(message, client_id);
  if (id.size() < 2)
    return to_string(dataplane::mac_at(&message[dhcp::hardware_address_at]));
  if (load_u8(id.data()) == ethernet_hardware && id.size() == 1 + hardware_bytes)
    return to_string(dataplane::mac_at(&id[1]));
  if (load_u8(id.data()) == has_duid && id.size() > duid_at)
    return label_of_duid(id.subspan(duid_at));
  return label_of_id(id.subspan(load_u8(id.data()) == 0 ? 1 : 0));
}

std::vector<dhcp_lease> leases_of_dhcp4(byte_view message, std::string_view own_circuit) {
  constexpr std::uint8_t message_type = 53, ack = 5;
  const auto type = dataplane::dhcp::option(message, message_type);
  if (type.empty() || load_u8(type.data()) != ack)
    return {};
  const auto address = ip_address::v4(load_be32(&message[dataplane::dhcp::your_address_at]));
  if (address.is_unspecified()) // the answer to an Inform
    return {};
  const auto circuit = dataplane::dhcp::circuit_id(message);
  if (circuit.empty() || circuit == own_circuit)
    return {{{address, address.bits()}, label_of_dhcp4_client(message)}};
  const auto mac = to_string(dataplane::mac_at(&message[dataplane::dhcp::hardware_address_at]));
  auto out = lease_of_circuit(label_of_id(std::as_bytes(std::span{circuit})),
                              label_of_remote(dataplane::dhcp::remote_id(message), mac));
  out.address = {address, address.bits()};
  return {std::move(out)};
}

/// REQUIRES, of both: the message has a header.
std::string label_of_dhcp6_client(byte_view message) {
  std::string out;
  dhcp6::for_each_option(message.subspan(dhcp6::message_header_bytes), dhcp6::client_id, 1,
                         [&](byte_view duid) { out = label_of_duid(duid); });
  return out;
}

std::uint64_t exchange_of(const dhcp6::relayed_message& one) {
  const auto transaction = one.message.subspan(1, dhcp6::message_header_bytes - 1);
  return hash_text(label_of_dhcp6_client(one.message), hash_bytes(one.circuit.data(), one.circuit.size(),
                                                                  hash_bytes(transaction.data(), transaction.size())));
}

/// Empty if the frame is no UDP.
std::pair<five_tuple, byte_view> datagram_in(byte_view frame) {
  dataplane::parsed_packet parsed;
  if (dataplane::parse(frame, parsed) || !parsed.is_ip() || parsed.is_icmp() ||
      parsed.tuple.protocol != ip_protocol::udp)
    return {};
  return {parsed.tuple, frame.subspan(parsed.payload_offset, parsed.payload_length)};
}

} // namespace

void lease_reader::note_request(byte_view frame) {
  constexpr std::size_t most_requests = 1 << 14;
  const auto [tuple, payload] = datagram_in(frame);
  const auto asked = dhcp6::innermost(payload, dhcp6::relay_forward);
  if (tuple.source.is_v4() || asked.remote.empty() || asked.message.size() < dhcp6::message_header_bytes)
    return;
  if (remotes_.size() == most_requests)
    former_remotes_ = std::exchange(remotes_, {});
  remotes_[exchange_of(asked)] = label_of_remote(asked.remote, label_of_dhcp6_client(asked.message));
}

std::vector<dhcp_lease> lease_reader::read_dhcp6(byte_view payload) const {
  using namespace dhcp6;
  const auto relayed = innermost(payload, relay_reply);
  const auto message = relayed.message;
  if (message.size() < message_header_bytes || load_u8(message.data()) != reply)
    return {};
  const auto options = message.subspan(message_header_bytes);
  const auto client = label_of_dhcp6_client(message);
  auto remote = label_of_remote(relayed.remote, client);
  for (const auto* known : {&remotes_, &former_remotes_})
    if (const auto found = known->find(exchange_of(relayed)); remote.empty() && found != known->end())
      remote = found->second;
  const auto holder =
      relayed.circuit.empty() ? dhcp_lease{{}, client} : lease_of_circuit(label_of_id(relayed.circuit), remote);
  std::vector<dhcp_lease> out;
  const auto add = [&](const std::byte* octets, std::uint8_t length, const std::byte* valid) {
    ip_address address{.family = ip_family::v6};
    std::memcpy(address.octets.data(), octets, address.octets.size());
    if (length <= address.bits() && !holder.label.empty())
      out.push_back(
          {ip_prefix::make(address, length), holder.label, std::chrono::seconds{load_be32(valid)}, holder.circuit});
  };
  for_each_option(options, ia_na, ia_bytes, [&](byte_view ia) {
    for_each_option(ia.subspan(ia_bytes), ia_address, ia_address_bytes,
                    [&](byte_view it) { add(it.data(), 128, &it[20]); });
  });
  for_each_option(options, ia_pd, ia_bytes, [&](byte_view ia) {
    for_each_option(ia.subspan(ia_bytes), ia_prefix, ia_prefix_bytes,
                    [&](byte_view it) { add(&it[9], load_u8(&it[8]), &it[4]); });
  });
  return out;
}

std::vector<dhcp_lease> lease_reader::read(byte_view frame, std::string_view own_circuit) const {
  const auto [tuple, payload] = datagram_in(frame);
  if (!tuple.source.is_v4())
    return read_dhcp6(payload);
  if (tuple.destination_port != dataplane::dhcp::client_port)
    return {};
  return leases_of_dhcp4(payload, own_circuit);
}

} // namespace glocal::node
