#include "actors/state/state_client.hpp"

#include <utility>

namespace glocal::actors {
namespace {

const catalogue_view& or_empty(const std::shared_ptr<const catalogue_view>& catalogue) noexcept {
  static const catalogue_view empty;
  return catalogue ? *catalogue : empty;
}

} // namespace

subscription_id state_client::open(topic wanted, callback on_event, bool wants_rows) {
  const auto id = ++last_id_;
  if (on_event)
    callbacks_.emplace(id, std::make_shared<callback>(std::move(on_event)));
  self_.send(cache_, state_messages::subscribe{id, std::move(wanted), wants_rows});
  return id;
}

void state_client::unsubscribe(subscription_id id) {
  if (id == 0)
    return;
  callbacks_.erase(id);
  self_.send(cache_, state_messages::unsubscribe{id});
}

void state_client::follow_catalogue(std::function<void(const catalogue_view&)> changed) {
  subscribe({topic::kind::catalogue, store::table::catalogue},
            [this, changed = std::move(changed)](const state_event& event) {
              if (const auto* next = event.now<std::shared_ptr<const catalogue_view>>()) {
                const auto before = std::exchange(catalogue_, *next);
                changed(or_empty(before));
              }
            });
}

const catalogue_view& state_client::catalogue() const noexcept {
  return or_empty(catalogue_);
}

caf::message_handler state_client::handler() {
  return {[this](const state_messages::delivery& news) {
    if (std::exchange(mode_, news.mode) != news.mode)
      on_mode_();
    for (const auto& [id, event] : news.events)
      if (const auto known = callbacks_.find(id); known != callbacks_.end())
        (*std::shared_ptr{known->second})(event);
  }};
}

} // namespace glocal::actors
