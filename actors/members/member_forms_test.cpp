#include "actors/members/member_forms.hpp"

#include "actors/members/member_text_test.hpp"

#include <catch2/catch.hpp>

#include <random>

using namespace glocal;
using namespace glocal::members;

namespace {

using text_pair = std::tuple<std::string, std::string>;

std::string any_of(std::mt19937& random, std::initializer_list<const char*> choices) {
  return choices.begin()[random() % choices.size()];
}

/// The next address, or the first after the last.
ip_address successor(ip_address address) {
  for (auto at = address.bits() / 8; at-- > 0 && ++address.octets[at] == 0;) {
  }
  return address;
}

ip_address last_of(ip_prefix prefix) {
  for (unsigned bit = prefix.length; bit < prefix.address.bits(); ++bit)
    prefix.address.octets[bit / 8] |= 0x80 >> bit % 8;
  return prefix.address;
}

/// With runs of zeros and ones, where a carry goes far. It is no mask.
ip_address random_address(std::mt19937& random, ip_family family) {
  ip_address out{{}, family};
  for (int at = 0; at < out.bits() / 8; ++at)
    out.octets[at] = at == 0 ? 32 + random() % 2 : random() % 2 == 0 ? random() : random() % 2 * 255;
  return out;
}

} // namespace

TEST_CASE("a range reads the same with any dash") {
  const auto dash = GENERATE(as<std::string>{}, "-", " - ", " -", "- ", "\t-\t", "\u2013", " \u2014 ", "\u00a0-\u00a0",
                             "..", " ... ", " to ", " TO ");
  CHECK(read_as_list("10.0.0.1" + dash + "10.0.0.4 Jo") == "10.0.0.1\tJo\n10.0.0.2/31\tJo\n10.0.0.4\tJo\n");
  CHECK(read_as_list("2001:db8::" + dash + "2001:DB8::1:0") == "2001:db8::/112\n2001:db8::1:0\n");
}

TEST_CASE("a network reads the same with its length or its mask") {
  const auto rest = GENERATE(as<std::string>{}, "0/24", "0 /24", "0 / 24", "0/ 24", "0 255.255.255.0",
                             "0\t255.255.255.0", "0/255.255.255.0", "0 / 255.255.255.0", "0 netmask 255.255.255.0",
                             "0 Mask 255.255.255.0", "0 0.0.0.255", "0/0.0.0.255", "*", "0-255");
  const auto comment = GENERATE(as<std::string>{}, "", " ; a, b", ";", "; a", "\t;a", " # 10.0.0.1", "\t#\ta");
  CHECK(read_as_list("10.0.7." + rest + comment) == "10.0.7.0/24\n");
  CHECK(read_as_list("10.0.7." + rest + " Jo Doe ; moved") == "10.0.7.0/24\tJo Doe\n");
}

TEST_CASE("ranges and masks reach the ends of the address space") {
  const auto [text, wanted] = GENERATE(table<std::string, std::string>({
      text_pair{"0.0.0.0-255.255.255.255", "0.0.0.0/0\n"},
      {"255.255.255.255 - 255.255.255.255", "255.255.255.255\n"},
      {":: - ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff", "::/0\n"},
      {"0.0.0.0/0.0.0.0", "0.0.0.0/0\n"},
      {"10.0.0.7 255.255.255.255", "10.0.0.7\n"},
      {"224.0.0.0 240.0.0.0", "224.0.0.0/4\n"},
      {"2001:db8:: ffff:ffff::", "2001:db8::/32\n"},
      {"10.*.*.*", "10.0.0.0/8\n"},
  }));
  CHECK(read_as_list(text) == wanted);
}

TEST_CASE("a label that only resembles addresses or a comment stays a label") {
  const auto label = GENERATE(as<std::string>{}, "24", "-", "- Jo", "- 1042", "- 31.12.2026", "#2", "Flat #4", "Doe; J",
                              "/home", "to do", "Toby", "mask", "aa:bb:cc:dd:ee:ff", "00:11:22:33:44:55:66:77", "1.2.3",
                              "10.0.0.9@realm", "10.0.0.9.example.net", "was 10.0.0.9", "ACME::Gold", "\"Jo\"",
                              "\"Flat # 4\"", "10.0.0.1", "Øst 10.0.0.9");
  CHECK(read_as_list("10.0.0.1 " + label) == "10.0.0.1\t" + label + "\n");
}

TEST_CASE("after a single tab, a comment within the label is part of it") {
  CHECK(read_as_list("10.0.0.1\tFlat # 4 ; rear\t# moved\n") == "10.0.0.1\tFlat # 4 ; rear\n");
}

TEST_CASE("what is ambiguous or wrong in a list is refused with its line and its cause") {
  const auto [text, wanted] = GENERATE(table<std::string, std::string>({
      text_pair{"10.0.0.1 10.0.0.9", "may be a label or more addresses"},
      {"10.0.0.1\t10.0.0.9\t24", "may be a label or more addresses"},
      {"10.0.0.1, 10.0.0.9", "may be a label or more addresses"},
      {"10.0.0.1 -> 10.0.0.9", "may be a label or more addresses"},
      {"10.0.0.1 2001:db8::/56", "may be a label or more addresses"},
      {"10.0.0.1 - 9", "may be a label or more addresses"},
      {"2001:db8::1 - ff", "may be a label or more addresses"},
      {"10.0.0.1-10.0.0.9 10.0.0.20", "may be a label or more addresses"},
      {"10.0.0.0/24 - 10.0.5.0/24", "may be a label or more addresses"},
      {"10.0.0.0 255.255.255.0 10.0.0.1", "may be a label or more addresses"},
      {"10.0.0.0 office 255.255.255.0", "may be a label or more addresses"},
      {"10.0.0.0 255.255.255", "may be a label or more addresses"},
      {"10.0.0.1 ; 10.0.0.2", "may be a comment or more addresses"},
      {"10.0.0.1;Jo", "if the file is CSV"},
      {"10.0.0.9 - 10.0.0.1", "ends before it begins"},
      {"10.0.0.1 - 2001:db8::1", "one end in IPv4 and one in IPv6"},
      {"10.0.0.1 - 10.0.0.256", "does not end with an address"},
      {"10.0.0.1 - 10.0.9", "does not end with an address"},
      {"10.0.0.1-", "does not end with an address"},
      {"10.0.0.1-10.0.0.9/24", "is not an address"},
      {"10.0.0.0 - 255.255.255.0", "ends with a netmask"},
      {"10.0.0.7 255.255.255.0", "has bits set beyond its length"},
      {"10.0.0.0 255.0.255.0", "not contiguous"},
      {"10.0.0.0 0.0.255.0", "not contiguous"},
      {"0.0.0.0 0.0.0.0", "one address or all"},
      {"0.0.0.0 255.255.255.255", "one address or all"},
      {"2001:db8:: 255.255.255.0", "the other IP version"},
      {"10.*.0.1", "is not an address"},
      {"010.000.000.001", "may mean octal"},
      {"10.0.0.1 - 10.0.0.9 Zo\xeb", "is not UTF-8"},
  }));
  CHECK_THAT(read_as_list("; first\n10.9.9.9\n" + text + "\n"), Catch::StartsWith("3: ") && Catch::Contains(wanted));
}

TEST_CASE("reading ends within a range when the taker says so") {
  std::istringstream file{"10.0.0.1-10.0.0.9\nbad\n"};
  int taken = 0;
  CHECK_FALSE(read_member_file(file, {}, [&](std::size_t, const member&) { return ++taken < 2; }));
  CHECK(taken == 2);
}

TEST_CASE("any range is the fewest prefixes that cover exactly its addresses") {
  const auto seed = GENERATE(range(1u, 5u));
  std::mt19937 random{seed};
  for (int round = 0; round < 500; ++round) {
    const auto family = round % 2 == 0 ? ip_family::v4 : ip_family::v6;
    const auto [first, last] = std::ranges::minmax({random_address(random, family), random_address(random, family)});
    const auto text = to_string(first) + any_of(random, {"-", " - ", "..", " to ", "\u2013"}) + to_string(last);
    INFO("seed " << seed << ": " << text);
    std::vector<ip_prefix> parts;
    const member_sink take = [&](const member& one) { parts.push_back(address_of(one.key).value()); };
    const auto read = random() % 2 == 0 ? each_member_of_line(text, take) : each_member_of_cell(text, {}, take);
    REQUIRE(read.has_value());
    auto next = first;
    const bool has_no_gap_and_no_halves = std::ranges::all_of(parts, [&](const ip_prefix& part) {
      const auto twice = ip_prefix::make(part.address, part.length - 1);
      return std::exchange(next, successor(last_of(part))) == part.address &&
             (twice.address < first || last_of(twice) > last);
    });
    REQUIRE(has_no_gap_and_no_halves);
    REQUIRE(next == successor(last));
  }
}

TEST_CASE("any netmask or wildcard mask is the prefix of its length") {
  const auto seed = GENERATE(range(1u, 5u));
  std::mt19937 random{seed};
  for (std::uint8_t length = 1; length < 32; ++length) {
    const auto network = ip_prefix::make(random_address(random, ip_family::v4), length);
    const auto mask = ~std::uint32_t{0} << (32 - length);
    const auto text = to_string(network.address) + any_of(random, {" ", "\t", "/", " mask "}) +
                      to_string(ip_address::v4(random() % 2 == 0 ? mask : ~mask));
    INFO("seed " << seed << ": " << text);
    REQUIRE(read_as_list(text) == to_string(network) + "\n");
  }
}

TEST_CASE("any label is written so that it reads back") {
  const auto seed = GENERATE(range(1u, 5u));
  std::mt19937 random{seed};
  for (int round = 0; round < 3000; ++round) {
    std::string label, line;
    for (auto pieces = 1 + random() % 5; pieces > 0; --pieces)
      label += any_of(random, {" ",       " ",   "\"",     "\"",    "-",  ";",        "#",        "/",
                               ",",       "9",   "to ",    "mask ", "Jo", "10.0.0.0", "10.0.0.9", "255.255.255.0",
                               "0.0.0.0", "::1", "\u00a0", "\u2013"});
    const auto one = parse_member(any_of(random, {"10.0.0.0", "0.0.0.0", "10.0.0.0/8", "::1", "proto=tcp"}), label);
    if (!one)
      continue;
    append_line(line, one->view());
    INFO("seed " << seed << ": " << line);
    std::vector<member> read;
    REQUIRE(each_member_of_line(line.substr(0, line.size() - 1), [&](const member& each) { read.push_back(each); }));
    REQUIRE(read == std::vector{*one});
  }
}
