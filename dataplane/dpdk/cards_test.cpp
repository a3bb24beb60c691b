// An edge on cards that behave as the drivers of DPDK 22.11 do (testing/fake_card.hpp).

#include "dataplane/dpdk/lcores.hpp"
#include "dataplane/dpdk/testing/fake_card.hpp"
#include "dataplane/southbound/switch_rules.hpp"
#include "dataplane/wire/testing/packet_builder.hpp"

#include <catch2/catch.hpp>

#include <bit>
#include <chrono>
#include <list>
#include <thread>

using namespace glocal;
using namespace glocal::dataplane;
using namespace glocal::dataplane::testing;
using namespace std::chrono_literals;

namespace {

eal& environment() {
  static const auto started = eal::start({.name = "cards-test", .memory_mb = 384}).value();
  return *started;
}

/// False after half a minute.
template <class Condition>
bool comes_true(Condition holds) {
  const auto end = std::chrono::steady_clock::now() + 30s;
  while (!holds() && std::chrono::steady_clock::now() < end)
    std::this_thread::sleep_for(1ms);
  return holds();
}

/// Port N is on card N, and is the gateway 10.N.0.1.
class edge_on_cards {
public:
  explicit edge_on_cards(const std::vector<card_model>& models, lcore_config config = {}) {
    auto& started = environment();
    for (const auto& model : models)
      config.cards.push_back(cards_.emplace_back(model).name());
    config.other_buffers = 1024;
    edge_ = lcores::start(started, config, [] {}).value();
  }

  [[nodiscard]] fake_card& card(port_id id = 0) { return *std::next(cards_.begin(), id); }
  [[nodiscard]] lcores& edge() { return *edge_; }

  [[nodiscard]] bool open(port_id id = 0, std::uint16_t mtu = 1500) {
    port_config port;
    port.id = id;
    port.name = "card" + std::to_string(id);
    port.device = "pci:" + card(id).name();
    port.addresses = {parse_interface_address("10." + std::to_string(id) + ".0.1/16").value(),
                      parse_interface_address("fd00::12:3456/64").value()};
    port.mtu = mtu;
    REQUIRE(rte_eth_macaddr_get(card(id).ethdev(), &first_mac_) == 0);
    return edge_->submit(add_port{port}).has_value();
  }
  /// Of the card that was opened last, before that.
  [[nodiscard]] mac_address mac() const { return std::bit_cast<mac_address>(first_mac_); }

  /// A ping of the gateway on the first card, with so many bytes of IP.
  [[nodiscard]] bytes ping(std::size_t ip_bytes = 64, const std::string& from = "10.0.0.9") const {
    return packet_builder{}
        .macs(host_mac, mac())
        .ip(from, "10.0.0.1")
        .echo_request(7)
        .payload(bytes(ip_bytes - 28))
        .build();
  }
  /// The first packets of so many flows.
  [[nodiscard]] std::vector<bytes> datagrams(std::uint16_t count) const {
    std::vector<bytes> out;
    out.reserve(count);
    for (std::uint16_t port = 1; port <= count; ++port)
      out.push_back(packet_builder{}.macs(host_mac, mac()).ip("10.0.0.9", "203.0.113.9").udp(port, 443).build());
    return out;
  }

  template <class Predicate>
  [[nodiscard]] std::size_t count_sent(Predicate is_wanted) {
    return card().with_state(
        [&](const card_state& now) { return static_cast<std::size_t>(std::ranges::count_if(now.sent, is_wanted)); });
  }
  [[nodiscard]] std::size_t echo_replies(std::size_t ip_bytes = 64) {
    return count_sent([&](const bytes& frame) {
      return frame.size() == ethernet_header_bytes + ip_bytes && parsed(frame).is_icmp() &&
             parsed(frame).icmp_type == icmp_type::echo_reply;
    });
  }
  [[nodiscard]] std::size_t announcements() {
    return count_sent([](const bytes& frame) { return load_be16(frame.data() + 12) == ethertype::arp; });
  }
  [[nodiscard]] bool answers_ping(std::size_t ip_bytes = 64) {
    const auto before = echo_replies(ip_bytes);
    card().receive({ping(ip_bytes)});
    return comes_true([&] { return echo_replies(ip_bytes) > before; });
  }
  [[nodiscard]] std::uint64_t drops(drop_reason reason) const {
    return edge_->statistics().drops[static_cast<std::size_t>(reason)].value();
  }
  [[nodiscard]] bool reports_link(bool is_up) {
    return comes_true([&] {
      edge_->follow_devices();
      return edge_->has_link(0) == is_up;
    });
  }

private:
  std::list<fake_card> cards_;
  std::unique_ptr<lcores> edge_;
  rte_ether_addr first_mac_{};
};

lcore_config with_lcores(std::size_t count) {
  lcore_config out;
  out.lcores = count;
  out.tables.flows = 1024;
  return out;
}

} // namespace

TEST_CASE("a card that gives short bursts is still seen to be overloaded") {
  lcore_config config;
  config.tables.holds = config.tables.held_packets = 16'384;
  config.tables.hold_timeout = 1h;
  config.tables.packet_ins_per_port = config.tables.packet_ins_per_tenant = 0;
  edge_on_cards it{{{.longest_burst = GENERATE(as<std::uint16_t>{}, 32, 64)}}, config};
  rule all;
  all.action = static_cast<std::uint32_t>(rule_action::decide);
  REQUIRE(it.edge().submit(set_classifier{build_untuned_switch_rules({&all, 1}).value()}));
  REQUIRE(it.edge().submit(set_mappings{eid_table::make({{0, parse_prefix("10.0.0.0/16").value(), 0, {}}}).value()}));
  REQUIRE(it.open());

  it.card().receive(it.datagrams(1000));
  REQUIRE(it.answers_ping());
  CHECK(it.drops(drop_reason::overload) == 0);
  it.card().receive(it.datagrams(6000));
  REQUIRE(it.answers_ping());
  CHECK(it.drops(drop_reason::overload) > 0);
}

TEST_CASE("packets pass while a card's statistics are being waited for") {
  edge_on_cards it{{{}}};
  REQUIRE(it.open());
  it.card().with_state([](card_state& now) { now.holds_statistics = true; });
  CHECK(comes_true([&] { return it.card().state().is_asked; }));
  it.card().receive(it.datagrams(3000));
  CHECK(it.answers_ping());
  CHECK(it.reports_link(true));
  it.card().with_state([](card_state& now) { now.holds_statistics = false; });
}

TEST_CASE("what a card misses or finds damaged is counted once, also after its counters were cleared") {
  edge_on_cards it{{{}}, with_lcores(2)};
  REQUIRE(it.open());
  const auto counts = [&](std::uint64_t missed, std::uint64_t damaged) {
    return comes_true(
        [&] { return it.drops(drop_reason::rx_ring_full) == missed && it.drops(drop_reason::rx_error) == damaged; });
  };
  const auto set = [&](std::uint64_t missed, std::uint64_t damaged) {
    it.card().with_state([&](card_state& now) {
      now.statistics.imissed = missed;
      now.statistics.ierrors = damaged;
      now.statistics.rx_nombuf = missed;
    });
  };
  set(100, 7);
  CHECK(counts(100, 7));
  set(130, 7);
  CHECK(counts(130, 7));
  set(5, 1);
  CHECK(counts(135, 8));
}

TEST_CASE("UDP between two addresses is spread over as many queues as card and edge have") {
  constexpr std::uint64_t of_ena = RTE_ETH_RSS_NONFRAG_IPV4_TCP | RTE_ETH_RSS_NONFRAG_IPV4_UDP |
                                   RTE_ETH_RSS_NONFRAG_IPV6_TCP | RTE_ETH_RSS_NONFRAG_IPV6_UDP;
  const auto [model, queues] = GENERATE_COPY(table<card_model, std::size_t>({{card_model{}, 3},
                                                                             {card_model{.hashes = of_ena}, 3},
                                                                             {card_model{.queues = 2}, 2},
                                                                             {card_model{.hashes = 0}, 1}}));
  CAPTURE(model.queues, model.hashes);
  edge_on_cards it{{model}, with_lcores(3)};
  REQUIRE(it.open());
  it.card().receive(it.datagrams(600));
  CHECK(comes_true([&, count = queues] { return it.card().state().taken == std::vector(count, 600 / count); }));

  // These belong to all lcores, which have to take turns at the queues that they share.
  for (int host = 2; host < 202; ++host)
    it.card().receive({it.ping(64, "10.0.1." + std::to_string(host))});
  CHECK(comes_true([&] { return it.echo_replies() == 200; }));
  CHECK(it.card().state().forbidden_bursts == 0);
}

TEST_CASE("a card is asked for no transmit offload, which would cost it its vector path") {
  edge_on_cards it{{{}}};
  REQUIRE(it.open());
  CHECK(it.card().state().configuration.txmode.offloads == 0);
  CHECK(it.answers_ping());
}

TEST_CASE("a card is set to its port's MTU, with room for a tag if it has that") {
  const auto [model, wanted, set] =
      GENERATE(table<card_model, std::uint16_t, std::uint16_t>({{card_model{}, 1700, 1704},
                                                                {card_model{}, 9216, 9220},
                                                                {card_model{.accepted_mtu = 1600}, 1600, 1600},
                                                                {card_model{.stated_mtu = 9000}, 9216, 9000}}));
  CAPTURE(wanted, set);
  lcore_config config;
  config.greatest_mtu = wanted;
  edge_on_cards it{{model}, config};
  REQUIRE(it.open(0, wanted));
  CHECK(it.card().state().mtu == set);
  CHECK(it.answers_ping(std::min(wanted, set)));
}

TEST_CASE("a port is refused whose MTU its card or the edge's buffers can't take") {
  CHECK_FALSE(edge_on_cards{{{.accepted_mtu = 1500}}}.open(0, 1700));
  CHECK_FALSE(edge_on_cards{{{}}}.open(0, 9000));
}

TEST_CASE("a port reports its card's link, and announces itself each time that comes up") {
  edge_on_cards it{{{}}};
  const auto plug = [&](bool is_in) { it.card().with_state([&](card_state& now) { now.has_link = is_in; }); };
  plug(false);
  REQUIRE(it.open());
  CHECK_FALSE(it.edge().has_link(1).has_value());
  for (int time = 0; time < 2; ++time) {
    REQUIRE(it.reports_link(false));
    it.card().with_state([](card_state& now) { now.sent.clear(); });
    plug(true);
    REQUIRE(it.reports_link(true));
    CHECK(comes_true([&] { return it.announcements() > 0; }));
    plug(false);
  }
}

TEST_CASE("a VF whose PF was reset is reset until that works, and comes back as it was") {
  auto config = with_lcores(2);
  config.poll = GENERATE(polling::adaptive, polling::busy);
  edge_on_cards it{{{}}, config};
  REQUIRE(it.open(0, 1700));
  REQUIRE(it.reports_link(true));
  it.card().with_state([](card_state& now) { now.failing_resets = 1; });
  it.card().lose_physical_function();

  REQUIRE(comes_true([&] { return it.card().state().resets == 1; }));
  REQUIRE(it.reports_link(true));
  CHECK(it.answers_ping(1700));
  rte_ether_addr address{};
  REQUIRE(rte_eth_macaddr_get(it.card().ethdev(), &address) == 0);
  CHECK(std::bit_cast<mac_address>(address) == it.mac());
  CHECK(it.card().state().waiting.size() == 2);
  CHECK(it.card().state().forbidden_bursts == 0);
}

TEST_CASE("a card takes all multicast, and a VF the groups of its addresses, also after a reset") {
  const bool is_virtual = GENERATE(false, true);
  edge_on_cards it{{{.driver = is_virtual ? "net_iavf" : "net_i40e"}}};
  REQUIRE(it.open());
  const auto hears_solicitations = [&] {
    const auto now = it.card().state();
    return is_virtual ? now.groups.contains(parse_mac("33:33:ff:12:34:56").value()) : now.takes_all_groups;
  };
  CHECK(comes_true(hears_solicitations));
  it.card().lose_physical_function();
  REQUIRE(comes_true([&] { return it.card().state().resets == 1; }));
  CHECK(comes_true(hears_solicitations));
}

TEST_CASE("an igb's VF is reset when its link comes back, and again until frames pass") {
  const int unanswered = GENERATE(0, 1);
  edge_on_cards it{{{.driver = "net_e1000_igb_vf"}}};
  REQUIRE(it.open());
  REQUIRE(it.reports_link(true));
  it.card().with_state([](card_state& now) { now.has_link = now.is_running = false; });
  REQUIRE(it.reports_link(false));
  it.card().with_state([&](card_state& now) {
    now.has_link = true;
    now.unanswered_starts = unanswered;
  });
  REQUIRE(comes_true([&] { return it.card().state().is_running; }));
  CHECK(it.answers_ping());
  CHECK(it.card().state().resets == 1 + unanswered);
}

TEST_CASE("an edge ends while its card can't be reset") {
  edge_on_cards it{{{}}};
  REQUIRE(it.open());
  REQUIRE(it.reports_link(true));
  it.card().with_state([](card_state& now) { now.failing_resets = 1'000'000; });
  it.card().lose_physical_function();
  CHECK(it.reports_link(false));
}

TEST_CASE("a card's buffers and rings are on its socket, or anywhere if that has no memory") {
  constexpr int without_memory = RTE_MAX_NUMA_NODES + 1;
  edge_on_cards it{{{.socket = 1}, {.socket = 0}, {.socket = 1}, {.socket = without_memory}}};
  for (port_id id = 0; const int socket : {1, 0, 1, SOCKET_ID_ANY}) {
    REQUIRE(it.open(id));
    CHECK(it.card(id++).state().sockets == std::vector(3, socket));
  }
}
