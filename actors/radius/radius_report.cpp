#include "actors/radius/radius_report.hpp"

#include "actors/members/member.hpp"
#include "base/escape.hpp"
#include "base/hash.hpp"

#include <algorithm>

namespace glocal::actors::radius {
namespace {

constexpr unix_ms second_ms = 1000;

/// Any bytes may come, and the subscriber must get its service all the same.
std::string label_in(std::string_view value) {
  std::string out;
  append_escaped(out, text_in(value), escape_quotes::no);
  out.resize(std::min(out.size(), members::max_label_bytes));
  while (!is_utf8(out))
    out.pop_back();
  const auto checked = members::parse_member("any", out);
  return checked ? checked->label : std::string{};
}

/// A proxy may stand between. And gateways that were never told their address all say 127.0.0.1.
std::uint64_t gateway_of(const request& asked) {
  constexpr std::uint32_t loopback_network = 127;
  const auto network = asked.number(attribute::nas_ip_address).value_or(0) >> 24;
  for (const auto type : {attribute::nas_ip_address, attribute::nas_ipv6_address, attribute::nas_identifier})
    if (!asked.text(type).empty() &&
        (type != attribute::nas_ip_address || (network != 0 && network != loopback_network)))
      return hash_text(asked.text(type), type);
  return hash_text(to_string(asked.sender));
}

void read_times(const request& asked, report& out) {
  // One that has just started may think that it is 1970. And a time ahead would outrank all that comes until then.
  constexpr unix_ms year_2020 = 1'577'836'800'000, most_ahead = 60 * second_ms;
  const auto delay = second_ms * asked.number(attribute::delay_time).value_or(0);
  const auto by_own_clock = std::max<unix_ms>(out.received - delay, 1);
  const auto stamp = second_ms * asked.number(attribute::event_timestamp).value_or(0);
  const bool has_clock = stamp >= year_2020 && stamp <= out.received + most_ahead;
  out.when = has_clock ? stamp : by_own_clock;
  out.blur = !has_clock && delay != 0 ? second_ms : 0;
  out.clock_offset = by_own_clock - out.when;
  if (out.status == status::start)
    out.began = out.when;
  else if (const auto age = asked.number(attribute::session_time))
    out.began = std::max<unix_ms>(out.when - (second_ms * *age), 1);
  out.interval = second_ms * asked.number(attribute::interim_interval).value_or(0);
}

/// A service names its session by Cisco's attribute, by Acct-Multi-Session-Id, or before a colon in its own id. The
/// last two also occur in sessions of their own.
void read_parents(const request& asked, report& out) {
  const auto id = text_in(asked.text(attribute::session_id)), linked = text_in(asked.text(attribute::multi_session_id));
  const auto parent = text_in(asked.parent_session());
  out.session = hash_text(id);
  out.is_of_service =
      (!parent.empty() && parent != id) || (!linked.empty() && id.starts_with(std::string{linked} + ':'));
  for (const auto other : {linked, id.substr(0, id.find(':')), id.substr(0, id.rfind(':'))})
    if (!other.empty() && other != id)
      out.possible_parents.push_back(hash_text(other));
}

} // namespace

report report_of(const request& asked, const radius_config& config, unix_ms now) {
  report out{.status = asked.status_type,
             .gateway = gateway_of(asked),
             .packet = hash_text(asked.authenticator),
             .received = now,
             .label = label_in(asked.text(config.label_attribute)),
             .addresses = asked.addresses,
             .rates = rates_of(asked)};
  read_times(asked, out);
  read_parents(asked, out);
  for (const auto& [type, value] : asked.attributes) {
    if (type != config.set_attribute)
      continue;
    auto& sets = out.sets ? *out.sets : out.sets.emplace();
    if (std::ranges::contains(config.sets, text_in(value)))
      sets.emplace(text_in(value));
  }
  return out;
}

} // namespace glocal::actors::radius
