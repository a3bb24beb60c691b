// A store that gets another size while it has rows: more or fewer nodes, more or fewer copies, nodes that are lost for
// good.

#include "actors/store/tests/resized_cluster_test.hpp"

#include <array>

using namespace glocal;
using namespace glocal::actors;
namespace messages = store_messages;

namespace {

/// What befalls a store in one seed: each step as soon as it may come, mostly amid the moves of the one before.
class operator_story : seeded_story {
public:
  explicit operator_story(unsigned seed)
      : seeded_story{seed},
        cluster_{first_size(), seed, seed % 2 == 0 ? register_kind::shared : register_kind::embedded} {
    tell("{} copies on {} nodes{}", cluster_.size.copies, cluster_.size.nodes,
         cluster_.is_embedded ? ", with an embedded register" : "");
  }

  void play(int steps) {
    static constexpr std::array all{&operator_story::grow,      &operator_story::change_copies, &operator_story::drain,
                                    &operator_story::rebalance, &operator_story::take_away,     &operator_story::lose,
                                    &operator_story::shrink};
    for (; steps > 0; --steps) {
      if (up_to(4) == 1)
        slow_down();
      (this->*pick(all))();
      for (int i = up_to(20); i > 0; --i) {
        cluster_.load.write();
        cluster_.sim.advance(100ms);
      }
    }
    cluster_.check_settles();
  }

private:
  std::chrono::milliseconds a_while() { return std::chrono::milliseconds{up_to(3000)}; }
  std::size_t copies_on(int nodes) { return static_cast<std::size_t>(up_to(std::min(nodes, 4))); }
  store_size first_size() {
    const auto nodes = up_to(5);
    return {nodes, copies_on(nodes)};
  }
  [[nodiscard]] int usable() const { return cluster_.size.nodes - static_cast<int>(drained_.size()); }
  [[nodiscard]] bool can_spare_one() const { return usable() > static_cast<int>(cluster_.size.copies); }
  void mark(int node, bool is_drained) {
    tell("s{} is drained{}", node, is_drained ? "" : " no more");
    REQUIRE(cluster_.drain(node, !is_drained));
    if (is_drained)
      drained_.insert(node);
    else
      drained_.erase(node);
  }

  void grow() {
    const auto nodes = std::min(cluster_.size.nodes + up_to(2), resized_cluster::most_nodes);
    tell("{} nodes", nodes);
    cluster_.roll_out({nodes, cluster_.size.copies}, a_while());
  }
  void change_copies() {
    const auto copies = copies_on(usable());
    tell("{} copies", copies);
    cluster_.roll_out({cluster_.size.nodes, copies}, a_while());
  }
  void drain() {
    const auto node = up_to(cluster_.size.nodes);
    cluster_.sim.advance(5s); // until the placement's own slot is served
    if (drained_.contains(node) || can_spare_one())
      mark(node, !drained_.contains(node));
  }
  void rebalance() {
    tell("rebalance");
    (void)cluster_.steer("s1", messages::rebalance_request{});
  }
  /// It is left out for ten seconds more, and so during the next steps.
  void slow_down() {
    const auto node = resized_cluster::name_of(up_to(cluster_.size.nodes));
    tell("the disk of {} is slow", node);
    cluster_.limp({node}, 4s);
  }
  void take_away() {
    const auto node = up_to(cluster_.size.nodes);
    const auto away = a_while() * (up_to(5) == 1 ? 30 : 3);
    tell("s{} is away for {} ms", node, away.count());
    cluster_.switch_off(node);
    cluster_.sim.advance(away);
    cluster_.switch_on(node);
  }
  /// While another one is being drained. It is given up, and comes back empty when the store has got over it.
  void lose() {
    const auto node = up_to(cluster_.size.nodes), other = up_to(cluster_.size.nodes);
    if (cluster_.size.copies < 2 || !can_spare_one() || drained_.contains(node) || drained_.contains(other))
      return;
    cluster_.check_settles();
    mark(other, true);
    cluster_.sim.advance(a_while());
    tell("s{} is lost", node);
    cluster_.switch_off(node);
    cluster_.hosts.at(resized_cluster::name_of(node)).wipe();
    cluster_.sim.advance(10s);
    REQUIRE(cluster_.take_register_from(node));
    cluster_.sim.advance(2s);
    if (!can_spare_one())
      mark(other, false);
    mark(node, true);
    cluster_.check_settles();
    cluster_.switch_on(node);
  }
  void shrink() {
    const auto last = cluster_.size.nodes;
    if (!drained_.contains(last))
      return;
    cluster_.check_settles();
    tell("s{} leaves the file", last);
    cluster_.roll_out({last - 1, cluster_.size.copies}, a_while());
    cluster_.sim.advance(5s);
    mark(last, false);
  }

  resized_cluster cluster_;
  std::set<int> drained_;
};

} // namespace

TEST_CASE("a store comes to the nodes and copies of a new cluster file") {
  const auto [from, to] = GENERATE(values<std::pair<store_size, store_size>>({{{1, 1}, {3, 3}},
                                                                              {{1, 1}, {2, 2}},
                                                                              {{3, 1}, {6, 1}},
                                                                              {{2, 2}, {3, 3}},
                                                                              {{3, 1}, {3, 3}},
                                                                              {{3, 3}, {3, 1}},
                                                                              {{3, 3}, {3, 2}},
                                                                              {{3, 3}, {7, 5}},
                                                                              {{5, 5}, {5, 3}}}));
  const auto between = GENERATE(0s, 5s);
  INFO(from.copies << " copies on " << from.nodes << " nodes become " << to.copies << " on " << to.nodes << ", "
                   << between.count() << " s between restarts");
  resized_cluster cluster{from};
  cluster.roll_out(to, between);
  cluster.check_settles();
  CHECK(std::ssize(cluster.copies()) == to.nodes);
}

TEST_CASE("a store of one node takes writes all the while it grows to three") {
  resized_cluster cluster{{1, 1}};
  cluster.roll_out({3, 3}, 1s);
  REQUIRE(cluster.copies()["s3"] < cluster.ring->slot_count() / 2);
  cluster.await_settled([&] { cluster.load.write(); });
  CHECK(cluster.load.unknown == 0);
  // From then on one disk is not enough.
  cluster.switch_off(2);
  cluster.switch_off(3);
  cluster.sim.advance(10s);
  CHECK_FALSE(cluster.op(store::put_op{store::table::paths, "alone", ""}));
}

TEST_CASE("nodes that are lost for good can be drained as long as each slot has one copy left") {
  const auto [of, lost] = GENERATE(values<std::pair<store_size, std::set<int>>>(
      {{{3, 2}, {1}}, {{3, 2}, {2}}, {{3, 2}, {3}}, {{5, 3}, {1, 2}}, {{5, 3}, {3, 4}}, {{5, 3}, {1, 5}}}));
  INFO(of.copies << " copies on " << of.nodes << " nodes, lost: " << Catch::Detail::stringify(lost));
  resized_cluster cluster{of};
  for (const auto node : lost)
    cluster.switch_off(node);
  cluster.sim.advance(10s);
  for (const auto node : lost)
    REQUIRE(cluster.drain(node));
  cluster.check_settles();
}

TEST_CASE("a slot with too few members takes the placement, and nothing that is asked for together with it") {
  resized_cluster cluster{{2, 2}};
  const std::string row{store::placement_key};
  const auto slot_of = [&](store::table in, const std::string& key) {
    return store::slot_of(in, key, cluster.ring->slot_count());
  };
  std::string beside = "k";
  while (slot_of(store::table::user, beside) != slot_of(store::table::placement, row))
    beside += "k";
  cluster.switch_off(2);
  cluster.sim.advance(10s);
  const auto placement = cluster.value(store::table::placement, row);
  std::map<store::table, bool> is_taken;
  for (const auto& put :
       {store::put_op{store::table::user, beside, "refused"}, store::put_op{store::table::placement, row, placement}})
    cluster.user->execute({put},
                          [&is_taken, in = put.table](const auto& results) { is_taken[in] = results.has_value(); });
  cluster.sim.advance(cluster.deadline + 1s);
  CHECK(is_taken == std::map<store::table, bool>{{store::table::user, false}, {store::table::placement, true}});
  CHECK(cluster.value(store::table::user, beside).empty());
}

TEST_CASE("a watch finds a slot again when the only node that it knew for it is gone") {
  resized_cluster cluster{{2, 1}};
  store::contract_copy copy;
  (void)cluster.user->watch(store::table::user, "", [&copy](const store::watch_event& event) { copy.apply(event); });
  cluster.sim.advance(2s);
  const auto key = cluster.key_at("s2", store::table::user);
  cluster.sim.network().partition({{"e1"}, {"s1", "s2"}});
  REQUIRE(cluster.drain(2));
  cluster.await_settled();
  cluster.switch_off(2);
  // The watcher's node asks for nothing else.
  caf::anon_send(cluster.hosts.at("s1").client, messages::execute{{store::put_op{store::table::user, key, "new"}}, 2s});
  cluster.sim.advance(20s);
  CHECK(copy.rows == decltype(copy.rows){{key, "new"}});
  CHECK(copy.last_mark() == store::watch_event::kind::live);
}

TEST_CASE("a new node gets its share though it has had nothing to say to the one that plans") {
  resized_cluster cluster{{3, 1}};
  REQUIRE(cluster.drain(1));
  cluster.await_settled();
  cluster.write_cluster_file(4, 1);
  for (const auto* name : {"s1", "s2", "s3"}) {
    cluster.kill(name);
    cluster.start(name);
  }
  cluster.sim.advance(90s); // nobody dials a node any more that has been away for so long
  cluster.start("s4");
  cluster.sim.advance(10s);
  CHECK(cluster.copies()["s4"] > 0);
}

TEST_CASE("whatever an operator does, and however little they wait, the store settles and has lost nothing") {
  const auto seed = story_seed(45, 2);
  INFO("replay: GLOCAL_SEED=" << seed << " actors_store_test \"whatever an operator does*\"");
  operator_story{seed}.play(8);
}

TEST_CASE("a node that was killed between a snapshot and its mark in the log starts more than once") {
  resized_cluster cluster{{3, 3}};
  auto& disks = cluster.hosts.at("s2").disks;
  const auto write = [&] {
    for (int i = 0; i < 3; ++i)
      REQUIRE(cluster.op(store::put_op{store::table::user, "k", std::to_string(i)}));
  };
  write();
  auto earlier_state = disks.state->slots;
  const auto earlier_log = *disks.log;
  write();
  cluster.sim.advance(2min); // the engine has it
  cluster.kill("s2");
  const auto slot = store::slot_of(store::table::user, "k", cluster.ring->slot_count());
  earlier_state[slot] = disks.state->slots.at(slot);
  disks.state->slots = earlier_state;
  *disks.log = earlier_log;
  for (int life = 0; life < 2; ++life) {
    cluster.sim.advance(3s);
    cluster.start("s2");
    cluster.await_whole();
    write();
    cluster.kill("s2");
  }
}
