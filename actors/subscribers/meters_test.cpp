#include "actors/sets/memory_rows_test.hpp"
#include "actors/subscribers/meter_file.hpp"
#include "actors/subscribers/subscriber_finder.hpp"
#include "base/os/state_file.hpp"

#include <spdlog/fmt/fmt.h>

#include <fstream>
#include <random>

#include <unistd.h>

using namespace glocal;
using namespace glocal::actors;
using namespace std::chrono_literals;

namespace {

ip_prefix prefix_named(const std::string& text) {
  return parse_prefix(text).value();
}

struct metered_edge {
  explicit metered_edge(std::size_t subscribers = 64) : meters(subscribers + 1) {}

  members::member_list& load(const std::string& name, const std::string& lines) {
    auto set = std::make_shared<shared_members>();
    set->list = testing::list_of_lines(lines);
    sets.read.emplace_back(name, set);
    return set->list;
  }
  subscriber_finder finder(meter_book& into) const { return {0, local, sets, plans, into}; }
  /// "LABEL PLAN"
  static std::string subscriber_at(meter_book& in, const std::string& address) {
    (void)in.order();
    const auto found = in.find(0, prefix_named(address));
    return found ? found->id.label + ' ' + plan_text(found->plan) : "none";
  }
  static subscriber_meter& meter_at(meter_book& in, const std::string& address) {
    const auto order = in.order();
    return order.meters[order.addresses->lookup(0, prefix_named(address).address)->mark];
  }

  std::vector<ip_prefix> local{prefix_named("10.1.0.0/24"), prefix_named("2001:db8::/48")};
  subscriber_sets sets;
  set_plans plans{{"gold", {50'000, 10'000}}, {"slow", {1000, 0}}};
  std::vector<subscriber_meter> meters;
  meter_book book{meters};
};

} // namespace

TEST_CASE("a label's addresses share one meter, with its own plan or else the lowest of its sets") {
  metered_edge it;
  it.load("all",
          "10.1.0.7 al\n2001:db8:0:100::/56 al\n10.1.0.8 bo down=1G up=1G\n10.1.0.9 cy\n10.1.0.10\n10.9.0.1 far");
  it.load("gold", "10.1.0.7\n10.1.0.8\n10.1.0.64/26");
  it.load("slow", "2001:db8:0:100::/64");
  REQUIRE(it.finder(it.book).review_all());
  CHECK(it.subscriber_at(it.book, "10.1.0.7") == "al down=1M up=10M");
  CHECK(&it.meter_at(it.book, "10.1.0.7") == &it.meter_at(it.book, "2001:db8:0:1ff::1"));
  CHECK(it.subscriber_at(it.book, "10.1.0.8") == "bo down=1G up=1G");
  CHECK(it.subscriber_at(it.book, "10.1.0.9") == "cy down=unlimited up=unlimited");
  CHECK(it.subscriber_at(it.book, "10.1.0.70") == "10.1.0.64/26 down=50M up=10M");
  CHECK(it.subscriber_at(it.book, "10.1.0.10") + it.subscriber_at(it.book, "10.9.0.1") == "nonenone");
}

TEST_CASE("to follow each change gives the subscribers that reading all sets does") {
  const auto seed = GENERATE(range(1U, 21U));
  INFO("seed " << seed);
  std::mt19937 draw{seed};
  metered_edge it;
  const std::array lists{&it.load("all", ""), &it.load("gold", ""), &it.load("slow", "")};
  const std::array labels{"", "", "al", "bo"};
  for (int step = 0; step < 60; ++step) {
    const auto member = ip_prefix::make(ip_address::v4(0x0a01'0000 + (draw() % 8)),
                                        std::array<std::uint8_t, 5>{16, 24, 30, 32, 32}.at(draw() % 5));
    auto& list = *lists.at(draw() % lists.size());
    const auto key = members::key_of(member);
    draw() % 2 == 0 ? list.erase(key)
                    : list.put({key, labels.at(draw() % labels.size()), {draw() % 5 == 0 ? 7000U : 0U, 0}});
    REQUIRE(it.finder(it.book).review(member));

    metered_edge anew;
    REQUIRE(it.finder(anew.book).review_all());
    for (int host = 0; host < 9; ++host) {
      const auto address = fmt::format("10.1.0.{}", host);
      REQUIRE(it.subscriber_at(it.book, address) == it.subscriber_at(anew.book, address));
    }
  }
}

TEST_CASE("a meter goes to another subscriber only when its late packets are counted") {
  metered_edge it{1};
  const auto al = prefix_named("10.1.0.7"), bo = prefix_named("10.1.0.8");
  std::string counted;
  const auto collect = [&](std::chrono::seconds at) {
    (void)it.book.order();
    it.book.collect(meter_book::time_point{at}, [&](const subscriber_name& id, byte_counts its) {
      counted += fmt::format("{} {} ", id.label, its.down);
    });
  };
  REQUIRE(it.book.assign(0, al, address_terms{"al"}));
  auto& meter = it.meter_at(it.book, "10.1.0.7");
  it.book.assign(0, al, std::nullopt);
  collect(0s);
  meter_charge(&meter, meter_down, 100, 0);
  CHECK_FALSE(it.book.assign(0, bo, address_terms{"bo"}));
  collect(meter_book::retirement + 1s);
  CHECK(it.book.assign(0, bo, address_terms{"bo"}));
  collect(meter_book::retirement + 2s);
  CHECK(counted == "al 100 ");
}

TEST_CASE("the next process has the same subscribers on the same meters, and the usage that was not written") {
  const auto file = std::filesystem::temp_directory_path() / fmt::format("glocal-meters-{}", ::getpid());
  metered_edge it;
  it.book.assign(0, prefix_named("10.1.0.8"), address_terms{"bo"});
  it.book.assign(0, prefix_named("10.1.0.7"), address_terms{"al", {}, {5000, 1000}});
  const usage_values unwritten{{"key", "value"}};
  const auto* meter = &it.meter_at(it.book, "10.1.0.7");
  write_meter_file(file, unwritten, &it.book);
  meter_book next{it.meters};
  CHECK(read_meter_file(file, next) == unwritten);
  CHECK(it.subscriber_at(next, "10.1.0.7") == "al down=5M up=1M");
  CHECK(&it.meter_at(next, "10.1.0.7") == meter);
  write_meter_file(file, {}, nullptr);
  CHECK(read_meter_file(file, next).empty());
}

TEST_CASE("the meters' file of 0.3.0 is read, unless it is cut") {
  const auto file = std::filesystem::temp_directory_path() / fmt::format("glocal-meters-{}", ::getpid());
  const std::string text = R"([{"key":"value"},[[0,"10.1.0.7/32","al",[0,0,5000,1000]]]])";
  metered_edge it;
  std::ofstream{file} << text;
  CHECK(read_meter_file(file, it.book) == usage_values{{"key", "value"}});
  CHECK(it.subscriber_at(it.book, "10.1.0.7") == "al down=5M up=1M");
  write_meter_file(file, {{"key", "value"}}, &it.book);
  CHECK(read_state_file(file, "", [&](std::string_view written) { return written == text; }));
  std::ofstream{file} << text.substr(0, text.size() - 1);
  CHECK(read_meter_file(file, it.book).empty());
  CHECK(std::filesystem::remove(file.string() + ".damaged"));
}
