#include "node/router/edge_routers.hpp"

#include "base/os/directories.hpp"
#include "node/router/router_namespace.hpp"

#include <algorithm>
#include <thread>

namespace glocal::node {

using namespace std::chrono_literals;

expected<std::shared_ptr<edge_routers>, std::string>
edge_routers::open(const cluster_config& config, const node_config& self, const std::filesystem::path& run_directory) {
  if (const auto sound = check_routers(config, self); !sound)
    return unexpected{sound.error()};
  const auto directory = run_directory / (self.name + ".routers");
  auto plans = plan_routers(config, self);
  std::error_code none;
  for (const auto& former : std::filesystem::directory_iterator{directory, none})
    if (const auto name = router_namespace_name(config, self, former.path().filename());
        std::ranges::count(plans, name, &router_plan::network_namespace) == 0)
      remove_router_namespace(name, former.path());
  // The daemons run under another user, so their files, with passwords, are readable for all who get there.
  if (!plans.empty())
    if (const auto failure = create_durable_directories(directory))
      return unexpected{directory.string() + ": " + failure.message()};
  std::filesystem::permissions(directory, std::filesystem::perms::owner_all, none);
  auto out = std::make_shared<edge_routers>();
  for (auto& plan : plans) {
    const auto own = directory / std::to_string(plan.tenant);
    auto router = tenant_router::open(std::move(plan), own);
    if (!router)
      return unexpected{router.error()};
    out->routers_.push_back(std::move(*router));
  }
  return out;
}

void edge_routers::note_warm_start() {
  warm_until_ = std::chrono::steady_clock::now() + 10s;
}

void edge_routers::step(actors::edge_offers& offers) {
  const auto standing = offers.standing();
  if (standing.is_ready || standing.is_draining)
    warm_until_ = {};
  const bool is_warm = std::chrono::steady_clock::now() < warm_until_;
  for (const auto& router : routers_)
    router->step({is_warm ? router->was_attracting() : standing.wants_traffic(), is_warm}, offers);
}

void edge_routers::leave() {
  bool has_bird = false;
  for (const auto& router : routers_)
    has_bird |= router->prepare_pause();
  if (has_bird) // for BFD's poll sequence
    std::this_thread::sleep_for(200ms);
}

void edge_routers::stop() {
  for (const auto& router : routers_)
    remove_router_namespace(router->plan().network_namespace, router->directory());
}

} // namespace glocal::node
