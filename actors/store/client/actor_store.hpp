#pragma once
// The store as an actor sees it: store::store bound to one actor and to this node's store_client.
//
// An actor owns one as a member and adds its handler to its behavior, so that watch events reach it:
//
//     return caf::message_handler{...own handlers...}.or_else(store_.handler());
//
// What the actor asks for in one turn goes to the client as one message, and so do answers that come together.
// Threading: all calls from within the actor; all callbacks run inside it. Every request ends within options::deadline.

#include "actors/store/shared/messages.hpp"
#include "store/api/store.hpp"
#include "store/protocol/codec.hpp"

#include <caf/actor.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/message_handler.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <vector>

namespace glocal::actors {

class actor_store final : public glocal::store::store {
public:
  struct options {
    /// Within it every callback is called; the client retries until then. Long enough for a connection to come back.
    std::chrono::milliseconds deadline{2000};
  };

  /// @param self the actor that owns this. @param client this node's store_client (see store_client.hpp).
  actor_store(caf::event_based_actor& self, caf::actor client, const options& settings);
  actor_store(caf::event_based_actor& self, caf::actor client) : actor_store{self, std::move(client), options{}} {}
  /// Ends its watches.
  ~actor_store() override;
  actor_store(const actor_store&) = delete;
  actor_store& operator=(const actor_store&) = delete;

  void execute(glocal::store::batch operations, batch_callback done) override;
  using part_callback = std::function<void(std::span<const std::uint32_t> places, glocal::store::batch_reply reply)>;
  /// The same for operations that have nothing to do with each other. Called for some of them at a time, `places` in
  /// the batch, until all have their result; without places it is for all that are left. So none waits for the slowest
  /// of all store nodes.
  void execute_in_parts(glocal::store::batch operations, part_callback each);
  void scan(glocal::store::table from, std::string prefix, std::size_t limit, std::string continuation,
            page_callback done) override;
  [[nodiscard]] glocal::store::watch_id watch(glocal::store::table of, std::string prefix,
                                              watch_callback on_event) override;
  /// The same, at the one slot that can have the key. It may be told of longer keys as well.
  [[nodiscard]] glocal::store::watch_id watch_key(glocal::store::table of, std::string key, watch_callback on_event);
  void unwatch(glocal::store::watch_id id) override;
  void grant_lease(glocal::store::lease_id id, std::chrono::milliseconds ttl, done_callback done) override;
  void renew_lease(glocal::store::lease_id id, done_callback done) override;
  void revoke_lease(glocal::store::lease_id id, done_callback done) override;

  /// Handles what the client sends. Valid as long as this object.
  [[nodiscard]] caf::message_handler handler();

private:
  struct open_call {
    /// Both empty: it has ended.
    batch_callback done;
    part_callback each;
    /// Operations without an answer.
    std::size_t open = 0;
    glocal::store::timestamp due{};

    [[nodiscard]] bool has_ended() const noexcept { return !done && !each; }
  };
  void add_call(glocal::store::batch&& operations, batch_callback&& done, part_callback&& each);
  void send_calls();
  glocal::store::watch_id open(store_messages::watch_open request, watch_callback on_event);
  /// Null when it is forgotten.
  [[nodiscard]] open_call* find(std::uint64_t call) noexcept;
  /// Ends the call that has this callback. It is the caller's to call.
  template <class Callback>
  [[nodiscard]] Callback end_with(Callback& of_call);
  void finish(std::uint64_t call, glocal::store::batch_reply&& reply);
  void finish_part(store_messages::executed_all::answer& part);
  void finish_all(std::span<store_messages::executed_all::answer> answers);
  /// Ends calls that a client which is gone or stuck will not answer.
  void end_overdue();
  void lease(glocal::store::lease_id id, std::chrono::milliseconds ttl, glocal::store::lease_action action,
             const done_callback& done);

  caf::event_based_actor& self_;
  caf::actor client_;
  options options_;
  /// From the oldest that is open on; its number and the next one's, and when those of this turn are due.
  std::deque<open_call> calls_;
  std::uint64_t first_call_ = 1, next_call_ = 1;
  glocal::store::timestamp due_{};
  /// Of this turn.
  std::vector<store_messages::execute_all::call> unsent_;
  /// Of the turn before: the next one mostly has as many.
  std::size_t usual_calls_ = 0;
  bool check_armed_ = false;
  glocal::store::watch_id next_watch_ = 1;
  /// Shared with a running callback, which may end its own watch.
  std::map<glocal::store::watch_id, std::shared_ptr<watch_callback>> watches_;
};

} // namespace glocal::actors
