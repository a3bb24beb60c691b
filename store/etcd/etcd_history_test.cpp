#include "store/etcd/etcd_history.hpp"

#include <catch2/catch.hpp>

namespace glocal::store {
namespace {

std::vector<revision> take_unconfirmed(etcd_history& history) {
  std::vector<revision> out;
  for (; history.unconfirmed() != nullptr; history.drop_unconfirmed())
    out.push_back(history.unconfirmed()->at);
  return out;
}

watch_event change_at(watch_event::kind what, revision at) {
  return {what, {table::paths, "key", "value", at, 0}, 0, at};
}

} // namespace

TEST_CASE("a new connection confirms the newest put, erasure and own write of the one before, once") {
  using kind = enum watch_event::kind;
  const etcd::row_space space{"lab"};
  etcd_history history;
  history.note_events({change_at(kind::put, 4), change_at(kind::erase, 5), change_at(kind::put, 6)}, space);
  history.note_events({change_at(kind::put, 2)}, space); // a watch that catches up
  const op_result row{op_code::ok, entry{table::paths, "key", "value", 7, 0}};
  history.note_transaction({put_op{table::paths, "key", "value", 0}}, {row}, 7, space);
  history.note_transaction({get_op{table::paths, "key"}}, {row}, 9, space); // changes nothing
  CHECK(history.newest() == 7);
  CHECK(history.unconfirmed() == nullptr);

  history.begin_connection(true);
  CHECK(take_unconfirmed(history) == std::vector<revision>{6, 5, 7});
  history.begin_connection(true);
  CHECK(history.unconfirmed() == nullptr);
}

TEST_CASE("unconfirmed changes are bounded") {
  const etcd::row_space space{"lab"};
  etcd_history history;
  for (revision at = 1; at <= 2 * etcd_history::max_unconfirmed; ++at) {
    history.note_events({change_at(watch_event::kind::put, at)}, space);
    history.begin_connection(true);
  }
  CHECK(take_unconfirmed(history).size() == etcd_history::max_unconfirmed);
}

} // namespace glocal::store
