#include "node/config/config_keys.hpp"

#include "base/time_zone.hpp"
#include "dataplane/southbound/port_config.hpp"
#include "node/config/config_catalogue.hpp"
#include "node/config/config_routing_keys.hpp"
#include "node/config/config_store.hpp"
#include "node/config/link_quality_keys.hpp"
#include "node/config/register_ports.hpp"
#include "node/config/value_syntax.hpp"
#include "store/api/types.hpp"

#include <algorithm>
#include <charconv>
#include <set>
#include <span>

namespace glocal::node {
namespace grammar {
namespace {

using namespace std::chrono_literals;

// The jumbo frame of most switches. The underlay carries it encapsulated, which is dataplane::max_port_mtu.
constexpr std::uint16_t least_mtu = 576, greatest_mtu = 9216;
constexpr std::uint32_t greatest_flow_rate = 100'000'000;
/// dataplane::max_lcores.
constexpr std::uint32_t greatest_lcores = 16;
/// Each copy more costs every write a sync more; seven survive three losses.
constexpr std::uint32_t most_replicas = 7;
/// More members than an etcd is advised to have.
constexpr std::size_t most_endpoints = 9;
constexpr std::uint64_t most_cache_entries = 16'777'216;
/// A few hundred entries as they are; less is no cache.
constexpr std::uint64_t least_cache_bytes = 65'536, most_cache_bytes = 4'294'967'295;
/// With less a node's slots would not even hold what they have not written yet.
constexpr std::uint32_t least_memory_mib = 64, most_memory_mib = 16'777'216;
constexpr std::size_t longest_secret = 512;
/// More than one source can ask of one core.
constexpr std::uint32_t greatest_lisp_rate = 10'000'000;

/// The word `off`, on which `turn_off` acts, or a value of the syntax `on`.
template <class T>
syntax<T> off_or(const syntax<T>& on, void (*turn_off)(std::type_identity_t<T>&)) {
  return {either(one_word_of({"off"}), on.description),
          [on, turn_off](const yaml_field& in, T& out) {
            if (in.is_word("off"))
              return turn_off(out);
            if (!in.is_scalar() || on.description.tables.empty())
              return on.read(in, out);
            std::string example;
            for (const auto& each : on.description.tables.front()->keys)
              example.append(example.empty() ? "" : ", ").append(each.name).append(": " + each.default_value.dump());
            in.error("unknown " + std::string{in.key} + " " + node::quoted(in.value.text),
                     "write off, or {" + example + "}");
          },
          on.write};
}

syntax<std::uint16_t> mtu(std::uint16_t greatest = greatest_mtu) {
  return number<std::uint16_t>(least_mtu, greatest);
}

syntax<tls_mode> tls() {
  return choice<tls_mode>({{"auto", tls_mode::automatic}, {"on", tls_mode::on}, {"off", tls_mode::off}});
}

syntax<endpoint> endpoint_read_by(void (yaml_reader::*read)(const yaml_value&, endpoint&)) {
  return parsed_by(read, text_matching("address:port", ".+:[0-9]{1,5}"));
}

syntax<router_link> link_keys() {
  const auto ends = converted<router_link>(
      list_of(name()).with_schema(items_between(2, 2)), [](const yaml_field& in, auto& names, router_link& out) {
        if (names.size() == 2)
          out.first = names[0], out.second = names[1];
        else if (in.is_list())
          in.error("a link has two ends, not " + std::to_string(names.size()), "write [a, b]");
      });
  return mapping<router_link>(
             "link", "a link",
             with_link_quality<router_link>({
                 {"between", ends, "The two routers.", required},
                 {"subnet", &router_link::subnet, prefix(), "The routers get its first two host addresses.", required},
             }))
      .checked([](const yaml_field& in, router_link& out) {
        if (!in.find("subnet"))
          out.subnet.length = unreadable_length;
      });
}

syntax<underlay_config> underlay_keys() {
  using self = underlay_config;
  return mapping<self>("underlay", "",
                       {
                           {"mtu", &self::mtu, mtu(greatest_mtu + encapsulation_room_bytes),
                            "At least " + std::to_string(encapsulation_room_bytes) + " above every attachment's MTU."},
                           {"routers", &self::routers, list_of(name()), "IP routers that `glocal up` creates."},
                           {"links", &self::links, list_of(link_keys()), "Links between those routers."},
                       });
}

syntax<arm_prefixes> arms_keys() {
  using self = arm_prefixes;
  return mapping<self>(
      "arms", "",
      {
          {"ipv4", &self::ipv4, prefix(), "A /21 or larger; each instance takes two /30s."},
          {"ipv6", &self::ipv6, prefix(), "A /96 or larger; the source of the instances' ICMPv6 errors."},
      });
}

syntax<flow_record_settings> flow_record_keys() {
  using self = flow_record_settings;
  static constexpr std::size_t most_collectors = 8;
  const auto collectors =
      one_or_list_of(endpoint_read_by(&yaml_reader::collector_endpoint))
          .with_schema(items_between(1, most_collectors) + R"(, "uniqueItems": true)")
          .checked([](const yaml_field& in, std::vector<endpoint>& all) {
            if (in.is_list() && (all.empty() || all.size() > most_collectors))
              return in.error("flow records go to 1 to " + std::to_string(most_collectors) + " collectors",
                              "write for example collectors: [10.255.0.50:4739]");
            for (std::size_t i = 1; i < all.size(); ++i)
              if (all[i].port != 0 && std::ranges::count(std::span{all}.first(i), all[i]) > 0)
                in.child(i).error(to_string(all[i]) + " is listed twice", "name each collector once");
          });
  return mapping<self>(
      "flow_records", "",
      {{"collectors", &self::collectors, collectors, "Each gets every record, as IPFIX over UDP.", required},
       {"interval", &self::interval, duration(1s, 24h), "How often a flow that goes on gets a record."},
       {"biflow", &self::is_biflow, boolean(),
        "`false`: each direction gets a record, for collectors that do not read RFC 5103."},
       {"translations", &self::has_translations, boolean(),
        "`false`: no NAT event for each connection; those for [port blocks](nat.md#records) remain."}});
}

syntax<flow_settings> flow_keys() {
  using self = flow_settings;
  using projection = dataplane::flow_projection;
  return mapping<self>(
             "flow", "",
             {
                 {"key", &self::key,
                  choice<projection>({{"5-tuple", projection::five_tuple}, {"3-tuple", projection::three_tuple}}),
                  "The fields that identify a flow; the same on all nodes."},
                 {"exact_match", &self::has_entries_for_all, choice<bool>({{"all", true}, {"services", false}}),
                  "Which traffic gets exact-match entries."},
                 {"offload", &self::offloads, choice<bool>({{"auto", true}, {"off", false}}),
                  "Whether the kernel, or an edge's OpenFlow switch, forwards established flows."},
                 {"idle_timeout", &self::idle_timeout, duration(1s, 24h),
                  "A flow without packets for so long is removed."},
                 {"established_timeout", &self::established_timeout, duration(1s, 120h),
                  "The idle timeout of a service's established TCP connections."},
                 {"hard_timeout", &self::hard_timeout, duration(1s, 24h),
                  "A flow of this age gets its chain anew; not for stateful VNFs.", if_absent("never")},
                 {"closed_linger", &self::closed_linger, duration(100ms, 1h),
                  "How long the entries of a closed TCP connection stay."},
                 {"capacity", &self::capacity, number(16, 1u << 24),
                  "Concurrent connections per edge; if set, their memory is taken at start.",
                  if_absent("by the node's memory, 65536 to 2097152")},
                 {"when_full", &self::evicts, choice<bool>({{"evict", true}, {"refuse", false}}),
                  "Whether a full table evicts a flow that this edge did not decide."},
                 {"hold_timeout", &self::hold_timeout, duration(10ms, 60s),
                  "How long first packets wait for a chain before `on_store_loss` applies."},
                 {"held_packets", &self::held_packets, number(1024, 1u << 16),
                  "Packets that may wait for a chain, per lcore."},
                 {"packet_in_delay", &self::packet_in_delay, duration(0ms, 5ms),
                  "How long a new flow may wait to be batched under load."},
                 {"new_flows_per_port", &self::new_flows_per_port, number(0, greatest_flow_rate),
                  "New flows a second from one port; 0 is no limit.", if_absent("10000 per processor, at least 20000")},
                 {"new_flows_per_tenant", &self::new_flows_per_tenant, number(0, greatest_flow_rate),
                  "New flows a second from one tenant at an edge; 0 is no limit.",
                  if_absent("25000 per processor, at least 50000")},
                 {"neighbours", &self::neighbours, number(2048, 1u << 22), "Size of an edge's ARP and ND table."},
                 {"paths", &self::paths, number(4096, 1u << 20), "Size of an edge's table of service function paths."},
             })
      .checked([](const yaml_field& in, self& out) {
        out.states_capacity = in.find("capacity").has_value();
        out.states_port_rate = in.find("new_flows_per_port").has_value();
        out.states_tenant_rate = in.find("new_flows_per_tenant").has_value();
      });
}

/// `http://HOST:PORT`, HOST a name, an IPv4 address or an IPv6 address in brackets.
bool is_url(std::string_view text) {
  for (const std::string_view scheme : {"http://", "https://"})
    if (text.starts_with(scheme)) {
      text.remove_prefix(scheme.size());
      const auto colon = text.rfind(':');
      if (colon == std::string_view::npos || colon == 0)
        return false;
      auto host = text.substr(0, colon);
      const auto port_text = text.substr(colon + 1);
      std::uint16_t port = 0;
      const auto [end, failure] = std::from_chars(port_text.data(), port_text.data() + port_text.size(), port);
      if (failure != std::errc{} || end != port_text.data() + port_text.size() || port == 0)
        return false;
      if (host.front() == '[' && host.back() == ']') {
        const auto address = parse_ip(host.substr(1, host.size() - 2));
        return address && !address->is_v4();
      }
      return host.size() <= 253 && std::ranges::all_of(host, [](char c) {
               return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
                      c == '-';
             });
    }
  return false;
}

syntax<store_settings> etcd_location() {
  const auto url = string_syntax(text_matching("URL", "https?://[^/ ]+:[0-9]+"), [](const yaml_field& in, auto& out) {
    const std::string example = "write for example http://10.0.0.1:2379";
    if (!in.reader.scalar(in.value, "an etcd endpoint", example))
      return;
    if (is_url(in.value.text))
      out = in.value.text;
    else
      in.error(node::quoted(in.value.text) + " is not a valid etcd endpoint", example);
  });
  const auto urls = one_or_list_of(url).with_schema(items_between(1, most_endpoints) + R"(, "uniqueItems": true)");
  return {either(one_word_of({"local"}), urls.description),
          [read = urls.read](const yaml_field& in, store_settings& out) {
            if (in.is_word("local")) {
              out.where = store_register::etcd_local;
              return;
            }
            if (in.is_list() && (in.value.children.empty() || in.value.children.size() > most_endpoints))
              return in.error("an etcd must have 1 to " + std::to_string(most_endpoints) + " endpoints",
                              R"(write local, or ["http://10.0.0.1:2379", ...])");
            auto& all = out.etcd_endpoints;
            all.clear();
            read(in, all);
            out.where = store_register::etcd;
            std::set<std::string_view> named;
            for (auto at = all.begin(); at != all.end(); ++at)
              if (!at->empty() && !named.insert(*at).second)
                in.child(static_cast<std::size_t>(at - all.begin()))
                    .error(node::quoted(*at) + " is listed twice", "name each endpoint once");
          }};
}

constexpr std::string_view etcd_forms = R"({etcd: local}, or {etcd: ["http://10.0.0.1:2379", ...]})";

void check_etcd(const yaml_field& in, store_settings& store) {
  if (!in.is_map())
    return;
  const auto& access = store.etcd_access;
  const bool has_tls = !access.cacert.empty() || !access.cert.empty();
  const bool has_access = has_tls || !access.key.empty() || !access.user.empty() || !access.password_file.empty();
  // An unknown key, which is reported already, may be meant as `etcd`.
  if (!in.find("etcd") && (in.value.children.empty() || has_access))
    in.error(std::string{in.key} + " lacks the key 'etcd'", "write " + std::string{etcd_forms});
  const auto is_plain = [](const std::string& url) { return url.starts_with("http://"); };
  if (access.cert.empty() != access.key.empty())
    in.error("'cert' and 'key' go together", "write both, or neither");
  else if (access.user.empty() != access.password_file.empty())
    in.error("'user' and 'password_file' go together", "write both, or neither");
  else if (store.where == store_register::etcd_local && (has_tls || !access.user.empty()))
    in.error("the etcd of 'glocal up' has no certificates and no users", "write {etcd: local} alone");
  else if (has_tls && std::ranges::any_of(store.etcd_endpoints, is_plain))
    in.error("certificates are given for an etcd endpoint without TLS", "write https:// for all endpoints");
}

syntax<store_settings> etcd_keys() {
  using self = etcd_access_config;
  const auto access = [](std::string self::* which, const syntax<std::string>& how) {
    return member<store_settings>(&store_settings::etcd_access, member<self>(which, how));
  };
  return mapping<store_settings>(
             "etcd", "",
             {
                 {"etcd", etcd_location(), "Required: its client endpoints; with `local`, `glocal up` starts it."},
                 {"cacert", access(&self::cacert, file_path()), "PEM file of etcd's CA.", if_absent("the system's")},
                 {"cert", access(&self::cert, file_path()), "PEM file of the client certificate."},
                 {"key", access(&self::key, file_path()), "PEM file of its key; mode 0600."},
                 {"user", access(&self::user, text()), "An etcd user who may write /glocal/CLUSTER/."},
                 {"password_file", access(&self::password_file, file_path()), "That user's password; mode 0600."},
             },
             R"("required": ["etcd"], "dependencies": {"cert": ["key"], "key": ["cert"], )"
             R"("user": ["password_file"], "password_file": ["user"]})")
      .checked(check_etcd);
}

syntax<store_settings> store_register_syntax() {
  const auto etcd = etcd_keys();
  return {either(one_word_of({"auto", "embedded"}), etcd.description),
          [read = etcd.read](const yaml_field& in, store_settings& out) {
            if (!in.is_scalar())
              read(in, out);
            else if (in.is_word("embedded"))
              out.where = store_register::embedded;
            else if (!in.is_word("auto"))
              in.error("unknown register " + node::quoted(in.value.text),
                       "write auto, embedded, " + std::string{etcd_forms});
          },
          [](const store_settings& from) { return from.where == store_register::automatic ? json("auto") : json{}; }};
}

syntax<store_settings> store_backend_syntax() {
  const auto etcd = etcd_keys();
  return {either(one_word_of({"federated", "etcd"}), etcd.description),
          [read = etcd.read](const yaml_field& in, store_settings& out) {
            if (in.is_word("federated"))
              return;
            if (in.is_scalar() && !in.is_word("etcd"))
              return in.error("unknown backend " + node::quoted(in.value.text),
                              "write federated, etcd (which is {etcd: local}), " + std::string{etcd_forms});
            out.backend = store_backend::etcd;
            out.where = store_register::etcd_local;
            if (!in.is_scalar())
              read(in, out);
          },
          [](const store_settings& from) { return json(from.backend == store_backend::etcd ? "etcd" : "federated"); }};
}

syntax<store_settings> store_keys() {
  using self = store_settings;
  const auto cache = mapping<self>(
      "cache", "",
      {
          {"entries", &self::cache_entries, number(1, most_cache_entries),
           "With more mappings, paths and instances than this, edges pull them on demand."},
          {"bytes", &self::cache_bytes, number(least_cache_bytes, most_cache_bytes), "The same for their bytes."},
      });
  std::vector<key<self>> rows{
      {"slots", &self::slots, number(1, store::limits::slots), "Partitions of the state; fixed for a cluster's life."},
      {"replicas", &self::wanted_replicas, optional_of(number(1, most_replicas)), "Copies of each slot.",
       if_absent(std::to_string(default_replicas) + ", or one per store node if fewer")},
      {"register", store_register_syntax(),
       "Where each slot's primary and members are recorded; `auto` is an etcd that three store nodes run, or "
       "`embedded` with fewer."},
      {"memory_mib", &self::memory_mib, number(least_memory_mib, most_memory_mib),
       "A store node's memory for rows; the rest is read from disk.", if_absent("a quarter of the machine's")},
      {"reserve_mib", &self::reserve_mib, number(0, most_memory_mib), "Memory that a store node takes at start."},
      {"slow_sync", &self::slow_sync, off_or(duration(10ms, 10s), [](std::chrono::milliseconds& out) { out = 0ms; }),
       "Writes go on without a node whose disk syncs often take so long."},
  };
  std::vector<std::string_view> federated_only;
  federated_only.reserve(rows.size());
  for (const auto& row : rows)
    federated_only.push_back(row.description.name);
  rows.emplace_back("backend", store_backend_syntax(), "What keeps the state; with etcd the keys above are refused.");
  rows.emplace_back("lease_ttl", &self::lease_ttl, duration(1s, 1h),
                    "The rows of an edge that is silent for so long are removed.");
  rows.emplace_back("cache", off_or(cache, [](self& out) { out.cache_entries = 0; }),
                    "How much of the global state each edge holds; `off` sets no bound.");
  return mapping<self>("store", "", std::move(rows)).checked([federated_only](const yaml_field& in, self& out) {
    for (const auto each : federated_only)
      if (const auto found = in.find(each); found && out.backend == store_backend::etcd)
        found->error(node::quoted(each) + " is only for the federated backend, and the backend is etcd",
                     "remove " + node::quoted(each) + ", or 'backend'");
  });
}

syntax<security_settings> security_keys() {
  using self = security_settings;
  return mapping<self>(
      "security", "",
      {
          {"tls", &self::tls, tls(), "TLS 1.3 between nodes; `auto` is on if any port has an `interface`."},
          {"certificates", &self::certificates, file_path(), "Directory with ca.crt, NODE.crt and NODE.key."},
          {"function_paths", &self::function_paths, list_of(file_path()),
           "Further files and directories that VNF instances may read."},
          {"secret_lifetime", &self::secret_lifetime, duration(5s, 720h),
           "The MANO replaces the [cluster secret](security.md#the-cluster-secret) when it is so old."},
      });
}

syntax<std::string> secret_text() {
  return text()
      .with_schema(R"("maxLength": )" + std::to_string(longest_secret))
      .checked([](const yaml_field& in, std::string& out) {
        if (out.size() > longest_secret)
          in.error("the secret has " + std::to_string(out.size()) + " characters",
                   "at most " + std::to_string(longest_secret) + " are possible");
      });
}

/// `what` has its secret in the cluster file or in a file of its own.
void check_one_secret(const yaml_field& in, const std::string& what) {
  const bool given = in.find("secret").has_value();
  if (in.is_map() && given == in.find("secret_file").has_value())
    in.error(what + (given ? " with both 'secret' and 'secret_file'" : " without a secret"),
             "write 'secret: TEXT', or 'secret_file: PATH' to keep it out of this file");
}

syntax<lisp_key_config> lisp_key_keys() {
  using self = lisp_key_config;
  const auto algorithms = non_empty(list_of(choice<std::uint8_t>({{"sha1", 1}, {"sha256", 2}, {"sha256-hkdf", 3}})),
                                    "'algorithms' is empty", "name some, or remove the key to allow all");
  return mapping<self>("lisp_key", "a key",
                       {
                           {"id", &self::id, number<std::uint8_t>(0, 255), "The key id in LISP messages."},
                           {"secret", &self::secret, secret_text(), "The shared secret; give this or `secret_file`."},
                           {"secret_file", &self::secret_file, file_path(), "A file with the secret; mode 0600."},
                           {"algorithms", &self::algorithms, algorithms, "The HMACs that may use the key."},
                       },
                       exactly_one_of("secret", "secret_file"))
      .checked([](const yaml_field& in, self&) { check_one_secret(in, "a key"); });
}

syntax<lisp_site_config> lisp_site_keys() {
  using self = lisp_site_config;
  return mapping<self>(
      "lisp_site", "a LISP site",
      {
          {"name", &self::name, name(), "Unique among sites.", required},
          {"tenant", &self::tenant, tenant(), "The instance id of its EIDs."},
          {"prefixes", &self::prefixes,
           non_empty(list_of(prefix()), "a site without prefixes", "name the EIDs it may register"),
           "The EIDs that it may register.", required},
          {"accept_more_specifics", &self::accept_more_specifics, boolean(),
           "Whether it may register prefixes inside those."},
          {"keys", &self::keys, non_empty(list_of(lisp_key_keys()), "a site without keys", "add '- {secret: ...}'"),
           "The keys that authenticate its messages.", required},
          {"proxy_reply", &self::proxy,
           choice<lisp_proxy>(
               {{"as-asked", lisp_proxy::as_asked}, {"always", lisp_proxy::always}, {"never", lisp_proxy::never}}),
           "When the Map-Server answers in place of the ETR."},
          {"replay", &self::increasing_nonce, choice<bool>({{"any-nonce", false}, {"increasing-nonce", true}}),
           "Whether each Map-Register needs a higher nonce."},
          {"profile", &self::profile, keyword({"plain", "oor", "full"}),
           "What its xTRs understand; only `full` may subscribe."},
          {"site_id", &self::site_id, optional_of(number<std::uint64_t>(0, ~std::uint64_t{0})),
           "Identifies its subscribers."},
      });
}

syntax<lisp_config> lisp_keys() {
  using self = lisp_config;
  const auto rates = mapping<self>(
      "rate_limit", "",
      {
          {"per_source", &self::per_source, number(1, greatest_lisp_rate), "Messages a second from one source."},
          {"per_eid", &self::per_eid, number(1, greatest_lisp_rate), "Its Map-Requests a second for one EID."},
      });
  return mapping<self>("lisp", "",
                       {
                           {"registration_lifetime", &self::registration_lifetime, duration(10s, 24h),
                            "How long a registration lives without a refresh."},
                           {"rate_limit", off_or(rates, [](self& out) { out.per_source = out.per_eid = 0; }),
                            "Limits on what the Map-Server accepts."},
                           {"sites", &self::sites, list_of(lisp_site_keys()), "Who may register EIDs."},
                       });
}

/// A port into the underlay or an attachment: `rows`, and the keys for a device of a real machine.
/// @param on_one_machine the key that stands instead of `interface` where `glocal up` makes the link.
template <class Port>
syntax<Port> port_keys(std::string_view id, std::string what, const std::string& on_one_machine,
                       std::vector<key<Port>> rows) {
  rows.emplace_back("interface", &Port::interface, device_or_card(),
                    "On a real machine, instead of `" + on_one_machine + "`.");
  rows.emplace_back("vlan", &Port::vlan, number<std::uint16_t>(1, dataplane::max_vlan), "Its VLAN on `interface`.",
                    if_absent("untagged"));
  auto rule = exactly_one_of(on_one_machine, "interface");
  if constexpr (std::is_same_v<Port, attachment_config>)
    rule.insert(rule.size() - 1, R"(, {"required": ["link"]})");
  return mapping<Port>(id, std::move(what), std::move(rows), std::move(rule))
      .checked([](const yaml_field& in, Port& out) {
        if (const auto vlan = in.find("vlan"); vlan && out.interface.empty())
          vlan->error("'vlan' needs an 'interface'", "remove it: the links that 'glocal up' makes are untagged");
      });
}

syntax<underlay_port> node_underlay_keys() {
  using self = underlay_port;
  auto rows = with_link_quality<self>({
      {"rloc", &self::rloc, sized_address(), "The edge's locator; no kernel may have it.", required},
      {"gateway", &self::gateway, address(), "The next hop, in the RLOC's subnet.", required},
      {"router", &self::router, name(), "The router that `glocal up` connects it to."},
  });
  const auto only_in_a_lab = [](const yaml_field& in, self& out) {
    if (!out.quality.is_perfect() && !out.interface.empty())
      in.error("only the links that 'glocal up' makes take delay, jitter, loss and rate", "use 'glocal fault link'");
  };
  const auto others =
      list_of(port_keys<self>("underlay_port", "an underlay port", "router", rows).checked(only_in_a_lab))
          .with_schema(items_between(0, max_underlay_ports - 1))
          .checked([](const yaml_field& in, std::vector<self>& out) {
            if (out.size() >= max_underlay_ports)
              in.error("more than " + std::to_string(max_underlay_ports) + " underlay ports", "remove some");
          });
  rows.emplace_back("also", &self::also, others,
                    "Up to " + std::to_string(max_underlay_ports - 1) + " backup ports, in order of preference.");
  return port_keys<self>("node_underlay", "a node's underlay", "router", std::move(rows)).checked(only_in_a_lab);
}

syntax<attachment_config> attachment_keys() {
  using self = attachment_config;
  const auto host = mapping<host_config>(
      "host", "a host",
      {
          {"name", &host_config::name, name(), "Its name for `glocal exec`.", required},
          {"addresses", &host_config::addresses, list_of(sized_address()).with_schema(R"("minItems": 1)"),
           "Each in a gateway's subnet.", required},
      });
  return port_keys<self>(
             "attachment", "an attachment", "host",
             {
                 {"name", &self::name, name(), "Unique within the node.", required},
                 {"tenant", &self::tenant, tenant(), "Each tenant has its own address space."},
                 {"gateway", &self::gateways,
                  one_or_list_of(sized_address()).with_schema(items_between(1, dataplane::max_port_addresses)),
                  "The edge's address in each of up to " + std::to_string(dataplane::max_port_addresses) + " subnets.",
                  required},
                 {"prefixes", &self::prefixes, list_of(prefix()).with_schema(R"("minItems": 1)"),
                  "The EIDs behind this port. The longest match wins, and other edges may have the same.",
                  if_absent("the gateways' subnets")},
                 {"priority", &self::priority, number<std::uint8_t>(0, 254),
                  "Of the live edges that have a prefix, those with the lowest get its traffic."},
                 {"weight", &self::weight, number<std::uint8_t>(1, 255),
                  "This edge's share of the flows, among edges of one priority."},
                 {"border", &self::border, optional_of(boolean()),
                  "It leads to other networks, whose hosts may send by any border of the tenant.",
                  if_absent("whether it has a default route, or `bgp` with a neighbour that is no "
                            "[BNG](routing.md#bgp-with-a-bng)")},
                 {"via", &self::via, one_or_list_of(address()).with_schema(items_between(0, 2)),
                  "The router to prefixes beyond the link, one per IP version; for IPv6 it may be link-local."},
                 {"roaming", &self::roaming, list_of(prefix()), "EIDs of other attachments whose hosts may move here."},
                 {"unmatched", &self::drops_unmatched, choice<bool>({{"forward", false}, {"drop", true}}),
                  "What happens to traffic of no service that enters or would leave here."},
                 {"mtu", &self::mtu, mtu(), "At least " + std::to_string(least_ipv6_mtu) + " with IPv6."},
                 {"host", &self::host, optional_of(host), "A namespace that `glocal up` creates behind the port."},
                 {"link", &self::link, name(), "One of `links`, instead of `host`."},
                 {"router_advertisements", &self::advertises, optional_of(boolean()),
                  "Whether hosts learn their IPv6 router and prefixes from the edge.",
                  if_absent("unless it is a border, or has `via` or `bgp`")},
                 {"dhcp_relay", &self::dhcp_servers, one_or_list_of(address()),
                  "The DHCP and DHCPv6 servers to relay to."},
                 {"vrrp", &self::vrrp, optional_of(vrrp_keys()), "Addresses that the edges on this link share."},
                 {"bgp", &self::bgp, optional_of(bgp_keys()), "BGP sessions with routers on this link."},
                 {"outer_vlan", &self::outer_vlan, number<std::uint16_t>(1, dataplane::max_vlan),
                  "The 802.1ad service tag before `vlan`.", if_absent("none")},
             })
      .checked([](const yaml_field& in, self& out) {
        if (in.find("prefixes"))
          return;
        for (const auto& gateway : out.gateways)
          if (!gateway.address.is_unspecified() && !is_v6_link_local(gateway.address))
            out.prefixes.push_back(gateway.subnet());
      });
}

syntax<std::vector<role>> roles() {
  std::vector<std::pair<std::string_view, std::optional<role>>> words;
  for (const auto each : {role::edge, role::store, role::mano, role::lisp})
    words.emplace_back(to_string(each), each);
  return converted<std::vector<role>>(
      non_empty(list_of(choice(words)), "a node needs a role", "roles: edge, store, mano")
          .with_schema(R"("uniqueItems": true)"),
      [](const yaml_field& in, auto& written, std::vector<role>& out) {
        for (const auto& one : written)
          if (one && std::ranges::count(out, *one) > 0)
            in.error("role " + node::quoted(to_string(*one)) + " is listed twice", "name each role once");
          else if (one)
            out.push_back(*one);
      });
}

syntax<cpu_set> cpu_list() {
  return {
      either(range_of_numbers(0, max_cpus - 1), text_matching("`\"0-3,8\"`", "[0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*")),
      [](const yaml_field& in, cpu_set& out) {
        const auto advice = "write numbers below " + std::to_string(max_cpus) + " and ranges of them: \"0-3,8\"";
        if (!in.reader.scalar(in.value, in.key, advice))
          return;
        if (auto read = parse_cpu_list(in.value.text))
          out = std::move(*read);
        else
          in.error(node::quoted(in.value.text) + " is not a list of CPUs", advice);
      }};
}

syntax<std::string> time_zone_name() {
  return text().checked([](const yaml_field& in, std::string& name) {
    if (in.is_scalar() && find_time_zone(name) == nullptr)
      in.error("unknown time zone " + node::quoted(name),
               "write a name of /usr/share/zoneinfo, such as Europe/Berlin or UTC");
  });
}

syntax<subscriber_settings> subscriber_keys() {
  using self = subscriber_settings;
  return mapping<self>(
      "subscribers", "",
      {{"case_sensitive_names", &self::names,
        member<members::name_rule>(&members::name_rule::is_case_sensitive, boolean()),
        "Whether `Dave` and `dave` are two subscribers. After a change, load the records and the sets of names again."},
       {"unique_circuit_ids", &self::has_unique_circuit_ids, boolean(),
        "No two access nodes use the same circuit id, so the label of a DHCP lease needs no remote id."},
       {"time_zone", &self::time_zone, time_zone_name(),
        "In which the hours, days and months of [usage](subscribers.md#usage) begin, such as `Europe/Berlin`."},
       {"sites", &self::sites, list_of(text()), "The sites that subscribers' records may name."}});
}

syntax<radius_config> radius_keys() {
  using self = radius_config;
  const auto attribute = choice<std::uint8_t>({{"User-Name", 1},
                                               {"Filter-Id", 11},
                                               {"Class", 25},
                                               {"Called-Station-Id", 30},
                                               {"Calling-Station-Id", 31},
                                               {"Connect-Info", 77},
                                               {"NAS-Port-Id", 87},
                                               {"Framed-Pool", 88}});
  return mapping<self>(
             "radius", "a node's RADIUS accounting",
             {
                 {"listen", &self::listen, endpoint_read_by(&yaml_reader::listen_endpoint),
                  "The UDP address; the usual port is 1813.", required},
                 {"secret", &self::secret, secret_text(),
                  "The secret that the gateways share; give this or `secret_file`."},
                 {"secret_file", &self::secret_file, file_path(), "A file with the secret; mode 0600."},
                 {"sets", &self::sets,
                  non_empty(one_or_list_of(name()), "'sets' is empty", "name the sets that gateways may change"),
                  "The sets that gateways may change.", if_absent("none")},
                 {"set_attribute", &self::set_attribute, attribute, "The attribute that names a session's sets."},
                 {"label_attribute", &self::label_attribute, attribute, "The attribute that becomes the label."},
                 {"default_set", &self::default_set, name(), "For sessions that name none of `sets`.",
                  if_absent("they are in no set")},
                 {"tenant", &self::tenant, tenant(), "Whose addresses the gateways give out."},
                 {"interim_interval", &self::interim_interval, duration(1s, 24h),
                  "How often the gateways send Interim-Updates. A session ends when three are missing.",
                  if_absent("as each session shows it")},
                 {"history_days", &self::history_days, number(1, 36'500),
                  "For how long it is kept who held an address."},
                 {"backlog_mib", &self::backlog_mib, number(1, 4096),
                  "The most that requests may take on the disk while they wait for the store; about 400 bytes each."},
             },
             exactly_one_of("secret", "secret_file"))
      .checked([](const yaml_field& in, self&) { check_one_secret(in, "'radius'"); });
}

syntax<std::optional<openflow_config>> openflow_keys() {
  using self = openflow_config;
  constexpr std::uint8_t last_table = 254; // OFPTT_MAX
  const auto keys = optional_of(mapping<self>(
      "openflow", "an OpenFlow switch",
      {
          {"connect", &self::connect, optional_of(endpoint_read_by(&yaml_reader::switch_endpoint)),
           "Where the switch listens; the usual port is 6653."},
          {"listen", &self::listen, optional_of(endpoint_read_by(&yaml_reader::controller_endpoint)),
           "Instead of `connect`: where the edge waits for the switch."},
          {"tls", &self::tls, tls(), "TLS for the session; `auto` is on unless its address is loopback."},
          {"interface", &self::interface, device_or_card(), "The device of this machine that leads to the switch.",
           required},
          {"port", &self::port, device(), "The switch's port at the other end, by name or number.", required},
          {"bridge", &self::bridge, device(),
           "An Open vSwitch bridge on this machine. It gets the instances' arms, and needs no `connect` or `listen`."},
          {"database", &self::database, file_path(), "The socket of that bridge's database."},
          {"tunnel", &self::tunnel, device(), "The switch's VXLAN-GPE port.",
           if_absent("the overlay goes by the software switch")},
          {"entries", &self::entries, number(1, 1u << 18), "The most entries for flows.",
           if_absent("what the switch takes")},
          {"first_table", &self::first_table, number<std::uint8_t>(1, last_table - 1),
           "The edge uses table 0, this table and the next."},
      }));
  return {either(one_word_of({"private"}), keys.description),
          [read = keys.read](const yaml_field& in, std::optional<self>& out) {
            if (in.is_word("private"))
              out = self{.is_private = true};
            else if (in.is_scalar())
              in.error("unknown switch " + node::quoted(in.value.text),
                       "write private, or {connect: ADDRESS:6653, interface: DEVICE, port: PORT}");
            else
              read(in, out);
          }};
}

syntax<node_config> node_keys() {
  using self = node_config;
  const auto map_server = mapping<self>(
      "node_lisp", "a node's Map-Server",
      {{"listen", &self::lisp_listen, one_or_list_of(address()), "Local addresses for UDP port 4342.", required}});
  const auto hardware = mapping<self>(
      "switch", "an edge's switch",
      {{"openflow", &self::openflow, openflow_keys(), "With `private`, `glocal up` makes an Open vSwitch.", required}});
  const auto api = mapping<api_config>(
      "api", "a node's API",
      {
          {"listen", &api_config::listen, endpoint_read_by(&yaml_reader::listen_endpoint),
           "Any address but loopback needs a token.", required},
          {"token_file", &api_config::token_file, file_path(), "The token that may do everything; mode 0600.",
           if_absent("the API only reads")},
          {"read_token_file", &api_config::read_token_file, file_path(), "A token that may only read."},
          {"metrics_token_file", &api_config::metrics_token_file, file_path(), "A token for `/metrics` alone."},
          {"tls", &api_config::tls, tls(), "HTTPS; `auto` is on if nodes use TLS and `listen` is not loopback."},
      });
  return mapping<self>(
             "node", "a node",
             {
                 {"name", &self::name, name(), "Any name but `ca`.", required},
                 {"roles", &self::roles, roles(), "A cluster needs an edge, a store and a mano.", required},
                 {"control", &self::control, endpoint_read_by(&yaml_reader::control_endpoint),
                  "Where other nodes reach it, in `management`.", required},
                 {"failure_domain", &self::failure_domain, name(), "A store node's rack or site; name all or none."},
                 {"register_port", &self::register_port, number<std::uint16_t>(1, 65'536 - register_port_count),
                  "The first of a store node's four ports for the register's etcd.",
                  if_absent("100 above the port of `control`")},
                 {"underlay", &self::underlay, optional_of(node_underlay_keys()),
                  "Required on edges: the port into the underlay."},
                 {"attachments", &self::attachments, list_of(attachment_keys()),
                  "An edge's ports to hosts and networks."},
                 {"switch", hardware, "The [OpenFlow switch](openflow.md) that has an edge's ports.",
                  if_absent("they are devices of its machine")},
                 {"lcores", &self::lcores, number(1, greatest_lcores), "Threads of an edge's data plane."},
                 {"cpu_set", &self::cpus, cpu_list(), "The CPUs for its threads and VNF instances.",
                  if_absent("inherited")},
                 {"realtime", &self::realtime, boolean(), "Real-time priority for its threads; needs CAP_SYS_NICE."},
                 {"resources", &self::resources, resources_keys(), "What an edge's VNF instances may reserve.",
                  if_absent("no limit")},
                 {"lisp", map_server, "Where its Map-Server listens.", if_absent("all addresses")},
                 {"api", &self::api, optional_of(api), "The HTTP API over TCP, beside the Unix socket."},
                 {"radius", &self::radius, optional_of(radius_keys()),
                  "On a store or MANO node: [RADIUS accounting](subscribers.md#radius-accounting) says who holds "
                  "addresses."},
                 {"set_memory_mib", &self::set_memory_mib, number(1, 1u << 24),
                  "What an edge's [sets](subscribers.md) may take together.", if_absent("its free memory")},
             })
      .checked([](const yaml_field& in, self& out) {
        if (out.openflow && out.openflow->is_private)
          out.openflow = private_switch_of(out.name);
        if (const auto radius = in.find("radius");
            radius && !out.roles.empty() && !out.has(role::store) && !out.has(role::mano))
          radius->error("'radius' changes sets, which needs the role store or mano", "move it to such a node");
      });
}

syntax<model::vnf_instance> instance_keys() {
  using self = model::vnf_instance;
  return mapping<self>("instance", "an instance",
                       {
                           {"name", &self::name, name(), "Unique among nodes, routers, hosts and instances.", required},
                           {"class", &self::vnf_class, name(), "Its VNF class.", required},
                           {"node", &self::node, name(), "The edge that runs it.", required},
                           {"capacity", &self::capacity, number(1, greatest_capacity),
                            "Connections that it handles well.", if_absent("its class's")},
                       });
}

const syntax<cluster_config>& cluster_keys() {
  using self = cluster_config;
  static const auto all = mapping<self>(
      "cluster", "a cluster file",
      {
          {"cluster", &self::name, name(), "The cluster's name.", required},
          {"management", &self::management, prefix(), "The subnet for control and store traffic.", required},
          {"underlay", &self::underlay, underlay_keys(), "The IP network between the edges.", required},
          {"arms", &self::arms, arms_keys(), "The addresses of VNF arms; they may overlap only default routes."},
          {"flow", &self::flow, flow_keys(), "Flow tables and timeouts of all edges."},
          {"flow_records", &self::flow_records, flow_record_keys(), "Export of flow records and NAT events.",
           if_absent("none")},
          {"poll", &self::poll, choice<poll_mode>({{"adaptive", poll_mode::adaptive}, {"busy", poll_mode::busy}}),
           "Whether idle lcores sleep or spin."},
          {"faults", &self::allows_faults, choice<bool>({{"refused", false}, {"allowed", true}}),
           "Whether `glocal fault` works on real machines; in a lab it always does."},
          {"store", &self::store, store_keys(), "The store of the global state."},
          {"security", &self::security, security_keys(), "TLS between nodes."},
          {"lisp", &self::lisp, lisp_keys(), "The Map-Server of nodes with the role `lisp`."},
          {"nodes", &self::nodes,
           non_empty(list_of(node_keys()), "a cluster needs nodes", "add a node with the roles edge, store and mano"),
           "One glocald each.", required},
          {"links", &self::links, list_of(shared_link_keys()), "Links of several edges and hosts, for `glocal up`."},
          vnf_classes_key(),
          {"instances", &self::instances, list_of(instance_keys()), "VNF instances at fixed edges."},
          services_key(),
          sets_key(),
          {"subscribers", &self::subscribers, subscriber_keys(),
           "Names, days and sites of [subscribers](subscribers.md)."},
      });
  return all;
}

} // namespace
} // namespace grammar

const grammar::table_description& cluster_file_keys() {
  return *grammar::cluster_keys().description.tables.front();
}

cluster_config read_cluster(const yaml_tree& tree, config_report& report, const std::string& file) {
  cluster_config out;
  out.management.length = unreadable_length;
  yaml_reader reader{tree, report, file.substr(0, file.rfind('/') + 1)};
  grammar::cluster_keys().read({reader, tree.root(), {}}, out);
  settle_affinities(tree, out, out.services.size());
  const auto nodes = by_name(out.nodes);
  const auto classes = by_name(out.vnf_classes);
  for (auto& instance : out.instances) {
    if (const auto at = nodes.find(instance.node); at != nodes.end() && at->second->underlay)
      instance.rloc = at->second->underlay->rloc.address;
    instance.has_capacity_of_class = instance.capacity == 0;
    if (const auto of = classes.find(instance.vnf_class); of != classes.end() && instance.has_capacity_of_class)
      instance.capacity = of->second->capacity;
  }
  return out;
}

} // namespace glocal::node
