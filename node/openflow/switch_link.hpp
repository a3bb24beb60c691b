#pragma once
// The thread that keeps an edge's session with its OpenFlow switch: it dials or waits, and feeds the controller.
//
// Threading: thread-safe. Destroying it leaves the switch as it is, for the edge's next process.

#include "dataplane/offload/openflow/controller.hpp"
#include "node/config/config.hpp"
#include "node/openflow/switch_connection.hpp"

#include <condition_variable>
#include <thread>

namespace glocal::node {

class switch_link {
public:
  /// @param self has a switch. @param slots how many. @param certificate the node's; null where the cluster has no TLS.
  /// @error for the operator.
  [[nodiscard]] static expected<std::unique_ptr<switch_link>, std::string>
  start(const cluster_config& config, const node_config& self, std::size_t slots,
        std::shared_ptr<const runtime::tls_context> certificate);
  switch_link(const switch_link&) = delete;
  switch_link& operator=(const switch_link&) = delete;
  ~switch_link();

  /// For the lcores.
  [[nodiscard]] const std::shared_ptr<dataplane::openflow::entry_slots>& slots() const noexcept { return slots_; }
  [[nodiscard]] dataplane::openflow::switch_status status() const;
  /// Where the session goes, as `tls 10.0.0.5:6653`.
  [[nodiscard]] const std::string& description() const noexcept { return description_; }

  /// All packets reach the lcores for so long from now on. Cost: up to a second, while the switch confirms that.
  void pause(std::chrono::seconds duration);
  /// Ends the thread, after it has deleted all the edge's entries. Cost: up to a second.
  void withdraw();

private:
  switch_link(const cluster_config& config, const node_config& self, std::size_t slots,
              std::shared_ptr<const runtime::tls_context> certificate, descriptor listener);

  void run(const std::stop_token& stop);
  /// @error why there is none, for the operator.
  [[nodiscard]] expected<void, std::string> open_connection();
  /// Waits for the switch or the lcores, and hands the controller what has come.
  [[nodiscard]] expected<void, std::string> exchange(std::uint64_t most_ns);
  void drop_connection(const std::string& why);
  void publish(std::uint64_t pauses_begun);
  void wake() const noexcept;

  const openflow_config config_;
  const switch_connection::tls_settings tls_;
  const std::string description_;
  const descriptor listener_;
  /// An eventfd, which the slots may outlive this with.
  const std::shared_ptr<const descriptor> wake_;
  const std::shared_ptr<dataplane::openflow::entry_slots> slots_;

  // The thread's own.
  dataplane::openflow::controller controller_;
  std::optional<switch_connection> connection_;
  std::string failure_;
  std::uint64_t connect_at_ns_ = 0;

  /// Guards what follows.
  mutable std::mutex mutex_;
  std::condition_variable confirmed_;
  dataplane::openflow::switch_status status_;
  std::uint64_t paused_until_ns_ = 0, pauses_asked_ = 0, pauses_confirmed_ = 0;
  bool withdraws_ = false;

  std::jthread thread_;
};

} // namespace glocal::node
