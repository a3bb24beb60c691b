#include "actors/policy/lua_sandbox.hpp"

#include "base/escape.hpp"

// Not lua.hpp, which declares C linkage: the C++ build of Debian 13 has none.
#include <lauxlib.h>
#include <lua.h>
#include <lualib.h>

#include <cstdlib>
#include <ctime>
#include <string_view>
#include <utility>

namespace glocal::policy {
namespace {

constexpr int steps_per_hook = 256;
/// Reading the processor time is a system call, which the usual short run goes without.
constexpr std::uint64_t untimed_steps = 2 * std::uint64_t{steps_per_hook};
/// Memory that a run takes counts as steps: it is filled, and collected later.
constexpr std::size_t bytes_per_step = 64;
/// Lua answers a refused allocation with a full collection, and tries again.
constexpr std::uint64_t steps_per_collection = lua_sandbox::max_steps / 10;
/// What Lua 5.4 allocates for a string besides its text, on a 64-bit machine.
constexpr std::size_t string_overhead_bytes = 25;

/// Removes all that is not named here. The functions of `table` would loop in C up to a length that a script can fake.
constexpr std::string_view library_rules = R"(
local G, error, getmetatable, next, sort, type = _G, error, getmetatable, next, table.sort, type
local function keep(library, names)
  local kept = {}
  for _, name in next, names do kept[name] = true end
  for name in next, library do
    if not kept[name] then library[name] = nil end
  end
end
local function length_for_change(list)
  if type(list) ~= "table" then error("a table is expected, not " .. type(list), 3) end
  if getmetatable(list) then error("this list is kept between flows; change a copy of it", 3) end
  return #list
end
function table.insert(list, at, ...)
  local last = length_for_change(list) + 1
  local value = ...
  if value == nil then at, value = last, at end
  if at < 1 or at > last then error("position out of bounds", 2) end
  for i = last, at + 1, -1 do list[i] = list[i - 1] end
  list[at] = value
end
function table.remove(list, at)
  local last = length_for_change(list)
  at = at or last
  if last == 0 or at == last + 1 then return nil end
  if at < 1 or at > last then error("position out of bounds", 2) end
  local value = list[at]
  for i = at, last do list[i] = list[i + 1] end
  return value
end
function table.sort(list, less)
  sort(list, function(a, b)
    if less then return less(a, b) end
    return a < b
  end)
end
math.random, math.randomseed = nil, nil
keep(string, {"byte", "char", "format", "len", "lower", "reverse", "sub", "upper"})
keep(table, {"insert", "remove", "sort"})
keep(G, {"assert", "error", "ipairs", "math", "next", "pairs", "select", "string", "table", "tonumber", "tostring", "type"})
)";

std::chrono::nanoseconds thread_time() noexcept {
  timespec now{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return std::chrono::seconds{now.tv_sec} + std::chrono::nanoseconds{now.tv_nsec};
}

/// The line of the script that runs, or that called what runs; 0 if there is none.
int line_in_script(lua_State* lua) {
  lua_Debug frame{};
  for (int level = 0; lua_getstack(lua, level, &frame) != 0; ++level)
    if (lua_getinfo(lua, "Sl", &frame) != 0 && frame.source[0] == '@')
      return frame.currentline;
  return 0;
}

} // namespace

std::string printable_words(std::string_view said) {
  constexpr std::size_t most_bytes = 300;
  std::string out;
  append_escaped(out, said.substr(0, most_bytes), escape_quotes::no);
  return out;
}

lua_sandbox::lua_sandbox(std::string_view name) : name_{printable_words(name)}, lua_{lua_newstate(allocate, this)} {}

lua_sandbox::~lua_sandbox() {
  if (lua_ != nullptr)
    lua_close(lua_);
}

lua_sandbox& lua_sandbox::owner_of(lua_State* lua) noexcept {
  void* owner = nullptr;
  lua_getallocf(lua, &owner);
  return *static_cast<lua_sandbox*>(owner);
}

void* lua_sandbox::context_of(lua_State* lua) noexcept {
  return *static_cast<void**>(lua_getextraspace(lua));
}

void* lua_sandbox::allocate(void* owner, void* block, std::size_t old_size, std::size_t size) noexcept {
  auto& self = *static_cast<lua_sandbox*>(owner);
  // Without a block, `old_size` is the type of the new object (Lua 5.4 manual, lua_Alloc).
  const bool is_string = block == nullptr && old_size == LUA_TSTRING;
  const auto had = block == nullptr ? 0 : old_size;
  if (size > had)
    if (const auto met = self.bound_against(size - had, is_string ? size : 0); met != bound::none) {
      self.met_ = met;
      return nullptr;
    }
  void* moved = nullptr;
  if (size == 0)
    std::free(block);
  else if (moved = std::realloc(block, size); moved == nullptr)
    return nullptr;
  self.memory_bytes_ = self.memory_bytes_ - had + size;
  return moved;
}

lua_sandbox::bound lua_sandbox::bound_against(std::size_t growth, std::size_t string_bytes) noexcept {
  if (string_bytes > max_string_bytes + string_overhead_bytes)
    return bound::string;
  if (growth > max_memory_bytes - memory_bytes_) {
    steps_ += steps_per_collection;
    return bound::memory;
  }
  steps_ += growth / bytes_per_step;
  return is_counting_ && steps_ > max_steps ? bound::steps : bound::none;
}

void lua_sandbox::count_steps(lua_State* lua, lua_Debug*) {
  auto& self = owner_of(lua);
  self.steps_ += steps_per_hook;
  if (self.steps_ < untimed_steps)
    return;
  const auto now = thread_time();
  self.timed_since_ = self.timed_since_.value_or(now);
  if (self.steps_ <= max_steps && now - *self.timed_since_ <= max_time)
    return;
  self.met_ = self.steps_ > max_steps ? bound::steps : bound::time;
  self.line_ = line_in_script(lua);
  lua_pushnil(lua);
  lua_error(lua);
}

std::optional<script_failure> lua_sandbox::run(int (*body)(lua_State*), void* context) {
  if (lua_ == nullptr)
    return script_failure{name_ + ": the machine has no memory for it", true};
  *static_cast<void**>(lua_getextraspace(lua_)) = context;
  met_ = bound::none;
  line_ = 0;
  lua_pushcfunction(lua_, body);
  const int status = lua_pcall(lua_, 0, 0, 0);
  is_counting_ = false;
  if (status == LUA_OK)
    return std::nullopt;
  auto failure = failure_of(status);
  lua_settop(lua_, 0);
  return failure;
}

script_failure lua_sandbox::failure_of(int status) const {
  const auto where = name_ + (line_ > 0 ? ':' + std::to_string(line_) : "") + ": ";
  // A refused allocation may have succeeded at the second attempt, long before an error of another kind.
  switch (status == LUA_ERRMEM || line_ > 0 ? met_ : bound::none) {
  case bound::steps: return {where + "takes more than " + std::to_string(max_steps) + " steps", true};
  case bound::time: return {where + "takes more than " + std::to_string(max_time.count()) + " ms", true};
  case bound::memory: return {where + "needs more than " + std::to_string(max_memory_bytes >> 20) + " MiB", true};
  case bound::string: return {where + "has a string of more than " + std::to_string(max_string_bytes) + " bytes", true};
  case bound::none: break;
  }
  if (lua_type(lua_, -1) != LUA_TSTRING)
    return {where + "raised an error that is not a string"};
  // Lua puts the name in front of most messages, and keeps the end of a long one.
  const std::string_view said = lua_tostring(lua_, -1);
  return {printable_words((said.starts_with(name_ + ':') || said.starts_with("...") ? "" : where) + std::string{said})};
}

void lua_sandbox::open_library() {
  luaL_requiref(lua_, LUA_GNAME, luaopen_base, 1);
  luaL_requiref(lua_, LUA_MATHLIBNAME, luaopen_math, 1);
  luaL_requiref(lua_, LUA_STRLIBNAME, luaopen_string, 1);
  luaL_requiref(lua_, LUA_TABLIBNAME, luaopen_table, 1);
  lua_pop(lua_, 4);
  if (luaL_loadbufferx(lua_, library_rules.data(), library_rules.size(), "=library", "t") != LUA_OK)
    lua_error(lua_);
  lua_call(lua_, 0, 0);
}

void lua_sandbox::compile(const std::string& source) {
  if (luaL_loadbufferx(lua_, source.data(), source.size(), ('@' + name_).c_str(), "t") != LUA_OK)
    lua_error(lua_);
}

void lua_sandbox::call(int arguments, int results) {
  steps_ = 0;
  timed_since_.reset();
  is_counting_ = true;
  lua_sethook(lua_, count_steps, LUA_MASKCOUNT, steps_per_hook);
  lua_call(lua_, arguments, results);
  is_counting_ = false;
}

} // namespace glocal::policy
