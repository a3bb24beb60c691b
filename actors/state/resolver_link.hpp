#pragma once
// An edge's session with one resolver, and the rows that it has got by it.
//
// After a failure it keeps them and asks no more.
// Threading: used only from within the cache's actor. It must not be destroyed by its listener.

#include "actors/state/resolver_protocol.hpp"
#include "runtime/transport/transport.hpp"

#include <caf/event_based_actor.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>

namespace glocal::actors {

class resolver_link {
public:
  struct listener {
    std::function<void(const resolver_link&, const row_change&)> changed;
    std::function<void(const resolver_link&, const topic&)> answered;
    /// A reply has been applied, or the session has failed.
    std::function<void()> turned;
  };

  /// `self` and `transport` outlive this. @param session not 0, and another for each link of a process.
  resolver_link(caf::event_based_actor& self, const runtime::transport& transport, std::string resolver,
                std::uint64_t session, listener tell);
  resolver_link(const resolver_link&) = delete;
  resolver_link& operator=(const resolver_link&) = delete;

  /// Each takes effect with the next send().
  void subscribe(const topic& wanted);
  void unsubscribe(const topic& wanted);
  /// Asks for what has changed, or else for news if no request is under way.
  void send();

  [[nodiscard]] const row_index& rows() const noexcept { return rows_; }
  /// The topic's cover (state_event), once it is answered.
  [[nodiscard]] std::optional<ip_prefix> answer_to(const topic& wanted) const;
  /// Whether what it began with is answered, and all that `is_held` elsewhere.
  [[nodiscard]] bool can_take_over(const std::function<bool(const topic&)>& is_held) const;
  /// The last reply, without its items; nothing before the first.
  [[nodiscard]] const std::optional<resolver_reply>& standing() const noexcept { return standing_; }
  [[nodiscard]] bool has_failed() const noexcept { return !failure_.empty(); }
  [[nodiscard]] const std::string& failure() const noexcept { return failure_; }
  [[nodiscard]] bool is_current() const noexcept { return !has_failed() && standing_ && standing_->is_current; }
  [[nodiscard]] const std::string& resolver() const noexcept { return resolver_; }

private:
  struct subscription {
    std::uint64_t number = 0;
    std::optional<ip_prefix> cover{};
  };

  void take(std::optional<resolver_reply> reply);
  void apply(resolver_item item);
  void fail(std::string why);

  caf::event_based_actor& self_;
  const runtime::transport& transport_;
  const std::string resolver_;
  const std::uint64_t session_;
  const listener tell_;
  /// Replies may come when this has gone.
  const std::shared_ptr<resolver_link*> alive_ = std::make_shared<resolver_link*>(this);

  row_index rows_;
  std::map<topic, subscription> subscriptions_;
  /// By number. Those above `last_sent_` have not left yet.
  std::map<std::uint64_t, topic> unanswered_;
  std::vector<std::uint64_t> ended_;
  std::uint64_t last_number_ = 0, last_sent_ = 0, last_of_beginning_ = 0;
  std::uint64_t requests_ = 0, replies_ = 0;
  std::optional<resolver_reply> standing_;
  std::string failure_;
};

} // namespace glocal::actors
