#include "actors/edge/service/subscriber_ring.hpp"
#include "actors/edge/shared/set_rules.hpp"
#include "actors/model/keys.hpp"
#include "actors/sets/memory_rows_test.hpp"
#include "actors/sets/set_collector.hpp"
#include "node/sets/set_bounds.hpp"
#include "node/sets/set_replica.hpp"
#include "store/testing/temporary_directory_test.hpp"

#include <fstream>
#include <random>
#include <thread>

using namespace glocal;
using namespace glocal::node;
using namespace glocal::actors::testing;
using dataplane::membership;
using dataplane::rule_action;

namespace {

dataplane::packet_fields packet_of(const std::string& tuple, std::uint8_t dscp = 0) {
  const auto read = parse_five_tuple(tuple).value();
  return {read.source, read.destination, read.source_port, read.destination_port, 0, 0, read.protocol, dscp};
}

/// 10.1.0.0 and those that follow it.
std::string address_lines(std::uint32_t first, std::uint32_t count, const std::string& label = "") {
  std::string out;
  for (auto number = first; number < first + count; ++number)
    out += to_string(ip_address::v4(0x0a01'0000 + number)) + (label.empty() ? "" : '\t' + label) + '\n';
  return out;
}

/// Two subscriber edges with 10.1.0.0/16 and 10.2.0.0/16, and a border.
struct set_world : memory_sets {
  set_world() {
    for (const auto& [name, prefix] :
         {std::pair{"one", "10.1.0.0/16"}, {"two", "10.2.0.0/16"}, {"border", "0.0.0.0/0"}}) {
      auto& node = config.nodes.emplace_back();
      node.name = name;
      node.roles = {role::edge};
      node.attachments.emplace_back().prefixes = {parse_prefix(prefix).value()};
    }
    checks = checks_of_edges(editor.rows(), config, [](const std::string&) { return false; });
    sets.use({});
  }

  void follow(set_replica& by, const set_scope& scope = {}) const {
    by.follow(head("kids"), scope);
    by.keep_copy(head("kids"));
  }
  [[nodiscard]] membership ask(const std::string& source) const {
    return sets.ask(0, {"kids"}, packet_of("tcp " + source + ":1 > 203.0.113.9:80"));
  }

  cluster_config config;
  store::temporary_directory directory;
  std::filesystem::path copy = directory.path() / "kids";
  actors::edge_sets sets;
  set_replica replica{"kids", editor.rows(), sets, copy};
};

/// The classifiers of an edge with one stateful service.
struct classified {
  classified(const actors::edge_sets& sets, const model::match_sets& named, const dataplane::rule_match& match = {}) {
    model::service service;
    service.matches = {match};
    service.sets = {{0, named}};
    const auto none = actors::first_classifiers({}).value().rules;
    rules = actors::with_sets({none}, actors::compile_set_rules({{7, service}}), sets).by_tenant.at(0);
  }
  [[nodiscard]] static rule_action action(const dataplane::classifier_ptr& of, const std::string& tuple,
                                          std::uint8_t dscp = 0) {
    const auto found = of ? of->find(packet_of(tuple, dscp)) : std::nullopt;
    return found ? static_cast<rule_action>(found->action) : rule_action::pass;
  }
  [[nodiscard]] rule_action operator()(const std::string& tuple, std::uint8_t dscp = 0) const {
    return action(rules.rules, tuple, dscp);
  }

  dataplane::set_classifier::tenant_rules rules;
};

} // namespace

TEST_CASE("the store and an edge have a set's members after any loads, changes and compactions") {
  const auto seed = GENERATE(1u, 2u, 3u);
  INFO("seed " << seed);
  std::mt19937 random{seed};
  set_world world;
  constexpr std::uint32_t addresses = 3000;
  std::vector<bool> is_member(addresses, true);
  world.editor.load("kids", list_of_lines(address_lines(0, addresses, std::string(100, 'x'))));
  for (int step = 0; step < 450; ++step) {
    const auto count = static_cast<std::uint32_t>(random() % 2 == 0 ? 1 : 600),
               first = static_cast<std::uint32_t>(random() % (addresses - count));
    const bool adds = random() % 2 == 0;
    const auto some = list_of_lines(address_lines(first, count));
    world.editor.change("kids", adds ? some : members::member_list{}, adds ? members::member_list{} : some);
    std::fill_n(is_member.begin() + first, count, adds);
    world.editor.fold("kids");
    if (step == 0 || random() % 8 == 0)
      world.follow(world.replica);
  }
  world.follow(world.replica);
  CHECK(world.head("kids").log_start > 0);
  CHECK(world.replica.state().builds == 1);
  const auto count = static_cast<std::size_t>(std::ranges::count(is_member, true));
  CHECK(actors::count_members(world.editor.rows(), world.head("kids")) == count);
  CHECK(actors::read_members(world.editor.rows(), world.head("kids")).size() == count);
  for (std::uint32_t i = 0; i < addresses; ++i)
    REQUIRE((world.ask(to_string(ip_address::v4(0x0a01'0000 + i))) == membership::yes) == is_member[i]);
}

TEST_CASE("a load that the store breaks off at any call changes nothing, and its rows are collected") {
  set_world world;
  world.editor.load("kids", list_of_lines("10.1.0.7\talice\n"));
  const auto rows = world.table.size();
  const auto large = list_of_lines(address_lines(0, 5000, std::string(100, 'x')));
  for (std::size_t calls = 0; calls < 9; ++calls) {
    world.calls_left = calls;
    CHECK_THROWS_AS(world.editor.load("kids", large), actors::set_error);
    world.calls_left = SIZE_MAX;
    CHECK(world.lines("kids") == "10.1.0.7\talice\n");
  }
  actors::set_collector collector;
  const std::chrono::steady_clock::time_point now;
  CHECK(collector.collect(world.editor.rows(), now) == 0);
  CHECK(collector.collect(world.editor.rows(), now + actors::set_collector::grace / 2) == 0);
  CHECK(collector.collect(world.editor.rows(), now + actors::set_collector::grace) > 0);
  CHECK(world.table.size() == rows);
  CHECK(world.lines("kids") == "10.1.0.7\talice\n");
}

TEST_CASE("a set beyond an edge's memory or the classifier's bounds never reaches the store") {
  set_world world;
  std::string ranges;
  for (int i = 0; i < 2000; ++i)
    ranges += "proto=tcp,sport=" + std::to_string(i) + "-" + std::to_string(65'535 - i) + "\n";
  CHECK_THROWS_WITH(world.editor.load("kids", list_of_lines(ranges)), Catch::Contains("classifier can't hold"));
  CHECK_THROWS_WITH(world.editor.change("kids", list_of_lines(ranges), {}), Catch::Contains("classifier can't hold"));
  CHECK(world.table.empty());

  const auto of_one = list_of_lines(address_lines(0, 20'000));
  world.table[model::keys::set_room("two")].value = "1000000";
  CHECK_NOTHROW(world.editor.load("others", of_one));
  world.table[model::keys::set_room("border")].value = "1000000";
  CHECK_THROWS_WITH(world.editor.load("kids", of_one), Catch::Contains("edge border would need"));
  CHECK_FALSE(world.editor.rows().head_of("kids"));
}

TEST_CASE("an edge starts from its own copy, unless that is damaged or the store's history is another") {
  set_world world;
  world.editor.load("kids", list_of_lines("10.1.0.7\n"));
  const auto backup = world.table;
  world.editor.change("kids", list_of_lines("10.1.0.8\n"), {});
  world.follow(world.replica);
  const auto what = GENERATE(as<std::string>{}, "nothing", "damage", "restore");
  if (what == "damage")
    std::fstream{world.copy, std::ios::in | std::ios::out}.seekp(68).put('?');
  if (what == "restore")
    world.table = backup;
  world.editor.change("kids", list_of_lines("10.1.0.9\n10.1.0.10\n"), {});
  set_replica next{"kids", world.editor.rows(), world.sets, world.copy};
  world.data_reads = 0;
  world.follow(next);
  CHECK((world.data_reads == 0) == (what == "nothing"));
  CHECK(std::filesystem::exists(world.copy.string() + ".damaged") == (what == "damage"));
  CHECK(world.ask("10.1.0.7") == membership::yes);
  CHECK(world.ask("10.1.0.8") == (what == "restore" ? membership::no : membership::yes));
  CHECK(world.ask("10.1.0.10") == membership::yes);
}

TEST_CASE("a subscriber edge leaves out the members behind other edges, and lets nothing past their chain") {
  set_world world;
  world.editor.load("kids",
                    list_of_lines(address_lines(0, 10'000, std::string(100, 'x')) + "10.2.0.7\n198.51.100.1\n"));
  CHECK(set_scope{world.config, world.config.nodes[2]}.elsewhere().empty());
  world.data_reads = 0;
  world.follow(world.replica, {world.config, world.config.nodes[1]});
  CHECK(world.replica.state().members == 2);
  CHECK(world.data_reads == 2); // the index and the last row
  const classified edge{world.sets, {"kids"}};
  CHECK(edge("tcp 10.2.0.7:1 > 10.1.0.9:80") == rule_action::decide);
  CHECK(edge("tcp 10.2.0.8:1 > 203.0.113.9:80") == rule_action::pass);
  CHECK(edge("tcp 10.2.0.8:1 > 10.1.0.9:80") == rule_action::possible_reply);
  CHECK(classified::action(edge.rules.on_delivery, "tcp 10.1.0.9:1 > 10.2.0.7:80") == rule_action::reply);
  CHECK(classified::action(edge.rules.on_delivery, "tcp 10.1.0.9:1 > 10.2.0.8:80") == rule_action::pass);
}

TEST_CASE("no flow begins past a service whose set is not read, and a set that the store lacks is empty") {
  actors::edge_sets sets;
  sets.await_list();
  dataplane::rule_match web;
  web.destination_ports = {80, 80};
  for (int listed = 0; listed < 2; ++listed) {
    const classified edge{sets, {"kids"}, web};
    CHECK(edge("tcp 10.1.0.7:1 > 203.0.113.9:80") == rule_action::unread);
    CHECK(edge("tcp 203.0.113.9:80 > 10.1.0.7:1") == rule_action::unread);
    CHECK(edge("tcp 10.1.0.7:1 > 203.0.113.9:22") == rule_action::pass);
    sets.list({"kids"});
  }
  CHECK(classified{sets, {"others"}, web}("tcp 10.1.0.7:1 > 203.0.113.9:80") == rule_action::pass);
}

TEST_CASE("members are matches, and only those that are addresses count as sources and destinations") {
  set_world world;
  world.editor.load("kids",
                    list_of_lines("10.1.0.7\n2001:db8::/56\nsrc=10.1.0.8,proto=tcp,dport=80\nsrc=10.1.0.9,dscp=46\n"));
  world.follow(world.replica);
  const classified whole{world.sets, {"kids"}}, sources{world.sets, {"", "kids"}},
      both{world.sets, {"", "kids", "kids"}};
  CHECK(whole("udp [2001:db8::5]:1 > [2001:db8:f::9]:53") == rule_action::decide);
  CHECK(whole("tcp 10.1.0.8:1 > 203.0.113.9:80") == rule_action::decide);
  CHECK(whole("tcp 10.1.0.8:1 > 203.0.113.9:81") == rule_action::pass);
  CHECK(whole("tcp 203.0.113.9:80 > 10.1.0.8:1") == rule_action::reply);
  CHECK(sources("tcp 10.1.0.8:1 > 203.0.113.9:80") == rule_action::pass);
  CHECK(sources("tcp 10.1.0.7:1 > 203.0.113.9:80") == rule_action::decide);
  CHECK(both("tcp 10.1.0.7:1 > 203.0.113.9:80") == rule_action::pass);
  CHECK(both("tcp [2001:db8::5]:1 > [2001:db8::6]:80") == rule_action::decide);
  // A first packet without the DSCP does not speak for later ones, and replies have any.
  CHECK(whole("udp 10.1.0.9:1 > 203.0.113.9:9", 46) == rule_action::decide);
  CHECK(whole("udp 10.1.0.9:1 > 203.0.113.9:9") == rule_action::pass);
  CHECK(classified::action(whole.rules.by_packet, "udp 10.1.0.9:1 > 203.0.113.9:9") == rule_action::decide);
  CHECK(whole("udp 203.0.113.9:9 > 10.1.0.9:1") == rule_action::possible_reply);
}

TEST_CASE("a match leaves out the flows of its exceptions, and their replies") {
  set_world world;
  world.editor.load("kids", list_of_lines("10.1.0.7\n"));
  world.follow(world.replica);
  dataplane::rule_match homes, dns;
  homes.source = parse_prefix("10.1.0.0/16").value();
  dns.destination_ports = {53, 53};
  const model::match_sets narrowed{{}, {{dns}, {{}, {"", "kids"}}, {{}, {"", "never-loaded"}}}};
  const classified edge{world.sets, narrowed, homes};
  CHECK(edge("tcp 10.1.0.8:1 > 203.0.113.9:80") == rule_action::decide);
  CHECK(edge("tcp 203.0.113.9:80 > 10.1.0.8:1") == rule_action::reply);
  CHECK(edge("udp 10.1.0.8:1 > 203.0.113.9:53") == rule_action::pass);
  CHECK(edge("tcp 10.1.0.7:1 > 203.0.113.9:80") == rule_action::pass);
  CHECK(edge("tcp 203.0.113.9:80 > 10.1.0.7:1") == rule_action::pass);

  actors::edge_sets starting;
  starting.await_list();
  CHECK(classified{starting, narrowed, homes}("tcp 10.1.0.7:1 > 203.0.113.9:80") == rule_action::unread);
}

TEST_CASE("lookups see a batch of changes whole or not at all", "[threads]") {
  set_world world;
  const auto one = list_of_lines("10.1.0.7\n"), other = list_of_lines("10.1.0.8\n");
  world.editor.load("kids", one);
  world.follow(world.replica);
  const auto questions = world.sets.questions(0, {"kids"}).value_or(dataplane::set_questions{});
  const std::array packets{packet_of("tcp 10.1.0.7:1 > 203.0.113.9:80"), packet_of("tcp 10.1.0.8:1 > 203.0.113.9:80")};
  std::atomic<int> torn = 0;
  std::jthread reader{[&](const std::stop_token& stop) {
    for (std::array<membership, 2> answers{}; !stop.stop_requested(); std::this_thread::yield()) {
      dataplane::ask_sets(questions, packets, answers);
      torn += answers[0] == answers[1] ? 1 : 0;
    }
  }};
  for (int turn = 0; turn < 300; ++turn) {
    world.editor.change("kids", turn % 2 == 0 ? other : one, turn % 2 == 0 ? one : other);
    world.follow(world.replica);
  }
  CHECK(torn == 0);
}

TEST_CASE("a label is that of the sets which the tenant's services name") {
  set_world world;
  world.editor.load("kids", list_of_lines("10.1.0.7 alice\n"));
  world.follow(world.replica);
  const auto address = parse_ip("10.1.0.7").value();
  CHECK(world.sets.label_of(0, address) == "alice");
  world.sets.use({{"kids", {{7}}}});
  CHECK(world.sets.label_of(7, address) == "alice");
  CHECK(world.sets.label_of(0, address).empty());
}

TEST_CASE("subscribers are spread over a class's instances, and only those of one that goes move") {
  const actors::subscriber_ring three{{"a", "b", "c"}}, reordered{{"c", "a", "b"}}, two{{"a", "b"}};
  std::map<std::string, int> shares;
  for (std::uint32_t i = 0; i < 3000; ++i) {
    const auto address = ip_address::v4(0x0a01'0000 + i);
    const auto& own = three.instance_of(0, address);
    ++shares[own];
    REQUIRE(reordered.instance_of(0, address) == own);
    REQUIRE((own == "c" || two.instance_of(0, address) == own));
  }
  for (const auto* name : {"a", "b", "c"})
    CHECK(shares[name] > 850);
}

TEST_CASE("a member that an upload has with two labels is refused at the second") {
  members::member_list list;
  const auto bad = actors::add_lines(list, "10.1.0.7 alice\n10.1.0.7\n10.1.0.7 alice\n10.1.0.7 bob\n");
  CHECK(bad.value_or(members::bad_line{}).line == 4);
}

TEST_CASE("an upload takes ranges and netmasks, and refuses a line that is ambiguous") {
  members::member_list list;
  const auto bad = actors::add_lines(list, "10.1.0.1 - 10.1.0.3\n10.2.0.0 255.255.0.0 ; x\n10.3.0.1 10.3.0.2\n");
  CHECK(bad.value_or(members::bad_line{}).line == 3);
  CHECK(list.size() == 3);
  CHECK(list.containing(parse_prefix("10.2.9.9").value()).size() == 1);
}
