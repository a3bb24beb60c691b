#include "actors/model/version_gate.hpp"
#include "actors/sets/memory_rows_test.hpp"
#include "actors/subscribers/edge_usage.hpp"
#include "actors/subscribers/usage_totals.hpp"
#include "base/hash.hpp"
#include "base/random.hpp"

#include <spdlog/fmt/fmt.h>

#include <format>
#include <fstream>
#include <random>
#include <ranges>

namespace glocal::actors {
namespace {

using namespace std::chrono;

constexpr members::name_rule in_any_case{}, as_spelt{.is_case_sensitive = true};
constexpr usage_period usage_month{2027y / January};

/// "LABEL [DAY] DOWN; " for each.
std::string text_of_totals(const std::vector<usage_total<usage_period>>& totals) {
  std::string out;
  for (const auto& [of, time, bytes] : totals)
    out += fmt::format("{}{} {}; ", of.label, time.day ? fmt::format(" {}", unsigned{*time.day}) : "", bytes.down);
  return out;
}

/// An edge with its meters and its clocks, and the store.
struct counting_edge {
  counting_edge(std::string_view zone, sys_seconds begin, std::uint32_t subscribers)
      : calendar{zone}, now{steady_clock::time_point{}, begin}, meters(subscribers + 1) {
    book->with_book([&](meter_book& its) {
      for (std::uint32_t each = 0; each < subscribers; ++each)
        its.assign(0, ip_prefix::make(ip_address::v4(0x0a00'0000 + each), 32), address_terms{label_of(each)});
    });
    tell_oldest({0, 4, 0});
    start();
  }
  counting_edge(const counting_edge&) = delete;
  counting_edge& operator=(const counting_edge&) = delete;
  ~counting_edge() { std::filesystem::remove(file); }

  static std::string label_of(std::uint32_t number) { return fmt::format("Home{}", number); }
  [[nodiscard]] const set_rows& rows() const { return store.editor.rows(); }
  void tell_oldest(model::release oldest) {
    store.table[std::string{model::version_gate::key}].value = model::version_gate{oldest, "dc1", true}.text();
  }
  void start() {
    usage.emplace("sub1", calendar, book, file, [this] { return now; });
  }
  void receive(std::uint32_t number, std::uint64_t bytes) { meters.at(number + 1).bytes[meter_down] += bytes; }
  usage_state tick(seconds later = edge_usage::period) {
    now = {now.steady + later, now.of_cluster + later};
    return usage.value().write(rows());
  }

  usage_calendar calendar;
  edge_usage::moment now;
  testing::memory_sets store;
  std::vector<subscriber_meter> meters;
  std::shared_ptr<edge_meters> book = std::make_shared<edge_meters>(edge_meters::local_prefixes{}, meters, in_any_case);
  std::filesystem::path file = std::filesystem::temp_directory_path() / fmt::format("glocal-usage-{}", random_bits());
  std::optional<edge_usage> usage;
};

} // namespace

TEST_CASE("usage is cut at the hours and days of the zone") {
  const auto [zone, utc, hour] = GENERATE(table<const char*, sys_seconds, const char*>({
      {"UTC", sys_days{2027y / January / 31} + 23h + 59min, "2027-01-31T23:00+00:00"},
      {"Europe/Berlin", sys_days{2027y / January / 31} + 23h, "2027-02-01T00:00+01:00"},
      {"Europe/Berlin", sys_days{2027y / March / 28} + 1h, "2027-03-28T03:00+02:00"},
      {"Europe/Berlin", sys_days{2027y / October / 31} + 59min, "2027-10-31T02:00+02:00"},
      {"Europe/Berlin", sys_days{2027y / October / 31} + 1h, "2027-10-31T02:00+01:00"},
      {"America/St_Johns", sys_days{2027y / January / 1} + 3h + 29min, "2026-12-31T23:00-03:30"},
      {"Asia/Kathmandu", sys_days{2027y / January / 31} + 18h + 14min, "2027-01-31T23:00+05:45"},
      {"Asia/Kathmandu", sys_days{2027y / January / 31} + 18h + 15min, "2027-02-01T00:00+05:45"},
      {"Australia/Lord_Howe", sys_days{2027y / October / 2} + 15h + 40min, "2027-10-03T02:30+11:00"},
      {"America/Santiago", sys_days{2027y / September / 5} + 4h, "2027-09-05T01:00-03:00"},
  }));
  const usage_calendar calendar{zone};
  CHECK(calendar.text_of(calendar.hour_of(utc)) == hour);
  CHECK(std::format("{:%F}", calendar.day_of(utc)) == std::string_view{hour}.substr(0, 10));
  CHECK(calendar.last_hours(utc).back() == calendar.hour_of(utc));
  CHECK(calendar.last_hours(utc).size() == 48);
}

TEST_CASE("usage goes by the machine's time zones, and not by a copy in the C++ library") {
  REQUIRE(find_time_zone("Europe/Atlantis") == nullptr);
  std::string first_line;
  std::getline(std::ifstream{"/usr/share/zoneinfo/tzdata.zi"}, first_line);
  CHECK(first_line == "# version " + get_tzdb().version);
}

TEST_CASE("usage counts each byte once by day and by hour, whatever fails, restarts, steps back or changes its zone") {
  const auto seed = GENERATE(range(1U, 11U));
  INFO("seed " << seed);
  std::mt19937 draw{seed};
  const std::array zones{"Europe/Berlin", "Asia/Kathmandu", "America/St_Johns", "Pacific/Kiritimati"};
  const sys_seconds begin = sys_days{2027y / March / 27};
  testing::memory_sets store;
  const auto& rows = store.editor.rows();
  std::map<std::string, std::map<day, std::uint64_t>> wanted;
  usage_calendar calendar{zones.at(draw() % zones.size())};
  auto ledger = std::make_unique<usage_ledger>("sub1", calendar, usage_values{});
  for (int round = 0; round < 8; ++round) {
    const auto now = begin + minutes{draw() % 2 == 0 ? 0 : draw() % 2400};
    ledger->turn_to(now, draw() % 3 == 0 ? usage_grouping::by_spelling : usage_grouping::by_name);
    for (auto left = draw() % 6000; left > 0; --left) {
      const auto number = draw() % 3 == 0 ? 0 : draw() % 9000;
      ledger->add({0, fmt::format("{}{}", draw() % 2 == 0 ? "Änne" : "änne", number)}, {left, 1});
      wanted[fmt::format("änne{}", number)][calendar.day_of(now).day()] += left;
    }
    const auto left_in_file = draw() % 3 == 0 ? std::optional{ledger->unwritten()} : std::nullopt;
    store.calls_left = draw() % 2 == 0 ? draw() % 2 : SIZE_MAX;
    try {
      ledger->write(rows, draw() % 2 == 0 ? usage_ledger::extent::days : usage_ledger::extent::days_and_hours);
    } catch (const set_error&) {
      REQUIRE(store.calls_left == 0);
    }
    if (left_in_file) {
      calendar = usage_calendar{zones.at(draw() % zones.size())};
      ledger = std::make_unique<usage_ledger>("sub1", calendar, *left_in_file);
    }
  }
  store.calls_left = SIZE_MAX;
  ledger->write(rows, usage_ledger::extent::days_and_hours);
  const auto end = begin + 40h;
  forget_hours(rows, end);
  forget_usage(rows, 2028y / April / 30);

  const auto sum = [](const auto& all) { return std::ranges::fold_left(all, std::uint64_t{0}, std::plus{}); };
  const auto totals = usage_of_all(rows, in_any_case, {2027y / March});
  CHECK(totals.size() == wanted.size());
  CHECK(std::ranges::all_of(totals, [&](const auto& each) {
    return each.bytes.down == sum(wanted.at(in_any_case.fold(each.of.label)) | std::views::values);
  }));
  std::map<day, std::uint64_t> by_day;
  for (const auto& each : usage_by_day(rows, in_any_case, "ÄNNE0", {2027y / March}))
    by_day.emplace(each.time.day.value(), each.bytes.down);
  CHECK((by_day == wanted.at("änne0")));
  const auto by_hour = usage_by_hour(rows, in_any_case, "ÄNNE0", calendar, end);
  CHECK(by_hour.size() == 48);
  CHECK(sum(by_hour | std::views::transform([](const auto& each) { return each.bytes.down; })) ==
        sum(by_day | std::views::values));

  CHECK(usage_by_hour(rows, in_any_case, "änne0", calendar, end + 48h).empty());
  forget_hours(rows, end + 50h);
  forget_usage(rows, 2028y / May / 1);
  CHECK(store.table.empty());
}

TEST_CASE("usage that 0.3.0 wrote is found by any spelling of the name") {
  testing::memory_sets store;
  const auto& rows = store.editor.rows();
  const auto put = [&](const std::string& key, const std::string& value) {
    store.table[key] = {store::table::sets, key, value};
  };
  put("usage/2027-01/6/08/00000000000000a1.0/sub1", R"([[0,"Dave",1000,10]])");
  put("usage/2027-01/8/08/00000000000000a1.1/sub1", R"([[0,"dave",200,2],[7,"dave",5,5]])");
  usage_ledger ledger{"sub1", usage_calendar{"UTC"}, {}};
  ledger.turn_to(sys_days{2027y / January / 9}, usage_grouping::by_name);
  ledger.add({0, "DAVE"}, {30, 3});
  ledger.write(rows, usage_ledger::extent::days);

  CHECK(text_of_totals(usage_of_all(rows, in_any_case, usage_month)) == "Dave 1230; dave 5; ");
  CHECK(text_of_totals(usage_of_all(rows, in_any_case, {usage_month.month, 8d})) == "Dave 8 1200; dave 8 5; ");
  for (const auto* name : {"Dave", "dave", "dAVE"})
    CHECK(text_of_totals(usage_by_day(rows, in_any_case, name, usage_month)) == "Dave 8 1200; Dave 9 30; dave 8 5; ");
  CHECK(text_of_totals(usage_of_all(rows, as_spelt, usage_month)) == "DAVE 30; Dave 1000; dave 200; dave 5; ");
  CHECK(text_of_totals(usage_by_day(rows, as_spelt, "DAVE", usage_month)) == "DAVE 9 30; ");

  put("usage/2027-01/0/08/00000000000000a1.2/sub1", R"([[0,"dave",)");
  CHECK_THROWS_WITH(usage_of_all(rows, in_any_case, usage_month), Catch::Contains("00000000000000a1.2/sub1"));
}

TEST_CASE("usage is written as 0.3.0 reads it until all nodes are upgraded") {
  counting_edge edge{"UTC", sys_days{2027y / January / 8}, 1};
  const auto rows_of_0_3_0 = [&] {
    return edge.rows().scan(fmt::format("usage/2027-01/{:x}/08/", hash_text("Home0") % 16)) |
           std::views::transform(&store::entry::value) | std::ranges::to<std::vector>();
  };
  edge.tell_oldest({0, 3, 0});
  edge.receive(0, 100);
  edge.tick();
  edge.tell_oldest({0, 4, 0});
  edge.receive(0, 20);
  edge.tick();
  CHECK(rows_of_0_3_0() == std::vector<std::string>{R"([[0,"Home0",100,0]])"});
  CHECK(text_of_totals(usage_by_day(edge.rows(), in_any_case, "home0", usage_month)) == "Home0 8 120; ");
}

TEST_CASE("usage of a large edge is cut at midnight, and its hours add an eighth to what is written") {
  constexpr std::uint32_t subscribers = 24'000; // written every 6 s
  counting_edge edge{"Asia/Kolkata", sys_days{2027y / January / 31} + 18h + 30min - 100s, subscribers};
  std::map<bool, std::size_t> writes_by_is_hour;
  for (int turn = 0; turn < 54; ++turn) {
    const auto before = edge.store.revision;
    edge.receive(0, 1);
    edge.tick();
    for (const auto& [key, row] : edge.store.table)
      writes_by_is_hour[key.starts_with("usage/hours/")] += row.version > before && turn < 48 ? 1 : 0;
  }
  CHECK(writes_by_is_hour == std::map<bool, std::size_t>{{false, 16}, {true, 2}});
  edge.usage.value().close();
  edge.start();
  edge.tick();
  CHECK(text_of_totals(usage_of_all(edge.rows(), in_any_case, usage_month)) == "Home0 50; ");
  CHECK(text_of_totals(usage_of_all(edge.rows(), in_any_case, {2027y / February})) == "Home0 4; ");
  const auto by_hour = usage_by_hour(edge.rows(), in_any_case, "home0", edge.calendar, edge.now.of_cluster);
  CHECK(by_hour.at(46).bytes.down == 50);
  CHECK(by_hour.at(47).bytes.down == 4);
}

TEST_CASE("usage outlasts a crash while the store is away") {
  counting_edge edge{"UTC", sys_days{2027y / January / 8}, 1};
  edge.receive(0, 100);
  edge.tick();
  edge.store.calls_left = 0;
  edge.receive(0, 20);
  CHECK(edge.tick().waiting_rows == 2);
  edge.start();
  edge.receive(0, 3);
  CHECK_THAT(edge.tick().problem, Catch::Contains("the store does not answer"));
  edge.store.calls_left = SIZE_MAX;
  CHECK(edge.tick().problem.empty());
  CHECK_FALSE(std::filesystem::exists(edge.file));
  CHECK(text_of_totals(usage_of_all(edge.rows(), in_any_case, usage_month)) == "Home0 123; ");
  CHECK(usage_by_hour(edge.rows(), in_any_case, "home0", edge.calendar, edge.now.of_cluster).back().bytes.down == 123);
}

} // namespace glocal::actors
