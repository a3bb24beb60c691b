#include "dataplane/offload/openflow/table_entry.hpp"

#include "dataplane/wire/headers.hpp"

namespace glocal::dataplane::openflow {
namespace {

namespace action_type {
constexpr std::uint16_t output = 0, push_vlan = 17, pop_vlan = 18, decrement_ttl = 24, set_field = 25, vendor = 0xffff;
}
/// Open vSwitch's NXAST_REG_MOVE, NXAST_ENCAP and NXAST_DECAP.
namespace extension {
constexpr std::uint32_t vendor = 0x2320;
constexpr std::uint16_t copy = 6, push_header = 46, pop_header = 47;
} // namespace extension

void append_field_header(bytes& to, field which, bool has_mask = false) {
  append_number(to, which.oxm_class, 2);
  append_number(to, which.number << 1U | (has_mask ? 1U : 0U), 1);
  append_number(to, which.value_bytes * (has_mask ? 2U : 1U) + (which.experimenter != 0 ? 4 : 0), 1);
  if (which.experimenter != 0)
    append_number(to, which.experimenter, 4);
}

std::uint64_t number_of(const mac_address& address) noexcept {
  std::uint64_t out = 0;
  for (const auto octet : address.octets)
    out = out << 8 | octet;
  return out;
}

} // namespace

void append_number(bytes& to, std::uint64_t value, std::size_t count) {
  while (count-- > 0)
    to.push_back(static_cast<std::byte>(value >> 8 * count));
}

void append_padding(bytes& to, std::size_t start) {
  to.resize(start + (to.size() - start + 7) / 8 * 8);
}

void store_length(bytes& to, std::size_t start) noexcept {
  store_be16(&to[start + 2], static_cast<std::uint16_t>(to.size() - start));
}

match& match::is(field which, std::uint64_t value) {
  append_field_header(wire_, which);
  append_number(wire_, value, which.value_bytes);
  return *this;
}

match& match::is(field which, std::uint64_t value, std::uint64_t mask) {
  append_field_header(wire_, which, true);
  append_number(wire_, value & mask, which.value_bytes);
  append_number(wire_, mask, which.value_bytes);
  return *this;
}

match& match::is(field which, const mac_address& value) {
  return is(which, number_of(value));
}

match& match::is(field which, const ip_address& value) {
  append_field_header(wire_, which);
  for (std::size_t i = 0; i < which.value_bytes; ++i)
    wire_.push_back(std::byte{value.octets[i]});
  return *this;
}

std::size_t actions::begin(std::uint16_t type) {
  const auto start = wire_.size();
  append_number(wire_, std::uint64_t{type} << 16, 4);
  return start;
}

std::size_t actions::begin_extension(std::uint16_t subtype) {
  const auto start = begin(action_type::vendor);
  append_number(wire_, extension::vendor, 4);
  append_number(wire_, subtype, 2);
  return start;
}

actions& actions::end(std::size_t start) {
  append_padding(wire_, start);
  store_length(wire_, start);
  return *this;
}

actions& actions::output(std::uint32_t port) {
  constexpr std::uint16_t whole_packet = 0xffff; // OFPCML_NO_BUFFER
  const auto start = begin(action_type::output);
  append_number(wire_, port, 4);
  append_number(wire_, port == controller_port ? whole_packet : 0, 2);
  return end(start);
}

actions& actions::push_vlan(std::uint16_t vlan) {
  const auto start = begin(action_type::push_vlan);
  append_number(wire_, ethertype::vlan, 2);
  return end(start).set(fields::vlan_vid, vlan_present | vlan);
}

actions& actions::pop_vlan() {
  return end(begin(action_type::pop_vlan));
}

actions& actions::decrement_ttl() {
  return end(begin(action_type::decrement_ttl));
}

actions& actions::set(field which, std::uint64_t value) {
  const auto start = begin(action_type::set_field);
  append_field_header(wire_, which);
  append_number(wire_, value, which.value_bytes);
  return end(start);
}

actions& actions::set(field which, const mac_address& value) {
  return set(which, number_of(value));
}

actions& actions::copy(field from, unsigned from_offset, field to, unsigned to_offset, unsigned bits) {
  const auto start = begin_extension(extension::copy);
  for (const auto each : {bits, from_offset, to_offset})
    append_number(wire_, each, 2);
  append_field_header(wire_, from);
  append_field_header(wire_, to);
  return end(start);
}

actions& actions::pop_header() {
  constexpr std::uint32_t next_protocol = 0xfffe; // the packet's new type is what the header says
  const auto start = begin_extension(extension::pop_header);
  append_number(wire_, next_protocol, 6);
  return end(start);
}

actions& actions::push_ethernet() {
  return end(begin_extension(extension::push_header)); // its packet type is 0
}

actions& actions::push_nsh() {
  constexpr std::uint32_t of_nsh = 0x0001'894f;
  constexpr std::uint64_t md_type_1 = 0x0004'0105'01; // a property: class, type, length and value
  const auto start = begin_extension(extension::push_header);
  append_number(wire_, of_nsh, 6);
  append_number(wire_, md_type_1, 5);
  return end(start);
}

} // namespace glocal::dataplane::openflow
