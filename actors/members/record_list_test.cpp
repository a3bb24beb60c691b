#include "actors/members/member_forms.hpp"
#include "actors/members/member_text_test.hpp"
#include "actors/members/record_list.hpp"

#include <catch2/catch.hpp>

#include <random>

using namespace glocal;
using namespace glocal::members;

namespace {

/// The members that a file of records becomes, by way of the lines that a command sends; or `LINE: cause`.
std::string members_of_records(const std::string& text, const csv_columns& columns = {}, name_rule names = {}) {
  std::istringstream file{text};
  std::string sent, out;
  std::vector<std::size_t> lines;
  auto bad = read_record_file(file, columns, [&](std::size_t line, const record_line& one) {
    append_record_line(sent, one);
    lines.push_back(line);
    return true;
  });
  if (bad)
    return std::to_string(bad->line) + ": " + bad->why;
  record_list all;
  REQUIRE_FALSE(all.add_lines(sent, names));
  const auto members = all.members();
  if ((bad = members ? all.first_unknown({{"gold", "kids"}, {"North Hill", "south"}}) : members.error()))
    return std::to_string(lines.at(bad->line - 1)) + ": " + bad->why;
  members->each([&](record one) {
    out.append(is_terms_key(one.key) ? "terms " : "").append(text_of(one.key)).append(1, '|').append(one.label);
    out.append(one.plan.has_limit() ? '|' + plan_text(one.plan) : "").append(1, '\n');
  });
  return out;
}

} // namespace

TEST_CASE("records read the same from a list and from CSV, with columns by their headings, names or numbers") {
  const csv_columns by_number{{"2", "3"}, "1", "4", "5", "6", "7"};
  const std::string rows = "Dave,10.1.0.7,,50M,10M,kids,North Hill\nerin,,,,,,\ndave,,2001:db8::/56,,,gold kids,\n";
  const auto [text, columns] = GENERATE_COPY(table<std::string, csv_columns>({
      {"10.1.0.7 Dave down=50M up=10M sets=kids,gold site=North Hill\n2001:db8::/56 dave\nname=erin\n", {}},
      {"# a\nname=Dave site=\"North Hill\" up=10M sets=gold down=50M # sets=x\n10.1.0.7 name=DAVE sets=kids\n"
       "2001:db8::/56\tdave\tdown=50M up=10M\nname=erin sets= ; b",
       {}},
      {"name,ipv4,ipv6,down,up,sets,site\n" + rows, {}},
      {"Customers of January\n\nUsername;Name;Address;IP;Download Mbps;upload_speed (kbit/s);Set;Site;Updated\r\n"
       "Dave;D. Doe;High St;10.1.0.7 2001:db8::/56;50;10000;\"kids;gold\";North Hill;1\r\nerin;E;Low St;;;;;;2\r\n",
       {}},
      {rows, by_number},
      {"Kunde,v4,v6,Ab,Auf,Optionen,Ort\n" + rows, by_number},
      {"Kunde,ipv4,ipv6,down,up,Optionen,site\n" + rows, {.label = "kunde", .sets = "optionen"}},
  }));
  CAPTURE(text);
  CHECK(members_of_records(text, columns) == "10.1.0.7|Dave\n2001:db8::/56|Dave\nname=dave|Dave|down=50M up=10M\n"
                                             "name=erin|\nterms name=dave|gold kids\tNorth Hill\n");
}

TEST_CASE("a circuit of LibreQoS is a record, and its parent is a site only on request") {
  const std::string text = "Circuit ID,Circuit Name,Device ID,Parent Node,IPv4,IPv6,Download Max Mbps,Upload Max Mbps\n"
                           "7,A,1,south,10.0.0.1,,57.375,2\n7,A,2,south,10.0.0.2,,57.375,2\n8,B,3,,,,5,1\n";
  const std::string members = "10.0.0.1|7\n10.0.0.2|7\nname=7||down=57375k up=2M\nname=8||down=5M up=1M\n";
  CHECK(members_of_records(text) == members);
  CHECK(members_of_records(text, {.site = "Parent Node"}) == members + "terms name=7|\tsouth\n");
}

TEST_CASE("spellings are two records only where the cluster says so") {
  CHECK(members_of_records("name=Ärni\nname=ärni\n") == "name=ärni|Ärni\n");
  CHECK(members_of_records("name=Al\nname=al\n", {}, {true}) == "name=Al|\nname=al|\n");
}

TEST_CASE("the first line of records that is bad, or contradicts an earlier one, is named with its cause") {
  const auto [text, wanted] = GENERATE(table<std::string, std::string>({
      {"name=b down=1M up=1M\nname=a\n\nname=B down=2M up=1M\n", "4: 'B' has down=2M up=1M here, and down=1M up=1M"},
      {"10.0.0.1 b\n10.0.0.1 a\nname=a down=1M up=1M\nname=a down=2M up=2M\n", "2: 10.0.0.1 has the name 'a' here"},
      {"name=a site=south\nname=a site=North Hill\n", "2: 'a' has the site 'North Hill' here, and 'south' earlier"},
      {"name=a sets=kids\nname=b sets=gold,kid\n", "2: there is no set 'kid'"},
      {"name=a sets=Kids\n", "1: there is no set 'Kids'"},
      {"name,site\na,south\nb,west\n", "3: there is no site 'west'"},
      {"name=a\n10.0.0.1\n", "2: the subscriber's name is missing"},
      {"name=a\n10.0.0.1 sets=kids\n", "2: the subscriber's name is missing"},
      {"name,ip\n,10.0.0.1\n", "2: column 1: the subscriber's name is missing"},
      {"10.0.0.1 a set=kids\n", "1: 'a set=kids' is no name"},
      {"name=a down=1M\n", "1: the line has only one rate"},
      {"name=a sets=kids sets=gold\n", "1: the line has 'sets=' twice"},
      {"name=a\nproto=tcp b\n", "2: 'proto=tcp' is a match"},
      {"name=a\ndave\n", "2: 'dave' is not an address or a prefix; for a subscriber's name, write name=NAME"},
      {"name,sets\na,kids,gold\n", "2: the row has more cells than there are headings"},
      {"name,down,other\na,1M,1M\n", "1: only one column has the heading of a rate"},
      {"name,customer\na,b\n", "1: columns 1 and 2 may have the same; choose one with --name-column"},
      {"name=a sets=" + std::string(255, 'x') + "\n", "1: the names of a record's sets and site have more than 254"},
  }));
  CHECK_THAT(members_of_records(text), Catch::StartsWith(wanted));
}

TEST_CASE("only a last line with a record and without an end is told") {
  const auto ends_within_line = [](const std::string& text) {
    std::istringstream file{text};
    record_file_notes notes;
    CHECK_FALSE(read_record_file(file, {}, [](auto, const auto&) { return true; }, &notes));
    return notes.ends_within_line;
  };
  CHECK((ends_within_line("name=a\nname=b") && ends_within_line("name\na")));
  CHECK_FALSE((ends_within_line("name=a\r") || ends_within_line("name=a\n# end") || ends_within_line("name\na\n")));
}

TEST_CASE("plain names are members, and a row of CSV is not taken for one") {
  const csv_columns names{.has = file_content::names}, first{.members = {"1"}, .has = file_content::names};
  CHECK(read_as_list("Jo Doe # late\n\"Doe, Jo\"\nname=al down=1M up=1M\n10.0.0.1\n", names) ==
        "name=Jo Doe\nname=Doe, Jo\nname=al\tdown=1M up=1M\nname=10.0.0.1\n");
  CHECK(read_as_list("Login,due\nFlat # 4,3\n#2,1\n", first) == "name=\"Flat # 4\"\nname=#2\n");
  CHECK(read_as_list("al,3\n", first) == "name=al\n");
  CHECK_THAT(read_as_list("al,3\n", names), Catch::StartsWith("1: 'al,3' may be one name or several cells"));
}

TEST_CASE("any record and any name that is taken is read back as it was exported") {
  const auto seed = Catch::rngSeed() != 0 ? Catch::rngSeed() : std::random_device{}();
  CAPTURE(seed);
  std::mt19937 random{seed};
  constexpr std::array pieces{"a",  "Ö", " ",  "\"",    "#",        " # ", ";",  " ;",   ",",    "=",       "down=",
                              "up", "5", "5M", "sets=", "10.0.0.9", "-",   "to", "name", "site", "\xc2\xa0"};
  const auto any_text = [&] {
    std::string out;
    for (auto count = random() % 5; count-- > 0;)
      out += pieces.at(random() % pieces.size());
    return std::string{trimmed(out)};
  };
  const std::array<std::string, 3> addresses{"", key_of(*parse_prefix("10.0.0.1")), key_of(*parse_prefix("1::/56"))};
  std::size_t taken = 0;
  for (int round = 0; round < 20'000; ++round) {
    const auto name = any_text();
    const auto plan = random() % 2 == 0 ? rate_plan{} : rate_plan{static_cast<std::uint32_t>(random() % 2 * 1500), 8};
    std::string line;
    if (auto one = parse_name(name); one) {
      one->plan = plan;
      append_line(line, one->view());
      if (read_as_list(line) != line)
        FAIL(line << read_as_list(line));
    }
    const auto terms = parse_terms(random() % 2 == 0 ? "" : "kids, gold", any_text()).transform(&record_terms::text);
    if (!terms || problem_of_record_name(name))
      continue;
    const record_line one{name, addresses.at(random() % 3), plan, *terms};
    append_record_line(line = {}, one);
    line.pop_back();
    const auto before = taken;
    const auto read = each_record_of_line(line, [&](const record_line& again) { taken += again == one ? 1 : 2; });
    if (!read || taken != before + 1)
      FAIL(line << '\n' << read.error_or(""));
  }
  CHECK(taken > 5000);
}
