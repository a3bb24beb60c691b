#pragma once
// The thread of a store or MANO node that compacts the logs of sets, and frees the rows and uploads that
// nobody needs any more. Others add their chores.

#include "node/sets/set_editor.hpp"
#include "node/sets/set_uploads.hpp"

#include <condition_variable>
#include <set>
#include <thread>

namespace glocal::node {

class set_upkeep {
public:
  /// REQUIRES: both outlive this.
  set_upkeep(set_editor& editor, set_uploads& uploads);

  /// Has `what` run that often, but for no more than a tenth of the time. It may block and throw. Thread-safe.
  void add_chore(std::chrono::milliseconds period, std::function<void()> what);

  /// This node has changed the set, so it looks after its log. Thread-safe.
  void note_change(const std::string& name);

private:
  struct chore {
    std::chrono::milliseconds period;
    std::function<void()> what;
    std::chrono::steady_clock::time_point due;
  };

  void run(const std::stop_token& stop);

  set_editor& editor_;
  set_uploads& uploads_;
  std::mutex mutex_;
  std::set<std::string> changed_;
  std::vector<chore> new_chores_;
  std::jthread thread_;
};

} // namespace glocal::node
