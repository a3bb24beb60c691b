// Any text is read or refused, and what was read is written as JSON that reads the same.

#include "base/fields/json_lists.hpp"

#include <cstdlib>

namespace {

using namespace glocal;

struct inner {
  std::int8_t a = 0;
  std::vector<std::optional<bool>> b{};
};
struct outer {
  std::string s{};
  std::optional<inner> i{};
  std::vector<outer> l{};
  std::map<std::string, double> m{};
  fields::json_text j{};
  static constexpr fields::key json_keys[] = {{"i", fields::shown::inlined}};
};

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  // Random bytes are seldom JSON, so each is also taken as the choice of a token.
  constexpr std::string_view tokens[] = {
      R"("s":"x",)", R"("a":-1,)", R"("b":[true,null],)", R"("l":[{)",   R"("j":{)",
      R"("m":{)",    R"("x":{)",   R"("a":1},)",          R"("a":1}],)", R"("j":[1.5],)"};
  std::string of_tokens = "{";
  for (std::size_t i = 0; i < size && i < 6; ++i)
    of_tokens += tokens[data[i] % std::size(tokens)];
  for (const auto& text : {std::string{reinterpret_cast<const char*>(data), size}, of_tokens + R"("s":""})"})
    if (const auto read = fields::from_json<outer>(text)) {
      const auto written = fields::to_json(*read);
      const auto again = fields::from_json<outer>(written);
      if (!again || fields::to_json(*again) != written)
        std::abort();
    }
  constexpr std::string_view elements[] = {R"("x",)", "[1,[true]],", "[[", "[", "null,", "{},", "0],", "null]],"};
  std::string of_elements = "[";
  for (std::size_t i = 0; i < size && i < 8; ++i)
    of_elements += elements[data[i] % std::size(elements)];
  for (const auto& text : {std::string{reinterpret_cast<const char*>(data), size}, of_elements + "null]"})
    if (const auto read = fields::from_json_lists<outer>(text)) {
      const auto written = fields::to_json_lists(*read);
      const auto again = fields::from_json_lists<outer>(written);
      if (!again || fields::to_json_lists(*again) != written)
        std::abort();
    }
  return 0;
}
