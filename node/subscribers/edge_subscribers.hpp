#pragma once
// Keeps an edge's meters in step with the sets and plans, and writes what they count to the store.
//
// Each of the two has a thread, so that a plan does not wait for a store that is away. Until the sets are read, the
// subscribers are those that the edge's former process has left. Threading: thread-safe.

#include "node/config/config.hpp"
#include "node/subscribers/subscriber_finder.hpp"
#include "node/subscribers/usage_ledger.hpp"

#include <atomic>
#include <condition_variable>
#include <filesystem>
#include <thread>

namespace glocal::node {

/// By tenant, what may be behind the edge's attachments other than borders.
[[nodiscard]] std::map<model::tenant_id, std::vector<ip_prefix>> subscriber_prefixes(const node_config& edge);

class edge_subscribers {
public:
  /// @param meters as of meter_book; they last until close(). @param file as of meter_file.hpp.
  edge_subscribers(const node_config& self, std::span<subscriber_meter> meters, std::filesystem::path file);
  edge_subscribers(const edge_subscribers&) = delete;
  edge_subscribers& operator=(const edge_subscribers&) = delete;

  [[nodiscard]] dataplane::set_meters order();
  /// @param tell is given order() after each change, and each second, as an agent that restarts may lose one.
  void start(std::shared_ptr<actors::edge_sets> sets, set_rows rows, std::function<void(dataplane::set_meters)> tell);
  /// Ends the threads, and writes the file. Call it once, when the lcores have ended.
  void close();

  /// All of them. The sets are not looked at before the first call.
  void use(set_plans plans);
  /// Some have got no meter.
  [[nodiscard]] bool has_too_many() const noexcept { return has_too_many_; }
  /// By an address or a label, of each tenant that has such a one here.
  [[nodiscard]] std::vector<meter_book::subscriber_view> find(const std::string& wanted) const;

private:
  /// What has changed since the last review.
  struct changes {
    bool is_all = false;
    std::set<ip_prefix> members{};
  };

  void note(std::span<const std::string_view> keys);
  void follow_sets(const std::stop_token& stop, const std::function<void(dataplane::set_meters)>& tell);
  /// False if it can't be done yet.
  [[nodiscard]] bool review(const changes& due, const set_plans& plans);
  void write_usage(const std::stop_token& stop, const set_rows& rows);
  /// @return the number of subscribers.
  std::size_t collect();

  const std::map<model::tenant_id, std::vector<ip_prefix>> local_;
  const std::filesystem::path file_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  std::shared_ptr<actors::edge_sets> sets_;

  mutable std::mutex book_mutex_;
  meter_book book_;
  /// The usage thread's.
  usage_ledger ledger_;
  std::atomic<bool> has_too_many_ = false;

  std::mutex changes_mutex_;
  std::condition_variable_any changed_;
  changes changes_;
  std::optional<set_plans> plans_;

  std::jthread following_, writing_;
};

} // namespace glocal::node
