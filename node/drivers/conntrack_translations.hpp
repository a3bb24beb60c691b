#pragma once
// The translations of one instance, as its conntrack reports them: a thread keeps a translation_table up to date.
//
// The kernel reports an entry before its first packet leaves the function. So the answer about a tuple that the switch
// has seen needs no second question.
// Threading: any thread. The destructor waits for a dump that is under way.

#include "actors/edge/shared/vnf_driver.hpp"
#include "node/drivers/conntrack_follower.hpp"
#include "node/drivers/translation_table.hpp"

#include <atomic>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

namespace glocal::node {

class conntrack_translations {
public:
  /// Follows from now on. If it can't, each ask() tries again and says why.
  /// @param lost counts the events that are lost, and outlives this.
  conntrack_translations(std::string network_namespace, std::atomic<std::uint64_t>& lost,
                         conntrack_follower_settings settings = {});

  /// As translation_table::answer(). After a loss it waits for the dump, as a tuple may have another user by now.
  /// @error text for the operator.
  [[nodiscard]] expected<actors::translation_report, std::string> ask(const std::vector<five_tuple>& translated);

private:
  /// These two need `mutex_`.
  expected<void, std::string> start();
  expected<void, std::string> catch_up();
  void follow(const std::stop_token& stop);

  const std::string network_namespace_;
  const conntrack_follower_settings settings_;
  std::atomic<std::uint64_t>& lost_;
  /// Guards the follower and the table.
  std::mutex mutex_;
  std::optional<conntrack_follower> follower_;
  translation_table table_;
  /// An eventfd that ends the thread's wait.
  descriptor stopping_;
  std::jthread thread_;
};

} // namespace glocal::node
