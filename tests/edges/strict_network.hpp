#pragma once
// A simulated cluster whose firewalls and NATs let only known connections through, for tests of sessions. Clients are
// at the edge `a`, servers at `net`, and the edges dc1 to dc3 have the functions. Tenant 7 has the same addresses.

#include "tests/edges/simulated_cluster.hpp"

namespace glocal::edges {

class strict_network final : public simulated_cluster::surroundings {
public:
  struct talk {
    five_tuple tuple;
    model::tenant_id tenant = 0;
    /// As the server first saw it.
    five_tuple outside{};
  };

  /// @param catalogue `instances` and `services` of the cluster file. The classes are fw, other and nat;
  /// and quick, quicknat and picky, which grant bypass: the last by its mark.
  strict_network(const std::string& catalogue, std::uint64_t seed, actors::session_rules rules);

  /// A connection from the next port, or nothing if it is not answered. The seed chooses the IP version.
  std::optional<talk> open(std::uint8_t protocol, std::uint16_t server_port = 80, model::tenant_id tenant = 0);
  std::optional<talk> open(const five_tuple& tuple, model::tenant_id tenant = 0);
  void close(const talk& it);
  /// Whether a packet arrives within half a second, and under the tuple that its receiver knows.
  [[nodiscard]] bool passes(const talk& it, bool from_client, std::uint8_t flags = dataplane::tcp_flag::ack);
  [[nodiscard]] bool passes_both_ways(const talk& it) { return passes(it, false) && passes(it, true); }

  /// The edge is down, and its functions are gone.
  void lose(const std::string& edge);
  void start_instance(const std::string& name, const std::string& vnf_class, const std::string& edge);
  void change_instance(const std::string& name, const std::function<void(model::vnf_instance&)>& edit);
  [[nodiscard]] std::map<std::string, model::vnf_instance> instances();
  /// REQUIRES: it runs.
  [[nodiscard]] const lasting_functions::function& function(const std::string& instance) const;

  /// Firewalls accept no new connection.
  bool is_closed_to_new = false;
  /// Of each NAT, from 2000 on.
  std::uint16_t public_ports = 1000;
  /// The instances that the latest packet has crossed.
  std::vector<std::string> crossed;
  /// A rule that comes before those about connections. It is told whether the packet is the client's.
  std::function<bool(const lasting_functions::function&, bool)> refuses;

private:
  void receive(const std::string& edge, const std::string& attachment, const bytes& frame) override;
  void receive_in_underlay(const bytes&) override {}
  [[nodiscard]] bytes cross(const lasting_functions::function& function, bytes frame) override;
  /// The tuple that it arrives with.
  std::optional<five_tuple> send(const five_tuple& tuple, model::tenant_id tenant, bool from_client,
                                 std::uint8_t flags);

  const bool is_v4_;
  std::uint16_t next_port_ = 1000;
  bool is_from_client_ = false;
  std::optional<five_tuple> arrived_;

public:
  simulated_cluster cluster;
};

} // namespace glocal::edges
