#include "actors/model/subscriber_keys.hpp"
#include "actors/radius/radius_sessions.hpp"
#include "actors/sets/memory_rows_test.hpp"
#include "actors/subscribers/flow_endings.hpp"
#include "actors/subscribers/lease_book.hpp"

#include <spdlog/fmt/fmt.h>

#include <random>

using namespace glocal;
using namespace glocal::actors;
using namespace radius::status;

namespace {

/// In seconds since 1970; the tests' times are relative to it.
constexpr unix_ms morning_s = 1'800'000'000;

std::string four_bytes(unix_ms number) {
  return {static_cast<char>(number >> 24), static_cast<char>(number >> 16), static_cast<char>(number >> 8),
          static_cast<char>(number)};
}

/// A request as its gateway would write it. Empty texts are left out.
struct told {
  std::uint32_t status = start;
  std::string session, plan{};
  int at_s = 0, began_s = 0;
  std::string address = "10.1.0.7", user = "user-" + session, gateway = "bng";
  std::vector<std::pair<std::uint8_t, std::string>> more{};

  [[nodiscard]] radius::request request() const {
    namespace attribute = radius::attribute;
    radius::request out{0, fmt::format("{} {} {}", status, session, at_s), more, status};
    out.attributes.append_range(decltype(more){{1, user},
                                               {11, plan},
                                               {attribute::session_id, session},
                                               {attribute::nas_identifier, gateway},
                                               {attribute::event_timestamp, four_bytes(morning_s + at_s)},
                                               {attribute::session_time, four_bytes(at_s - began_s)}});
    std::erase_if(out.attributes, [](const auto& each) { return each.second.empty(); });
    if (!address.empty())
      out.addresses.emplace_back(attribute::framed_ip_address, parse_prefix(address).value());
    return out;
  }
};

struct accounting_world : testing::memory_sets {
  void tell(const std::vector<told>& all) {
    std::vector<radius::request> requests;
    std::ranges::transform(all, std::back_inserter(requests), &told::request);
    book.record(requests, now);
  }
  /// Each member, with its set in front.
  [[nodiscard]] std::string members() const {
    std::string out;
    for (const auto& [name, head] : editor.rows().heads())
      if (!model::own_sets::is_one(name))
        read_members(editor.rows(), head).each([&](members::record one) {
          out += fmt::format("{} {} {}\n", name, members::text_of(one.key), one.label);
        });
    return out;
  }
  [[nodiscard]] std::string holder_at(const std::string& address, int at_s) const {
    const auto found = held_at(history_of(editor.rows(), parse_prefix(address).value()), (morning_s + at_s) * 1000);
    return found.empty() ? "" : found.back().held.label;
  }
  [[nodiscard]] std::size_t rows_under(std::string_view keys) const { return editor.rows().scan(keys).size(); }

  unix_ms now = (morning_s + 100'000) * 1000;
  radius_config settings{{}, {}, {}, {"kids", "gold"}};
  holder_ledger holders{editor, {[] { return std::set<std::string>{"sites"}; }}};
  radius::rate_problems problems;
  radius::session_book book{holders, settings, problems, now};
};

} // namespace

TEST_CASE("a session's requests give the same sets one by one and together") {
  const std::string kids_a = "kids 10.1.0.7 user-a\n", kids_b = "kids 10.1.0.7 user-b\n";
  const told a_starts{start, "a", "kids"}, b_starts{start, "b", "kids", 20, 20};
  const auto [what, requests, wanted] = GENERATE_COPY(table<std::string, std::vector<told>, std::string>({
      {"a start", {a_starts}, kids_a},
      {"a stop that names no set", {a_starts, {stop, "a", "", 9}}, ""},
      {"a stop within the same second", {a_starts, {stop, "a"}}, ""},
      {"an interim that names none", {a_starts, {interim, "a", "", 9}}, kids_a},
      {"a start that was lost", {{interim, "a", "kids", 9}}, kids_a},
      {"a change of plan", {a_starts, {interim, "a", "gold"}}, "gold 10.1.0.7 user-a\n"},
      {"and back", {a_starts, {interim, "a", "gold"}, {interim, "a", "kids"}}, kids_a},
      {"a plan that is no set", {a_starts, {interim, "a", "blocked", 9}}, ""},
      {"a stop that was lost", {a_starts, {start, "b", "", 20, 20}}, ""},
      {"a late stop", {a_starts, b_starts, {stop, "a", "kids", 9}}, kids_b},
      {"a late interim", {a_starts, {stop, "a", "", 9}, {interim, "a", "kids", 5}}, ""},
      {"a start again after the stop", {a_starts, {stop, "a", "", 9}, a_starts}, ""},
      {"the id again for a later session", {a_starts, {stop, "a", "", 9}, {start, "a", "kids", 30, 30}}, kids_a},
      {"a stop without the address", {a_starts, {stop, "a", "", 9, 0, ""}}, ""},
      {"an address that comes late", {{start, "a", "kids", 0, 0, ""}, {interim, "a", "", 5}}, kids_a},
      {"another address", {a_starts, {interim, "a", "", 5, 0, "10.1.0.8"}}, "kids 10.1.0.8 user-a\n"},
      {"a service that ends", {a_starts, {start, "a:1", "kids", 5, 5}, {stop, "a:1", "kids", 9, 5}}, kids_a},
      {"a gateway's restart", {a_starts, {on, "0", "", 9, 9, ""}}, ""},
      {"and a late interim", {{on, "0", "", 9, 9, ""}, {interim, "a", "kids", 5}}, ""},
      {"another gateway's", {a_starts, {off, "0", "", 9, 9, "", "", "other"}}, kids_a},
  }));
  const bool together = GENERATE(false, true);
  INFO(what << (together ? ", together" : ""));
  accounting_world world;
  if (together)
    world.tell(requests);
  else
    for (const auto& each : requests)
      world.tell({each});
  CHECK(world.members() == wanted);
}

TEST_CASE("requests in any order, repeated and interrupted, leave the sets and the history as the gateways have them") {
  const auto seed = GENERATE(range(1U, 41U));
  INFO("seed " << seed);
  std::mt19937 draw{seed};
  const auto below = [&](int end) { return std::uniform_int_distribution{0, end - 1}(draw); };
  const auto any_plan = [&] { return std::array<std::string, 3>{"kids", "gold", "plain"}.at(below(3)); };

  // The model: sessions follow each other on each address. Two gateways count their ids alike.
  std::vector<told> requests;
  std::map<std::string, std::string> wanted_members;
  std::map<std::pair<std::string, int>, std::string> wanted_holders;
  std::array<int, 2> ids{};
  for (const std::string address : {"10.1.0.1", "10.1.0.2", "10.1.0.3"})
    for (int time = 0, left = 1 + below(4); left-- > 0; time += 10 + below(20)) {
      const auto gateway = below(2);
      told each{start, std::to_string(++ids.at(gateway)), any_plan(), time, time};
      each.user = fmt::format("user-{}", requests.size());
      each.gateway = std::to_string(gateway);
      each.address = below(4) == 0 ? "" : address;
      auto plan = each.plan;
      for (int interims = 1 + below(3); interims-- > 0;) {
        requests.push_back(each);
        each.status = interim;
        each.at_s = time += 10 + below(9);
        each.address = address;
        each.plan = below(2) == 0 ? "" : plan = any_plan();
      }
      requests.push_back(each);
      wanted_holders[{address, time + 1}] = each.user;
      time += 10;
      if (left > 0 || below(2) == 0) {
        requests.push_back(
            {stop, each.session, "", time, each.began_s, below(2) == 0 ? "" : address, each.user, each.gateway});
        wanted_holders[{address, time + 1}] = "";
      } else if (plan != "plain") {
        wanted_members[plan] += fmt::format("{} {} {}\n", plan, address, each.user);
      }
    }
  for (auto again = requests.size() / 2; again-- > 0;)
    requests.push_back(requests.at(below(static_cast<int>(requests.size()))));
  std::ranges::shuffle(requests, draw);

  accounting_world world;
  for (auto next = requests.begin(); next != requests.end();) {
    const std::vector some(next, next + std::min<std::ptrdiff_t>(1 + below(4), requests.end() - next));
    world.calls_left = below(3) == 0 ? static_cast<std::size_t>(below(12)) : SIZE_MAX;
    try {
      world.tell(some);
      next += std::ssize(some);
    } catch (const set_error& failure) { // they get no response, and come again
      REQUIRE(failure.why <= set_error::kind::unknown_outcome);
    }
  }
  world.calls_left = SIZE_MAX;
  CHECK(world.members() == wanted_members["gold"] + wanted_members["kids"]);
  for (const auto& [where, label] : wanted_holders) {
    INFO(where.first << " at " << where.second);
    CHECK(world.holder_at(where.first, where.second) == label);
  }
}

TEST_CASE("a new holder takes the address out of the sets that have the former's label, and ends its flows") {
  accounting_world world;
  for (const auto* name : {"suspended", "sites"})
    world.editor.load(name, testing::list_of_lines("10.1.0.7 user-a\n10.1.0.8 user-a\n"));
  world.editor.load("watched", testing::list_of_lines("10.1.0.7 case-17\n"));
  const auto before = world.members();
  const bool had_session = GENERATE(false, true);
  if (had_session) {
    world.tell({{start, "a"}, {stop, "a", "", 5}});
    world.tell({{start, "again", "", 7, 7, "10.1.0.7", "user-a"}});
    CHECK(world.members() == before);
    CHECK(world.rows_under(model::flow_ending::all) == 0);
  }
  world.tell({{start, "b", "", 20, 20}});
  CHECK(world.members() ==
        "sites 10.1.0.7 user-a\nsites 10.1.0.8 user-a\nsuspended 10.1.0.8 user-a\nwatched 10.1.0.7 case-17\n");
  const auto orders = world.editor.rows().scan(model::flow_ending::all);
  REQUIRE(orders.size() == 1);
  CHECK(model::flow_ending::of(orders[0].value).value().prefixes.contains(parse_prefix("10.1.0.7").value()));
}

TEST_CASE("a load replaces what files have put in, and an operator's label outlasts an Interim-Update") {
  accounting_world world;
  world.holders.load("kids", testing::list_of_lines("10.2.0.1\n"));
  world.tell({{start, "a", "kids"}, {start, "b", "kids", 0, 0, "10.1.0.8"}, {stop, "b", "", 5, 0, ""}});
  world.holders.load("kids", testing::list_of_lines("10.2.0.2\n"));
  CHECK(world.members() == "kids 10.1.0.7 user-a\nkids 10.2.0.2 \n");
  world.editor.change("kids", testing::list_of_lines("10.1.0.7 alice\n"), {});
  world.tell({{interim, "a", "kids", 9}});
  CHECK(world.members() == "kids 10.1.0.7 alice\nkids 10.2.0.2 \n");
  CHECK(world.rows_under(model::flow_ending::all) == 0);
}

TEST_CASE("a session expires when three of its regular interims are missing, and ended ones leave the store") {
  constexpr unix_ms minute = 60'000;
  accounting_world world;
  world.tell({{start, "a", "kids"}, {interim, "a", "", 300}, {interim, "a", "", 600}});
  world.tell({{start, "b", "kids", 0, 0, ""}, {interim, "b", "", 40, 0, "10.1.0.8"}}); // only for its address
  world.book.expire(world.now += 15 * minute);
  CHECK(world.members() == "kids 10.1.0.7 user-a\nkids 10.1.0.8 user-b\n");
  world.book.expire(world.now += 3 * minute);
  CHECK(world.members() == "kids 10.1.0.8 user-b\n");
  SECTION("it is back with its next one") {
    world.tell({{interim, "a", "", 1800}});
    CHECK(world.members() == "kids 10.1.0.7 user-a\nkids 10.1.0.8 user-b\n");
  }
  SECTION("its history stays for as long as it is wanted") {
    world.book.expire(world.now += 11 * minute);
    CHECK(world.rows_under("radius/") == 1);
    forget_history(world.editor.rows(), (morning_s + 900) * 1000);
    CHECK(world.holder_at("10.1.0.7", 100) == "user-a");
    forget_history(world.editor.rows(), (morning_s + 901) * 1000);
    CHECK(world.holder_at("10.1.0.7", 100).empty());
    CHECK(world.holder_at("10.1.0.8", 100) == "user-b");
  }
}

TEST_CASE("a session that 0.2.0 has stored goes on") {
  accounting_world world;
  world.editor.load("kids", testing::list_of_lines("10.1.0.7 user-a\n"));
  (void)world.editor.rows().execute({store::put_op{store::table::sets, "session/10.1.0.7/32", "77 open kids", 0},
                                     store::put_op{store::table::sets, "session/10.1.0.8/32", "78 stopped", 0}});
  world.holders.load("kids", {});
  CHECK(world.rows_under("session/") == 0);
  const auto later_s = static_cast<int>(std::max<unix_ms>(unix_now() / 1000 - morning_s, 0)) + 10;
  world.now = (morning_s + later_s + 10) * 1000;
  if (GENERATE(false, true))
    world.tell({{interim, "a", "", later_s}});
  CHECK(world.members() == "kids 10.1.0.7 user-a\n");
  world.tell({{stop, "a", "", later_s + 5}});
  CHECK(world.members().empty());
}

TEST_CASE("a request with another secret, or with an attribute that is cut short, is refused") {
  const auto packet = [](const std::string& attributes) {
    auto out = std::string{4, 9}.append(18, '\0') + std::string{40, 6, 0, 0, 0, 1} + attributes;
    radius::sign(out, "secret");
    return out;
  };
  const auto good = packet({123, 8, 0, 32, 0x20, 1, 0xd, static_cast<char>(0xb8)});
  CHECK(radius::parse_request(good + "padding", "secret").value().addresses.at(0).second ==
        parse_prefix("2001:db8::/32").value());
  CHECK(radius::parse_request(good, "Secret").error() == radius::refusal::wrong_secret);
  CHECK(radius::parse_request(good.substr(0, good.size() - 1), "secret").error() == radius::refusal::malformed);
  CHECK(radius::parse_request(packet({123, 6, 0, 32, 0x20, 1}), "secret").error() == radius::refusal::malformed);
  CHECK(radius::parse_request(packet({8, 9, 10}), "secret").error() == radius::refusal::malformed);

  const auto [route, wanted] = GENERATE(table<std::string, std::string>({
      {"10.1.80.0/29 0.0.0.0 1", "10.1.80.0/29"},
      {"10.1.80.0 255.255.255.248 0.0.0.0", "10.1.80.0/29"},
      {"192.0.2.0 10.1.0.7 1", "192.0.2.0/24"},
      {"10.1.80.5 0.0.0.0", "10.1.80.5/32"},
      {"2001:db8:5::/48 :: 1", "2001:db8:5::/48"},
      {"0.0.0.0/0 10.1.0.7", ""},
      {"vrf blue", ""},
  }));
  const auto routed =
      radius::parse_request(packet(std::string{22, static_cast<char>(route.size() + 2)} + route), "secret").value();
  CHECK((routed.addresses.empty() ? "" : to_string(routed.addresses[0].second)) == wanted);
}

TEST_CASE("a session has the rates that it has named last, until it ends") {
  using attribute = std::pair<std::uint8_t, std::string>;
  const auto of_vendor = [](int vendor, char type, const std::string& value) {
    return attribute{26, four_bytes(vendor) + type + static_cast<char>(value.size() + 2) + value};
  };
  const auto [named, wanted] = GENERATE_COPY(table<std::vector<attribute>, std::string>({
      {{of_vendor(14'988, 8, "2M/50M 4M/60M")}, "\tdown=50M up=2M"},
      {{of_vendor(14'988, 8, "512000")}, "\tdown=512k up=512k"},
      {{of_vendor(14'988, 8, "0/0")}, ""},
      {{of_vendor(14'122, 7, four_bytes(2'000'000)), of_vendor(14'122, 8, four_bytes(50'000'000))}, "\tdown=50M up=2M"},
      {{attribute{11, "50000/2000"}}, "\tdown=50M up=2M"},
      {{attribute{11, "in/out"}}, "\tdown=3M up=3M"},
  }));
  accounting_world world;
  const auto holders = [&] { return world.lines(model::own_sets::of_accounting(0)); };
  world.tell({{start, "a", "1000/1000"}});
  world.tell({{.status = interim, .session = "a", .at_s = 9, .more = named}});
  world.tell({{interim, "a", "", 19}, {interim, "a", "3000/3000", 5}});
  CHECK(holders() == "10.1.0.7\tuser-a" + wanted + "\n");
  world.tell({{stop, "a", "", 29}});
  CHECK(holders().empty());
}

TEST_CASE("a rate that can't be taken as it is never lifts a limit, and is reported while its session has it") {
  using attribute = std::pair<std::uint8_t, std::string>;
  const auto of_vendor = [](int vendor, char type, const std::string& value) {
    return attribute{26, four_bytes(vendor) + type + static_cast<char>(value.size() + 2) + value};
  };
  const std::string former = "down=1M up=1M";
  const auto [named, plan, said] = GENERATE_COPY(table<attribute, std::string, std::string>({
      {of_vendor(14'988, 8, "1k/1k"), "down=8k up=8k", "'1k/1k' is not between"},
      {of_vendor(14'988, 8, "1M/400G"), "down=100G up=1M", "so the plan is down=100G"},
      {of_vendor(14'988, 8, "10M/"), former, "'10M/' is not understood"},
      {of_vendor(14'988, 8, "2M / 50M"), former, "is not understood"},
      {of_vendor(14'122, 8, "50M"), former, "is no number of four bytes"},
      {attribute{11, "10,5000/2000"}, former, "is not understood"},
      {attribute{11, "50/5"}, former, "Filter-Id '50/5' is not between"},
  }));
  accounting_world world;
  world.tell({{start, "a", "1000/1000"}, {.status = interim, .session = "a", .at_s = 9, .more = {named}}});
  world.tell({{interim, "a", "", 19}});
  CHECK(world.lines(model::own_sets::of_accounting(0)) == "10.1.0.7\tuser-a\t" + plan + "\n");
  CHECK_THAT(world.problems.summary().value().examples.at(0), Catch::StartsWith("user-a: ") && Catch::Contains(said));

  radius::rate_problems after_restart;
  radius::session_book{world.holders, world.settings, after_restart, world.now}.expire(world.now);
  CHECK(after_restart.summary().value().sessions == 1);
  world.tell({GENERATE(told{stop, "a", "", 29}, told{interim, "a", "2000/2000", 29})});
  CHECK_FALSE(world.problems.summary());
}

TEST_CASE("a lease holds an address until another, but displaces neither a session nor a file's label") {
  accounting_world world;
  const auto lease = [&](const std::string& client, int at_s, int until_s = 0) {
    const auto ms = [](int seconds) { return (morning_s + seconds) * 1000; };
    (void)world.editor.rows().execute(
        {seen_lease{0, "10.1.0.7/32", client, ms(at_s), until_s != 0 ? ms(until_s) : 0}.row()});
    take_leases(world.holders);
  };
  const auto leases = [&] { return world.lines(model::own_sets::of_leases(0)); };
  world.editor.load("gold", testing::list_of_lines("10.1.0.7 user-a"));
  lease("one", 1);
  world.editor.load("kids", testing::list_of_lines("10.1.0.7 one"));
  lease("one", 5);
  CHECK(world.members() == "gold 10.1.0.7 user-a\nkids 10.1.0.7 one\n");
  CHECK(world.rows_under("end/") == 0);

  lease("two", 10);
  CHECK(leases() == "10.1.0.7\ttwo\n");
  CHECK(world.members() == "gold 10.1.0.7 user-a\n");
  CHECK(world.rows_under("end/") == 1);
  CHECK(world.holder_at("10.1.0.7", 3) + world.holder_at("10.1.0.7", 11) == "onetwo");

  world.tell({{start, "a", "kids", 9, 9}});
  lease("two", 20);
  lease("three", 25);
  CHECK(leases().empty());
  CHECK(world.members() == "gold 10.1.0.7 user-a\nkids 10.1.0.7 user-a\n");

  world.tell({{stop, "a", "", 30, 9}});
  lease("four", 40, 50);
  expire_leases(world.holders, (morning_s + 45) * 1000);
  CHECK(leases() == "10.1.0.7\tfour\n");
  expire_leases(world.holders, (morning_s + 99) * 1000);
  CHECK(leases() + world.holder_at("10.1.0.7", 49) + world.holder_at("10.1.0.7", 51) == "four");
  CHECK(world.rows_under("lease") == 0);
}
