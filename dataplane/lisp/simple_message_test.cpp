#include "dataplane/lisp/simple_message.hpp"

#include "dataplane/lisp/testing/captured_messages.hpp"
#include "dataplane/lisp/testing/sample_messages.hpp"
#include "dataplane/lisp/testing/simple_agreement.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace glocal::lisp {
namespace {

map_request request() {
  map_request out;
  out.nonce = 7;
  out.source_eid = *parse_ip("192.168.1.7");
  out.itr_rlocs = {*parse_ip("fd00::2"), *parse_ip("10.0.3.2")};
  out.records = {{false, make_eid(*parse_prefix("192.168.2.9/32"), 5)}};
  return out;
}

bytes encapsulated(const map_request& inner) {
  encapsulated_message out;
  out.source = *parse_ip("192.168.1.7");
  out.destination = *parse_ip("192.168.2.9");
  out.source_port = 5555;
  out.message = encode(inner).value();
  return encode(out).value();
}

} // namespace

TEST_CASE("a Map-Request as most are is read in place") {
  const auto message = encapsulated(request());
  const auto read = read_simple_request(message, ip_family::v4);
  REQUIRE(read);
  CHECK(read->nonce == 7);
  CHECK(read->wanted == instance_prefix{5, *parse_prefix("192.168.2.9/32")});
  CHECK(read->source == instance_prefix{0, *parse_prefix("192.168.1.7/32")});
  CHECK(read->itr_rloc == *parse_ip("10.0.3.2"));
  CHECK(read->source_port == 5555);
  CHECK(read_simple_request(message, ip_family::v6)->itr_rloc == *parse_ip("fd00::2"));
  CHECK_FALSE(read_simple_request(encode(request()).value(), ip_family::v4)->source_port);
}

TEST_CASE("what is unusual in a Map-Request is left to decode()") {
  const auto changed = [](auto change) {
    auto out = request();
    change(out);
    return encode(out).value();
  };
  const struct {
    const char* what;
    bytes message;
  } rows[] = {
      {"an RLOC probe", changed([](auto& one) { one.probe = true; })},
      {"an SMR", changed([](auto& one) { one.smr = true; })},
      {"a subscription", changed([](auto& one) {
         one.identity.emplace();
         one.records[0].notify = true;
       })},
      {"a mapping of its own", changed([](auto& one) { one.own_mapping.emplace(); })},
      {"two records", changed([](auto& one) { one.records.push_back(one.records[0]); })},
      {"nobody to answer", changed([](auto& one) { one.itr_rlocs = {*parse_ip("0.0.0.0")}; })},
      {"a name", changed([](auto& one) { one.records[0].eid = {distinguished_name{"host"}, 0}; })},
      {"a byte too many",
       [] {
         auto out = encode(request()).value();
         out.push_back({});
         return out;
       }()},
      {"nothing", {}},
  };
  for (const auto& row : rows) {
    INFO(row.what);
    CHECK_FALSE(read_simple_request(row.message, ip_family::v4));
  }
}

TEST_CASE("what the short readers say is what decode() says, of all messages and of damaged ones") {
  std::vector<bytes> all{encapsulated(request())};
  for (auto& one : testing::captured_messages())
    all.push_back(std::move(one.message));
  for (const auto& one : testing::sample_messages())
    all.push_back(encode(one.message).value());
  constexpr std::uint32_t seed = 1;
  INFO("seed " << seed);
  std::mt19937 random{seed};
  std::size_t requests = 0, registers = 0;
  for (const auto& message : all) {
    requests += read_simple_request(message, ip_family::v4) ? 1 : 0;
    registers += read_simple_register(message) ? 1 : 0;
    CHECK(testing::simple_disagreement(message) == "");
    for (int i = 0; i < 200; ++i) {
      auto damaged = message;
      damaged[random() % damaged.size()] ^= std::byte{static_cast<unsigned char>(1u << random() % 8)};
      if (random() % 4 == 0)
        damaged.resize(random() % (damaged.size() + 1));
      REQUIRE(testing::simple_disagreement(damaged) == "");
    }
  }
  // Those of Open Overlay Router are among them.
  CHECK(requests > 5);
  CHECK(registers > 5);
}

} // namespace glocal::lisp
