#pragma once
// Counts the keys of table `user` in a cluster of processes, by a watch or by one scan, while a test goes on.
//
// Threading: one thread.

#include "tests/store/store_processes.hpp"

#include <caf/actor.hpp>

#include <atomic>
#include <memory>
#include <string>

namespace glocal::test {

class key_count {
public:
  enum method { watch, scan };

  /// Begins. A scan asks again for a page that it did not get.
  key_count(store_processes& cluster, method by, std::string prefix);
  ~key_count();
  key_count(const key_count&) = delete;
  key_count& operator=(const key_count&) = delete;

  /// The watch is live, or the scan at its end, and has found so many.
  [[nodiscard]] bool is_complete(std::size_t keys) const noexcept { return *found_ == static_cast<long>(keys); }

private:
  store_processes& cluster_;
  /// Negative while it is not complete.
  std::shared_ptr<std::atomic<long>> found_ = std::make_shared<std::atomic<long>>(-1);
  caf::actor actor_;
};

} // namespace glocal::test
