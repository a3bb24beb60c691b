// LISP-GPE (RFC 9305) with a Network Service Header (RFC 8300) that says which service path a packet is on and where.
//
//    |N|L|E|V|I|P|K|K|        Nonce/Map-Version      | Next Protocol |   P = 1; next protocol 4 is NSH
//    |       Instance ID                             |    LSBs       |
//    |Ver|O|U|    TTL    |   Length  |U|U|U|U|MD Type| Next Protocol |   length in words of 4 bytes, these two included
//    |          Service Path Identifier              | Service Index |
//    |                        cluster secret                         |   the fixed context of MD type 1 (section 2.4)
//    |                                                               |
//    |                        trace id, or 0                         |
//    |                                                               |
//
// VXLAN-GPE (draft-ietf-nvo3-vxlan-gpe-13 section 3.1) has its I and P bits, next protocol and VNI at the same places.

#include "dataplane/overlay/lisp_header.hpp"

namespace glocal::dataplane {
namespace {

/// RFC 9305 section 3.
namespace gpe_protocol {
constexpr std::uint8_t ipv4 = 1, ipv6 = 2, nsh = 4;
}
/// RFC 8300 section 2.2; the same numbers for IP, by chance.
namespace nsh_protocol {
constexpr std::uint8_t ipv4 = 1, ipv6 = 2;
}

constexpr std::size_t nsh_header_bytes = 8;
constexpr std::uint32_t nsh_word_bytes = 4;
/// RFC 8300 sections 2.4, 2.5: MD type 1 has 16 bytes of metadata, MD type 2 any number, none being the least.
constexpr std::uint32_t md_type_1_words = 6, md_type_2_least_words = 2;

constexpr std::size_t md_type_1_bytes = std::size_t{md_type_1_words} * nsh_word_bytes;
constexpr std::size_t secret_offset = nsh_header_bytes, trace_offset = secret_offset + 8;
static_assert(lisp_header_bytes + md_type_1_bytes == encapsulation::max_header_bytes);

void write_nsh(std::byte* at, const overlay_header& header, packet_kind inner) noexcept {
  const auto next = inner == packet_kind::ipv4 ? nsh_protocol::ipv4 : nsh_protocol::ipv6;
  store_be32(at, std::uint32_t{header.nsh_ttl & 0x3fu} << 22 | md_type_1_words << 16 | 1u << 8 | next);
  store_be32(at + 4, header.spi << 8 | header.si);
  store_be64(at + secret_offset, header.secret);
  store_be64(at + trace_offset, header.trace);
}

/// Reads the NSH at the front of `data`; adds its bytes to `out.header_bytes`.
drop_verdict read_nsh(byte_view data, encapsulation::contents& out) noexcept {
  if (data.size() < nsh_header_bytes)
    return drop_reason::nsh_length;
  const auto base = load_be32(data.data());
  const auto version = base >> 30;
  const bool is_oam = (base >> 29 & 1) != 0;
  const auto words = base >> 16 & 0x3f;
  const auto md_type = base >> 8 & 0x0f;
  // RFC 8300 section 2.2: versions other than 0 and OAM packets by those who do not speak OAM are discarded.
  if (version != 0 || is_oam || (md_type != 1 && md_type != 2))
    return drop_reason::bad_nsh_header;
  if (md_type == 1 ? words != md_type_1_words : words < md_type_2_least_words)
    return drop_reason::nsh_length;
  const std::size_t bytes = std::size_t{words} * nsh_word_bytes;
  if (bytes > data.size())
    return drop_reason::nsh_length;
  switch (base & 0xff) {
  case nsh_protocol::ipv4: out.inner = packet_kind::ipv4; break;
  case nsh_protocol::ipv6: out.inner = packet_kind::ipv6; break;
  default: return drop_reason::bad_nsh_protocol;
  }
  // RFC 8300 section 2.2: one less at each hop, 0 counts as 64, and nothing is forwarded that comes to 0.
  const auto ttl = ((base >> 22) - 1) & 0x3f;
  if (ttl == 0)
    return drop_reason::nsh_ttl_expired;
  out.header.has_nsh = true;
  out.header.nsh_ttl = static_cast<std::uint8_t>(ttl);
  out.header.spi = load_be32(data.data() + 4) >> 8;
  out.header.si = load_u8(data.data() + 7);
  if (md_type == 1) {
    out.header.secret = load_be64(data.data() + secret_offset);
    const auto trace = load_be64(data.data() + trace_offset);
    out.header.trace = trace <= max_trace_id ? trace : 0; // no reason to lose a packet
  }
  out.header_bytes = static_cast<std::uint16_t>(out.header_bytes + bytes);
  return {};
}

// NOLINTNEXTLINE(cppcoreguidelines-virtual-class-destructor): final, and the base can't be deleted.
class gpe_nsh_format final : public encapsulation {
public:
  /// @param flags those that every packet has.
  constexpr gpe_nsh_format(std::uint16_t port, std::uint8_t flags) noexcept : port_{port}, flags_{flags} {}

  [[nodiscard]] std::uint16_t port() const noexcept override { return port_; }
  [[nodiscard]] std::size_t header_bytes(const overlay_header& header) const noexcept override {
    return lisp_header_bytes + (header.has_nsh ? md_type_1_bytes : 0);
  }

  void write(std::byte* at, const overlay_header& header, packet_kind inner) const noexcept override {
    const auto plain = inner == packet_kind::ipv4 ? gpe_protocol::ipv4 : gpe_protocol::ipv6;
    write_lisp_header(at, flags_, header.instance_id, header.has_nsh ? gpe_protocol::nsh : plain);
    if (header.has_nsh)
      write_nsh(at + lisp_header_bytes, header, inner);
  }

  [[nodiscard]] expected<contents, drop_reason> read(byte_view payload) const noexcept override {
    contents out;
    if (const auto drop = read_lisp_header(payload, out.header))
      return unexpected{*drop};
    out.header_bytes = lisp_header_bytes;
    switch (load_u8(payload.data() + 3)) {
    case gpe_protocol::ipv4: out.inner = packet_kind::ipv4; return out;
    case gpe_protocol::ipv6: out.inner = packet_kind::ipv6; return out;
    case gpe_protocol::nsh:
      if (const auto drop = read_nsh(payload.subspan(lisp_header_bytes), out))
        return unexpected{*drop};
      return out;
    default: return unexpected{drop_reason::bad_gpe_protocol};
    }
  }

private:
  std::uint16_t port_;
  std::uint8_t flags_;
};

constexpr gpe_nsh_format in_lisp{lisp_data_port, lisp_flag::gpe};
constexpr gpe_nsh_format in_vxlan{vxlan_gpe_port, lisp_flag::gpe | lisp_flag::instance_id};

} // namespace

const encapsulation& lisp_gpe_nsh() noexcept {
  return in_lisp;
}

const encapsulation& vxlan_gpe_nsh() noexcept {
  return in_vxlan;
}

std::uint64_t secret_in(byte_view payload) noexcept {
  if (payload.size() < lisp_header_bytes + md_type_1_bytes)
    return 0;
  const auto *gpe = payload.data(), *nsh = gpe + lisp_header_bytes;
  const bool has_context =
      (load_u8(gpe) & lisp_flag::gpe) != 0 && load_u8(gpe + 3) == gpe_protocol::nsh && (load_u8(nsh + 2) & 0x0f) == 1;
  return has_context ? load_be64(nsh + secret_offset) : 0;
}

} // namespace glocal::dataplane
