#include "actors/model/codec.hpp"

#include "actors/model/codec_samples_test.hpp"
#include "actors/model/keys.hpp"
#include "base/base64.hpp"
#include "base/fields/fields.hpp"
#include "tests/support/source_tree.hpp"

#include <catch2/catch.hpp>

#include <fstream>

using namespace glocal;
using namespace glocal::model;

namespace {

template <class T>
void check_round_trip(const T& value) {
  const auto bytes = encode(value);
  const auto read = decode<T>(bytes);
  REQUIRE(read);
  CHECK(*read == value);
  // Whatever is cut off, the rest is refused or decodes to some value: never a crash (AddressSanitizer watches).
  for (std::size_t size = 0; size < bytes.size(); ++size)
    (void)decode<T>(std::string_view{bytes}.substr(0, size));
}

/// Whether the first sample of its kind is refused after this change.
template <class T>
bool is_refused(void (*change)(T&)) {
  std::optional<T> sample;
  samples::for_each([&]<class Each>(const Each& each) {
    if constexpr (std::is_same_v<Each, T>)
      sample = sample.value_or(each);
  });
  change(sample.value());
  return !decode<T>(encode(*sample));
}

/// The number after an enum's last.
template <class Enum>
Enum after(Enum last) {
  return static_cast<Enum>(std::to_underlying(last) + 1);
}

} // namespace

TEST_CASE("every value of the global state reads back as it was written") {
  samples::for_each([](const auto& value) { check_round_trip(value); });
}

// Stores hold these bytes, and descriptors are compared by them. A new field may change a line; nothing else does.
TEST_CASE("each sample is stored as its line of pinned_rows.txt") {
  std::ifstream pinned{source_path("actors/model/pinned_rows.txt")};
  std::string kind, base64;
  samples::for_each([&]<class T>(const T& value) {
    REQUIRE(pinned >> kind >> base64);
    CAPTURE(kind);
    CHECK(kind == fields::type_of<T>().name);
    CHECK(to_base64(encode(value)) == base64);
    CHECK((decode<T>(from_base64(base64).value()) == value));
  });
  CHECK_FALSE(pinned >> kind);
}

#define CHECK_REFUSED(type, ...) CHECK(is_refused<type>([](type& row) { __VA_ARGS__; }))

TEST_CASE("a forward of 0.3.0 names no holder, and a node of 0.3.0 reads one that does") {
  const nat_mapping sockets{{*parse_ip("100.64.0.7"), 80, ip_protocol::tcp},
                            {*parse_ip("198.51.100.1"), 8080, ip_protocol::tcp}};
  CHECK(decode<nat_forward>(encode(sockets)) == nat_forward{sockets.inner, sockets.outer});
  const nat_forward forward{sockets.inner, sockets.outer, GENERATE("", "alice")};
  CHECK(decode<nat_forward>(encode(forward)) == forward);
  CHECK(decode<nat_mapping>(encode(forward)) == sockets);
}

TEST_CASE("a class or an instance that cannot be is refused") {
  CHECK_REFUSED(vnf_class, row.when_down = after(fallback::pass));
  CHECK_REFUSED(vnf_class, row.mode = after(vnf_mode::mirror));
  CHECK_REFUSED(vnf_class, row.bypass = after(bypass_mode::established));
  CHECK_REFUSED(vnf_class, row.health.protocol = ip_protocol::sctp);
  CHECK_REFUSED(vnf_class, row.health.period = least_health_period / 2);
  CHECK_REFUSED(vnf_class, row.health.period = greatest_health_period * 2);
  CHECK_REFUSED(vnf_class, row.health.failures = 0);
  CHECK_REFUSED(vnf_class, row.health.failures = greatest_health_failures + 1);
  CHECK_REFUSED(vnf_class, row.ports->in.address.length = 33);
  CHECK_REFUSED(vnf_class, row.nat.emplace().groups = 3);
  CHECK_REFUSED(vnf_instance, row.phase = after(instance_phase::ending));
  CHECK_REFUSED(instantiate_request, row.instance.phase = after(instance_phase::ending));
}

TEST_CASE("a service that cannot be is refused") {
  CHECK_REFUSED(service, row.policy.kind = after(policy::last_kind));
  CHECK_REFUSED(service, row.policy.reuse = after(policy::last_similarity));
  CHECK_REFUSED(service, row.on_store_loss = after(fallback::pass));
  CHECK_REFUSED(service, row.affinity = after(affinity::provisional));
  CHECK_REFUSED(service, row.decide = after(decider::central));
  CHECK_REFUSED(service, row.inbound = after(inbound::chain));
  CHECK_REFUSED(service, row.action = after(service_action::reject));
  CHECK_REFUSED(service, row.matches[0].source->length = 33);
  CHECK_REFUSED(service, row.sets[2] = {});
  CHECK_REFUSED(service, row.branches[0].sets[1] = {});
  CHECK_REFUSED(service, row.branches[0].count = 0);
  CHECK_REFUSED(service, row.branches[0].count = 2);
  CHECK_REFUSED(service, row.branches[1].count = ~0U);
  CHECK_REFUSED(service, row.chain.resize(5),
                row.branches = {{0, 1, {}}, {1, 1, {}}, {2, 1, {}}, {3, 1, {}}, {4, 1, {}}});
}

TEST_CASE("a row of a flow that cannot be is refused") {
  CHECK_REFUSED(service_path, row.nat = path_nat{"nat", 2, 0});
  CHECK_REFUSED(service_path, row.handovers[0].position = 2);
  CHECK_REFUSED(service_path, row.handovers.push_back({1, "opt-4"}));
  CHECK_REFUSED(flow_record, row.forward.source.family = ip_family::v6);
  CHECK_REFUSED(session, row.entry.reply.tuple.protocol = ip_protocol::udp);
  CHECK_REFUSED(session, row.entry.reply.tuple = *parse_five_tuple("tcp 2001:db8::7:53 > 2001:db8::9:4000"));
  CHECK_REFUSED(session, row.entry.labels.resize(17));
  CHECK_REFUSED(session, row.entry.helper.resize(16));
}

TEST_CASE("other rows and messages beyond their limits are refused") {
  CHECK_REFUSED(class_digest, row.candidates.resize(class_digest::max_candidates + 1));
  CHECK_REFUSED(class_digest, row.hand = row.hands);
  CHECK_REFUSED(eid_mapping, row.locator.emplace().weight = 0);
  CHECK_REFUSED(eid_mapping, row.locator.emplace().state = after(locator_state::unusable));
  CHECK_REFUSED(lisp_subscription, row.xtr.pop_back());
  CHECK_REFUSED(nat_owners, row.members[0].wants = after(nat_member::demand::fair_share));
  CHECK_REFUSED(chain_question, row.flows.resize(chain_question::max_flows + 1));
  CHECK_REFUSED(chain_answer, row.choices.resize(chain_question::max_flows + 1));
  CHECK_REFUSED(bypass_request, row.questions.resize(most_bypass_items + 1));
  CHECK_REFUSED(bypass_request, row.released.resize(most_bypass_items + 1));
  CHECK_REFUSED(bypass_news, row.answers.resize(most_bypass_items + 1));
  CHECK_REFUSED(bypass_news, row.answers[0].is = after(bypass_news::verdict::gone));
}

TEST_CASE("flow records that are encoded one after the other are as each by itself") {
  flow_record_encoder records{"web", "sub-edge"};
  for (const std::string connection :
       {"tcp 10.1.0.7:51514 > 203.0.113.9:80", "udp 2001:db8::7:53 > 2001:db8::9:4000", "icmp 10.1.0.8 > 10.1.0.9"})
    for (const path_id path : {0xabcdeeu, 2u}) {
      const auto tuple = parse_five_tuple(connection);
      REQUIRE(tuple);
      const tenant_id tenant = path % 7;
      CHECK(records.encode(path, *tuple, tenant) == encode(flow_record{"web", "sub-edge", path, *tuple, tenant}));
    }
}

TEST_CASE("a value with something behind it is refused") {
  CHECK_FALSE(decode<terminate_request>(encode(terminate_request{"fw-1"}) + std::string(8, '\0')));
}

TEST_CASE("bytes that are not a value are refused") {
  CHECK_FALSE(decode<service>(""));
  CHECK_FALSE(decode<service>("garbage"));
  CHECK_FALSE(decode<service>(std::string(64, '\xff')));
}

TEST_CASE("both directions of a connection have one flow key, per tenant") {
  const auto tuple = *parse_five_tuple("tcp 10.1.0.7:51514 > 203.0.113.9:80");
  CHECK(keys::flow(1, tuple) == keys::flow(1, tuple.reversed()));
  CHECK(keys::flow(1, tuple) != keys::flow(2, tuple));
  CHECK(keys::flow(1, tuple).size() == 42);
}

TEST_CASE("path keys are six hexadecimal digits") {
  CHECK(keys::path(0xabc) == "000abc");
  CHECK(keys::parse_path("000abc") == path_id{0xabc});
  CHECK_FALSE(keys::parse_path("abc"));
  CHECK_FALSE(keys::parse_path("00zabc"));
}
