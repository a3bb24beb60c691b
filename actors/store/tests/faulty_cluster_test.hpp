#pragma once
// A store_cluster whose network loses what a test wants it to.

#include "actors/store/tests/store_cluster_test.hpp"
#include "store/protocol/codec.hpp"

namespace glocal::actors {

using namespace std::chrono_literals;

struct faulty_cluster : store_cluster {
  using store_cluster::store_cluster;

  void watch(store::contract_copy& copy, store::table of, std::string prefix = "") {
    (void)user->watch(of, std::move(prefix), [&copy](const store::watch_event& event) { copy.apply(event); });
    sim.run();
  }
  std::optional<store::store_error> lease(store::lease_action action, store::lease_id id,
                                          std::chrono::milliseconds ttl = 10s) {
    std::optional<expected<void, store::store_error>> out;
    const auto done = [&](expected<void, store::store_error> result) { out = result; };
    if (action == store::lease_action::grant)
      user->grant_lease(id, ttl, done);
    else
      user->renew_lease(id, done);
    sim.run();
    for (auto waited = 0ms; !out && waited < deadline + 700ms; waited += 100ms)
      sim.advance(100ms);
    REQUIRE(out);
    return *out ? std::nullopt : std::optional{out->error()};
  }
  /// Loses frames of `kind` from `from` to `to` until the returned counter is used up.
  std::shared_ptr<int> lose(const std::string& from, const std::string& to, store::frame_kind kind, int count) {
    auto left = std::make_shared<int>(count);
    sim.network().set_faults([=](const runtime::frame_event& frame) -> runtime::frame_verdict {
      if (frame.from != from || frame.to != to || frame.kind != static_cast<std::uint16_t>(kind) || *left == 0)
        return {};
      --*left;
      return {true, 0ms};
    });
    return left;
  }
  void silence(const std::string& from) {
    sim.network().set_faults(
        [=](const runtime::frame_event& frame) -> runtime::frame_verdict { return {frame.from == from, 0ms}; });
  }
  /// Streams of users: each store node also watches where slots are.
  int watchers() {
    int total = -static_cast<int>(hosts.size());
    for (const auto& count : states("store node", "watchers"))
      total += std::stoi(count);
    return total;
  }
  void hear_all() { sim.network().set_faults({}); }
};

} // namespace glocal::actors
