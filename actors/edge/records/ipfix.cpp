#include "actors/edge/records/ipfix.hpp"

#include <algorithm>
#include <iterator>

namespace glocal::actors::ipfix {
namespace {

constexpr std::uint16_t version = 10, template_set_id = 2, variable_length = 0xffff;
constexpr std::size_t message_header_bytes = 16, set_header_bytes = 4;
/// A template for each family of a flow, and for each pair of families of a translation.
constexpr std::uint16_t first_flow_template = 256, first_nat_template = 258;
constexpr std::uint16_t options_template_set_id = 3, sampling_template = 262, port_block_template = 263;
/// RFC 5103 section 6.1: an element of this enterprise is IANA's of the same number, in the reverse direction.
constexpr std::uint32_t reverse_enterprise = 29305;

/// Numbers of IANA's registry "IPFIX Information Elements".
enum class element : std::uint16_t {
  octet_delta_count = 1,
  packet_delta_count = 2,
  protocol_identifier = 4,
  source_transport_port = 7,
  source_ipv4_address = 8,
  ingress_interface = 10,
  destination_transport_port = 11,
  destination_ipv4_address = 12,
  egress_interface = 14,
  source_ipv6_address = 27,
  destination_ipv6_address = 28,
  sampling_interval = 34,
  application_description = 94,
  application_name = 96,
  flow_end_reason = 136,
  observation_domain_id = 149,
  flow_start_milliseconds = 152,
  flow_end_milliseconds = 153,
  post_nat_source_ipv4_address = 225,
  post_nat_destination_ipv4_address = 226,
  post_napt_source_transport_port = 227,
  post_napt_destination_transport_port = 228,
  nat_event = 230,
  ingress_vrf_id = 234,
  biflow_direction = 239,
  post_nat_source_ipv6_address = 281,
  post_nat_destination_ipv6_address = 282,
  nat_pool_name = 284,
  observation_time_milliseconds = 323,
  port_range_start = 361,
  port_range_end = 362,
  user_name = 371,
};

template <class Int>
void put_number(bytes& to, Int value) {
  to.resize(to.size() + sizeof value);
  store_be(to.data() + to.size() - sizeof value, value);
}

/// A record's fields are listed once, below. This writes their values, and template_fields what they are.
struct value_fields {
  bytes& out;

  template <class Int>
  void number(element, Int value) {
    put_number(out, value);
  }
  void reverse(element, std::uint64_t value) { put_number(out, value); }
  void address(element, element, const ip_address& value) {
    const auto octets = std::as_bytes(std::span{value.octets}).first(value.bits() / 8u);
    out.insert(out.end(), octets.begin(), octets.end());
  }
  /// RFC 7011 section 7.
  void text(element, std::string_view value) {
    constexpr std::uint8_t long_form = 255;
    auto length = std::min(value.size(), max_text_bytes);
    while (length > 0 && length < value.size() && (value[length] & 0xc0) == 0x80) // within a character of UTF-8
      --length;
    put_number(out, static_cast<std::uint8_t>(std::min<std::size_t>(length, long_form)));
    if (length >= long_form)
      put_number(out, static_cast<std::uint16_t>(length));
    const auto octets = std::as_bytes(std::span{value.data(), length});
    out.insert(out.end(), octets.begin(), octets.end());
  }
};

struct template_fields {
  bytes out{};
  std::uint16_t count = 0;

  void field(std::uint16_t id, std::uint16_t length) {
    put_number(out, id);
    put_number(out, length);
    ++count;
  }
  template <class Int>
  void number(element which, Int) {
    field(static_cast<std::uint16_t>(which), sizeof(Int));
  }
  void reverse(element which, std::uint64_t value) {
    constexpr std::uint16_t enterprise_bit = 0x8000;
    field(static_cast<std::uint16_t>(which) | enterprise_bit, sizeof value);
    put_number(out, reverse_enterprise);
  }
  void address(element v4, element v6, const ip_address& value) {
    field(static_cast<std::uint16_t>(value.is_v4() ? v4 : v6), value.bits() / 8);
  }
  void text(element which, std::string_view) { field(static_cast<std::uint16_t>(which), variable_length); }
};

std::uint64_t milliseconds_of(time_point time) {
  return static_cast<std::uint64_t>(std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch()).count());
}

std::uint8_t end_reason_of(std::optional<dataplane::removal> end) {
  enum : std::uint8_t { idle_timeout = 1, active_timeout, end_of_flow, forced_end, lack_of_resources };
  if (!end)
    return active_timeout;
  switch (*end) {
  case dataplane::removal::idle: return idle_timeout;
  case dataplane::removal::closed: return end_of_flow;
  case dataplane::removal::evicted: return lack_of_resources;
  case dataplane::removal::commanded:
  case dataplane::removal::hard: break;
  }
  return forced_end;
}

/// RFC 8158 section 4.3. It has no events of sessions that end in IPv6; those get the two of any translation.
std::uint8_t event_number_of(const nat_event& event) {
  enum : std::uint8_t { translation_create = 1, nat44_session_create = 4, nat64_session_create = 6 };
  const auto create = !event.translated.source.is_v4() ? translation_create
                      : event.of.tuple.source.is_v4()  ? nat44_session_create
                                                       : nat64_session_create;
  return static_cast<std::uint8_t>(create + (event.is_end ? 1 : 0));
}

void list_fields(auto& to, const connection& of) {
  using enum element;
  to.number(flow_start_milliseconds, milliseconds_of(of.first));
  to.number(flow_end_milliseconds, milliseconds_of(of.last));
  to.address(source_ipv4_address, source_ipv6_address, of.tuple.source);
  to.address(destination_ipv4_address, destination_ipv6_address, of.tuple.destination);
  to.number(source_transport_port, of.tuple.source_port);
  to.number(destination_transport_port, of.tuple.destination_port);
  to.number(protocol_identifier, of.tuple.protocol);
  to.number(ingress_vrf_id, of.tenant);
  to.text(user_name, of.subscriber);
}

/// A record of the initiator's direction, and perhaps of the other.
struct directed_record : flow_record {
  bool is_biflow = true;
};

/// 0 is no valid index, and the first port leads to the underlay.
std::uint32_t interface_of(dataplane::port_id port) {
  return port == dataplane::no_port ? 1 : port + 1U;
}

void list_fields(auto& to, const directed_record& record) {
  constexpr std::uint8_t source_is_initiator = 1;
  list_fields(to, record.of);
  to.number(element::packet_delta_count, record.counts.packets[0]);
  to.number(element::octet_delta_count, record.counts.bytes[0]);
  if (record.is_biflow) {
    to.reverse(element::packet_delta_count, record.counts.packets[1]);
    to.reverse(element::octet_delta_count, record.counts.bytes[1]);
    to.number(element::biflow_direction, source_is_initiator);
  }
  to.number(element::ingress_interface, interface_of(record.ports[0]));
  to.number(element::egress_interface, interface_of(record.ports[1]));
  to.number(element::flow_end_reason, end_reason_of(record.end));
  to.text(element::application_name, record.service);
  to.text(element::application_description, record.chain);
}

void list_fields(auto& to, const nat_event& event) {
  const auto& made = event.translated;
  list_fields(to, event.of);
  to.number(element::observation_time_milliseconds, milliseconds_of(event.of.last));
  to.number(element::nat_event, event_number_of(event));
  to.address(element::post_nat_source_ipv4_address, element::post_nat_source_ipv6_address, made.source);
  to.address(element::post_nat_destination_ipv4_address, element::post_nat_destination_ipv6_address, made.destination);
  to.number(element::post_napt_source_transport_port, made.source_port);
  to.number(element::post_napt_destination_transport_port, made.destination_port);
  to.text(element::nat_pool_name, event.instance);
}

void list_fields(auto& to, const port_block_event& event) {
  using enum element;
  const auto& [what, subscriber, block, protocol] = event.what;
  to.number(observation_time_milliseconds, milliseconds_of(event.when));
  to.number(nat_event, std::to_underlying(what));
  to.address(source_ipv4_address, source_ipv6_address, subscriber);
  to.address(post_nat_source_ipv4_address, post_nat_source_ipv6_address, block.address);
  to.number(port_range_start, block.first);
  to.number(port_range_end, block.last);
  to.number(protocol_identifier, protocol);
  to.number(ingress_vrf_id, event.tenant);
  to.text(user_name, event.subscriber);
  to.text(nat_pool_name, event.instance);
}

std::uint16_t template_id_of(const port_block_event&) {
  return port_block_template;
}

std::uint16_t template_id_of(const flow_record& record) {
  return first_flow_template + (record.of.tuple.source.is_v4() ? 0 : 1);
}

std::uint16_t template_id_of(const nat_event& event) {
  return first_nat_template + (event.of.tuple.source.is_v4() ? 0 : 1) + (event.translated.source.is_v4() ? 0 : 2);
}

/// Each of 16 bits: the template's id, its fields, those of its scope; then each field's element and length.
bytes sampling_options_template() {
  bytes out;
  for (const auto word :
       std::array<std::uint16_t, 7>{sampling_template, 2, 1, static_cast<std::uint16_t>(element::observation_domain_id),
                                    4, static_cast<std::uint16_t>(element::sampling_interval), 4})
    put_number(out, word);
  return out;
}

bytes all_templates(bool is_biflow) {
  bytes out;
  const auto add = [&](const auto& example) {
    template_fields fields;
    list_fields(fields, example);
    put_number(out, template_id_of(example));
    put_number(out, fields.count);
    out.insert(out.end(), fields.out.begin(), fields.out.end());
  };
  const ip_address v6{.family = ip_family::v6};
  const std::array tuples{five_tuple{}, five_tuple{v6, v6}};
  for (const auto& tuple : tuples) {
    add(directed_record{{{.tuple = tuple}}, is_biflow});
    for (const auto& translated : tuples)
      add(nat_event{{.tuple = tuple}, translated});
  }
  add(port_block_event{});
  return out;
}

} // namespace

void writer::append(std::uint16_t set_id, const bytes& content, std::uint32_t records) {
  const bool fits =
      !messages_.empty() && messages_.back().data.size() + set_header_bytes + content.size() <= max_message_bytes;
  if (!fits) {
    messages_.emplace_back().data.reserve(max_message_bytes);
    messages_.back().data.resize(message_header_bytes);
  }
  auto& [data, count, options] = messages_.back();
  if (!fits || load_be16(data.data() + set_at_) != set_id) {
    set_at_ = data.size();
    put_number(data, set_id);
    put_number(data, std::uint16_t{0});
  }
  data.insert(data.end(), content.begin(), content.end());
  store_be16(data.data() + set_at_ + 2, static_cast<std::uint16_t>(data.size() - set_at_));
  (set_id == sampling_template ? options : count) += records;
}

template <class Record>
void writer::add(std::uint16_t template_id, const Record& record) {
  if (!std::exchange(has_sent_templates_, true)) {
    append(template_set_id, all_templates(is_biflow_), 0);
    append(options_template_set_id, sampling_options_template(), 0);
    bytes every_packet;
    put_number(every_packet, domain_);
    put_number(every_packet, std::uint32_t{1});
    append(sampling_template, every_packet, 1);
  }
  scratch_.clear();
  value_fields values{scratch_};
  list_fields(values, record);
  append(template_id, scratch_, 1);
}

void writer::add(const flow_record& record) {
  const auto& [packets, octets] = record.counts;
  if (is_biflow_ || packets[0] > 0 || packets[1] == 0)
    add(template_id_of(record), directed_record{record, is_biflow_});
  if (is_biflow_ || packets[1] == 0)
    return;
  directed_record replies{record, false};
  replies.of.tuple = record.of.tuple.reversed();
  replies.counts.packets[0] = packets[1];
  replies.counts.bytes[0] = octets[1];
  std::swap(replies.ports[0], replies.ports[1]);
  add(template_id_of(record), replies);
}

void writer::add(const nat_event& event) {
  add(template_id_of(event), event);
}

void writer::add(const port_block_event& event) {
  add(template_id_of(event), event);
}

std::vector<message> writer::take(time_point now, bool all) {
  const auto end = messages_.end() - (all || messages_.empty() ? 0 : 1);
  std::vector<message> out{std::make_move_iterator(messages_.begin()), std::make_move_iterator(end)};
  messages_.erase(messages_.begin(), end);
  for (auto& [data, records, options] : out) {
    store_be16(data.data(), version);
    store_be16(data.data() + 2, static_cast<std::uint16_t>(data.size()));
    store_be32(data.data() + 4, static_cast<std::uint32_t>(std::chrono::system_clock::to_time_t(now)));
    store_be32(data.data() + 8, sequence_); // of the records before this message
    store_be32(data.data() + 12, domain_);
    sequence_ += records + options;
  }
  return out;
}

} // namespace glocal::actors::ipfix
