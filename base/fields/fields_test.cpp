#include "base/fields/json_lists.hpp"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include <array>
#include <limits>
#include <random>

namespace glocal::fields {
namespace {

using namespace std::chrono_literals;

enum class colour : std::uint8_t { red, green };
constexpr auto words_of(colour) {
  return std::array<std::string_view, 2>{"red", "green"};
}

struct load {
  std::uint32_t flows = 0;
  double rate = 0;
  bool operator==(const load&) const = default;
};

struct sample {
  std::string name{}, class_{};
  bool is_up = false;
  std::int16_t offset = 0;
  std::chrono::milliseconds wait_ms{0};
  colour lamp = colour::red;
  ip_address rloc{};
  std::optional<std::uint8_t> vlan{}, latency{};
  std::vector<sample> children{};
  std::map<std::string, load> by_port{};
  std::optional<load> seen{};
  std::string note{}, secret{};
  json_text anything{};

  static constexpr key json_keys[] = {{"is_up", "up"},          {"latency", shown::or_null},
                                      {"seen", shown::inlined}, {"note", shown::if_set},
                                      {"secret", shown::never}, {"anything", shown::if_set}};
  bool operator==(const sample&) const = default;
};

struct load_as_count : load {
  static constexpr key json_keys[] = {{"flows", "count"}, {"rate", shown::never}};
};
struct load_by_port : load {
  std::array<std::uint8_t, 2> scales{};
  std::map<std::uint16_t, std::string> names{};
  [[nodiscard]] constexpr auto all_members() const { return std::tie(flows, rate, scales, names); }
};
struct open_ended {
  std::string name;
  json_text others;
  static constexpr key json_keys[] = {{"others", shown::inlined}};
};
struct misspelt : load {
  static constexpr key json_keys[] = {{"flow", "count"}};
};

sample random_sample(std::mt19937& random, int depth) {
  const auto text = [&] {
    constexpr std::array<std::string_view, 9> pieces{"a", "\"", "\\", "\n", "ä", "{", "]", ",", ":"};
    std::string out;
    for (auto left = random() % 5; left > 0; --left)
      out += pieces[random() % pieces.size()];
    return out;
  };
  sample out{.name = text(),
             .class_ = text(),
             .is_up = random() % 2 == 0,
             .offset = static_cast<std::int16_t>(random()),
             .wait_ms = std::chrono::milliseconds{random()},
             .lamp = static_cast<colour>(random() % 2),
             .rloc = *parse_ip(random() % 2 == 0 ? "10.0.0.1" : "2001:db8::1"),
             .note = text()};
  if (random() % 2 == 0)
    out.vlan = out.latency = static_cast<std::uint8_t>(random());
  if (random() % 2 == 0)
    out.seen = load{static_cast<std::uint32_t>(random()), static_cast<double>(random()) / 7};
  if (random() % 2 == 0)
    out.anything.text = R"({"a":[1,-2,2.5,null,true,{},[]],"b":{"c":"\""}})";
  for (auto left = random() % 3; left > 0 && depth > 0; --left) {
    out.children.push_back(random_sample(random, depth - 1));
    out.by_port[text()].flows = left;
  }
  return out;
}

} // namespace

TEST_CASE("a struct as a list has its members in their order, and may grow at its end") {
  using loads = std::map<std::string, std::vector<load>>;
  const loads some{{"a", {{1, 0.5}, {2, 0}}}};
  CHECK(to_json_lists(some) == R"({"a":[[1,0.5],[2,0.0]]})");
  CHECK(from_json_lists<loads>(R"({"a":[[1,0.5,"more",[{"yet":[3]}]],[2]]})").value() == some);
  CHECK(from_json_lists<loads>(to_json(some)).value() == some);
  CHECK_FALSE(from_json_lists<loads>(R"({"a":[["1",0.5]]})"));
  CHECK_FALSE(from_json<loads>(to_json_lists(some)));
}

TEST_CASE("a struct's members are its JSON, but for what json_keys says") {
  sample value{.name = "fw-1", .class_ = "fw", .offset = -3, .wait_ms = 20ms, .lamp = colour::green, .secret = "s"};
  value.rloc = *parse_ip("10.0.0.1");
  value.by_port["in"] = {1, 2};
  CHECK(to_json(value) == R"({"name":"fw-1","class":"fw","up":false,"offset":-3,"wait_ms":20,"lamp":"green",)"
                          R"("rloc":"10.0.0.1","latency":null,"children":[],"by_port":{"in":{"flows":1,"rate":2.0}}})");
  value.seen = load{7, std::numeric_limits<double>::infinity()};
  value.note = "n";
  CHECK(to_json(value).ends_with(R"("flows":7,"rate":null,"note":"n"})"));
  CHECK(type_of<sample>().name == "sample");
}

TEST_CASE("a derived struct is another view of the same members") {
  CHECK(to_json(load_as_count{{4, 1}}) == R"({"count":4})");
  CHECK_THROWS_WITH(to_json(misspelt{}), "misspelt has no member flow");
}

TEST_CASE("arrays, maps by number and members of a base class are members too") {
  const load_by_port value{{4, 1}, {7, 9}, {{80, "web"}}};
  const auto text = to_json(value);
  CHECK(text == R"({"flows":4,"rate":1.0,"scales":{"0":7,"1":9},"names":{"80":"web"}})");
  CHECK(to_json(from_json<load_by_port>(text).value()) == text);
  CHECK_FALSE(from_json<load_by_port>(R"({"names":{"80x":"web"}})"));
  CHECK_FALSE(from_json<load_by_port>(R"({"names":{"65536":"web"}})"));
}

TEST_CASE("what was written is read back, and is laid out as the JSON library does") {
  const auto seed = GENERATE(range(1U, 200U));
  CAPTURE(seed);
  std::mt19937 random{seed};
  const auto value = random_sample(random, 3);
  const auto text = to_json(value);
  CAPTURE(text);
  CHECK((from_json<sample>(text).value() == value));
  const auto by_library = nlohmann::ordered_json::parse(text);
  CHECK(indented(by_library.dump()) == by_library.dump(2));
}

TEST_CASE("unknown keys are skipped, and missing ones keep their defaults") {
  const auto read = from_json<sample>(R"({"new":{"name":[1,{"up":2}]},"name":"a","vlan":null,"secret":"s","rate":3})");
  CHECK((read.value() == sample{.name = "a", .seen = load{0, 3}}));
}

TEST_CASE("an inlined json_text keeps the keys that no member has") {
  const auto read = from_json<open_ended>(R"({"a":null,"b":{"name":[1,null]},"name":"n","c":"d","e":2})").value();
  CHECK(read.others.text == R"({"a":null,"b":{"name":[1,null]},"c":"d","e":2})");
  CHECK(to_json(read) == R"({"name":"n","a":null,"b":{"name":[1,null]},"c":"d","e":2})");
  CHECK(to_json(open_ended{}) == R"({"name":""})");
  CHECK(to_json(open_ended{"n", {"{}"}}) == R"({"name":"n"})");
}

TEST_CASE("a value of another type or out of range is refused with its key") {
  for (const auto* text : {R"({"vlan":256})", R"({"vlan":-1})", R"({"vlan":1.5})", R"({"vlan":"1"})", R"({"vlan":[]})",
                           R"({"vlan":{}})", R"({"vlan":true})"})
    CHECK(from_json<sample>(text).error_or("") == "'vlan' has an unexpected value");
  CHECK_FALSE(from_json<sample>(R"({"offset":32768})"));
  CHECK_FALSE(from_json<sample>(R"({"lamp":"blue"})"));
  CHECK_FALSE(from_json<sample>(R"({"rloc":"10.0.0"})"));
  CHECK_FALSE(from_json<sample>("[]"));
  CHECK(from_json<sample>(R"({"name":)").error_or("") == "it is not valid JSON at byte 9");
}

} // namespace glocal::fields
