#include "actors/members/member_text_test.hpp"

#include <catch2/catch.hpp>

using namespace glocal::members;

namespace {

const std::string shaped_headings = "Circuit ID,Circuit Name,Device ID,Device Name,Parent Node,MAC,IPv4,IPv6,"
                                    "Download Min Mbps,Upload Min Mbps,Download Max Mbps,Upload Max Mbps,Comment\n";

} // namespace

TEST_CASE("a cell may have several addresses, ranges and masks") {
  const auto between = GENERATE(as<std::string>{}, ",", ", ", ";", " ", "\r\n", " | ", " # old\n");
  const auto cell = "10.0.0.1" + between + "10.0.0.4 - 10.0.0.7" + between + "10.0.1.0 255.255.255.0" + between +
                    "2001:db8::/56" + between;
  CHECK(read_as_list("id,ip\nJo,\"" + cell + "\"\n", {{"ip"}, "id"}) ==
        "10.0.0.1\tJo\n10.0.0.4/30\tJo\n10.0.1.0/24\tJo\n2001:db8::/56\tJo\n");
}

TEST_CASE("the commas of a match do not divide its cell") {
  CHECK(read_as_list("\"src=10.0.0.0/8,proto=tcp\"\n", {{"1"}}) == "src=10.0.0.0/8,proto=tcp\n");
}

TEST_CASE("comments may stand anywhere in CSV, whose headings and rows may also begin like one") {
  const auto text = GENERATE(as<std::string>{}, "#\n#Made today, by billing; v1.2\n; more\nid,ip\n#2,10.0.0.1\n#end\n",
                             "; more\n#a, b, c\nid;ip\n#2;10.0.0.1\n#end\n", "\"#a, b\",\nid,ip\n#2,10.0.0.1\n;end\n");
  CHECK(read_as_list(text, GENERATE(csv_columns{{"ip"}, "id"}, csv_columns{{"2"}, "1"})) == "10.0.0.1\t#2\n");
  CHECK(read_as_list("#,ip\n1,10.0.0.1\n", {{"ip"}, "#"}) == "10.0.0.1\t1\n");
  CHECK(read_as_list("#2,10.0.0.1\n", {{"2"}, "1"}) == "10.0.0.1\t#2\n");
  CHECK(read_as_list(";10.0.0.1\n; 10.0.0.2\n", {{"2"}, "1"}) == "10.0.0.1\n10.0.0.2\n");
  CHECK(read_as_list("ip,id\n#10.0.0.1,a\n10.0.0.2,b\n", {{"ip"}}) == "10.0.0.2\n");
}

TEST_CASE("ShapedDevices.csv loads by its circuits, whether its columns are named or not") {
  const auto above = GENERATE(as<std::string>{}, "", "#Generated, do not edit\n", "sep=,\n", "Devices,,\n,,\n");
  const auto columns = GENERATE(csv_columns{}, csv_columns{{"IPv4", "IPv6"}, "Circuit ID"});
  const auto text = above + shaped_headings +
                    "7,\"1 Mill Lane, Northtown\",1,Roof,north,,\"10.0.0.1, 10.0.1.0/29\",2001:db8::/56,1,1,2.5,1,\n"
                    "7,\"1 Mill Lane, Northtown\",2,Shed,north,,,2001:db8:1::/56,1,1,2.5,1,\n"
                    "#8,Gone,3,Roof,north,,10.0.0.3,,1,1,50,10,\n"
                    "9,By PPPoE,4,Roof,north,jo@example.net,,,1,1,50,10,\n"
                    "#End\n";
  const std::string rest = columns.members.empty() ? "\t7\tdown=2500k up=1M\n" : "\t7\n";
  CHECK(read_as_list(text, columns) ==
        "10.0.0.1" + rest + "10.0.1.0/29" + rest + "2001:db8::/56" + rest + "2001:db8:1::/56" + rest);
}

TEST_CASE("ShapedDevices.csv has its plans in each spelling of its headings") {
  const auto first = GENERATE(as<std::string>{}, "Circuit ID,Device ID,IPv4,IPv6,", "circuit_id,device_id,ipv4,ipv6,");
  const auto rates = GENERATE(as<std::string>{}, "Download Max,Upload Max", "download_max_mbps,upload_max_mbps",
                              "DOWNLOADMAXMBPS,UploadMax", "Download Max (Mbit/s),Upload\xc2\xa0Max");
  CHECK(read_as_list(first + rates + "\n7,1,10.0.0.1,,5.0E+01,1.544\n") == "10.0.0.1\t7\tdown=50M up=1544k\n");
}

TEST_CASE("what is ambiguous or wrong in CSV is refused with its line and its cause") {
  const csv_columns by_name{{"ip"}, "id"};
  const auto [text, columns, wanted] = GENERATE_COPY(table<std::string, csv_columns, std::string>({
      {"id,ip\na,\"10.0.0.1, 10.0.0\"\n", by_name, "2: column 2: '10.0.0' is not an address"},
      {"id,ip\na,\"10.0.0.0, 255.255.255.0\"\n", by_name, "2: column 2: '255.255.255.0' may be an address or a mask"},
      {"id,ip\na,\",\"\n", by_name, "2: column 2: ',' is not an address"},
      {"id,ip\na,10.0.0.1,10.0.0.2\n", by_name, "2: the row has more cells than there are headings"},
      {"id,ip\n#2,\n", by_name, "2: column 2 is empty"},
      {"#a\nid,address\na,10.0.0.1\nid,ip\n", by_name, "2: there is no column 'ip'"},
      {"10.0.0.0,255.255.255.0\n", {{"1", "2"}}, "1: column 2: '255.255.255.0' is a netmask"},
      {"IP address\n10.0.0.1\n",
       {},
       "1: 'IP' is not an address or a prefix; for a subscriber's name, write name=NAME; if the file is CSV"},
      {shaped_headings + "7,A,1,B,c,,10.0.0.1,10.0.0.2,2001:db8::1,1,1,2,1,\n", {}, "2: the row has more cells"},
      {shaped_headings + "7,A,B,C,D,1,B,c,,10.0.0.1,,1,1,2,1,\n", {}, "2: column 7: 'B' is not an address"},
      {"Circuit ID,Device ID,IPv4,IPv6,Max Down,Max Up\n7,1,10.0.0.1,,5,1\n", {}, "1: ShapedDevices.csv has no column"},
      {shaped_headings + "7,A,1,B,c,,10.0.0.1,,1,1,1.000,1,\n", {}, "2: column 11: '1.000' may have decimals"},
      {shaped_headings + "7,A,1,B,c,,10.0.0.1,,1,1,0,0,\n", {}, "2: column 11: LibreQoS has no rate 0"},
      {shaped_headings + "7,A,1,B,c,,10.0.0.1,,1,1,2,5,1,\n", {}, "2: the row has more cells"},
      {shaped_headings + "7,A,1\n", {}, "2: column 7 is empty"},
  }));
  CHECK_THAT(read_as_list(text, columns), Catch::StartsWith(wanted));
}
