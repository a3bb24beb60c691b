// Workers and sockets together; run_queue_test.cpp has the rules between them.

#include "runtime/after_sockets.hpp"
#include "runtime/system.hpp"
#include "runtime/tcp_transport.hpp"
#include "runtime/test_actors.hpp"

#include <catch2/catch.hpp>

#include <caf/all.hpp>

#include <atomic>
#include <future>

using namespace glocal;
using namespace glocal::runtime;
using namespace glocal::runtime::test;
using namespace std::chrono_literals;

namespace {

constexpr auto workers_patience = 20s;

struct process {
  explicit process(std::string name, std::vector<tcp_peer> peers = {})
      : options{.node = name}, config{options}, system{config} {
    auto made = spawn_tcp_transport(
        system,
        {.self = {std::move(name), "test", 1}, .peers = std::move(peers), .directory = std::make_shared<directory>()});
    REQUIRE(made);
    node = *made;
  }
  ~process() { CHECK(stop_and_wait(system, node.transport.router, workers_patience)); }

  system_options options;
  system_config config;
  caf::actor_system system;
  tcp_transport node;
};

} // namespace

TEST_CASE("a node whose workers are all busy with something long still answers its peers") {
  process busy{"busy"};
  std::promise<void> end, begun;
  const auto ended = end.get_future().share();
  std::atomic<std::size_t> missing{busy.options.worker_threads};
  for (std::size_t i = 0; i < busy.options.worker_threads; ++i)
    busy.system.spawn([&, ended] {
      if (--missing == 0)
        begun.set_value();
      ended.wait();
    });
  REQUIRE(begun.get_future().wait_for(workers_patience) == std::future_status::ready);

  process other{"other", {{"busy", "127.0.0.1", busy.node.port}}};
  std::string answer = "none";
  {
    caf::scoped_actor self{other.system};
    runtime::request(self.operator->(), other.node.transport, {"busy", "nobody"}, say(kinds::echo, "hello"),
                     workers_patience)
        .receive([&](const wire_message&) { answer = "a reply"; },
                 [&](const caf::error& error) {
                   answer =
                       as_transport_error(error) == transport_errc::no_such_actor ? "no such actor" : describe(error);
                 });
  }
  end.set_value();
  CHECK(answer == "no such actor");
}

TEST_CASE("what an actor has put off until after the sockets comes, though nothing else happens") {
  using later_atom = caf::atom_constant<caf::atom("later")>;
  process idle{"idle"};
  std::promise<void> done;
  idle.system.spawn([&](caf::event_based_actor* self) -> caf::behavior {
    send_after_sockets(self, later_atom::value);
    return {[self, &done, left = 100](later_atom) mutable {
      if (--left > 0)
        return send_after_sockets(self, later_atom::value);
      done.set_value();
      self->quit();
    }};
  });
  CHECK(done.get_future().wait_for(workers_patience) == std::future_status::ready);
}
