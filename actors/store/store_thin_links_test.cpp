// More is written than the links between store nodes carry.

#include "actors/store/store_cluster_test.hpp"

using namespace glocal;
using namespace glocal::actors;
using namespace std::chrono_literals;

namespace {

struct thin_cluster : store_cluster {
  /// Each way, 10 Mbit/s; and how many rows a second three primaries get through that.
  static constexpr auto byte_time = 800ns;
  static constexpr std::size_t row_bytes = 12'500, capacity = 300;

  thin_cluster() {
    sim.network().set_faults([this](const runtime::frame_event& frame) -> runtime::frame_verdict {
      if (!hosts.contains(frame.from) || !hosts.contains(frame.to) || frame.from == frame.to)
        return {};
      if (frame.from == cut_off || frame.to == cut_off)
        return {.drop = true};
      auto& until = busy[frame.from + frame.to];
      until = std::max(until, sim.now()) + byte_time * static_cast<int>(frame.bytes);
      longest_queue = std::max(longest_queue, until - sim.now());
      return {.delay = std::chrono::ceil<std::chrono::milliseconds>(until - sim.now())};
    });
  }
  ~thin_cluster() override { sim.network().set_faults({}); }

  /// @param load of the capacity. @return what was acknowledged meanwhile, likewise.
  double offer(double load, std::chrono::seconds time) {
    written = 0;
    double owed = 0;
    for (auto passed = 0ms; passed < time; passed += 10ms) {
      for (owed += load * capacity / 100; owed >= 1; --owed)
        user->execute({row("k" + std::to_string(++rows % 600))}, [this](const auto& done) { written += done ? 1 : 0; });
      sim.advance(10ms);
    }
    return written / capacity / static_cast<double>(time.count());
  }
  [[nodiscard]] static store::operation row(std::string key) {
    return store::put_op{store::table::user, std::move(key), std::string(row_bytes, 'v')};
  }
  [[nodiscard]] std::uint64_t view_changes() const {
    std::uint64_t sum = 0;
    for (const auto& [slot, value] : registered())
      sum += value.version;
    return sum;
  }
  /// Fills the links of this key's primary for 0.4 s.
  void clog(const std::string& key) {
    user->execute(store::batch(40, row(key)), [](const auto&) {});
    sim.advance(request_round::longest);
  }

  std::map<std::string, store::timestamp> busy;
  std::chrono::nanoseconds longest_queue{};
  std::string cut_off;
  std::size_t rows = 0;
  double written = 0;
};

} // namespace

TEST_CASE_METHOD(thin_cluster, "thin links that are offered too much carry what they can, and no member is dropped") {
  const auto before = view_changes();
  CHECK(offer(2, 8s) > 0.6);
  CHECK(longest_queue < 400ms);
  CHECK(view_changes() == before);
  CHECK(std::ranges::count(states("store shard", "shed"), "0") == 0);
  offer(0.3, 3s);
  CHECK(offer(0.3, 2s) > 0.29);
}

TEST_CASE_METHOD(thin_cluster, "a node catches up over thin links without crowding out the writes") {
  offer(0.5, 4s);
  kill("s2");
  if (GENERATE(false, true))
    hosts.at("s2").wipe();
  offer(0.3, 3s);
  start("s2");
  CHECK(offer(0.3, 10s) > 0.28);
  CHECK(longest_queue < 400ms);
  CHECK(whole());
}

TEST_CASE_METHOD(thin_cluster,
                 "behind a write that waits for thin links, a read keeps its place and a status is not shed") {
  const auto slot_of = [&](store::table in, const std::string& key) {
    return store::slot_of(in, key, ring->slot_count());
  };
  std::string beside = "s";
  while (slot_of(store::table::status, beside) != slot_of(store::table::user, "k"))
    beside += 's';
  clog("k");
  user->execute({store::put_op{store::table::user, "k", "last"}, store::put_op{store::table::status, beside, "up"}},
                [this](const auto& done) { written += done ? 1 : 0; });
  sim.advance(request_round::longest);
  const auto read = start_op(store::get_op{store::table::user, "k"});
  sim.advance(request_round::longest);
  CHECK(std::ranges::count(states("store shard", "deferred"), "2") == 1);
  for (auto passed = 0ms; passed < 1s; passed += 10ms)
    sim.advance(10ms);
  CHECK(written == 1);
  CHECK((*read && **read));
}

TEST_CASE_METHOD(thin_cluster, "a primary does not hold on to its clients when its thin links are cut") {
  remote_store other{sim.own(sim.system().spawn<store_user>("other", add_client(sim.node("e2"))))};
  cut_off = primary_of(store::table::user, "k");
  hold_back(cut_off, "store register");
  clog("k");
  other.execute({row("k")}, [this](const auto& done) { written += done ? 1 : 0; });
  for (auto passed = 0ms; passed < deadline; passed += 10ms)
    sim.advance(10ms);
  CHECK(written == 1);
  sim.release_all();
}
