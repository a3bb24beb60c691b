#pragma once
// Answers the edges that can't hold all mappings, paths and instances, and tells each of the changes that concern it: a
// LISP Map-Resolver with publish and subscribe (RFC 9437), for those three tables.
//
// The store finds rows by key alone, in slots by a hash. The longest prefix around an address, or the paths across an
// instance, need an index of the whole table. Each store node has one, but only while edges ask for it.
// State: rebuilt from watches; edges subscribe again.

#include "actors/state/resolver_sessions.hpp"
#include "actors/state/table_mirror.hpp"
#include "actors/store/client/actor_store.hpp"
#include "runtime/actor/observed.hpp"

#include <caf/response_promise.hpp>

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>

namespace glocal::actors {

class resolver_actor final : public runtime::observed_actor {
public:
  resolver_actor(caf::actor_config& config, caf::actor store_client);

  caf::behavior make_behavior() override;
  void on_exit() override;
  [[nodiscard]] runtime::state_entries state_summary() const override;

private:
  struct connection {
    std::uint64_t session = 0, sequence = 0;
    /// Of the request with that sequence number, while it has no reply.
    std::optional<caf::response_promise> kept{};
    std::chrono::steady_clock::time_point heard{};
  };

  [[nodiscard]] caf::result<runtime::wire_message> take(const std::string& edge, const resolver_request& request);
  void load();
  void follow(const row_change& change);
  void flush();
  void reply(const std::string& edge, connection& to);
  void end(const std::string& edge);
  void tick();
  [[nodiscard]] resolver_reply standing() const;

  actor_store store_;
  /// Both null while nobody asks.
  std::unique_ptr<table_mirror> mirror_;
  std::unique_ptr<resolver_sessions> sessions_;
  std::map<std::string, connection> connections_;
  std::set<std::string> with_news_;
  std::chrono::steady_clock::time_point needed_at_;
  std::uint64_t subscribed_ = 0, items_sent_ = 0;
};

} // namespace glocal::actors
