#include "actors/lisp/subscription_table.hpp"

#include "actors/lisp/testing/lisp_world.hpp"

#include <catch2/catch.hpp>

namespace glocal::lisp::testing {

TEST_CASE("the table of subscriptions finds rows by EID and counts them by server, through all changes") {
  using outcome = subscription_table::outcome;
  using counts = std::map<std::string, std::size_t>;
  using keys = std::vector<std::string>;
  subscription_table table;
  const auto put_bytes = [&](const std::string& key, const std::string& value, store::revision version) {
    return table.apply({store::watch_event::kind::put, {store::table::subscriptions, key, value, version, 0}});
  };
  const auto put = [&](const std::string& key, std::string_view eid, const std::string& server,
                       store::revision version) {
    model::lisp_subscription row;
    row.eid = prefix(eid);
    row.xtr.assign(model::lisp_subscription::xtr_bytes, 'x');
    row.site = "modern";
    row.rloc = ip("10.0.4.2");
    row.server = server;
    return put_bytes(key, model::encode(row), version);
  };
  const auto overlapping = [&](std::string_view eid) {
    keys out;
    table.for_overlapping({0, prefix(eid)}, [&](const std::string& key, const auto&) { out.push_back(key); });
    return out;
  };
  REQUIRE(put("wide", "10.0.0.0/8", "l1", 5) == outcome::stored);
  REQUIRE(put("narrow", "10.1.1.0/24", "l1", 6) == outcome::stored);
  CHECK(overlapping("10.1.0.0/16") == keys{"wide", "narrow"});
  CHECK(overlapping("10.2.0.0/16") == keys{"wide"});

  CHECK(put("wide", "10.0.0.0/8", "l2", 4) == outcome::not_stored);
  CHECK(table.served_by() == counts{{"l1", 2}});
  table.set_server(*table.find("wide"), "l2");
  CHECK(put("wide", "10.0.0.0/8", "l2", 7) == outcome::stored);
  CHECK(table.served_by() == counts{{"l1", 1}, {"l2", 1}});

  CHECK(put_bytes("narrow", "not a row", 8) == outcome::not_stored);
  CHECK(overlapping("10.1.0.0/16") == keys{"wide"});
  CHECK(table.served_by() == counts{{"l2", 1}});
}

} // namespace glocal::lisp::testing
