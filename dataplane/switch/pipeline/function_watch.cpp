#include "dataplane/switch/pipeline/function_watch.hpp"

#include "base/hash.hpp"

#include <algorithm>
#include <utility>

namespace glocal::dataplane {
namespace {

/// A NAT keeps an unused mapping for at least 30 s.
constexpr std::uint64_t translation_life_ns = 20'000'000'000;

/// What functions leave alone of a packet, apart from its tuple: where it stands in its connection. Beyond the first 12
/// bytes of TCP they may clamp segment sizes, and then the checksum changes.
std::uint64_t position_in_flow(const packet& frame, const parsed_packet& parsed) noexcept {
  const bool is_tcp = parsed.tuple.protocol == ip_protocol::tcp;
  const std::size_t wanted = is_tcp ? 12 : 8, end = std::size_t{parsed.l3_offset} + parsed.ip_total_length;
  const auto available = std::min<std::size_t>(end, frame.length);
  const auto bytes = available > parsed.l4_offset ? std::min(wanted, available - parsed.l4_offset) : 0;
  std::uint64_t low = 0;
  std::uint32_t high = 0;
  std::memcpy(&low, frame.data + parsed.l4_offset, std::min<std::size_t>(bytes, 8));
  if (bytes > 8)
    std::memcpy(&high, frame.data + parsed.l4_offset + 8, bytes - 8);
  const std::uint64_t identification =
      parsed.kind == packet_kind::ipv4 ? load_be16(frame.data + parsed.l3_offset + 4) : 0;
  return low ^ (std::uint64_t{high} << 16) * 0x9e3779b97f4a7c15u ^ identification << 48;
}

/// A later fragment goes into a function with the ports of its first one, which are not known yet when it comes out.
five_tuple tuple_on_wire(const parsed_packet& parsed) noexcept {
  return parsed.fragment_offset == 0 ? parsed.tuple : five_tuple{parsed.tuple.source, parsed.tuple.destination};
}

bool is_for_fast_path(const five_tuple& tuple, const parsed_packet& parsed) noexcept {
  return (tuple.protocol == ip_protocol::tcp || tuple.protocol == ip_protocol::udp) && !parsed.is_icmp_error &&
         (parsed.tcp_flags & tcp_flag::syn) == 0;
}

/// What a proxy leaves alone of a connection, and whether the packet opens it.
std::uint64_t ends_of_proxied(five_tuple tuple, std::uint8_t tcp_flags, direction way) noexcept {
  (way == direction::forward ? tuple.source_port : tuple.destination_port) = tcp_flags & tcp_flag::syn;
  return hash_value(tuple);
}

} // namespace

std::uint64_t content_of(const packet& frame, const parsed_packet& parsed) noexcept {
  constexpr std::size_t most_payload_bytes = 64;
  const auto* l4 = frame.data + parsed.l4_offset;
  const bool has_header = parsed.fragment_offset == 0 && !parsed.is_icmp_error;
  const auto position = has_header && parsed.tuple.protocol == ip_protocol::tcp ? load_be64(l4 + 4)
                        : has_header && parsed.is_echo()                        ? load_be16(l4 + 6)
                                                                                : std::uint64_t{0};
  const std::array<std::uint64_t, 4> header{
      position, parsed.kind == packet_kind::ipv4 ? load_be16(frame.data + parsed.l3_offset + 4) : 0u,
      parsed.payload_length, parsed.tuple.protocol};
  // An error's quotation is translated, too.
  const auto bytes = parsed.is_icmp_error ? 0 : std::min<std::size_t>(parsed.payload_length, most_payload_bytes);
  return hash_bytes(frame.data + parsed.payload_offset, bytes, hash_bytes(header.data(), sizeof header, 0));
}

void function_watch::expire(std::uint64_t now_ns) noexcept {
  if (now_ns - last_entered_ns_ >= patience_ns)
    for (auto& each : inside_)
      if (each.trace != 0)
        remove(each);
}

void function_watch::remove(inside& packet) noexcept {
  packet.trace = 0;
  if (--count_ == 0)
    exits_.reset();
}

void function_watch::enter(const packet& frame, const parsed_packet& parsed, const forwarding_query& query,
                           std::uint64_t now_ns) noexcept {
  const auto& hop = *query.hop();
  const auto way = query.step.way;
  const auto tuple = tuple_on_wire(parsed);
  const auto flow = hop.vlan != 0 ? ends_of_proxied(tuple, parsed.tcp_flags, way) : hash_value(tuple);
  const bool may_be_fast = is_for_fast_path(tuple, parsed);
  auto& slot = inside_[std::exchange(next_, (next_ + 1) % inside_.size())];
  count_ += slot.trace == 0 ? 1 : 0;
  slot = {.trace = frame.trace(),
          .fingerprint = hop.vlan != 0 ? content_of(frame, parsed) : flow ^ position_in_flow(frame, parsed),
          .flow = flow,
          .entered_ns = now_ns,
          .function = hop.in_arm,
          .exit = way == direction::forward ? hop.out_arm : hop.in_arm,
          .tag = hop.vlan,
          .way = way,
          .may_be_fast = may_be_fast,
          .is_untold = may_be_fast,
          .entered = tuple,
          .leaves = {query.where.tenant(), query.path->id, tuple}};
  if (hop.vlan != 0)
    slot.leaves.tuple = translated(slot, now_ns);
  exits_[slot.exit] = true;
  has_untold_ = has_untold_ || may_be_fast;
  last_entered_ns_ = now_ns;
}

std::optional<five_tuple> function_watch::translated(const inside& packet, std::uint64_t now_ns) const noexcept {
  const bool is_forward = packet.way == direction::forward;
  const auto forward = is_forward ? packet.entered : packet.entered.reversed();
  const translation* latest = nullptr;
  for (const auto& each : translations_)
    if (each.function == packet.function && each.tag == packet.tag &&
        (is_forward ? each.before : each.behind) == forward && (latest == nullptr || each.seen_ns > latest->seen_ns))
      latest = &each;
  if (latest == nullptr || now_ns - latest->seen_ns >= translation_life_ns)
    return std::nullopt;
  return is_forward ? latest->behind : latest->before.reversed();
}

void function_watch::remember(const inside& packet, const five_tuple& left, std::uint64_t now_ns) noexcept {
  const bool is_forward = packet.way == direction::forward;
  const translation seen{packet.function, packet.tag, is_forward ? packet.entered : left.reversed(),
                         is_forward ? left : packet.entered.reversed(), now_ns};
  const auto known = std::ranges::find_if(translations_, [&](const translation& each) {
    return each.function == seen.function && each.tag == seen.tag && each.before == seen.before;
  });
  *(known != translations_.end() ? known : std::ranges::min_element(translations_, {}, &translation::seen_ns)) = seen;
}

std::optional<function_watch::returned> function_watch::take(const packet& frame, const parsed_packet& parsed,
                                                             std::uint64_t now_ns) noexcept {
  if (is_empty())
    return std::nullopt;
  const auto tuple = tuple_on_wire(parsed);
  const auto flow = hash_value(tuple), fingerprint = flow ^ position_in_flow(frame, parsed);
  const auto found = [&](inside& packet, bool is_guess) {
    const returned out{packet.trace, is_guess};
    if (packet.tag != 0 && !is_guess && !parsed.is_icmp_error)
      remember(packet, tuple, now_ns);
    remove(packet);
    return out;
  };
  inside* of_flow = nullptr;
  for (auto& each : inside_) {
    if (each.trace != 0 && now_ns - each.entered_ns >= patience_ns)
      remove(each);
    if (each.trace == 0 || each.exit != frame.in_port)
      continue;
    if (each.tag != 0 && each.tag == parsed.vlan && each.fingerprint == content_of(frame, parsed))
      return found(each, false);
    if (each.flow != (each.tag != 0 ? ends_of_proxied(tuple, parsed.tcp_flags, each.way) : flow))
      continue;
    if (!each.may_be_fast && is_for_fast_path(tuple, parsed)) // a SYN or an error does not come out as data
      continue;
    if (each.fingerprint == fingerprint)
      return found(each, false);
    if (of_flow == nullptr || each.entered_ns < of_flow->entered_ns)
      of_flow = &each;
  }
  return of_flow != nullptr ? std::optional{found(*of_flow, true)} : std::nullopt;
}

bool function_watch::may_return(const five_tuple& tuple, port_id by, std::uint64_t now_ns) const noexcept {
  return exits_[by] && std::ranges::any_of(inside_, [&](const inside& each) {
           if (each.trace == 0 || each.exit != by || !each.may_be_fast)
             return false;
           if (each.tag != 0 && each.flow == ends_of_proxied(tuple, 0, each.way))
             return true;
           return each.leaves.tuple ? *each.leaves.tuple == tuple : now_ns - each.entered_ns < rewriting_ns;
         });
}

std::optional<function_watch::awaited> function_watch::take_awaited() noexcept {
  if (!has_untold_)
    return std::nullopt;
  for (auto& each : inside_)
    if (std::exchange(each.is_untold, false))
      return each.leaves;
  has_untold_ = false;
  return std::nullopt;
}

} // namespace glocal::dataplane
