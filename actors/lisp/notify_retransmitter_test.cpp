#include "actors/lisp/notify_retransmitter.hpp"

#include "actors/lisp/site_keys.hpp"
#include "actors/lisp/testing/lisp_world.hpp"

#include <catch2/catch.hpp>

namespace glocal::lisp::testing {

TEST_CASE("a Map-Notify is repeated until it is acknowledged, replaced or out of tries") {
  const auto modern = settings_of("l1").sites.back();
  const auto record = record_of("203.0.113.0/24", {locator_at("10.0.3.2")});
  const auto xtr = ip("10.0.4.2");
  map_server_counters counters;
  notify_retransmitter notifies{1s, 3, counters};
  effects out;
  notifies.send({&modern, 7, record.eid, {}, subscriber_notify(modern, xtr, {}, 7, record).value()}, {}, out);
  const auto repeat_at = [&](std::chrono::milliseconds since, bool is_replaced = false) {
    notifies.repeat(time_point{since}, [&](const auto&, auto) { return is_replaced; }, out);
    return out.datagrams.size();
  };
  const auto acknowledge = [&](std::uint64_t nonce, std::string_view secret) {
    map_notify_ack ack;
    ack.nonce = nonce;
    ack.records = {record};
    const auto payload = encode_signed(ack, secret, oor_method).value();
    return notifies.acknowledge(std::get<map_notify_ack>(decode(payload).value()), {{xtr}, {}, payload});
  };
  CHECK(repeat_at(999ms) == 1);
  CHECK(repeat_at(1s) == 2);
  SECTION("acknowledged, with its nonce and its site's key") {
    CHECK_FALSE(acknowledge(8, branch_secret));
    CHECK(acknowledge(7, tenant_secret));
    CHECK(counters[refusal::authentication_failed] == 1);
    CHECK(notifies.size() == 1);
    CHECK(acknowledge(7, branch_secret));
  }
  SECTION("replaced") {
    CHECK(repeat_at(2s, true) == 2);
    CHECK(counters.given_up == 0);
  }
  SECTION("out of tries") {
    CHECK(repeat_at(2s) == 3);
    CHECK(repeat_at(3s) == 3);
    CHECK(counters.given_up == 1);
  }
  CHECK(notifies.size() == 0);
}

} // namespace glocal::lisp::testing
