#include "actors/model/subscriber_keys.hpp"
#include "actors/radius/backlog.hpp"
#include "actors/radius/new_holders.hpp"
#include "actors/radius/radius_sessions.hpp"
#include "actors/sets/memory_rows_test.hpp"
#include "actors/subscribers/flow_endings.hpp"
#include "actors/subscribers/lease_book.hpp"
#include "base/hash.hpp"
#include "base/os/state_file.hpp"

#include <spdlog/fmt/fmt.h>

#include <fstream>
#include <random>
#include <ranges>

#include <unistd.h>

using namespace glocal;
using namespace glocal::actors;
using namespace radius::status;

namespace {

/// In seconds since 1970; the tests' times are relative to it.
constexpr unix_ms morning_s = 1'800'000'000;
constexpr int month_s = 30 * 86'400;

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
  /// Its Acct-Delay-Time, and how far the gateway's clock is behind.
  std::optional<int> delay_s{};
  int behind_s = 0;
  std::string sender = "192.0.2.1";

  [[nodiscard]] radius::request request() const {
    namespace attribute = radius::attribute;
    radius::request out{0, fmt::format("{} {} {}", status, session, at_s), more, status};
    out.attributes.append_range(decltype(more){{1, user},
                                               {11, plan},
                                               {attribute::session_id, session},
                                               {attribute::nas_identifier, gateway},
                                               {attribute::event_timestamp, four_bytes(morning_s + at_s - behind_s)},
                                               {attribute::session_time, four_bytes(at_s - began_s)}});
    if (delay_s)
      out.attributes.emplace_back(attribute::delay_time, four_bytes(*delay_s));
    out.sender = parse_ip(sender).value();
    std::erase_if(out.attributes, [](const auto& each) { return each.second.empty(); });
    if (!address.empty())
      out.addresses.emplace_back(attribute::framed_ip_address, parse_prefix(address).value());
    return out;
  }
};

struct accounting_world : testing::memory_sets {
  explicit accounting_world(members::name_rule names = {}) : settings{.sets = {"kids", "gold"}, .names = names} {}

  [[nodiscard]] std::vector<radius::report> reports_of(const std::vector<told>& all) {
    std::vector<radius::report> out;
    for (const auto& each : all)
      if (auto said = report_of(each.request(), settings, clocks, now))
        out.push_back(std::move(*said));
    return out;
  }
  void tell(const std::vector<told>& all) { book.record(reports_of(all), now); }
  /// Each comes at the time of its event, or so much later as it says.
  void tell_in_time(const std::vector<told>& all) {
    for (auto each : all) {
      each.delay_s = each.delay_s.value_or(0);
      now = ((morning_s + each.at_s + *each.delay_s) * 1000) + 300;
      tell({each});
    }
  }
  void expire() { book.expire(book.sweep({0, now}), {0, now}); }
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
    const auto found = held_at(history_of(editor.rows(), parse_prefix(address).value(), {}), (morning_s + at_s) * 1000);
    return found.empty() ? "" : found.back().held.label;
  }
  [[nodiscard]] std::size_t rows_under(std::string_view keys) const { return editor.rows().scan(keys).size(); }

  unix_ms now = (morning_s + 50'000) * 1000;
  radius::accounting_rules settings;
  std::shared_ptr<holder_ledger> holders = std::make_shared<holder_ledger>(
      std::shared_ptr<set_editor>{&editor, [](auto*) {}},
      claim_rules{settings.names, [] { return set_uses{{"sites", {}}}; }, {"kids", "gold"}});
  radius::gateway_clocks clocks;
  radius::session_book book{holders, settings};
};

/// Is removed with what is in it.
struct backlog_directory {
  backlog_directory() = default;
  backlog_directory(const backlog_directory&) = delete;
  backlog_directory& operator=(const backlog_directory&) = delete;
  ~backlog_directory() {
    std::error_code ignored;
    std::filesystem::remove_all(path, ignored);
  }

  const std::filesystem::path path =
      std::filesystem::temp_directory_path() / ("glocal-backlog-" + std::to_string(::getpid()));
};

/// Three gateways with wrong clocks that jump, of which the first two were never given names of their own. Sessions
/// follow each other on each address.
class field_model {
public:
  struct delivery {
    int at_s = 0;
    told request;
  };

  explicit field_model(unsigned seed) : draw_{seed} {
    for (auto& jumps : jumps_)
      for (int from = -1; from < end_s; from += 1 + below(300))
        jumps[from] = std::array{0, 0, month_s, 400 * 86'400, -month_s, 3600}.at(below(6));
    for (const std::string address : {"10.1.0.1", "10.1.0.2", "10.1.0.3", "10.1.0.4"})
      for (int time = below(20), left = 1 + below(4); left-- > 0; time += 10 + below(20))
        add_session(address, time, left > 0 || below(2) == 0);
    std::ranges::stable_sort(deliveries, {}, &delivery::at_s);
    // The first gateway restarts. Behind a proxy only their next requests show that the second one's sessions go on.
    deliveries.push_back({end_s, from(0, {on, "0", "", end_s, end_s, "", ""})});
    for (auto& [gateway, update] : open_)
      if (gateway != 0) {
        update.at_s = end_s + 60;
        deliveries.push_back({update.at_s, from(gateway, update)});
      }
  }

  [[nodiscard]] int below(int end) { return std::uniform_int_distribution{0, end - 1}(draw_); }

  std::vector<delivery> deliveries;
  /// Names are in lower case.
  std::map<std::string, std::string> members_by_set;
  std::map<std::pair<std::string, int>, std::string> holders;

private:
  static constexpr int end_s = 1000;

  [[nodiscard]] told from(int gateway, told request) {
    request.gateway = gateway == 2 ? "named" : "accel-ppp";
    request.sender = fmt::format("192.0.2.{}", is_proxied_ ? 100 + below(2) : gateway);
    if (is_proxied_)
      request.more.emplace_back(radius::attribute::proxy_state, "1");
    request.behind_s = std::prev(jumps_.at(gateway).upper_bound(request.at_s))->second;
    request.delay_s = 0;
    if (!request.user.empty() && below(3) == 0)
      request.user[0] = 'U';
    return request;
  }

  /// Once or twice, and perhaps minutes late. @return when it comes first.
  int send(int gateway, const told& request, int not_before_s = 0) {
    int first = end_s;
    for (int copies = 1 + below(2); copies-- > 0;) {
      auto sent = from(gateway, request);
      const auto at = std::max(request.at_s + (below(2) == 0 ? below(200) : 0), not_before_s);
      sent.delay_s = at - request.at_s;
      first = std::min(first, deliveries.emplace_back(at, std::move(sent)).at_s);
    }
    return first;
  }

  void add_session(const std::string& address, int& time, bool ends) {
    const auto any_plan = [&] { return std::array<std::string, 3>{"kids", "gold", "plain"}.at(below(3)); };
    const auto gateway = below(3);
    told each{start, std::to_string(below(3)), any_plan(), time, time, address, fmt::format("user-{}", ++users_)};
    const bool is_host = below(3) == 0;
    if (is_host) { // of a subscriber whose queues have a session without addresses
      send(gateway, {start, "q" + each.session, "", time, time, "", each.user});
      each.more = {{radius::attribute::multi_session_id, "q" + each.session}};
    }
    const auto known_at = send(gateway, each);
    if (!is_host && below(2) == 0) {
      told service{start, "s" + each.session, "gold", time + 4, time + 4, address, each.user};
      service.more = {{radius::attribute::multi_session_id, each.session}};
      send(gateway, service, known_at + 1);
      service.status = stop;
      service.at_s += 4;
      send(gateway, service, known_at + 1);
    }
    auto plan = each.plan;
    each.status = interim;
    for (int interims = 1 + below(3); interims-- > 0;) {
      each.at_s = time += 10 + below(9);
      each.plan = below(2) == 0 ? "" : plan = any_plan();
      send(gateway, each);
    }
    holders[{address, time + 1}] = each.user;
    holders[{address, each.began_s - 3}] = "";
    each.at_s = time += 10;
    each.plan = "";
    if (ends) {
      each.status = stop;
      each.address = below(2) == 0 ? "" : address;
      send(gateway, each);
      holders[{address, time + 3}] = "";
      return;
    }
    open_.emplace_back(gateway, each);
    holders[{address, end_s + 70}] = gateway != 0 ? each.user : "";
    if (gateway != 0 && plan != "plain")
      members_by_set[plan] += fmt::format("{} {} {}\n", plan, address, each.user);
  }

  std::mt19937 draw_;
  bool is_proxied_ = below(2) == 0;
  /// By gateway and the time of a jump, how far its clock is behind from then on.
  std::array<std::map<int, int>, 3> jumps_;
  std::vector<std::pair<int, told>> open_;
  int users_ = 0;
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
      {"a service that is only linked",
       {a_starts, {start, "s", "gold", 5, 5, "10.1.0.7", "user-a", "bng", {{50, "a"}}}},
       kids_a},
      {"and whose Start overtakes its session's",
       {{start, "s", "", 5, 5, "10.1.0.7", "user-a", "bng", {{50, "a"}}},
        a_starts,
        {stop, "s", "", 9, 5, "10.1.0.7", "user-a", "bng", {{50, "a"}}}},
       kids_a},
      {"a linked host with an address of its own",
       {a_starts, {start, "h", "kids", 5, 5, "10.1.0.8", "user-a", "bng", {{50, "a"}}}},
       kids_a + "kids 10.1.0.8 user-a\n"},
      {"the name in other letters", {a_starts, {interim, "a", "", 9, 0, "10.1.0.7", "USER-A"}}, kids_a},
      {"a login at a portal", {a_starts, {interim, "a", "", 9, 0, "10.1.0.7", "anna"}}, "kids 10.1.0.7 anna\n"},
      {"and its stop",
       {a_starts, {interim, "a", "", 9, 0, "10.1.0.7", "anna"}, a_starts, {stop, "a", "", 19, 0, "", "anna"}},
       ""},
      {"one id for two users",
       {a_starts, {start, "a", "gold", 0, 0, "10.1.0.8", "b"}, {stop, "a", "", 9, 0, "", "b"}},
       kids_a},
      {"one id and user on two ports",
       {{start, "a", "kids", 0, 0, "10.1.0.7", "user-a", "bng", {{87, "1"}}},
        {start, "a", "gold", 5, 5, "10.1.0.8", "user-a", "bng", {{87, "2"}}},
        {stop, "a", "", 9, 5, "", "user-a", "bng", {{87, "2"}}}},
       kids_a},
      {"the restart of a gateway of the same name",
       {a_starts, {.status = on, .session = "0", .at_s = 9, .began_s = 9, .address = "", .sender = "192.0.2.2"}},
       kids_a},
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

TEST_CASE(
    "wrong clocks, shared names and ids, linked sessions and a backlog leave the sets and the history as they are") {
  const auto seed = GENERATE(range(1U, 61U));
  INFO("seed " << seed);
  field_model model{seed};
  accounting_world world;
  const backlog_directory directory;
  std::optional<radius::backlog> kept{std::in_place, directory.path, 1 << 20};
  const auto record = [&](std::span<const radius::report> reports) {
    world.calls_left = model.below(40) == 0 ? static_cast<std::size_t>(model.below(8)) : SIZE_MAX;
    try {
      world.book.record(reports, world.now);
      return true;
    } catch (const set_error&) {
      return false;
    }
  };
  const auto catch_up = [&] {
    if (model.below(2) == 0) // the node restarts
      kept.emplace(directory.path, 1 << 20);
    if (const auto oldest = kept->read().value(); record(oldest.reports))
      kept->erase(oldest.last);
  };
  for (const auto& [at_s, request] : model.deliveries) {
    world.now =
        std::max(at_s == model.deliveries.front().at_s ? 0 : world.now, ((morning_s + at_s) * 1000) + model.below(900));
    if (kept->size().files != 0 && model.below(3) == 0)
      catch_up();
    if (const auto reports = world.reports_of({request}); kept->size().files != 0 || !record(reports))
      REQUIRE(kept->add(reports));
  }
  while (kept->size().files != 0)
    catch_up();

  world.calls_left = SIZE_MAX;
  const members::name_rule names;
  CHECK(names.fold(world.members()) == model.members_by_set["gold"] + model.members_by_set["kids"]);
  for (const auto& [where, name] : model.holders) {
    INFO(where.first << " at " << where.second);
    CHECK(names.fold(world.holder_at(where.first, where.second)) == name);
  }
}

TEST_CASE("a session goes on and ends, by however much its gateway's clock jumps") {
  const auto [before_s, after_s] = GENERATE(table<int, int>({{0, 20}, {20, 0}, {0, -20}, {0, month_s}, {month_s, 0}}));
  INFO("behind by " << before_s << " s, and then by " << after_s);
  accounting_world world;
  world.tell_in_time({{.session = "a", .plan = "kids", .behind_s = before_s},
                      {.session = "b", .plan = "kids", .address = "10.1.0.8", .behind_s = before_s},
                      {.status = interim, .session = "a", .at_s = 5, .behind_s = after_s},
                      {.status = stop, .session = "b", .at_s = 6, .address = "", .behind_s = after_s}});
  CHECK(world.members() == "kids 10.1.0.7 user-a\n");
  world.tell_in_time({{.status = stop, .session = "a", .at_s = 60, .behind_s = after_s}});
  CHECK(world.members().empty());
  CHECK(world.holder_at("10.1.0.7", 57) + '|' + world.holder_at("10.1.0.7", 61) == "user-a|");
}

TEST_CASE("a late copy of a request keeps its time, and a clock that stays behind is corrected") {
  const auto behind = GENERATE(unix_ms{0}, unix_ms{month_s} * 1000);
  radius::gateway_clocks clocks;
  const auto time_of = [&](unix_ms stamp_s, unix_ms received_s, std::optional<unix_ms> delay = 0) {
    return (clocks.time_of(1,
                           {((morning_s + stamp_s) * 1000) - behind, ((morning_s + received_s) * 1000) + 400, delay}) /
            1000) -
           morning_s;
  };
  CHECK(time_of(0, 0) == 0);
  CHECK(time_of(5, 25) == 5);
  CHECK(time_of(6, 606, 600'000) == 6);
  CHECK(time_of(700 - 7200, 700, std::nullopt) == 700 - 7200);
  CHECK(time_of(740 - 7200, 740, std::nullopt) == 740);
  CHECK(time_of(750, 750) == 750);
}

TEST_CASE("sessions end and follow each other after this cluster's own clock was set back") {
  accounting_world world;
  world.tell_in_time({{.session = "a", .plan = "kids", .at_s = month_s, .began_s = month_s, .behind_s = month_s},
                      {.session = "b",
                       .plan = "kids",
                       .at_s = month_s,
                       .began_s = month_s,
                       .address = "10.1.0.8",
                       .behind_s = month_s},
                      {stop, "a", "", 100},
                      {start, "c", "gold", 200, 200, "10.1.0.8"}});
  CHECK(world.members() == "gold 10.1.0.8 user-c\n");
}

TEST_CASE("a login in other letters is a new holder only where names are case-sensitive") {
  const bool is_case_sensitive = GENERATE(false, true);
  accounting_world world{{is_case_sensitive}};
  world.editor.load("suspended", testing::list_of_lines("10.1.0.7 user-a\n"));
  world.tell({{start, "a"}, {stop, "a", "", 5}, {start, "b", "", 9, 9, "10.1.0.7", "User-A"}});
  CHECK(world.members() == (is_case_sensitive ? "" : "suspended 10.1.0.7 user-a\n"));
}

TEST_CASE("a session that 0.3.0 has stored goes on and ends, also with the times of a wrong clock") {
  const auto behind_s = GENERATE(0, int{month_s});
  const auto began = (morning_s - behind_s) * 1000;
  const auto key = fmt::format("radius/{:016x}/{:016x}", hash_text("bng", 32), hash_text("a"));
  accounting_world world;
  const claim held{parse_prefix("10.1.0.7").value(), {hash_text(key) | 1, began, "user-a", began}, began, {"kids"}};
  world.holders->take({&held, 1}, 0);
  const auto row = fmt::format(
      R"({{"addresses":{{"10.1.0.7/32":{{"first":{0},"last":{0},"type":8}}}},"began":{0},"ended":0,"has_expired":false,)"
      R"("heard":{1},"interval":0,"label":"user-a","label_at":{0},"last_gap":0,"latest":{0},"plan":{{"down_kbps":0,)"
      R"("up_kbps":0}},"plan_at":0,"rate_problem":"","rate_problem_at":0,"serial":{0},"sets":["kids"],"sets_at":{0},)"
      R"("start":17293822569102704641}})",
      began, (morning_s * 1000) + 300);
  (void)world.editor.rows().execute({store::put_op{store::table::sets, key, row, 0}});
  if (GENERATE(false, true))
    world.tell_in_time({{.status = interim, .session = "a", .at_s = 300, .more = {{87, "1"}}, .behind_s = behind_s}});
  CHECK(world.members() == "kids 10.1.0.7 user-a\n");
  world.tell_in_time(
      {{.status = GENERATE(stop, on), .session = "a", .at_s = 400, .address = "", .behind_s = behind_s}});
  CHECK(world.members().empty());
  CHECK(world.rows_under("radius/") == 1);
  CHECK(world.rows_under(model::flow_ending::all) == 0);
  CHECK(world.holder_at("10.1.0.7", 399) == "user-a");
}

TEST_CASE("a backlog is bounded, keeps its order across a restart, and loses only the file that is damaged") {
  accounting_world world;
  const backlog_directory directory;
  std::size_t added = 0;
  const auto more = [&] {
    std::vector<told> all;
    all.reserve(100);
    for (std::size_t i = 0; i < 100; ++i)
      all.push_back({start, std::to_string(added + i), "kids"});
    return world.reports_of(all);
  };
  radius::backlog first{directory.path, 1 << 20};
  expected<void, std::string> taken;
  while ((taken = first.add(more())))
    added += 100;
  CHECK_THAT(taken.error(), Catch::Contains("is full"));
  CHECK(first.size().files < added / 100);

  radius::backlog next{directory.path, 1 << 20};
  CHECK(next.size().requests == added);
  CHECK(next.size().since == world.now);
  std::ofstream{directory.path / "1", std::ios::app} << "damage";
  std::vector<std::string> labels;
  while (next.size().files != 0) {
    const auto part = next.read().value();
    labels.append_range(part.reports | std::views::transform(&radius::report::label));
    next.erase(part.last);
  }
  REQUIRE(labels.size() == added - 200);
  for (std::size_t number = 200; const auto& each : labels)
    REQUIRE(each == fmt::format("user-{}", number++));
  CHECK(std::ranges::contains(damaged_files(), (directory.path / "1.damaged").string()));
  CHECK(next.add(more()));

  radius::backlog unwritable{directory.path / "1.damaged" / "below", 1 << 20};
  CHECK_THAT(unwritable.add(more()).error(), Catch::Contains("can't be written"));
  CHECK(unwritable.size().requests == 0);
}

TEST_CASE("an edge holds the addresses that a backlog gives to others, until it knows better") {
  edge_sets sets;
  sets.use({});
  const auto put = [&](const std::string& name, const std::string& lines) {
    const auto made = std::make_shared<shared_members>();
    made->list = testing::list_of_lines(lines);
    sets.put(name, dataplane::member_table::make([](const auto&) {}).value(), made);
  };
  put(model::own_sets::of_accounting(0), "10.1.0.1 alice\n10.1.0.2 bob\n");
  put(model::own_sets::of_leases(0), "10.1.0.4 router\n");
  put("staff", "10.1.0.3 carol\n10.1.0.0/16 homes\n");
  radius::holder_news news{.list = 7};
  for (int last = 1; last <= 5; ++last)
    news.holders.push_back({parse_prefix(fmt::format("10.1.0.{}", last)).value(), "Bob"});
  radius::new_holders holders{sets};
  const auto held = [&] {
    std::string out;
    for (const auto& [tenant, addresses] : holders.held())
      for (const auto& each : addresses)
        out += to_string(each.address) + ' ';
    return out;
  };
  CHECK(holders.take("store1", {.list = 7, .first = 2, .holders = news.holders}, {}) == 0);
  CHECK(holders.take("store1", news, {}) == 5);
  CHECK(holders.take_fresh() == holders.held());
  CHECK(holders.take("store1", news, {}) == 5);
  CHECK(holders.take_fresh().empty());
  holders.review({});
  CHECK(held() == "10.1.0.1 10.1.0.3 ");

  put(model::own_sets::of_accounting(0), "10.1.0.1 bob\n");
  holders.review({});
  CHECK(held() == "10.1.0.3 ");
  if (GENERATE(false, true))
    CHECK(holders.take("store1", {.list = 8}, {}) == 0);
  else
    holders.review(radius::new_holders::time_point{2 * radius::new_holders::longest_silence});
  CHECK(held().empty());
}

TEST_CASE("without the store, an address that had no holder is held for a name that is in a set, at its own edge") {
  edge_sets sets;
  sets.use({});
  const auto put = [&](const std::string& name, const std::string& lines) {
    const auto made = std::make_shared<shared_members>();
    made->list = testing::list_of_lines(lines);
    made->elsewhere = {parse_prefix("10.2.0.0/16").value()};
    sets.put(name, dataplane::member_table::make([](const auto&) {}).value(), made);
  };
  put("suspended", "name=dave\n");
  const auto of_dave = parse_prefix("10.1.0.1").value();
  const radius::holder_news news{.holders = {{of_dave, "Dave"},
                                             {parse_prefix("10.1.0.2").value(), "erin"},
                                             {parse_prefix("10.2.0.1").value(), "dave"}}};
  radius::new_holders holders{sets};
  CHECK(holders.take("store1", news, {}) == 3);
  holders.review({});
  CHECK(holders.held()[0] == std::set{of_dave});

  put(model::own_sets::of_accounting(0), "10.1.0.1 Dave\n");
  holders.review({});
  CHECK(holders.held().empty());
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

TEST_CASE("an operator's label outlasts an Interim-Update") {
  accounting_world world;
  world.tell({{start, "a", "kids"}});
  world.editor.change("kids", testing::list_of_lines("10.1.0.7 alice\n"), {});
  world.tell({{interim, "a", "kids", 9}});
  CHECK(world.members() == "kids 10.1.0.7 alice\n");
  CHECK(world.rows_under(model::flow_ending::all) == 0);
}

TEST_CASE("a session expires when three of its regular interims are missing, and ended ones leave the store") {
  constexpr unix_ms minute = 60'000;
  accounting_world world;
  world.tell({{start, "a", "kids"}, {interim, "a", "", 300}, {interim, "a", "", 600}});
  world.tell({{start, "b", "kids", 0, 0, ""}, {interim, "b", "", 40, 0, "10.1.0.8"}}); // only for its address
  world.now += 15 * minute;
  world.expire();
  CHECK(world.members() == "kids 10.1.0.7 user-a\nkids 10.1.0.8 user-b\n");
  world.now += 3 * minute;
  world.expire();
  CHECK(world.members() == "kids 10.1.0.8 user-b\n");
  SECTION("it is back with its next one") {
    world.tell({{interim, "a", "", 1800}});
    CHECK(world.members() == "kids 10.1.0.7 user-a\nkids 10.1.0.8 user-b\n");
  }
  SECTION("its history stays for as long as it is wanted") {
    world.now += 11 * minute;
    world.expire();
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
  world.tell({});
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
  CHECK_THAT(world.book.problems().examples().at(0), Catch::StartsWith("user-a: ") && Catch::Contains(said));

  radius::session_book after_restart{world.holders, world.settings};
  CHECK(after_restart.sweep({world.now, world.now}).empty());
  CHECK(after_restart.problems().sessions() == 1);
  world.tell({GENERATE(told{stop, "a", "", 29}, told{interim, "a", "2000/2000", 29})});
  CHECK(world.book.problems().sessions() == 0);
}

TEST_CASE("a lease holds an address until another, but displaces neither a session nor a file's label") {
  accounting_world world;
  const auto lease = [&](const std::string& client, int at_s, int until_s = 0) {
    const auto ms = [](int seconds) { return (morning_s + seconds) * 1000; };
    (void)world.editor.rows().execute(
        {seen_lease{0, "10.1.0.7/32", client, ms(at_s), until_s != 0 ? ms(until_s) : 0}.row()});
    take_leases(*world.holders);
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
  expire_leases(*world.holders, (morning_s + 45) * 1000);
  CHECK(leases() == "10.1.0.7\tfour\n");
  expire_leases(*world.holders, (morning_s + 99) * 1000);
  CHECK(leases() + world.holder_at("10.1.0.7", 49) + world.holder_at("10.1.0.7", 51) == "four");
  CHECK(world.rows_under("lease") == 0);
}

TEST_CASE("a lease that 0.3.0 has stored under its circuit id keeps that name, until another access node's gets it") {
  accounting_world world;
  const auto lease = [&](const std::string& remote, int at_s, bool are_circuits_unique = false) {
    const seen_lease seen{0,
                          "10.1.0.7/32",
                          remote + "p3",
                          (morning_s + at_s) * 1000,
                          0,
                          remote.empty() ? std::nullopt : std::optional<std::string>{"p3"}};
    (void)world.editor.rows().execute({seen.row()});
    take_leases(*world.holders, are_circuits_unique);
    return world.holder_at("10.1.0.7", at_s);
  };
  CHECK(lease("", 1) == "p3");
  CHECK(lease("sw1/", 5) + lease("sw1/", 9) == "p3p3");
  CHECK(world.rows_under(model::flow_ending::all) == 0);
  CHECK(lease("sw2/", 20) == "sw2/p3");
  CHECK(world.rows_under(model::flow_ending::all) == 1);
  CHECK(lease("sw3/", 30, true) == "p3");
}
