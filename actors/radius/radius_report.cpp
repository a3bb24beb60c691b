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

std::uint64_t hash_if_any(std::string_view text) {
  return text.empty() ? 0 : hash_text(text) | 1;
}

origin origin_of(const request& asked) {
  const bool is_proxied = !asked.text(attribute::proxy_state).empty();
  return {hash_if_any(text_in(asked.text(attribute::nas_identifier))),
          is_proxied ? 0 : hash_if_any(to_string(asked.sender))};
}

void read_times(const request& asked, gateway_clocks& clocks, report& out) {
  const auto in_ms = [&](std::uint8_t type) {
    return asked.number(type).transform([](std::uint32_t seconds) { return second_ms * seconds; });
  };
  const auto delay = in_ms(attribute::delay_time);
  const auto stamp = in_ms(attribute::event_timestamp).value_or(0);
  const auto by_arrival = std::max<unix_ms>(out.received - delay.value_or(0), 1);
  const auto clock = hash_bytes(&out.from, sizeof out.from, out.gateway);
  out.when = stamp != 0 ? std::max<unix_ms>(clocks.time_of(clock, {stamp, out.received, delay}), 1) : by_arrival;
  out.blur = stamp == 0 && delay.value_or(0) != 0 ? second_ms : 0;
  out.clock_offset = by_arrival - out.when;
  if (out.status == status::start)
    out.began = out.when;
  else if (const auto age = in_ms(attribute::session_time))
    out.began = std::max<unix_ms>(out.when - *age, 1);
  out.interval = in_ms(attribute::interim_interval).value_or(0);
}

/// A service names its session by Cisco's attribute, by Acct-Multi-Session-Id, or before a colon in its own id. The
/// last two also occur in sessions of their own. @return false if it is a service for certain.
bool read_parents(const request& asked, report& out) {
  const auto id = text_in(asked.text(attribute::session_id)), linked = text_in(asked.text(attribute::multi_session_id));
  const auto parent = text_in(asked.parent_session());
  out.session = hash_text(id);
  for (const auto other : {linked, id.substr(0, id.find(':')), id.substr(0, id.rfind(':'))})
    if (!other.empty() && other != id && !std::ranges::contains(out.possible_parents, hash_text(other)))
      out.possible_parents.push_back(hash_text(other));
  return (parent.empty() || parent == id) && (linked.empty() || !id.starts_with(std::string{linked} + ':'));
}

std::optional<std::vector<std::string>> sets_of(const request& asked, const accounting_rules& rules) {
  std::optional<std::set<std::string>> named;
  for (const auto& [type, value] : asked.attributes) {
    if (type != rules.set_attribute)
      continue;
    auto& sets = named ? *named : named.emplace();
    if (std::ranges::contains(rules.sets, text_in(value)))
      sets.emplace(text_in(value));
  }
  return named.transform([](const auto& all) { return std::vector<std::string>(all.begin(), all.end()); });
}

} // namespace

std::optional<report> report_of(const request& asked, const accounting_rules& rules, gateway_clocks& clocks,
                                unix_ms now) {
  const auto port = asked.text(attribute::nas_port);
  report out{.status = asked.status_type,
             .gateway = gateway_of(asked),
             .packet = hash_text(asked.authenticator),
             .from = origin_of(asked),
             .user = hash_if_any(members::name_rule{}.fold(text_in(asked.text(attribute::user_name)))),
             .port = hash_if_any(port.empty() ? text_in(asked.text(attribute::nas_port_id)) : port),
             .received = now,
             .label = label_in(asked.text(rules.label_attribute)),
             .sets = sets_of(asked, rules),
             .rates = rates_of(asked)};
  const bool is_of_session = out.status >= status::start && out.status <= status::interim;
  if (!out.is_of_restart() && !(is_of_session && read_parents(asked, out)))
    return std::nullopt;
  read_times(asked, clocks, out);
  for (const auto& [type, address] : asked.addresses)
    out.addresses.push_back({type, address});
  return out;
}

} // namespace glocal::actors::radius
