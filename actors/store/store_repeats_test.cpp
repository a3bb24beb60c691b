// Which writes are sent again when nobody knows whether they have happened, and what their callers are told.

#include "actors/store/faulty_cluster_test.hpp"

using namespace glocal;
using namespace glocal::actors;
using store::frame_kind;
using store::op_code;
using store::store_error;
using store::table;

namespace {

struct cluster_with_api : faulty_cluster {
  /// As the HTTP API writes. Empty until it is answered.
  std::shared_ptr<std::optional<store::batch_reply>> start_once(store::operation what) {
    auto out = std::make_shared<std::optional<store::batch_reply>>();
    sim.system().spawn([to = client, what = std::move(what), out](caf::event_based_actor* self) {
      self->request(to, caf::infinite, store_messages::execute{{what}, 5s, true})
          .then([out](store_messages::executed& answer) { *out = std::move(answer.reply); });
    });
    sim.run();
    return out;
  }
};

} // namespace

TEST_CASE_METHOD(faulty_cluster, "a conditional write whose answer was lost is repeated and reports its own success") {
  const auto key = key_at("s2", table::paths);
  SECTION("put_if_absent") {
    const auto left = lose("s2", "e1", frame_kind::batch_reply, 1);
    const auto result = op(store::put_if_absent_op{table::paths, key, "mine"});
    CHECK(*left == 0);
    CHECK(result->ok());
    CHECK(result->found->value == "mine");
  }
  SECTION("compare_and_set") {
    const auto version = op(store::put_op{table::paths, key, "1"})->found->version;
    const auto left = lose("s2", "e1", frame_kind::batch_reply, 1);
    const auto result = op(store::compare_and_set_op{table::paths, key, "2", version});
    CHECK(*left == 0);
    CHECK(result->ok());
    CHECK(result->found->version > version);
  }
  SECTION("erase of a version") {
    const auto version = op(store::put_op{table::paths, key, "1"})->found->version;
    const auto left = lose("s2", "e1", frame_kind::batch_reply, 1);
    CHECK(op(store::erase_op{table::paths, key, version})->ok());
    CHECK(*left == 0);
    CHECK(op(store::erase_op{table::paths, key, version})->code == op_code::not_found);
  }
  SECTION("a row that was written since does not say that ours was never erased") {
    const auto version = op(store::put_op{table::paths, key, "1"})->found->version;
    (void)lose("s2", "e1", frame_kind::batch_reply, 1);
    const auto erased = start_op(store::erase_op{table::paths, key, version});
    REQUIRE(op(store::put_if_absent_op{table::paths, key, "2"})->ok());
    sim.advance(deadline);
    REQUIRE(*erased);
    CHECK((**erased).error() == store_error::timeout);
    CHECK(value(table::paths, key) == "2");
  }
  SECTION("but another's value is another's, for good where nobody overwrites") {
    const auto flow = key_at("s2", table::flows);
    REQUIRE(op(store::put_op{table::flows, flow, "theirs"})->ok());
    const auto left = lose("s2", "e1", frame_kind::batch_reply, 1);
    const auto result = op(store::put_if_absent_op{table::flows, flow, "mine"});
    CHECK(*left == 0);
    CHECK(result->code == op_code::conflict);
    CHECK(result->found->value == "theirs");
  }
  SECTION("where entries change, another's value does not say that ours was never there") {
    REQUIRE(op(store::put_op{table::paths, key, "theirs"})->ok());
    const auto left = lose("s2", "e1", frame_kind::batch_reply, 1);
    CHECK(op(store::put_if_absent_op{table::paths, key, "mine"}).error() == store_error::timeout);
    CHECK(*left == 0);
  }
}

TEST_CASE_METHOD(cluster_with_api, "a write that is to happen at most once") {
  const auto key = key_at("s2", table::user);
  SECTION("does not undo a later one when its answer is lost") {
    const auto left = lose("s2", "e1", frame_kind::batch_reply, 1);
    const auto first = start_once(store::put_op{table::user, key, "first"});
    CHECK(value(table::user, key) == "first");
    CHECK(op(store::put_op{table::user, key, "second"})->ok());
    sim.advance(5s);
    CHECK(*left == 0);
    REQUIRE(*first);
    CHECK((**first).error() == store_error::timeout);
    CHECK(value(table::user, key) == "second");
  }
  SECTION("is not sent again when its connection breaks") {
    (void)lose("s2", "e1", frame_kind::batch_reply, 1);
    const auto first = start_once(store::put_op{table::user, key, "first"});
    sim.network().disconnect("s2", "e1");
    sim.advance(1s);
    REQUIRE(*first);
    CHECK((**first).error() == store_error::timeout);
  }
  SECTION("waits for an answer that takes longer than an attempt may") {
    sim.network().set_faults([](const runtime::frame_event& frame) -> runtime::frame_verdict {
      return {false, frame.from == "s2" && frame.to == "e1" ? 1500ms : 0ms};
    });
    const auto slow = start_once(store::put_op{table::user, key, "slow"});
    sim.advance(2s);
    REQUIRE(*slow);
    CHECK((**slow).value().front().ok());
  }
  SECTION("goes to the next primary when it is known not to have left") {
    kill("s2");
    const auto later = start_once(store::put_op{table::user, key, "later"});
    sim.advance(3s);
    REQUIRE(*later);
    CHECK((**later).value().front().ok());
  }
  SECTION("keeps no others at a node that is silent") {
    silence("s2");
    for (int i = 0; i < 20; ++i) {
      (void)start_once(store::put_op{table::user, key, "lost"});
      sim.advance(20ms);
    }
    sim.advance(1s);
    const auto later = start_once(store::put_op{table::user, key, "later"});
    sim.advance(1s);
    REQUIRE(*later);
    CHECK((**later).value().front().ok());
  }
  SECTION("and a get that is asked so is repeated") {
    (void)lose("s2", "e1", frame_kind::batch_reply, 1);
    const auto read = start_once(store::get_op{table::user, key});
    sim.advance(2s);
    REQUIRE(*read);
    CHECK((**read).value().front().code == op_code::not_found);
  }
}

TEST_CASE_METHOD(faulty_cluster,
                 "writes to volatile tables are not repeated: an old value must not overtake a new one") {
  const auto key = key_at("s2", table::status);
  const auto left = lose("s2", "e1", frame_kind::batch_reply, 1);
  const auto first = start_op(store::put_op{table::status, key, "old"});
  const auto second = start_op(store::put_op{table::status, key, "new"});
  REQUIRE(*second);
  CHECK((**second)->ok());
  sim.advance(deadline);
  REQUIRE(*first);
  CHECK((**first).error() == store_error::timeout);
  CHECK(value(table::status, key) == "new");
}
