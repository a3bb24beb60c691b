#include "actors/members/member_list.hpp"
#include "actors/members/member_text_test.hpp"

#include <catch2/catch.hpp>

using namespace glocal::members;

TEST_CASE("rates are read as people write them, and nothing is guessed") {
  const auto [text, kbps] = GENERATE(table<std::string, std::uint32_t>({{"50M", 50'000},
                                                                        {" 2.5 Mbit/s", 2500},
                                                                        {"2,5m", 2500},
                                                                        {"512kbps", 512},
                                                                        {"1 GBit", 1'000'000},
                                                                        {"0", 0},
                                                                        {"", 0}}));
  CHECK(parse_rate(text) == kbps);
  CHECK(parse_rate(rate_text(kbps)) == kbps);
  for (const auto* bad : {"50", "50 MB/s", "1,000M", "-5M", "M", "1k", "101G", "1e3M", "5.5.5M", "nan"})
    CHECK_FALSE(parse_rate(bad));
}

TEST_CASE("columns give plans in the unit of their cells or their headings") {
  const csv_columns columns{{"ip"}, "id", "Down (Mbit/s)", "up"};
  const std::string headings = "id;ip;Down (Mbit/s);up\n";
  CHECK(read_as_list(headings + "a;10.0.0.1;50;512k\nb;10.0.0.2;;\n", columns) ==
        "10.0.0.1\ta\tdown=50M up=512k\n10.0.0.2\tb\n");
  CHECK_THAT(read_as_list(headings + "a;10.0.0.1;50;10\n", columns),
             Catch::StartsWith("2: column 4: '10' is not a rate"));
  CHECK_THAT(read_as_list(headings + "a;10.0.0.1;50\n", columns), Catch::StartsWith("2: the row ends before column 4"));
}

TEST_CASE("a line may end in a plan, and is exported as it reads back") {
  const auto [line, wanted] = GENERATE(table<std::string, std::string>({
      {"10.0.0.1 Jo Doe down=50M up=1M # gold", "10.0.0.1\tJo Doe\tdown=50M up=1M\n"},
      {"10.0.0.0-1 down=1G up=0", "10.0.0.0/31\tdown=1G up=unlimited\n"},
      {"10.0.0.1 # was down=50M up=1M", "10.0.0.1\n"},
      {"10.0.0.1\tFlat # 4\tdown=8k up=8k", "10.0.0.1\tFlat # 4\tdown=8k up=8k\n"},
      {"10.0.0.1\tdown=x\tdown=0 up=0", "10.0.0.1\tdown=x\tdown=unlimited up=unlimited\n"},
  }));
  CHECK(read_as_list(line) == wanted);
  CHECK(read_as_list(wanted) == wanted);
  CHECK_THAT(read_as_list("10.0.0.1 down=50M"), Catch::Contains("lacks the rate up"));
}

TEST_CASE("a member keeps its plan beside its label") {
  member_list all;
  const auto key = key_of(glocal::parse_prefix("10.0.0.1").value());
  for (const auto* label : {"", "a label of some length"}) {
    all.put({key, label, {50'000, 0}});
    const auto found = all.find(key).value_or(record{});
    CHECK((found.label == label && found.plan == rate_plan{50'000, 0} && all.bytes() == found.bytes()));
  }
}
