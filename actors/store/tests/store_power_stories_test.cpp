// Whole store nodes lose power between any two calls of their disks, and start from what is left: the segment log, its
// recovery, and the order in which log and engine are written, none of which tests/sim has. Segments, groups and
// patience are small, so that within seconds logs are cut, snapshots come and slots leave.

#include "actors/store/disk/engine_actor.hpp"
#include "actors/store/tests/counting_clients_test.hpp"
#include "actors/store/tests/registered_cluster_test.hpp"
#include "store/testing/unsafe_engine_test.hpp"

#include <array>
#include <cstdlib>

using namespace glocal;
using namespace glocal::actors;

namespace {

class power_story : seeded_story {
public:
  explicit power_story(unsigned seed)
      : seeded_story{seed}, rolls_{seed}, cluster_{{2 + up_to(3), pick(std::array{1U, 2U, 3U, 3U})},
                                                   pick(std::array{register_kind::shared, register_kind::embedded}),
                                                   seed} {
    tell("{} copies on {} nodes; the register is embedded: {}", cluster_.size.copies, cluster_.size.nodes,
         cluster_.is_embedded);
    for (int node = 1; node <= cluster_.size.nodes; ++node)
      make_unsafe(node);
    cluster_.sim.network().set_faults([this, most = pick(std::array{1, 5, 30})](const auto&) {
      return runtime::frame_verdict{.delay = std::chrono::milliseconds{up_to(most) - 1}};
    });
  }

  void play(int steps) {
    static constexpr std::array all{&power_story::doom,         &power_story::doom,    &power_story::doom,
                                    &power_story::stall,        &power_story::cut_off, &power_story::drain,
                                    &power_story::take_register};
    for (; steps > 0; --steps) {
      (this->*pick(all))(up_to(cluster_.size.nodes));
      pass(some_time());
    }
    tell("all is mended");
    cluster_.sim.network().set_faults({});
    cluster_.sim.release_all();
    for (auto& [node, its] : machines_) {
      its.fatal_call.reset();
      if (its.files.calls_left)
        crash(node);
      bring_back(node);
    }
    check_all_run();
    cluster_.check_settles();
    clients_.check();
    cluster_.sim.advance(engine_actor::flush_after + 5s);
    check_engines_agree();
    check_logs_are_cut();
  }

private:
  using call = store::unsafe_engine::call;
  struct machine {
    store::unsafe_files files;
    std::shared_ptr<store::unsafe_engine> engine;
    /// It dies at the next call of this kind, or a few calls later.
    std::optional<call> fatal_call;
    /// While it is off, or cut off.
    std::chrono::milliseconds back_at{};
  };
  static constexpr auto stride = 5ms;

  store_cluster::store_host& host(int node) { return cluster_.hosts.at(resized_cluster::name_of(node)); }
  std::chrono::milliseconds some_time() { return std::chrono::milliseconds{up_to(pick(std::array{50, 1500, 5000}))}; }

  void make_unsafe(int node) {
    cluster_.switch_off(node);
    auto& its = machines_[node];
    for (const auto& [name, contents] : host(node).disks.log->files)
      its.files.files[name] = {contents, contents};
    its.engine = std::make_shared<store::unsafe_engine>(host(node).disks.state, its.files, [this, &its](call what) {
      if (its.fatal_call == what && !its.files.calls_left)
        its.files.calls_left = up_to(pick(std::array{3, 12})) - 1;
    });
    host(node).equip = [this, &its](store_node_settings& settings, store_storage& storage) {
      settings.shards = pick(std::array{1U, 3U});
      settings.max_backlog_bytes = pick(std::array{4U << 10, 64U << 10, 64U << 20});
      settings.leave_after = pick(std::array{100ms, 2000ms});
      settings.replica.retained_entries = pick(std::array{1U, 1024U});
      settings.replica.absence_bytes_a_row = 0;
      settings.replica.message_entries = pick(std::array{2U, 512U});
      settings.replica.message_bytes = pick(std::array{500U, 16U << 10});
      storage.memory_bytes = pick(std::array{1U, 1U << 30});
      storage.log = {.segment_bytes = 32 << 10, .spares = pick(std::array{0U, 2U})};
      storage.engine = its.engine;
      storage.open_log = [&its] { return its.files.open(); };
    };
    cluster_.switch_on(node);
  }

  void pass(std::chrono::milliseconds time) {
    const auto busy = pick(std::array{1, 4, counting_clients::counters, counting_clients::counters});
    tell("{} ms pass, with {} counters", time.count(), busy);
    for (const auto end = now_ + time; now_ < end; now_ += stride) {
      clients_.count(up_to(busy));
      if (up_to(400) == 1)
        clients_.hang_rows_on_a_lease(up_to(200));
      cluster_.sim.advance(stride);
      if (now_ >= stalled_until_)
        cluster_.sim.release_all();
      for (auto& [node, its] : machines_)
        if (its.files.calls_left == 0) {
          up_to(4) == 1 ? black_out() : crash(node);
        } else if (cluster_.off.contains(node) && now_ >= its.back_at) {
          if (!host(node).node && up_to(2) == 1)
            doom(node); // while it recovers, or catches up
          bring_back(node);
        }
    }
  }

  void doom(int node) {
    auto& its = machines_.at(node);
    if (up_to(3) > 1)
      its.fatal_call =
          pick(std::array{call::apply, call::erase, call::stage, call::adopt, call::adopt, call::end_life, call::note});
    else if (!its.files.calls_left)
      its.files.calls_left = up_to(pick(std::array{10, 200}));
  }
  void crash(int node) {
    auto& its = machines_.at(node);
    const bool loses_power = up_to(4) > 1;
    tell("s{} {}", node, loses_power ? "loses power" : "is killed");
    its.files.calls_left = 0;
    cluster_.cut_off(node);
    cluster_.sim.release_all(); // or its actors would outlive it
    cluster_.switch_off(node);
    if (loses_power) {
      its.files.lose_power(rolls_);
      its.engine->lose_power(rolls_);
    }
    its.files.calls_left.reset();
    its.fatal_call.reset();
    its.back_at = now_ + some_time();
  }
  void black_out() {
    for (auto& [node, its] : machines_)
      its.files.calls_left = 0;
    for (const auto& [node, its] : machines_)
      crash(node);
  }
  void bring_back(int node) {
    tell("s{} is back", node);
    host(node).node ? cluster_.cut_off(node, false) : cluster_.switch_on(node);
  }
  void cut_off(int node) {
    tell("s{} is cut off", node);
    cluster_.cut_off(node);
    machines_.at(node).back_at = now_ + some_time();
  }
  /// One of its disk's two threads falls behind the other.
  void stall(int node) {
    const auto* kind = pick(std::array{"store log", "store engine"});
    tell("the {} of s{} stands still", kind, node);
    cluster_.hold_back(resized_cluster::name_of(node), kind);
    stalled_until_ = now_ + some_time();
  }
  /// Or the node that was drained last gets slots again. It may be refused.
  void drain(int node) {
    if (!host(node).node)
      return;
    const bool undo = drained_ != 0;
    const auto name = resized_cluster::name_of(undo ? drained_ : node);
    tell("drain {}{}", name, undo ? " --undo" : "");
    caf::anon_send(host(node).placement, store_messages::drain_request{name, undo});
    drained_ = undo ? 0 : node;
  }
  void take_register(int node) {
    const auto name = resized_cluster::name_of(up_to(cluster_.size.nodes));
    tell("at s{}: drain {} --register-only", node, name);
    if (host(node).node)
      caf::anon_send(host(node).placement, store_messages::drain_request{name, false, true});
  }

  void check_all_run() {
    REQUIRE(std::ssize(cluster_.states("store node", "slots")) == cluster_.size.nodes);
    for (const auto& failure : cluster_.states("store shard", "failure"))
      REQUIRE(failure.empty());
  }
  /// All members have the same, and nothing of any lease; the others have nothing.
  void check_engines_agree() {
    for (const auto& [slot, value] : cluster_.registered()) {
      const auto data_of = [&, slot = slot](const std::string& node) -> const auto& {
        auto& disk = *cluster_.hosts.at(node).disks.state;
        return disk.slots[disk.place_of(slot)];
      };
      const store::memory_disk::slot_data nothing;
      for (const auto& [name, each] : cluster_.hosts) {
        INFO("slot " << slot << " at " << name);
        const bool is_member =
            std::ranges::any_of(value.view.members, [&, &node = name](const auto& who) { return who.node == node; });
        const auto &has = data_of(name), &should = is_member ? data_of(value.view.primary.node) : nothing;
        REQUIRE(has.index == should.index);
        REQUIRE((has.entries == should.entries));
        REQUIRE((has.tallies == should.tallies));
        REQUIRE(has.leases.size() + has.links.size() == 0);
      }
    }
  }
  void check_logs_are_cut() {
    for (const auto& segments : cluster_.states("store log", "segments"))
      REQUIRE(segments == "1");
  }

  std::mt19937_64 rolls_;
  std::map<int, machine> machines_;
  registered_cluster cluster_;
  counting_clients clients_{cluster_};
  std::chrono::milliseconds now_{}, stalled_until_{};
  int drained_ = 0;
};

} // namespace

TEST_CASE("whenever power fails, nodes start again, have lost nothing, and keep nothing that is of no use") {
  const auto seed = story_seed(40, 1);
  INFO("replay: GLOCAL_SEED=" << seed << " actors_store_test \"whenever power fails*\"");
  power_story{seed}.play(20);
}
