#pragma once
// A store_cluster with an operator who moves its slots, and a user who writes meanwhile.

#include "actors/store/tests/store_cluster_test.hpp"

namespace glocal::actors {

using namespace std::chrono_literals;

/// Keeps the answer of a placement_actor where the test can see it.
class asker final : public runtime::observed_actor {
public:
  using answer = std::shared_ptr<std::optional<store_messages::steered>>;

  asker(caf::actor_config& config, caf::actor whom, std::function<void(asker&, const caf::actor&)> ask)
      : runtime::observed_actor{config, "asker", "asker"}, whom_{std::move(whom)}, ask_{std::move(ask)} {}

  caf::behavior make_behavior() override {
    ask_(*this, whom_);
    return {[](runtime::tick_atom) {}};
  }
  void on_exit() override { whom_ = {}; }

private:
  caf::actor whom_;
  std::function<void(asker&, const caf::actor&)> ask_;
};

struct steered_cluster : store_cluster {
  explicit steered_cluster(int nodes = 4, std::size_t replicas = 3, std::optional<std::uint64_t> seed = std::nullopt,
                           register_kind where = register_kind::shared)
      : store_cluster{seed, {}, nodes, ~std::size_t{0}, replicas, where} {
    await_decision();
  }

  /// Until the cluster has written down where its slots are.
  void await_decision() {
    for (auto waited = 0ms; state("store placement", "version") == "0"; waited += 100ms) {
      REQUIRE(waited < 20s);
      sim.advance(100ms);
    }
  }
  template <class Request>
  store_messages::steered steer(const std::string& node, Request request) {
    const auto out = std::make_shared<std::optional<store_messages::steered>>();
    sim.own(sim.system().spawn<asker>(hosts.at(node).placement, [out, request](asker& self, const caf::actor& whom) {
      self.request(whom, 10s, request)
          .then([out](const store_messages::steered& answer) { *out = answer; },
                [out](const caf::error&) {
                  *out = store_messages::steered{store_messages::steered::kind::unavailable, "", {}};
                });
    }));
    sim.run();
    for (auto waited = 0ms; !*out && waited < 12s; waited += 100ms)
      sim.advance(100ms);
    REQUIRE(*out);
    return **out;
  }
  [[nodiscard]] bool settled() {
    for (const auto& value : states("store placement", "to_move"))
      if (value != "0")
        return false;
    for (const auto& value : states("store placement", "evening"))
      if (value != "false")
        return false;
    return true;
  }
  /// Moves under way never exceed the bound; `meanwhile` runs every 100 ms.
  void await_settled(const std::function<void()>& meanwhile = [] {}, std::chrono::seconds within = 300s) {
    sim.advance(1500ms); // until all have heard
    for (auto waited = 0ms; !settled(); waited += 100ms) {
      if (waited >= within)
        FAIL("slots still move after " << within.count() << " s" << describe());
      meanwhile();
      sim.advance(100ms);
    }
    await_whole();
  }
  /// What each node thinks of the placement, and who should hold each slot and who does.
  [[nodiscard]] std::string describe() {
    std::string out;
    for (const auto* key : {"plans", "version", "evening", "to_move", "moving"})
      out += std::string{"\n"} + key + ": " + Catch::Detail::stringify(states("store placement", key));
    const auto row = value(store::table::placement, std::string{store::placement_key});
    const auto placed = store::decode_placement(std::as_bytes(std::span{row}));
    for (const auto& [slot, value] : registered()) {
      out += "\nslot " + std::to_string(slot) + " should be at";
      for (const auto& node : placed ? placed->slots[slot] : store::copy_list{})
        out += " " + node;
      out += ", is led by " + value.view.primary.node.text() + " and at";
      for (const auto& who : value.view.members)
        out += " " + who.node.text() + "#" + std::to_string(who.incarnation);
    }
    return out;
  }
  [[nodiscard]] std::map<std::string, int> copies() const {
    std::map<std::string, int> out;
    for (const auto& [slot, value] : registered())
      for (const auto& who : value.view.members)
        ++out[who.node];
    return out;
  }
  [[nodiscard]] std::map<std::string, int> leads() const {
    std::map<std::string, int> out;
    for (const auto& [slot, value] : registered())
      ++out[value.view.primary.node];
    return out;
  }
  expected<store::op_result, store::store_error> op(store::operation what, remote_store* by = nullptr) {
    const auto out = std::make_shared<std::optional<expected<store::op_result, store::store_error>>>();
    (by != nullptr ? by : user.get())
        ->execute({std::move(what)}, [out](expected<std::vector<store::op_result>, store::store_error> results) {
          if (results)
            *out = results->front();
          else
            *out = unexpected{results.error()};
        });
    sim.run();
    for (auto waited = 0ms; !*out && waited < 3s; waited += 50ms)
      sim.advance(50ms);
    REQUIRE(*out);
    return **out;
  }
};

/// Writes one key after the other and knows what it was told.
struct writer {
  steered_cluster& at;
  std::map<std::string, std::string> told{};
  int next = 0, unknown = 0;
  std::chrono::milliseconds longest{};

  void write() {
    const auto key = "w" + std::to_string(next % 200), value = std::to_string(next);
    ++next;
    const auto began = at.sim.system().clock().now();
    const auto done = at.op(store::put_op{store::table::paths, key, value});
    longest = std::max(longest, std::chrono::ceil<std::chrono::milliseconds>(at.sim.system().clock().now() - began));
    if (done && done->ok())
      told[key] = value;
    else
      ++unknown, told.erase(key);
  }
  void check(remote_store* by = nullptr) {
    for (const auto& [key, value] : told) {
      const auto found = at.op(store::get_op{store::table::paths, key}, by);
      INFO(key << " is in slot " << store::slot_of(store::table::paths, key, at.ring->slot_count()) << " of "
               << at.primary_of(store::table::paths, key));
      INFO((found ? "" : std::string{store::name(found.error())}));
      REQUIRE(found);
      REQUIRE(found->found);
      CHECK(found->found->value == value);
    }
  }
};

} // namespace glocal::actors
