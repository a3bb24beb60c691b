#pragma once
// The policy `script`: an operator's Lua function chooses the chain (docs/policies.md).
//
// Invariant: what choose() returns is one present candidate of each class, whatever the script does. The interpreter
// starts with the first flow, and anew after a run that met a bound. Threading: not thread-safe; it lives in one
// chain_planner.

#include "actors/policy/lua_sandbox.hpp"
#include "actors/policy/pricing.hpp"
#include "base/expected.hpp"

#include <array>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace glocal::policy {

/// The descriptor with it goes to all edges, and each compiles it.
inline constexpr std::size_t max_script_bytes = std::size_t{32} << 10;

/// Why a script can't be used: it does not compile, its top level fails, or it has no function `choose`.
[[nodiscard]] std::optional<script_failure> check_script(const script_text& text);

class script {
public:
  /// After so many runs in a row that met a bound, it is not run for `pause`: each takes as long as 500 decisions.
  static constexpr unsigned most_overruns = 8;
  static constexpr std::chrono::seconds pause{1};

  /// All that a script sees. It is borrowed for one call.
  struct view {
    const flow_request& flow;
    std::span<const std::string> classes;
    std::span<const layer> layers;
    const delay_table& delays;
    /// Where the flow enters.
    edge_id edge;
    random_source& random;
  };
  using places = std::array<std::uint8_t, max_layers>;

  /// REQUIRES: `text` outlives this.
  explicit script(const script_text& text) noexcept : text_{text} {}

  /// The place of the chosen candidate in each layer. REQUIRES: no layer is empty.
  [[nodiscard]] expected<places, script_failure> choose(const view& seen);
  /// Its name, and the words that it returned behind the last chain.
  [[nodiscard]] std::string reason() const;
  /// Compiles it and runs its top level, unless that is done.
  [[nodiscard]] std::optional<script_failure> start(const view& seen);

  void candidates_changed() noexcept { is_shown_ = false; }
  void load_changed(std::size_t index, std::size_t candidate) noexcept {
    changed_[index] |= std::uint64_t{1} << candidate;
  }

private:
  // Called by Lua.
  static int load(lua_State* lua);
  static int decide(lua_State* lua);
  static int flow_field(lua_State* lua);
  static int delay(lua_State* lua);
  static int random(lua_State* lua);
  static script& owner_of(lua_State* lua) noexcept;

  [[nodiscard]] std::optional<script_failure> run(int (*body)(lua_State*), const view& seen);
  void show_candidates(lua_State* lua);
  void show_loads(lua_State* lua);
  void read_chain(lua_State* lua, int chain);
  [[nodiscard]] std::size_t place_of(lua_State* lua, std::size_t index) const;

  const script_text& text_;
  std::unique_ptr<lua_sandbox> sandbox_;
  /// Whether the interpreter has the present candidates; and by layer, a bit for each whose load it has not.
  bool is_shown_ = false;
  std::array<std::uint64_t, max_layers> changed_{};
  /// The addresses of the candidates' tables, by layer.
  std::vector<std::vector<const void*>> tables_;

  /// Of the present call.
  const view* seen_ = nullptr;
  places chosen_{};
  std::string reason_;

  unsigned overruns_ = 0;
  std::chrono::nanoseconds paused_until_{0};
  std::string last_overrun_;
};

} // namespace glocal::policy
