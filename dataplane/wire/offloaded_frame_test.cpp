#include "dataplane/wire/offloaded_frame.hpp"

#include "dataplane/wire/checksum.hpp"
#include "dataplane/wire/testing/packet_builder.hpp"

#include <catch2/catch.hpp>

#include <utility>

using namespace glocal;
using namespace glocal::dataplane;
using namespace glocal::dataplane::testing;

namespace {

constexpr std::uint8_t cwr = 0x80;

packet_builder between_hosts(bool is_v6) {
  return is_v6 ? packet_builder{}.ip("2001:db8::1", "2001:db8::2") : packet_builder{};
}

std::string text_of(std::size_t size) {
  std::string out;
  for (std::size_t i = 0; i < size; ++i)
    out += static_cast<char>('a' + i % 23);
  return out;
}

/// Takes the checksum out of `frame` as a kernel leaves it out.
offload_request unfinish(bytes& frame, std::uint16_t segment_bytes = 0) {
  const auto about = parsed(frame);
  const std::uint16_t offset = about.tuple.protocol == ip_protocol::tcp ? 16 : 6;
  const auto pseudo = pseudo_header_sum(about.tuple.source, about.tuple.destination, about.tuple.protocol,
                                        static_cast<std::uint32_t>(frame.size() - about.l4_offset));
  store_be16(&frame[about.l4_offset + offset], static_cast<std::uint16_t>(~checksum_fold(pseudo)));
  return {offload_request::needs_checksum, segment_bytes != 0, 0, segment_bytes, about.l4_offset, offset};
}

/// A frame that is dropped is empty.
std::vector<bytes> frames_of(const bytes& frame, const offload_request& request) {
  std::vector<bytes> out;
  for (offloaded_frame from{frame, request}; !from.is_done();) {
    packet_buffer room{{}, 0, 2048};
    out.push_back(from.next(room.view) ? bytes{} : room.frame());
  }
  return out;
}

bool has_its_checksum(const bytes& frame) {
  const auto about = parsed(frame);
  return l4_checksum(byte_view{frame}.subspan(about.l4_offset), about.tuple.source, about.tuple.destination,
                     about.tuple.protocol) == 0;
}

} // namespace

TEST_CASE("a checksum that was left to the device is filled in, and one that was not is left as it is") {
  auto builder = between_hosts(GENERATE(false, true));
  const auto right = (GENERATE(false, true) ? builder.tcp(1, 2) : builder.udp(1, 2)).payload("odd").build();
  auto frame = right;
  const auto request = unfinish(frame);
  REQUIRE(frame != right);
  CHECK(frames_of(frame, request) == std::vector<bytes>{right});
  CHECK(frames_of(frame, {}) == std::vector<bytes>{frame});
}

TEST_CASE("a UDP checksum that comes out as 0 is written as all ones") {
  const auto with = [](std::uint16_t word) {
    bytes payload(2);
    store_be16(payload.data(), word);
    return packet_builder{}.udp(1, 2).payload(payload).build();
  };
  auto frame = with(load_be16(&with(0)[40]));
  const auto request = unfinish(frame);
  CHECK(load_be16(&frames_of(frame, request).at(0)[40]) == 0xffff);
}

TEST_CASE("a long TCP segment is cut into those of a wire") {
  const bool is_v6 = GENERATE(false, true);
  const auto text = text_of(GENERATE(2001u, 3000u));
  auto frame =
      between_hosts(is_v6).tcp(1, 2, tcp_flag::ack | tcp_flag::psh | tcp_flag::fin | cwr).payload(text).build();
  const auto l4 = parsed(frame).l4_offset;
  store_be32(&frame[l4 + 4], 0xffff'fffe);
  const auto request = unfinish(frame, 1000);
  const auto segments = frames_of(frame, request);
  REQUIRE(segments.size() == 3);
  const std::array<int, 3> flags{tcp_flag::ack | cwr, tcp_flag::ack, tcp_flag::ack | tcp_flag::psh | tcp_flag::fin};
  for (std::uint32_t i = 0; i < 3; ++i) {
    const auto& segment = segments[i];
    const auto about = parsed(segment);
    CHECK(std::string{reinterpret_cast<const char*>(&segment[about.payload_offset]), about.payload_length} ==
          text.substr(std::size_t{i} * 1000, 1000));
    CHECK(load_be32(&segment[l4 + 4]) == 0xffff'fffe + i * 1000);
    CHECK(load_u8(&segment[l4 + 13]) == flags[i]);
    CHECK(has_its_checksum(segment));
    CHECK((is_v6 || load_be16(&segment[18]) == load_be16(&frame[18]) + i));
  }
}

TEST_CASE("datagrams that were sent as one arrive each by itself") {
  const auto text = text_of(2500);
  auto frame = between_hosts(true).udp(1, 443).payload(text).build();
  const auto request = unfinish(frame, 1200);
  std::vector<bytes> wanted;
  for (std::size_t at = 0; at < text.size(); at += 1200)
    wanted.push_back(between_hosts(true).udp(1, 443).payload(text.substr(at, 1200)).build());
  CHECK(frames_of(frame, request) == wanted);
}

TEST_CASE("a long packet in a UDP tunnel is cut as it would be outside, and each segment is in the tunnel") {
  const auto text = text_of(2500);
  auto builder = between_hosts(GENERATE(false, true));
  auto inner = (GENERATE(false, true) ? builder.tcp(1, 2) : builder.udp(1, 2)).payload(text).build();
  auto request = unfinish(inner, 1000);
  const auto plain_segments = frames_of(inner, request);
  REQUIRE(plain_segments.size() == 3);

  auto frame = between_hosts(GENERATE(false, true)).udp(50'000, 4789).payload(inner).build();
  const auto outer_bytes = parsed(frame).payload_offset;
  request.checksum_start += outer_bytes;
  const auto segments = frames_of(frame, request);
  REQUIRE(segments.size() == 3);
  for (std::size_t i = 0; i < 3; ++i) {
    CHECK(bytes(segments[i].begin() + outer_bytes, segments[i].end()) == plain_segments[i]);
    CHECK(parsed(segments[i]).payload_length == plain_segments[i].size());
    CHECK(has_its_checksum(segments[i]));
  }
}

TEST_CASE("segments that GRO has merged in a tunnel of GRE or IP in IP are cut into the same again") {
  constexpr std::uint8_t gre = 47;
  const bool is_v6 = GENERATE(false, true);
  const auto [protocol, header] = GENERATE_COPY(table<std::uint8_t, std::string>({
      {is_v6 ? 41 : 4, ""},
      {gre, std::string(4, '\0')},
      {gre, "\xa0" + std::string(7, '\0') + "key."}, // with a checksum
  }));
  const bool is_outer_v6 = GENERATE(false, true);
  const auto in_tunnel = [&, protocol = protocol, header = header](const bytes& inner) {
    const auto front = std::as_bytes(std::span{header});
    bytes message{front.begin(), front.end()};
    message.insert(message.end(), inner.begin() + ethernet_header_bytes, inner.end());
    if (header.starts_with('\xa0'))
      store_be16(&message[4], internet_checksum(message));
    return between_hosts(is_outer_v6).raw(protocol, message).build();
  };
  auto inner = between_hosts(is_v6).tcp(1, 2).payload(text_of(2500)).build();
  if (is_v6 && GENERATE(false, true)) { // destination options that are only padding
    constexpr auto l4 = ethernet_header_bytes + ipv6_header_bytes;
    inner.insert(inner.begin() + l4, 8, std::byte{0});
    inner[l4] = std::exchange(inner[20], std::byte{60});
    store_be16(&inner[18], static_cast<std::uint16_t>(inner.size() - l4));
  }
  auto request = unfinish(inner, 1000);
  const auto plain_segments = frames_of(inner, request);
  const auto frame = in_tunnel(inner);
  request.checksum_start = static_cast<std::uint16_t>(request.checksum_start + frame.size() - inner.size());

  const auto segments = frames_of(frame, request);
  REQUIRE(segments.size() == 3);
  for (std::size_t i = 0; i < 3; ++i) {
    const auto wanted = in_tunnel(plain_segments.at(i));
    const auto about = parsed(segments[i]);
    CHECK(about.ip_total_length == parsed(wanted).ip_total_length);
    CHECK(bytes(segments[i].begin() + about.l4_offset, segments[i].end()) ==
          bytes(wanted.begin() + about.l4_offset, wanted.end()));
  }
}

TEST_CASE("what is too long and can't be cut is dropped, once") {
  auto frame = packet_builder{}.udp(1, 4789).payload(text_of(9000)).build();
  auto request = unfinish(frame, 1400);
  SECTION("it is one packet") {
    request.gso_type = 0;
  }
  SECTION("it is to be cut inside a tunnel, where no packet is") {
    request.checksum_start += 42;
  }
  SECTION("its segments are too long") {
    request.segment_bytes = 3000;
  }
  SECTION("it would be thousands of segments") {
    request.segment_bytes = 1;
  }
  SECTION("its segments have no length") {
    request.segment_bytes = 0;
  }
  CHECK(frames_of(frame, request) == std::vector<bytes>{bytes{}});
}
