#pragma once
// A cluster file as values: nodes, underlay, attachments, VNF classes and instances, services, settings.
//
// Invariant: a `cluster_config` that came out of `load_cluster` is sound: every name refers to something, no address,
// port or prefix clashes, every number is inside its documented range (docs/configuration-keys.md). Code that reads one
// checks nothing again. Immutable after loading, so free to share between threads.

#include "actors/members/name_rule.hpp"
#include "actors/model/model.hpp"
#include "base/expected.hpp"
#include "base/net.hpp"
#include "base/os/cpu_set.hpp"
#include "dataplane/wire/flow_projection.hpp"
#include "node/config/arm_prefixes.hpp"
#include "node/config/link_quality.hpp"
#include "node/config/routing.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace glocal::node {

/// One thing wrong with a cluster file: where, what, and what to do about it.
struct diagnostic {
  std::string file;
  /// From 1; both 0 when the file as a whole is meant (not readable, too large).
  std::uint32_t line = 0, column = 0;
  std::string message;
  /// What would mend it; empty when nothing useful can be said.
  std::string suggestion;

  bool operator==(const diagnostic&) const = default;
};

/// `file:line:column: error: message` and, on a second line, `  help: suggestion`.
[[nodiscard]] std::string to_string(const diagnostic& what);

struct endpoint {
  ip_address address;
  std::uint16_t port = 0;

  auto operator<=>(const endpoint&) const = default;
  /// 127.0.0.0/8 or ::1: only this machine (or network namespace) reaches it.
  [[nodiscard]] bool is_loopback() const noexcept;
};

/// `10.255.0.11:7400`, `[fd00::1]:7400`
[[nodiscard]] std::string to_string(const endpoint& where);

enum class role : std::uint8_t { edge, store, mano, lisp };

[[nodiscard]] std::string_view to_string(role what) noexcept;

/// A host the launcher makes on this machine behind an attachment: a namespace with these addresses and its default
/// route at the attachment's gateway.
struct host_config {
  std::string name;
  std::vector<interface_address> addresses;
};

/// In fe80::/10: it has a meaning on one link only.
[[nodiscard]] inline bool is_v6_link_local(const ip_address& address) noexcept {
  return !address.is_v4() && address.octets[0] == 0xfe && (address.octets[1] & 0xc0) == 0x80;
}

/// Where the outerlay meets an edge.
struct attachment_config {
  std::string name;
  model::tenant_id tenant = 0;
  /// Addresses the edge answers ARP and ND for; at least one, at most one per subnet.
  std::vector<interface_address> gateways;
  /// EID prefixes that live here: what sources may send, and what `mappings` sends here. Contain the gateways' subnets.
  std::vector<ip_prefix> prefixes;
  /// Of this edge as a locator of these, where other edges have them too (RFC 9301 section 5.4).
  std::uint8_t priority = 1, weight = 100;
  /// It leads to other networks, whose hosts may send by any border of the tenant. See is_border().
  std::optional<bool> border;
  /// EIDs of other attachments whose hosts may appear here, and keep their addresses, flows and chains.
  std::vector<ip_prefix> roaming;
  /// Routers to the prefixes beyond the gateways' subnets; at most one per IP version. Without, all is on the link.
  std::vector<ip_address> via;
  /// Traffic of no service neither enters nor leaves here.
  bool drops_unmatched = false;
  std::uint16_t mtu = 1500;
  /// Set on one machine; absent when `interface` names a real device.
  std::optional<host_config> host;
  /// Device of the real machine; empty when the launcher makes a veth.
  std::string interface;
  /// On `interface`, which other ports may have in other VLANs; 0: frames have no tag.
  std::uint16_t vlan = 0;
  /// The 802.1ad service tag before `vlan`; 0: none.
  std::uint16_t outer_vlan = 0;
  /// On one machine, instead of `host`: one of cluster_config::links.
  std::string link{};
  /// Whether it sends router advertisements, if the file says so; see advertises_router().
  std::optional<bool> advertises{};
  std::optional<bgp_config> bgp{};
  std::optional<vrrp_config> vrrp{};
  /// DHCP is relayed to these.
  std::vector<ip_address> dhcp_servers{};

  /// It then takes a second port of the switch, which leads to them.
  [[nodiscard]] bool has_daemons() const noexcept { return bgp || vrrp || !dhcp_servers.empty(); }
  /// Unless the file says otherwise, one that has a default route or BGP.
  [[nodiscard]] bool is_border() const noexcept {
    return border.value_or(bgp || std::ranges::find(prefixes, 0, &ip_prefix::length) != prefixes.end());
  }
};

/// An edge's port into the underlay. No kernel owns `rloc`: the data plane does.
struct underlay_port {
  /// Router the launcher plugs it into; empty on a real machine.
  std::string router;
  interface_address rloc;
  /// Next hop, in the subnet of `rloc`.
  ip_address gateway;
  /// Device of the real machine; empty when the launcher makes a veth.
  std::string interface;
  /// Of an edge's first port: its others, each with an RLOC of its own, in the order they are preferred.
  std::vector<underlay_port> also{};
  /// As of an attachment.
  std::uint16_t vlan = 0;
  /// Of its link to `router`.
  link_quality quality{};
};
inline constexpr std::size_t max_underlay_ports = 4;

enum class tls_mode : std::uint8_t { automatic, on, off };

/// The node's HTTP API over TCP, beside its Unix socket.
struct api_config {
  endpoint listen;
  /// Holds the token of the role `write`.
  std::string token_file;
  /// cluster_config::uses_tls.
  tls_mode tls = tls_mode::automatic;
  std::string read_token_file{}, metrics_token_file{};

  /// False only where `listen` is loopback.
  [[nodiscard]] bool has_token() const noexcept {
    return !token_file.empty() || !read_token_file.empty() || !metrics_token_file.empty();
  }
};

/// RADIUS accounting (RFC 2866) as a source of members.
struct radius_config {
  endpoint listen;
  /// One of the two is empty.
  std::string secret, secret_file;
  /// The sets that gateways may change.
  std::vector<std::string> sets;
  /// For a session that names none of them; empty: it is in no set.
  std::string default_set{};
  /// Types of the attributes whose text names the set and the subscriber: Filter-Id and User-Name.
  std::uint8_t set_attribute = 11, label_attribute = 1;
  /// Whose addresses the gateways give out.
  model::tenant_id tenant = 0;
  /// Of the gateways' Interim-Updates; 0: each session's own says.
  std::chrono::milliseconds interim_interval{0};
  /// For how long it is kept who held an address.
  std::uint32_t history_days = 365;
  /// Of the requests that wait on the disk for the store.
  std::uint32_t backlog_mib = 256;
};

/// The OpenFlow switch that has an edge's underlay ports, attachments and arms.
struct openflow_config {
  /// `glocal up` makes it, an Open vSwitch. The other members then say how.
  bool is_private = false;
  /// At most one; with neither, the session goes by the bridge's own socket.
  std::optional<endpoint> connect{}, listen{};
  tls_mode tls = tls_mode::automatic;
  /// Of an Open vSwitch on the edge's machine, which gets the arms that the edge makes; empty: it is none.
  std::string bridge{}, database = "/var/run/openvswitch/db.sock";
  /// The two ends of the link to the software switch: this machine's device, and the switch's port.
  std::string interface{}, port{};
  /// The switch's VXLAN-GPE port; empty: it has none.
  std::string tunnel{};
  /// The most that flows may have there; 0: as many as the switch takes.
  std::uint32_t entries = 0;
  /// The edge uses table 0, this one and the next.
  std::uint8_t first_table = 1;

  /// `auto` is on where the session leaves the machine.
  [[nodiscard]] bool uses_tls() const noexcept;
};

struct node_config {
  std::string name;
  std::vector<role> roles;
  /// Where peers reach this node's transport.
  endpoint control;
  /// What fails together with it (a rack, a site), for store nodes; empty: it fails alone.
  std::string failure_domain;
  /// Of a store node, where the file says so; else 0. See register_ports.hpp.
  std::uint16_t register_port = 0;
  /// Set exactly on edges.
  std::optional<underlay_port> underlay;
  std::vector<attachment_config> attachments;
  /// Threads of its data plane.
  std::uint32_t lcores = 1;
  /// Where its threads run, and the programs that it starts; empty: wherever it was started.
  cpu_set cpus;
  /// Its workers, log and lcores come before all ordinary threads of the machine (base/os/realtime_threads.hpp).
  bool realtime = false;
  /// What its VNF instances may take; 0 is not bounded. On edges.
  model::vnf_resources resources;
  /// Where its Map-Server listens; empty: at all addresses of its machine.
  std::vector<ip_address> lisp_listen;
  std::optional<api_config> api;
  std::optional<radius_config> radius{};
  /// What an edge's sets may take together; 0: the memory that its machine has free.
  std::uint32_t set_memory_mib = 0;
  std::optional<openflow_config> openflow{};

  [[nodiscard]] bool has(role wanted) const noexcept;
  /// Whether it is plugged into devices of a real machine, so that `glocal up` can't make it.
  [[nodiscard]] bool uses_real_devices() const noexcept;
  /// What its certificate names: its control address, where an API may be added later, and that of its API.
  [[nodiscard]] std::vector<ip_address> api_addresses() const;
  /// All ports into the underlay, the preferred one first; none but on edges.
  [[nodiscard]] std::vector<const underlay_port*> underlay_ports() const;
  /// The cards and virtual devices of its ports that DPDK drives: the VLANs of a trunk have one.
  [[nodiscard]] std::size_t cards() const;
  /// That its underlay and its attachments take in its switch.
  [[nodiscard]] std::size_t own_ports() const;
  /// How many VNF instances its switch has ports left for, and how many of those may be of driver `memif`.
  [[nodiscard]] std::size_t most_instances() const;
  [[nodiscard]] std::size_t most_memif_instances() const;
};

/// Link between two routers of the underlay; the lower host address of `subnet` is the first router's.
struct router_link {
  std::string first, second;
  ip_prefix subnet;
  link_quality quality{};

  /// @param end 0 for `first`, 1 for `second`.
  [[nodiscard]] ip_address address_of(int end) const noexcept {
    auto out = subnet.address;
    const bool has_two_addresses = subnet.length + 1 == out.bits();        // RFC 3021, RFC 6164
    out.octets[out.is_v4() ? 3 : 15] += end + (has_two_addresses ? 0 : 1); // within the subnet: no carry
    return out;
  }
};

struct underlay_config {
  std::uint16_t mtu = 1700;
  std::vector<std::string> routers;
  std::vector<router_link> links;
};

struct flow_settings {
  /// What tells flows apart, in every switch and in the store.
  dataplane::flow_projection key = dataplane::flow_projection::five_tuple;
  /// Whether traffic of no service has exact-match entries, too.
  bool has_entries_for_all = true;
  /// Whether the kernel or an OpenFlow switch forwards established flows, where it can.
  bool offloads = true;
  /// Whether a full table gives up a flow that nobody decided for a new one.
  bool evicts = true;
  /// A decided flow is decided anew so long after it began; 0: never.
  std::chrono::milliseconds hard_timeout{0};
  /// A flow without packets for so long is forgotten (RFC 4787 REQ-5, RFC 5382 REQ-5).
  std::chrono::milliseconds idle_timeout = std::chrono::minutes{5};
  /// But a service's established TCP connection after so long, while there is room.
  std::chrono::milliseconds established_timeout = std::chrono::minutes{124};
  /// How long a closed TCP connection's entries stay for its last segments.
  std::chrono::milliseconds closed_linger{30'000};
  /// Connections at once per edge; the exact-match table is sized for five entries each.
  std::uint32_t capacity = 65'536;
  /// How long first packets wait for a decision before the service's `on_store_loss` speaks.
  std::chrono::milliseconds hold_timeout{2'000};
  /// Packets that wait for a decision at once, and flows that do, on each lcore.
  std::uint32_t held_packets = 1024;
  /// How long a new flow may wait for others, to be decided with them, where many begin; 0: not at all.
  std::chrono::milliseconds packet_in_delay{2};
  /// New flows a second that a port, and all ports of a tenant at an edge, may have decided; 0: no bound.
  std::uint32_t new_flows_per_port = 20'000, new_flows_per_tenant = 50'000;
  /// Which of these the file states. A node raises the others to fit its machine (flow_sizing.hpp).
  bool states_capacity = false, states_port_rate = false, states_tenant_rate = false;
  /// Hosts and routers on the links of an edge whose MAC addresses it keeps.
  std::uint32_t neighbours = 65'536;
  /// Service function paths that the flows of an edge are on at once.
  std::uint32_t paths = 65'536;
};

struct flow_record_settings {
  /// Of IPFIX over UDP; none: no records are made.
  std::vector<endpoint> collectors;
  /// Between two records of a flow that goes on.
  std::chrono::milliseconds interval{60'000};
  /// One record has both directions (RFC 5103).
  bool is_biflow = true;
  bool has_translations = true;
};

/// How lcores wait for packets: block when idle, or spin.
enum class poll_mode : std::uint8_t { adaptive, busy };

/// Where it is written who is a slot's primary and who its members are.
enum class store_register : std::uint8_t {
  /// From three store nodes on, in an etcd that they run themselves; else embedded.
  automatic,
  /// At one of the store nodes.
  embedded,
  /// In an etcd that `glocal up` starts: see etcd_hosts().
  etcd_local,
  /// In one that is there already.
  etcd
};

/// What keeps the global state.
enum class store_backend : std::uint8_t {
  /// The store nodes.
  federated,
  /// An etcd alone, at etcd_endpoints().
  etcd
};

/// What an etcd of the operator's wants of its clients: files, and a name. Each may be empty.
struct etcd_access_config {
  std::string cacert, cert, key, user, password_file;
};

struct store_settings {
  store_backend backend = store_backend::federated;
  /// Enough for twenty store nodes. Each has its own log entries, messages and memory: with 256 three nodes take a
  /// quarter fewer writes.
  std::uint32_t slots = 64;
  std::chrono::milliseconds lease_ttl{10'000};
  /// Copies of each slot, if the file says so; replica_count() is what there will be.
  std::optional<std::uint32_t> wanted_replicas;
  store_register where = store_register::automatic;
  /// Of `etcd`, as `http://10.0.0.1:2379`; `where` and this also say where the backend's is.
  std::vector<std::string> etcd_endpoints;
  etcd_access_config etcd_access{};
  /// Of each edge's reads of the store; 0 entries: none.
  std::uint32_t cache_entries = 65'536;
  std::uint32_t cache_bytes = 16u << 20;
  /// Of rows in each store node's memory; 0: a quarter of what its machine has.
  std::uint32_t memory_mib = 0;
  /// Of memory that each store node takes when it starts. Unless it is 0, the log has its spare segments then, too.
  std::uint32_t reserve_mib = 0;
  /// Slots go on without a node whose syncs often take so long; 0: they wait for it.
  std::chrono::milliseconds slow_sync{100};
};

/// Where the etcds of `etcd_local` listen, at their nodes' control addresses.
inline constexpr std::uint16_t etcd_client_port = 2379, etcd_peer_port = 2380;

struct security_settings {
  /// Between nodes: cluster_config::uses_tls.
  tls_mode tls = tls_mode::automatic;
  /// Directory with ca.crt, NODE.crt and NODE.key on NODE's machine.
  std::string certificates = "/etc/glocal/tls";
  /// Files and directories of the edges that VNF instances may read, besides the system's.
  std::vector<std::string> function_paths;
  /// The MANO replaces the cluster secret when it is so old.
  std::chrono::milliseconds secret_lifetime = std::chrono::days{1};
};

/// Who answers for a site's EIDs.
enum class lisp_proxy : std::uint8_t { as_asked, always, never };

struct lisp_key_config {
  std::uint8_t id = 0;
  /// Itself, or the file that holds it, read when a node with the role `lisp` starts.
  std::string secret, secret_file;
  /// Numbers of RFC 9301 section 12.5.
  std::vector<std::uint8_t> algorithms{1, 2, 3};
};

/// Who may register which EIDs.
struct lisp_site_config {
  std::string name;
  model::tenant_id tenant = 0;
  std::vector<ip_prefix> prefixes;
  bool accept_more_specifics = false;
  std::vector<lisp_key_config> keys;
  lisp_proxy proxy = lisp_proxy::as_asked;
  bool increasing_nonce = false;
  /// Of dataplane/lisp/peer_profile.hpp.
  std::string profile = "plain";
  std::optional<std::uint64_t> site_id;
};

struct lisp_config {
  std::chrono::milliseconds registration_lifetime{180'000};
  /// Messages of a source, and its Map-Requests for one EID, a second; 0 is no limit.
  std::uint32_t per_source = 1000, per_eid = 1;
  std::vector<lisp_site_config> sites;
};

struct subscriber_settings {
  members::name_rule names{};
  /// In which days and months of usage are cut: a name of the IANA database.
  std::string time_zone = "UTC";
  /// Those that subscribers' records may name.
  std::vector<std::string> sites{};
  /// A lease's label is then its circuit id alone.
  bool has_unique_circuit_ids = false;
};

struct cluster_config {
  std::string name;
  /// Control and store traffic; every node's control address is in it.
  ip_prefix management;
  underlay_config underlay;
  arm_prefixes arms;
  flow_settings flow;
  flow_record_settings flow_records;
  poll_mode poll = poll_mode::adaptive;
  /// Whether nodes inject faults when their API is asked to.
  bool allows_faults = false;
  store_settings store;
  security_settings security;
  lisp_config lisp;
  std::vector<node_config> nodes;
  std::vector<shared_link> links;
  std::vector<model::vnf_class> vnf_classes;
  /// `rloc` is filled in from the instance's node.
  std::vector<model::vnf_instance> instances;
  std::vector<model::service> services;
  /// Sets that services may name before they have members.
  std::vector<std::string> sets;
  subscriber_settings subscribers;
  /// The file it was read from, by the name diagnostics carry, and per service the line of each of its matches there.
  std::string file;
  std::vector<std::vector<std::uint32_t>> match_lines;

  /// Null when there is none of that name.
  [[nodiscard]] const node_config* find_node(std::string_view node) const noexcept;
  [[nodiscard]] const model::vnf_class* find_class(std::string_view vnf_class) const noexcept;
  [[nodiscard]] const model::vnf_instance* find_instance(std::string_view instance) const noexcept;
  [[nodiscard]] std::vector<const node_config*> nodes_with(role wanted) const;
  [[nodiscard]] std::vector<const model::vnf_instance*> instances_at(std::string_view node) const;
  /// Copies of each slot: as many as the file wants, 3 if it says nothing, and no more than there are store nodes.
  [[nodiscard]] std::size_t replica_count() const;
  /// Store nodes that get a member of the local etcd: the first three, which survive a loss of one, else the first.
  /// Empty unless that is what the file asks for, for the register or as the backend.
  [[nodiscard]] std::vector<const node_config*> etcd_hosts() const;
  /// Of that etcd, local or not; empty when there is none.
  [[nodiscard]] std::vector<std::string> etcd_endpoints() const;
  /// Whether the register is to be in an etcd that the store nodes run themselves.
  [[nodiscard]] bool has_managed_register() const;
  /// Whether `node` is a client of the etcd at etcd_endpoints().
  [[nodiscard]] bool speaks_to_etcd(const node_config& node) const noexcept;
  /// Whether nodes speak TLS to each other. By the file alone, so that all nodes come to the same answer: `auto` is on
  /// as soon as any node uses a device of a real machine.
  [[nodiscard]] bool uses_tls() const noexcept;
  /// Whether that API does, with its node's certificate: `auto` is on where nodes do and other machines reach it.
  [[nodiscard]] bool uses_tls(const api_config& api) const noexcept;
  /// Greatest MTU of all attachments, which VNF arms have too: a chain must not shrink what a host may send.
  [[nodiscard]] std::uint16_t largest_attachment_mtu() const noexcept;
};

/// Encapsulation needs this much room between the attachments' and the underlay's MTU: outer Ethernet is not counted,
/// IPv6 40 + UDP 8 + LISP-GPE 8 + NSH 24 = 80, and 20 to spare.
inline constexpr std::uint16_t encapsulation_room_bytes = 100;
/// RFC 8200 section 5.
inline constexpr std::uint16_t least_ipv6_mtu = 1280;

/// Bounds on the file; above them nothing is parsed.
inline constexpr std::size_t max_file_bytes = 4u << 20;
/// Values after aliases are expanded, which is what a reader has to walk.
inline constexpr std::size_t max_file_values = 500'000;
/// NSH's service index starts at 255, yet a longer chain is a mistake.
inline constexpr std::size_t max_chain_classes = 16;

/// The text of a cluster file or a plan: at most one byte more than `max_file_bytes`.
[[nodiscard]] expected<std::string, diagnostic> read_yaml_file(const std::string& path);

class config_report;
/// Of a file in which nothing else was found.
using further_check = void (*)(const cluster_config&, config_report&);

/// Reads and checks a cluster file. On failure all the errors there are, in file order, never none.
/// Cost: linear in the file, about 1 us per value.
[[nodiscard]] expected<cluster_config, std::vector<diagnostic>> load_cluster_file(const std::string& path,
                                                                                  further_check further = nullptr);
/// The same from memory; `file` is the name diagnostics carry, and relative paths in it start where `file` is.
[[nodiscard]] expected<cluster_config, std::vector<diagnostic>>
load_cluster(std::string_view text, const std::string& file, further_check further = nullptr);

// Device names on a node. Deterministic and at most 15 characters (IFNAMSIZ), whatever the names in the file.

/// The node's management device, owned by the kernel.
inline constexpr std::string_view management_interface = "mgmt0";

/// REQUIRES: `node` is an edge of `config`.
[[nodiscard]] std::string underlay_interface(const cluster_config& config, std::string_view node, std::size_t port = 0);
/// REQUIRES: `attachment` is one of `node`'s.
[[nodiscard]] std::string attachment_interface(const cluster_config& config, std::string_view node,
                                               std::string_view attachment);

/// The switch that `glocal up` makes for an edge.
[[nodiscard]] openflow_config private_switch_of(std::string_view node);

/// What the switch of an edge is certified as, in place of a node's name: no node's has a dot.
[[nodiscard]] inline std::string switch_name_of(const std::string& node) {
  return node + ".switch";
}

struct arm_interfaces {
  std::string in, out;
};
/// The edge's ends of an instance's arms.
[[nodiscard]] arm_interfaces vnf_arm_interfaces(std::string_view instance);
/// Of the wire that carries the traffic past an instance that is a mirror.
[[nodiscard]] arm_interfaces mirror_wire_interfaces(std::string_view instance);

} // namespace glocal::node
