#pragma once
// A provider's network that grows by whole edges, each with the same load: 1,000 host mappings, 10 instances, a service
// and its subscribers' traffic. All are of one tenant, and neighbouring addresses are at different edges, so nothing
// can be aggregated. Ten edges make a region, with two classes of its own. Three store nodes hold the state.

#include "tests/edges/traffic.hpp"
#include "tests/sim/dice.hpp"

#include <memory>

namespace glocal::edges {

class large_network {
public:
  static constexpr std::size_t region = 10, hosts_per_edge = 1000, instances_per_edge = 10, stores = 3;

  struct size {
    /// Both are multiples of `region`. The others are light_edges.
    std::size_t edges = region, real_edges = region;
    /// As the cluster file has it, such as "{entries: 2000}"; empty: the default.
    std::string cache{};
  };
  /// Between nodes, sent and received.
  struct message_count {
    std::uint64_t messages = 0, bytes = 0;
  };

  /// Starts the cluster, and fills its store.
  large_network(size of, std::uint64_t seed);

  /// Hosts talk, begin connections and roam.
  void live(std::chrono::seconds span);
  /// One after the other, under traffic: an instance moves, one dies, an edge is killed, and a store node.
  void suffer_failures();
  /// All connections close, and nobody talks.
  void rest(std::chrono::seconds span);
  /// What must not have happened, and the connections that are not answered.
  [[nodiscard]] std::vector<std::string> findings() const;

  [[nodiscard]] static std::string edge_name(std::size_t number);
  [[nodiscard]] static std::string store_name(std::size_t number);
  /// By node, since the last call.
  [[nodiscard]] std::map<std::string, message_count> take_messages() { return std::exchange(messages_, {}); }
  /// The heap that is freed when the node's process ends. It stays down.
  [[nodiscard]] std::size_t end_and_weigh(const std::string& node);
  [[nodiscard]] simulated_cluster& cluster() noexcept { return cluster_; }

private:
  void fill_catalogue();
  void fill_store();
  void start_light_edge(std::size_t number);
  void write(store::batch& rows);
  void begin_connection(std::size_t edge, bool is_brief);
  void roam();
  [[nodiscard]] ip_address any_host();

  const size size_;
  sim::dice dice_;
  traffic users_;
  std::map<std::string, message_count> messages_;
  /// Instances whose connections may get others.
  std::set<std::string> lost_;
  /// Light edges look up and move hosts.
  bool is_busy_ = false;
  simulated_cluster cluster_;
};

} // namespace glocal::edges
