#pragma once
// The conntrack of one instance's namespace, which one thread follows. For sessions it reads the entries that are worth
// storing (session_tracker.hpp), and makes and deletes those that it is told to. It also keeps the translations of a
// function that rewrites, and the mappings of a carrier-grade NAT.
//
// Threading: as session_table. close() and the destructor wait for the thread.

#include "node/config/arm_prefixes.hpp"
#include "node/drivers/conntrack_reservations.hpp"
#include "node/drivers/conntrack_translations.hpp"
#include "node/drivers/nat_function.hpp"
#include "node/drivers/session_tracker.hpp"

#include <atomic>
#include <deque>
#include <memory>
#include <mutex>
#include <thread>

namespace glocal::node {

/// What a conntrack is followed for.
struct conntrack_uses {
  bool sessions = false, translations = false;
  /// REQUIRES: `sessions`.
  bool nat = false;
};

/// It is a session_table only with `sessions`.
class instance_conntrack final : public actors::session_table {
public:
  /// @param arms entries from these addresses are health checks. @param lost counts the events that are lost, and
  /// outlives close(). @error text for the operator.
  [[nodiscard]] static expected<std::shared_ptr<instance_conntrack>, std::string>
  open(const std::string& network_namespace, const arm_prefixes& arms, std::atomic<std::uint64_t>& lost,
       conntrack_uses uses, conntrack_follower_settings settings = {});
  ~instance_conntrack() override;

  [[nodiscard]] std::uint64_t identity() const override { return identity_; }
  void listen(std::function<void(actors::session_news)> listener) override;
  void report_all(bool is_leaving) override;
  void edit(actors::session_edits edits, std::function<void(std::vector<bool>)> done) override;
  void forget(const actors::ended_addresses& which, bool includes_tcp) override;
  [[nodiscard]] actors::nat_table* nat() override;
  /// Nothing unless it is a carrier-grade NAT.
  [[nodiscard]] std::optional<nat_use> use_of_nat() const;
  [[nodiscard]] conntrack_uses uses() const noexcept { return uses_; }
  /// As conntrack_translations::ask(), and waits for the answer.
  [[nodiscard]] conntrack_translations::answer translations(std::vector<five_tuple> translated);
  /// Lets go of the namespace, which the kernel frees only then.
  void close();

private:
  /// All that only the thread uses.
  class worker;
  /// Turns calls into jobs of the thread.
  class nat_calls;

  instance_conntrack(std::unique_ptr<worker> made, std::uint64_t identity, conntrack_uses uses,
                     std::shared_ptr<nat_function> nat);
  void add(std::move_only_function<void(worker&)> job);
  void run(const std::stop_token& stop);

  const std::uint64_t identity_;
  const conntrack_uses uses_;
  std::unique_ptr<worker> worker_;
  /// Both null unless it is a carrier-grade NAT.
  const std::shared_ptr<nat_function> nat_;
  const std::unique_ptr<nat_calls> nat_calls_;
  /// An eventfd that ends the thread's wait.
  const descriptor wake_;
  /// Guards these two.
  std::mutex mutex_;
  std::deque<std::move_only_function<void(worker&)>> jobs_;
  bool is_closed_ = false;
  std::jthread thread_;
};

} // namespace glocal::node
