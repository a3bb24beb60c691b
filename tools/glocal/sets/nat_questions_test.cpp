#include "tools/glocal/sets/nat_questions.hpp"

#include <catch2/catch.hpp>

#include <sstream>

namespace {

using namespace glocal::cli;
using namespace std::chrono_literals;

constexpr wall_ms half_past_two = std::chrono::sys_days{2027y / 1 / 8} + 14h + 30min;

auto questions_in(const std::string& text, const std::optional<clock_zone>& zone = {}) {
  std::istringstream file{text};
  return read_nat_questions(file, zone);
}

} // namespace

TEST_CASE("a time is read in the forms of logs and mails, and its own zone goes first") {
  const std::string text =
      GENERATE("2027-01-08T14:30:00Z", "2027-01-08T14:30Z", "2027-01-08 14:30:00 UTC", "2027-01-08T15:30:00+01:00",
               "2027-01-08 20:00 +0530", "2027-01-08 09:30:00 UTC-5", "2027-01-08T14:30:00.000400Z",
               "2027-01-08 09:30 America/New_York", "Fri, 8 Jan 2027 06:30:00 -0800", "08/Jan/2027:15:30:00 +0100",
               "8 Jan 2027 14:30:00 GMT", "1799418600", "@1799418600", "2027-01-08 23:30");
  CAPTURE(text);
  CHECK(time_in(text, clock_zone::named("Asia/Tokyo").value()) == half_past_two);
}

TEST_CASE("a time that could be two is refused") {
  const auto [text, why] =
      GENERATE(table<std::string, std::string>({{"2027-01-08 14:30", "without its zone"},
                                                {"2027-01-08 14:30 CST", "no one time zone"},
                                                {"2027-01-08 2:30 PM", "no one time zone"},
                                                {"2027-01-08 14:30 +25:00", "no one time zone"},
                                                {"2027-01-08 14:30 Mars/Olympus", "no one time zone"},
                                                {"2026-10-25 02:30 Europe/Berlin", "twice"},
                                                {"2026-03-29 02:30 Europe/Berlin", "skipped"},
                                                {"01/08/2027 14:30 UTC", "write 2027"},
                                                {"2027-02-30T14:30Z", "write 2027"},
                                                {"2027-01-08", "write 2027"},
                                                {"1799418600000", "write 2027"}}));
  CHECK_THAT(time_in(text, {}).error_or("taken"), Catch::Contains(why));
}

TEST_CASE("the columns of questions are found by their headings") {
  const std::string file = GENERATE(
      "\xef\xbb\xbfTicket,Source IP,Source Port,Destination "
      "IP,Timestamp\r\nA1,198.51.100.7,40001,192.0.2.1,2027-01-08T14:30:00Z\r\n",
      "time (UTC);ip;id\n2027-01-08 14:30;198.51.100.7:40001;A1\n\n",
      "date\ttime\tTime zone\tsrc_ip\tsrc_port\tcase\n2027-01-08\t15:30:00\tEurope/Berlin\t198.51.100.7\t40001\tA1",
      "ref,address,date\nA1,198.51.100.7:40001,\"Fri, 08 Jan 2027 14:30:00 +0000\"\n");
  CAPTURE(file);
  CHECK(questions_in(file).value() ==
        std::vector<nat_question>{{"198.51.100.7:40001", half_past_two, half_past_two, 2, "A1"}});
}

TEST_CASE("a question may lack its port, and have a span") {
  const auto read = questions_in("ip,port,from,to\n198.51.100.7,,2027-01-08 15:30,2027-01-08 16:30\n",
                                 clock_zone::named("+1").value());
  CHECK(read.value() == std::vector<nat_question>{{"198.51.100.7", half_past_two, half_past_two + 1h, 2}});
}

TEST_CASE("a bad question is refused with its line") {
  const auto [row, why] = GENERATE(table<std::string, std::string>({{"2001:db8::1,80,1799418600,,", "no IPv4"},
                                                                    {"198.51.100.7,65536,1799418600,,", "no port"},
                                                                    {"198.51.100.7,0,1799418600,,", "no port"},
                                                                    {"198.51.100.7:1,2,1799418600,,", "two ports"},
                                                                    {"198.51.100.7,1,,,", "not a time"},
                                                                    {"198.51.100.7,1,,1799418600,", "both"},
                                                                    {"198.51.100.7,1,,1799418601,1799418600", "before"},
                                                                    {"198.51.100.7,1,1799418600,,,x", "more cells"},
                                                                    {"198.51.100.7,\"1\n", "not closed"}}));
  const auto read = questions_in("ip,port,time,from,to\n198.51.100.7,1,1799418600,,\n" + row);
  REQUIRE_FALSE(read);
  CHECK(read.error().line == 3);
  CHECK_THAT(read.error().why, Catch::Contains(why));
}

TEST_CASE("headings that are missing or could be meant alike are refused") {
  const std::string file = GENERATE("198.51.100.7,1799418600\n", "ip,port\n", "ip,source ip,time\n", "ip,time\n", "");
  const auto read = questions_in(file);
  REQUIRE_FALSE(read);
  CHECK(read.error().line == 1);
}
