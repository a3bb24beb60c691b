// The paths across a carrier-grade NAT, by group of public addresses, as one of its instances follows them. It has the
// paths of its own groups handed to it. Threading: used only from within the session keeper.
#pragma once

#include "actors/edge/sessions/path_takeover.hpp"
#include "actors/state/state_client.hpp"

namespace glocal::actors {

class nat_paths {
public:
  /// The first two outlive this.
  nat_paths(const session_context& context, state_client& state, std::string vnf_class, std::string instance)
      : context_{context}, state_{state}, vnf_class_{std::move(vnf_class)}, instance_{std::move(instance)} {}
  nat_paths(const nat_paths&) = delete;
  nat_paths& operator=(const nat_paths&) = delete;
  ~nat_paths();

  /// Subscribes to the paths of the services that have the class in their chains.
  void follow_services();
  [[nodiscard]] bool is_current() const noexcept { return live_ == subscriptions_.size() && state_.mode().is_current; }

  /// As nat_outlook::crossed.
  [[nodiscard]] std::vector<std::set<std::string>> crossed(std::uint16_t groups) const;
  /// Of each of the group's paths, the instance that it crosses.
  [[nodiscard]] std::map<model::path_id, std::string> of_group(std::uint16_t group) const;
  /// Names this instance as the path's heir, unless the path has one.
  void ask_for(model::path_id id);

private:
  struct known_path : versioned_path {
    model::path_nat nat;
    session_context::time_point next_try{};
  };

  void follow(const state_event& event);

  const session_context& context_;
  state_client& state_;
  const std::string vnf_class_, instance_;
  /// By service.
  std::map<std::string, subscription_id> subscriptions_;
  std::size_t live_ = 0;
  std::map<model::path_id, known_path> paths_;
};

} // namespace glocal::actors
