#include "node/daemon/edge_offload.hpp"

#include "base/log.hpp"
#include "dataplane/offload/tc/tc_offload.hpp"
#include "node/openflow/switch_link.hpp"

namespace glocal::node {

std::map<model::tenant_id, std::vector<ip_prefix>> subscriber_prefixes(const node_config& edge) {
  std::map<model::tenant_id, std::vector<ip_prefix>> out;
  for (const auto& attachment : edge.attachments) {
    if (attachment.is_border())
      continue;
    auto& all = out[attachment.tenant];
    all.append_range(attachment.prefixes);
    all.append_range(attachment.roaming);
    if (attachment.bgp)
      all.append_range(std::array{parse_prefix("0.0.0.0/0").value(), parse_prefix("::/0").value()});
  }
  return out;
}

expected<void, std::string> edge_offload::open(const node_context& node, const std::set<std::string>& devices,
                                               std::shared_ptr<const runtime::tls_context> certificate) {
  // 64 MB of the kernel's memory. More flows than that are seldom busy at once.
  constexpr std::size_t least_entries = 1024, most_entries = std::size_t{256} * 1024;
  const auto entries = std::clamp<std::size_t>(node.config.flow.capacity / 2, least_entries, most_entries);
  const std::uint32_t meters = 1 + (subscriber_prefixes(node.self).empty() ? 0 : node.config.flow.capacity);
  if (!node.self.openflow)
    open_kernel(node, devices, entries, meters);
  if (kernel_ != nullptr) {
    meters_ = kernel_->meters();
    return {};
  }
  own_meters_.reset(std::calloc(meters, sizeof(subscriber_meter)));
  if (!own_meters_)
    return unexpected{std::string{"no memory for the subscribers' meters; lower flow.capacity"}};
  meters_ = {static_cast<subscriber_meter*>(own_meters_.get()), meters};
  if (!node.self.openflow)
    return {};
  auto started = switch_link::start(node.config, node.self, entries, std::move(certificate));
  if (!started)
    return unexpected{started.error()};
  switch_ = std::move(*started);
  return {};
}

void edge_offload::open_kernel(const node_context& node, const std::set<std::string>& devices, std::size_t entries,
                               std::uint32_t meters) {
  constexpr std::string_view of_kernel = "af_packet:";
  dataplane::tc_offload::settings wanted{node.config.name + "." + node.self.name, {}, entries};
  wanted.meters = meters;
  for (const auto& device : devices)
    if (device.starts_with(of_kernel))
      wanted.interfaces.insert(device.substr(of_kernel.size()));
  if (!node.config.flow.offloads)
    why_off_ = "flow.offload is 'off'";
  else if (wanted.interfaces.empty())
    why_off_ = "none of this edge's ports is on a device of the kernel";
  else if (auto opened = dataplane::tc_offload::open(wanted))
    kernel_ = std::move(*opened);
  else
    why_off_ = opened.error();
  if (kernel_ != nullptr)
    return spdlog::info("the kernel offload is on: {}", to_string(kernel_->abilities()));
  dataplane::tc_program::detach(wanted.owner, wanted.interfaces);
  spdlog::info("the kernel offload is off: {}", why_off_);
}

void edge_offload::hand_to(dataplane::lcore_config& lcores) const {
  lcores.kernel_offload = kernel_;
  if (switch_ != nullptr)
    lcores.openflow_switch = switch_->slots();
}

std::optional<bool> edge_offload::carries_whole_frames() const {
  return kernel_ != nullptr ? std::optional{kernel_->abilities().whole_frames} : std::nullopt;
}

offload_state edge_offload::state() const {
  if (switch_ != nullptr) {
    const auto now = switch_->status();
    return {now.offloads, false, now.problem,
            switch_state{switch_->description(), now.is_connected, now.offloads_overlay, now.datapath_id, now.entries,
                         now.waiting, now.sessions, now.changes}};
  }
  if (kernel_ == nullptr)
    return {false, false, why_off_};
  offload_state out{true, kernel_->abilities().whole_frames, kernel_->trouble()};
  if (out.problem.empty() && !out.carries_whole_frames)
    out.problem = to_string(kernel_->abilities());
  return out;
}

std::function<void(std::chrono::seconds)> edge_offload::pause() const {
  if (switch_ == nullptr)
    return {};
  return [link = switch_](std::chrono::seconds duration) { link->pause(duration); };
}

void edge_offload::end_entries() {
  if (switch_ != nullptr)
    switch_->withdraw();
  if (kernel_ != nullptr) {
    kernel_->revoke_all();
    kernel_->end_inherited(0);
  }
}

} // namespace glocal::node
