#pragma once
// Keeps the switch's shortcuts equal to what functions have granted (dataplane/switch/pipeline/bypass.hpp).
//
// For each place that the switch tells of, it asks the next function of the path; with that one's grant, and the tuple
// that it names, the one behind it; and so on. When one takes its grant back, the shortcut ends before that function.
//
// State: none outlives the agent. The next one begins another epoch, and the switch then tells of its shortcuts again.
// Threading: used only from within the switch agent.

#include "actors/edge/agent/bypass_leases.hpp"
#include "actors/edge/agent/command_queue.hpp"
#include "actors/edge/agent/path_view.hpp"
#include "actors/edge/agent/route_programmer.hpp"
#include "actors/edge/agent/vlan_allocator.hpp"
#include "actors/edge/shared/bypass_messages.hpp"

#include <map>
#include <unordered_map>

namespace glocal::actors {

class shortcut_keeper {
public:
  /// All outlive this.
  shortcut_keeper(const agent_context& context, command_queue& commands, const path_view& view,
                  const vlan_allocator& arms, route_programmer& routes, const bypass_terms& terms)
      : context_{context}, commands_{commands}, view_{view}, arms_{arms}, routes_{routes}, terms_{terms} {}

  void take(const dataplane::shortcut_wanted& wanted);
  void take(const std::string& edge, const runtime::wire_message& message);
  /// The path has changed. Another instance at the same edge is no news to the switch.
  void follow_path(model::path_id id);
  /// Call it about once a second.
  void tick();
  /// Sends what the calls above have caused.
  void flush();

  /// Those by which packets skip something.
  [[nodiscard]] std::size_t size() const noexcept { return in_force_; }

private:
  struct place {
    model::path_id path = 0;
    model::tenant_id tenant = 0;
    five_tuple tuple;
    std::uint8_t position = 0;

    auto operator<=>(const place&) const = default;
  };
  struct question {
    std::string instance;
    model::bypass_request::question asked;
    /// Nothing while it is not granted.
    std::optional<model::bypass_news::answer> grant{};
  };
  struct shortcut {
    /// The switch's.
    std::uint64_t id = 0;
    dataplane::direction way = dataplane::direction::forward;
    /// For one function after the other. All but the last are granted.
    std::vector<question> questions{};
    /// As the switch was last told.
    std::uint8_t skips = 0;
    std::chrono::steady_clock::time_point told{};
  };
  using shortcut_map = std::map<place, shortcut>;

  [[nodiscard]] const std::string* instance_at(const place& at, dataplane::direction way, std::size_t position) const;
  void note_forwarded(const place& at, const dataplane::shortcut_wanted& wanted);
  void ask_next(shortcut_map::iterator it);
  /// Gives up all questions but the first `kept`.
  void cut(shortcut& it, std::size_t kept);
  void tell_switch(shortcut_map::iterator it);
  shortcut_map::iterator erase(shortcut_map::iterator it);
  void take(const model::bypass_news::answer& answer);
  void forget_grants_of(const std::string& instance);

  const agent_context& context_;
  command_queue& commands_;
  const path_view& view_;
  const vlan_allocator& arms_;
  route_programmer& routes_;
  const bypass_terms& terms_;
  bypass_leases leases_{context_};
  shortcut_map shortcuts_;
  /// By id, the shortcut that has the question; and by instance, how many questions there are.
  std::unordered_map<std::uint64_t, shortcut_map::iterator> questions_;
  std::map<std::string, std::size_t> asked_;
  packets_forwarded forwarded_;
  /// What the switch has been sent.
  dataplane::lease_shortcuts lease_;
  bool needs_epoch_ = true;
  std::uint64_t last_question_ = 0;
  std::size_t in_force_ = 0;
  std::chrono::steady_clock::time_point next_sweep_{};
};

} // namespace glocal::actors
