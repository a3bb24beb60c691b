#include "actors/members/member_file.hpp"
#include "actors/members/member_list.hpp"
#include "actors/members/member_text_test.hpp"

#include <catch2/catch.hpp>

#include <random>

using namespace glocal;
using namespace glocal::members;

TEST_CASE("a list reads the same however its lines end, and whatever stands around them") {
  const auto text =
      GENERATE(as<std::string>{}, "10.1.0.7 Zoë B\n2001:db8::/56\n",
               "\xef\xbb\xbf"
               "10.1.0.7\tZoë B\r\n\r\n2001:DB8:0::/56",
               "# kids\r 10.1.0.7/32  Zoë B \r2001:db8::/56 # new\r", "src=10.1.0.7 Zoë B\n2001:db8::/56\xc2\xa0\n");
  CHECK(read_as_list(text) == "10.1.0.7\tZoë B\n2001:db8::/56\n");
}

TEST_CASE("a line end that two blocks of a file divide counts once") {
  for (std::size_t padding = 65'530; padding < 65'540; ++padding)
    CHECK(read_as_list(std::string(padding, '#') + "\r\n10.1.0.7\r\nx").starts_with("3: 'x' is not an address"));
}

TEST_CASE("CSV reads the same with any separator, quotes and columns by name or number") {
  const auto text =
      GENERATE(as<std::string>{}, "id,note,IPv4,IPv6\n\"Doe, J\",,10.1.0.7,2001:db8::/56\n#2,5\" disk,10.1.0.8,\n",
               "\xef\xbb\xbfsep=;\r\nID;Note;ipv4 ;ipv6\r\nDoe, J;\"two\r\n\"\"lines\"\"\";10.1.0.7; "
               "\"2001:db8::/56\"\r\n;;;\r\n#2;;10.1.0.8",
               "id\tnote\tipv4\tipv6\nDoe, J\t\t10.1.0.7\t2001:db8::/56\n#2\t\t10.1.0.8\t\n");
  const auto columns = GENERATE(csv_columns{{"ipv4", "ipv6"}, "id"}, csv_columns{{"3", "4"}, "1"});
  CHECK(read_as_list(text, columns) == "10.1.0.7\tDoe, J\n2001:db8::/56\tDoe, J\n10.1.0.8\t#2\n");
}

TEST_CASE("a rule of ClassBench is a match") {
  CHECK(read_as_list("@10.1.0.0/16\t10.2.0.0/24\t0 : 65535\t80 : 88\t0x06/0xFF\t0x0002/0x0012\t\n") ==
        "src=10.1.0.0/16,dst=10.2.0.0/24,proto=tcp,dport=80-88,tcp_flags=0x02/0x12\n");
}

TEST_CASE("the first bad line is named with its cause") {
  const csv_columns by_name{{"ip"}, "id"}, by_number{{"1"}};
  const auto [text, columns, wanted] = GENERATE_COPY(table<std::string, csv_columns, std::string>({
      {"10.1.0.7\n\n10.1.0.256\nx", {}, "3: '10.1.0.256' is not an address"},
      {"10.1.0.7/24", {}, "1: '10.1.0.7/24' has bits set beyond its length"},
      {"10.1.0.7 Zo\xeb", {}, "1: the label"},
      {"10.1.0.7,alice", {}, "1: '10.1.0.7,alice' is not an address or a prefix; if the file is CSV"},
      {"in_port=3", {}, "1: a member can't match in_port"},
      {"@10.1.0.0/16 10.2.0.0/24 0 : 70000 80 : 80 0x06/0xFF", {}, "1: '@10.1.0.0/16"},
      {std::string{"\xff\xfe"
                   "1\0",
                   4},
       {},
       "1: the file is in UTF-16"},
      {"\x1f\x8b", {}, "1: the file is compressed"},
      {"id,address\n", by_name, "1: there is no column 'ip'; the first row has: id, address"},
      {"id,ip\na,10.1.0.7\nb,\n", by_name, "3: column 2 is empty"},
      {"id,ip\n\"a,10.1.0.7\nb,10.1.0.8\n", by_name, "2: a quote that begins here is not closed"},
      {"10.1.0\n10.1.0.8\n", by_number, "1: column 1: '10.1.0' is not an address"},
  }));
  CHECK_THAT(read_as_list(text, columns), Catch::StartsWith(wanted));
}

TEST_CASE("a member list agrees with a map after any changes") {
  const auto seed = GENERATE(range(1u, 9u));
  INFO("seed " << seed);
  std::mt19937 random{seed};
  member_list list;
  std::map<std::string, std::string> wanted;
  for (std::uint32_t step = 0; step < 6000; ++step) {
    const auto address = step < 1000 && seed % 2 == 0 ? step : static_cast<std::uint32_t>(random() % 2000);
    const auto key = key_of(ip_prefix::make(ip_address::v4(address), random() % 8 == 0 ? 28 : 32));
    if (random() % 3 == 0 || (step > 5000 && random() % 2 == 0))
      REQUIRE(list.erase(key) == (wanted.erase(key) > 0));
    else {
      const std::string label(random() % 4 == 0 ? random() % (max_label_bytes + 1) : 0, 'x');
      REQUIRE(list.put({key, label}) == wanted.insert_or_assign(key, label).second);
    }
  }
  std::vector<std::pair<const std::string, std::string>> held;
  list.each([&](record one) { held.emplace_back(one.key, one.label); });
  CHECK(std::ranges::equal(held, wanted));
  CHECK(list.size() == wanted.size());
  for (const auto& [key, label] : wanted) {
    const auto next = wanted.upper_bound(key);
    std::string after;
    list.each_after(key, [&](record one) { return (after = one.key).empty(); });
    REQUIRE(after == (next == wanted.end() ? "" : next->first));
    REQUIRE(list.find(key).value_or(record{{}, "absent"}).label == label);
  }
}

TEST_CASE("an address has the label of the longest prefix that has one") {
  member_list list;
  for (const auto* line : {"10.0.0.0/8 all", "10.1.0.0/24 street", "10.1.0.7", "10.1.0.8 bob"})
    list.put(parse_line(line).value().value_or(member{}).view());
  const auto label = [&](const char* address) {
    return list.labelled_around(parse_prefix(address).value()).value_or(record{}).label;
  };
  CHECK(label("10.1.0.8") == "bob");
  CHECK(label("10.1.0.7") == "street");
  CHECK(label("10.2.0.1") == "all");
  CHECK(label("a00::").empty());
}
