#pragma once
// VNF instances as network namespaces that forward: what the "netns" driver of a VNF class means. With a program that
// carries the packets between the two devices instead of the kernel it is the "process" driver.
//
//   edge's namespace                     VNF's namespace (`vnf-NAME`)
//   spec.in_interface   ───── veth ───── in    x.x.x.2/30, default route of what came from `out`
//   spec.out_interface  ───── veth ───── out   x.x.x.6/30, default route of what came from `in`
//
// What enters one arm leaves by the other, whatever its addresses (`ip rule iif`): the VNF needs to know no topology.
// The edge's ends have no kernel address, answer no ARP and refuse what the kernel gets to see; the data plane that
// opens them owns `edge_address` and must answer ARP for it with `edge_mac`.
//
// Its commands run in a sandbox (function_sandbox.hpp).
//
// Ownership: every instance is recorded as a file in the driver's directory before anything is made, with the identity
// of its namespace; `start` first removes what such a record says is left over, and nothing else is ever removed.
// Threading: as vnf_backend. Every call blocks for up to the time bound of its commands.
// REQUIRES: CAP_NET_ADMIN and CAP_SYS_ADMIN over the caller's network and mount namespace.

#include "node/drivers/function_sandbox.hpp"
#include "node/drivers/vnf_backend.hpp"

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <semaphore>
#include <set>
#include <string>
#include <string_view>

namespace glocal::node {

class netns_driver final : public vnf_backend {
public:
  /// @param records directory for ownership records; created (0700) if absent. One driver per directory.
  /// @param turn_file by which the edges of one machine take turns to build instances; empty: none.
  explicit netns_driver(std::filesystem::path records,
                        std::shared_ptr<const function_sandboxes> sandboxes = std::make_shared<function_sandboxes>(),
                        std::filesystem::path turn_file = {});

  /// Makes the instance, runs its setup and returns its arms, up and ready for traffic.
  [[nodiscard]] expected<started_instance, driver_error> start(const instance_spec& spec) override;
  [[nodiscard]] bool adopt(const instance_spec& spec) override;
  [[nodiscard]] started_instance arms_of(const instance_spec& spec) const override;
  [[nodiscard]] expected<std::string, driver_error> run_inside(std::string_view name, const std::string& line,
                                                               const std::string& input,
                                                               std::chrono::milliseconds time) const override;
  [[nodiscard]] expected<void, driver_error> stop(std::string_view name) override;
  [[nodiscard]] expected<void, driver_error> stop_all(const std::set<std::string>& spared) override;
  /// Whether the instance's namespace and the processes its setup left running are still there, and both arms have
  /// carrier. Cost: a few file reads, no process.
  [[nodiscard]] bool alive(std::string_view name) const override;
  [[nodiscard]] bool is_kernel_alone(std::string_view name) const override;
  /// Cost: as alive().
  [[nodiscard]] process_usage usage(std::string_view name) const override;

  /// As run_inside(). @param how all but its `argv`.
  [[nodiscard]] expected<std::string, driver_error> run_inside(std::string_view name, const std::string& line,
                                                               command how) const;
  /// Where the output of its commands goes.
  [[nodiscard]] std::filesystem::path log_of(const instance_spec& spec) const;
  /// Where the node finds the instance's own files; empty if it is not running.
  [[nodiscard]] std::filesystem::path root_of(std::string_view name) const;

private:
  std::filesystem::path records_;
  std::shared_ptr<const function_sandboxes> sandboxes_;
  /// Making namespaces and a sandbox takes 0.1 s of a core, which an edge has few of to spare. No command of a class
  /// runs in such a turn, so none can hold up another class.
  std::counting_semaphore<> building_turns_{4};
  /// Of all edges of a machine together: a hundred that each build four would all run into their time-outs.
  static constexpr int machine_turns = 16;
  std::filesystem::path turn_file_;
};

/// The namespace of an instance: `vnf-fw-1`, and `vnf-fw-1.2` after two moves.
[[nodiscard]] std::string vnf_namespace(std::string_view instance, std::uint32_t generation = 0);

/// An arm's addresses and MACs as functions of the instance's index: `range` in /30s, two per instance.
[[nodiscard]] vnf_arm arm_addresses(const ip_prefix& range, std::uint32_t index, bool out);

} // namespace glocal::node
