#include "node/radius/radius_sessions.hpp"
#include "node/sets/memory_rows_test.hpp"

using namespace glocal;
using namespace glocal::node;

namespace {

struct accounting_world : testing::memory_sets {
  /// @param plan empty: the request has no Filter-Id.
  static radius::request request(std::uint32_t status, const std::string& session, const std::string& plan = "") {
    radius::request out{0,
                        {},
                        {{1, "user-" + session}, {radius::attribute::session_id, session}},
                        status,
                        {parse_prefix("10.1.0.7").value()}};
    if (!plan.empty())
      out.attributes.emplace_back(11, plan);
    return out;
  }
  /// The sets that have the address, each with its label.
  std::string after(const std::vector<radius::request>& requests, bool together) {
    for (std::size_t i = 0; i < requests.size(); i += together ? requests.size() : 1)
      (void)radius::record_sessions(editor, settings, std::span{requests}.subspan(i, together ? requests.size() : 1));
    std::string out;
    for (const auto& [name, head] : editor.rows().heads())
      if (const auto all = lines(name); !all.empty())
        out += name + " " + all.substr(all.find('\t') + 1);
    return out;
  }

  radius_config settings{{}, {}, {}, {"kids", "gold"}};
};

} // namespace

TEST_CASE("a session's requests give the same sets one by one and together") {
  using namespace radius::status;
  const auto ask = accounting_world::request;
  const auto [what, requests, wanted] = GENERATE_COPY(table<std::string, std::vector<radius::request>, std::string>({
      {"a start", {ask(start, "a", "kids")}, "kids user-a\n"},
      {"a stop that names no set", {ask(start, "a", "kids"), ask(stop, "a", "")}, ""},
      {"an interim that names none", {ask(start, "a", "kids"), ask(interim, "a", "")}, "kids user-a\n"},
      {"a start that was lost", {ask(interim, "a", "kids")}, "kids user-a\n"},
      {"a change of plan", {ask(start, "a", "kids"), ask(interim, "a", "gold")}, "gold user-a\n"},
      {"and back", {ask(start, "a", "kids"), ask(interim, "a", "gold"), ask(interim, "a", "kids")}, "kids user-a\n"},
      {"a plan that is no set", {ask(start, "a", "kids"), ask(interim, "a", "blocked")}, ""},
      {"a stop that was lost", {ask(start, "a", "kids"), ask(start, "b", "")}, ""},
      {"a late stop", {ask(start, "a", "kids"), ask(start, "b", "kids"), ask(stop, "a", "kids")}, "kids user-b\n"},
      {"a late interim", {ask(start, "a", "kids"), ask(stop, "a", ""), ask(interim, "a", "kids")}, ""},
  }));
  const bool together = GENERATE(false, true);
  INFO(what << (together ? ", together" : ""));
  CHECK(accounting_world{}.after(requests, together) == wanted);
}

TEST_CASE("a request with another secret, or with an attribute that is cut short, is refused") {
  const auto packet = [](const std::string& attributes) {
    auto out = std::string{4, 9}.append(18, '\0') + std::string{40, 6, 0, 0, 0, 1} + attributes;
    radius::sign(out, "secret");
    return out;
  };
  const auto good = packet({123, 8, 0, 32, 0x20, 1, 0xd, static_cast<char>(0xb8)});
  CHECK(radius::parse_request(good + "padding", "secret").value().addresses ==
        std::vector{parse_prefix("2001:db8::/32").value()});
  CHECK(radius::parse_request(good, "Secret").error() == radius::refusal::wrong_secret);
  CHECK(radius::parse_request(good.substr(0, good.size() - 1), "secret").error() == radius::refusal::malformed);
  CHECK(radius::parse_request(packet({123, 6, 0, 32, 0x20, 1}), "secret").error() == radius::refusal::malformed);
  CHECK(radius::parse_request(packet({8, 9, 10}), "secret").error() == radius::refusal::malformed);
}
