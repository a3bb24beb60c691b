#include "dataplane/offload/openflow/controller.hpp"

#include "base/hash.hpp"

#include <algorithm>
#include <utility>

namespace glocal::dataplane::openflow {
namespace {

/// Between two lists. A switch with many entries spends a tenth of its time on them, or less than the lcore's timeout.
constexpr std::uint64_t least_list_pause_ns = 500 * millisecond_ns, most_list_pause_ns = 4 * second_ns;

} // namespace

controller::controller(settings wanted, entry_slots& slots, std::uint64_t seed)
    : settings_{std::move(wanted)}, slots_{slots}, mirror_{hash_text(settings_.owner) | 1, seed},
      layout_{static_cast<std::uint16_t>(hash_text(settings_.owner) | 1), settings_.first_table} {}

void controller::connect(std::uint64_t now_ns) {
  session_.emplace(now_ns);
}

void controller::disconnect() {
  mirror_.disconnect();
  if (tables_)
    tables_->disconnect();
  session_.reset();
  is_open_ = false;
  port_changes_.reset();
  wiring_sent_.reset();
  wiring_refusal_.clear();
  offload_refusal_.clear();
}

expected<void, std::string> controller::receive(byte_view stream, std::uint64_t now_ns) {
  return session_->receive(stream, now_ns, [&](const message& heard) { follow(heard, now_ns); });
}

void controller::follow(const message& heard, std::uint64_t now_ns) {
  if (const auto* packet = std::get_if<returned_packet>(&heard.body); packet != nullptr && tables_)
    return tables_->tunnels().follow(*packet);
  const bool was_listing = mirror_.is_listing();
  const auto refused = mirror_.follow(heard);
  if (was_listing && !mirror_.is_listing()) {
    list_at_ns_ = now_ns + std::clamp(10 * (now_ns - list_asked_ns_), least_list_pause_ns, most_list_pause_ns);
    if (tables_)
      tables_->flows().follow_list(list_asked_ns_);
  }
  if (!refused)
    return;
  if (refused->error.is_table_full() && refused->kind != entry_kind::flow && tables_ &&
      tables_->flows().in_switch() > 0)
    return tables_->flows().note_table_full(std::nullopt); // it is written again after the next list
  if (refused->kind == entry_kind::wiring) {
    const auto port = ports_.find(static_cast<port_id>(refused->label));
    wiring_refusal_ = "the switch refuses to connect port " + (port != ports_.end() ? port->second.name : "?") +
                      " to the software switch (" + to_string(refused->error) + "), so that port has no traffic";
  } else if (tables_ && !tables_->can_do_without(*refused)) {
    offload_refusal_ = "the switch refuses an entry (" + to_string(refused->error) + ")";
    retry_at_ns_ = now_ns + retry_delay_ns;
    tables_.reset();
  }
}

void controller::follow_ports() {
  if (const auto version = slots_.read_ports(ports_version_, ports_);
      std::exchange(ports_version_, version) != version) {
    port_changes_.reset();
    wiring_sent_.reset();
  }
  if (!is_open_ || std::exchange(port_changes_, session_->port_changes()) == session_->port_changes())
    return;
  layout next{layout_.mark, layout_.flow_table};
  missing_port_.clear();
  const auto number_of = [&](const std::string& name) {
    const auto* port = session_->find_port(name);
    if (port == nullptr && missing_port_.empty())
      missing_port_ = name;
    return port != nullptr ? port->number : 0;
  };
  next.software = number_of(settings_.software_port);
  for (const auto& [id, port] : ports_) {
    const auto number = number_of(port.name);
    slots_.note_link(id, number != 0 && session_->find_port(number)->has_link);
    if (number != 0 && next.software != 0)
      next.ports[id] = {id, number, port.vlan, port.is_underlay};
  }
  if (const auto* local = session_->find_port(local_port); local != nullptr && !settings_.tunnel_port.empty()) {
    next.tunnel = number_of(settings_.tunnel_port);
    next.local_mac = local->mac;
  }
  if (next == layout_)
    return;
  layout_ = std::move(next);
  wiring_refusal_.clear();
  std::erase_if(wiring_, [this](const auto& each) { return !layout_.ports.contains(each.first); });
  for (const auto& [id, port] : layout_.ports) {
    std::array<table_mirror::entry, 2> none{{{mirror_, entry_kind::wiring}, {mirror_, entry_kind::wiring}}};
    auto& both = wiring_.try_emplace(id, std::move(none)).first->second;
    both[0].set(layout_.to_software(port), id);
    both[1].set(layout_.from_software(port), id);
  }
  if (tables_)
    tables_->rewrite();
}

void controller::confirm_wiring() {
  if (!wiring_sent_)
    wiring_sent_ = mirror_.changes();
  if (mirror_.has_confirmed(*wiring_sent_))
    slots_.confirm_wiring(ports_version_);
}

std::string controller::why_no_offload() const {
  if (!settings_.offloads)
    return "flow.offload is 'off'";
  if (const unsigned tables = session_->switch_features().tables; tables < settings_.first_table + 2U)
    return "the offload needs table " + std::to_string(settings_.first_table + 1) + ", and the switch has " +
           std::to_string(tables) + (tables == 1 ? " table" : " tables");
  return offload_refusal_.empty() ? "" : "nothing is offloaded: " + offload_refusal_;
}

expected<void, std::string> controller::advance(std::uint64_t now_ns) {
  if (session_)
    if (auto alive = session_->set_time(now_ns); !alive)
      return alive;
  if (session_ && session_->is_open() && !std::exchange(is_open_, true)) {
    ++sessions_;
    list_asked_ns_ = now_ns;
    mirror_.connect(*session_);
  }
  follow_ports();
  if (mirror_.is_synchronised()) {
    confirm_wiring();
    if (now_ns >= slots_.inherited_until_ns() || now_ns < paused_until_ns_)
      mirror_.end_inherited();
    if (now_ns >= retry_at_ns_)
      offload_refusal_.clear();
    if (!why_no_offload().empty())
      tables_.reset();
    else if (!tables_ && !mirror_.has_inherited()) // their numbers would mean something else
      tables_.emplace(slots_, mirror_, layout_, settings_.most_entries);
  }
  if (tables_)
    tables_->advance(mirror_.is_synchronised() ? &*session_ : nullptr, now_ns < paused_until_ns_, now_ns);
  else
    slots_.take_changed([this](offload::handle at, const auto&) { slots_.finish(at); });
  if (mirror_.is_synchronised() && !mirror_.is_listing() && now_ns >= list_at_ns_) {
    list_asked_ns_ = now_ns;
    mirror_.request_list();
  }
  mirror_.fence();
  return {};
}

std::uint64_t controller::rest_ns() const noexcept {
  return (tables_ && tables_->flows().is_settling() ? 10 : 100) * millisecond_ns;
}

bytes controller::take_output() {
  return session_ ? std::exchange(session_->output(), {}) : bytes{};
}

switch_status controller::status() const {
  switch_status out{.is_connected = mirror_.is_synchronised(), .sessions = sessions_, .changes = mirror_.changes()};
  if (!out.is_connected)
    return out;
  out.datapath_id = session_->switch_features().datapath_id;
  if (tables_) {
    out.offloads = true;
    out.offloads_overlay = tables_->tunnels().works() == true;
    out.entries = tables_->flows().in_switch();
    out.waiting = tables_->flows().waiting();
  }
  out.problem = !missing_port_.empty()     ? "the switch has no port " + missing_port_
                : !wiring_refusal_.empty() ? wiring_refusal_
                : tables_                  ? tables_->trouble()
                                           : why_no_offload();
  return out;
}

} // namespace glocal::dataplane::openflow
