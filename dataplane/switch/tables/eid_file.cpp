#include "dataplane/switch/tables/eid_file.hpp"

#include "base/hash.hpp"
#include "base/log.hpp"
#include "base/os/state_file.hpp"
#include "base/os/thread_watch.hpp"
#include "dataplane/southbound/eid_editor.hpp"
#include "dataplane/southbound/stored_address.hpp"

#include <algorithm>
#include <chrono>
#include <istream>
#include <ostream>
#include <utility>

namespace glocal::dataplane {
namespace {

/// The last character is the version. An edge that has only some mappings says so, and adds its coverage.
constexpr std::array<char, 8> eid_file_magic{'g', 'l', 'o', 'c', 'a', 'l', 'E', '1'},
    partial_eid_file_magic{'g', 'l', 'o', 'c', 'a', 'l', 'P', '1'};
/// After a write the thread rests so many times as long.
constexpr int rest_per_write = 49;
/// And at least so long. A small table is written so soon that each change would have a file of its own.
constexpr std::chrono::steady_clock::duration shortest_rest = std::chrono::milliseconds{100};

struct stored_route {
  std::uint32_t tenant;
  std::uint16_t port;
  std::uint8_t length, behind;
  stored_address eid, rloc;
  std::uint16_t stay;
};
static_assert(sizeof(stored_route) == 44 && std::has_unique_object_representations_v<stored_route>);

/// Set in stored_route::behind of a shared route, which a stored_sharing follows.
constexpr std::uint8_t shared_mark = 0x80;

/// Followed by its choices: each an id of 8 bytes, a weight of 1, and a route.
struct stored_sharing {
  std::uint16_t attached, choices;
  std::uint8_t is_external, takes_arrivals;
  std::uint16_t unused;
};
static_assert(std::has_unique_object_representations_v<stored_sharing>);

/// @param sum of all that came before, and afterwards of this too.
template <class Value>
void put(std::ostream& out, Value value, std::uint64_t& sum) {
  out.write(reinterpret_cast<const char*>(&value), sizeof value);
  sum = hash_bytes(&value, sizeof value, sum);
}

template <class Value>
bool get(std::istream& in, Value& value, std::uint64_t& sum) {
  in.read(reinterpret_cast<char*>(&value), sizeof value);
  sum = hash_bytes(&value, sizeof value, sum);
  return in.good();
}

void write_route(std::ostream& out, const eid_route& route, std::uint64_t& sum) {
  const auto behind = static_cast<std::uint8_t>(static_cast<int>(route.behind) | (route.is_shared ? shared_mark : 0));
  const auto from = stored_address::of(route.prefix.address), to = stored_address::of(route.rloc);
  put(out, stored_route{route.tenant, route.port, route.prefix.length, behind, from, to, route.stay}, sum);
  if (!route.is_shared)
    return;
  const auto count = static_cast<std::uint16_t>(route.choices ? route.choices->size() : 0);
  put(out, stored_sharing{route.attached, count, route.is_external, route.takes_arrivals, 0}, sum);
  for (std::size_t i = 0; i < count; ++i) {
    const auto& choice = (*route.choices)[i];
    put(out, choice.id, sum);
    put(out, choice.weight, sum);
    write_route(out, choice.route, sum);
  }
}

bool is_port_or_none(port_id port) noexcept {
  return port == no_port || port < max_ports;
}

bool read_route(std::istream& in, eid_route& out, bool may_have_choices, std::uint64_t& sum) {
  stored_route stored{};
  if (!get(in, stored, sum) || stored.stay > max_stay || !is_port_or_none(stored.port))
    return false;
  const auto behind = static_cast<far_end>(stored.behind & ~shared_mark);
  out = {stored.tenant, {{}, stored.length}, stored.port, {}, behind, stored.stay, (stored.behind & shared_mark) != 0};
  if (behind > far_end::unknown || !stored.eid.read(out.prefix.address) || !stored.rloc.read(out.rloc))
    return false;
  if (!out.is_shared)
    return true;
  stored_sharing sharing{};
  if (!get(in, sharing, sum) || !is_port_or_none(sharing.attached) || (sharing.choices > 0 && !may_have_choices))
    return false;
  out.attached = sharing.attached;
  out.is_external = sharing.is_external != 0;
  out.takes_arrivals = sharing.takes_arrivals != 0;
  std::vector<locator_choice> choices;
  while (choices.size() < sharing.choices) {
    auto& choice = choices.emplace_back();
    if (!get(in, choice.id, sum) || !get(in, choice.weight, sum) || choice.weight == 0 ||
        !read_route(in, choice.route, false, sum))
      return false;
  }
  if (!choices.empty())
    out.choices = std::make_shared<const std::vector<locator_choice>>(std::move(choices));
  return true;
}

void write_table(std::ostream& out, const eid_table& table, std::uint64_t& sum) {
  const auto parts = table.routes();
  std::uint64_t count = 0;
  for (const auto part : parts)
    count += part.size();
  put(out, count, sum);
  for (const auto part : parts)
    for (const auto& route : part)
      write_route(out, route, sum);
}

std::shared_ptr<const eid_table> read_table(std::istream& in, std::uint64_t& sum) {
  eid_editor editor;
  std::uint64_t count = 0;
  if (!get(in, count, sum))
    return nullptr;
  for (; count > 0; --count)
    if (eid_route route; !read_route(in, route, true, sum) || !editor.set(route))
      return nullptr;
  return editor.table();
}

/// Of a file that read_eids() has refused. The checksum depends on the ports, whose fingerprint follows it.
bool is_of_other_ports(std::istream& in) {
  if (in.good() && in.peek() == std::istream::traits_type::eof()) // a file of 0.3.0 does not name them
    return true;
  in.clear();
  std::uint64_t ports = 0, unused = 0;
  return get(in.seekg(-std::streamoff{sizeof ports}, std::ios::end), ports, unused) && read_eids(in.seekg(0), ports);
}

} // namespace

void write_eids(std::ostream& out, const eid_tables& tables, std::uint64_t ports) {
  std::uint64_t sum = ports;
  put(out, tables.covered ? partial_eid_file_magic : eid_file_magic, sum);
  write_table(out, *tables.routes, sum);
  write_table(out, *tables.rlocs, sum);
  if (tables.covered)
    write_table(out, *tables.covered, sum);
  put(out, sum, sum);
}

std::optional<eid_tables> read_eids(std::istream& in, std::uint64_t ports) {
  std::uint64_t sum = ports, written = 0;
  std::array<char, 8> magic{};
  if (!get(in, magic, sum) || (magic != eid_file_magic && magic != partial_eid_file_magic))
    return std::nullopt;
  eid_tables out{read_table(in, sum), nullptr};
  if (out.routes != nullptr)
    out.rlocs = read_table(in, sum);
  if (out.rlocs != nullptr && magic == partial_eid_file_magic) {
    out.covered = read_table(in, sum);
    if (out.covered == nullptr)
      return std::nullopt;
  }
  const auto expected_sum = sum;
  if (out.rlocs == nullptr || !get(in, written, sum) || written != expected_sum)
    return std::nullopt;
  return out;
}

eid_file::eid_file(std::filesystem::path path, std::uint64_t ports)
    : path_{std::move(path)}, ports_{ports}, writer_{[this](const std::stop_token& stop) { write_as_needed(stop); }} {}

std::optional<eid_tables> eid_file::read() const {
  std::optional<eid_tables> out;
  if (!read_state_stream(path_, "flows go on once the store is read", [&](std::istream& in) {
        out = read_eids(in, ports_);
        if (!out)
          return is_of_other_ports(in);
        std::uint64_t ports = 0, unused = 0;
        return get(in, ports, unused) ? ports == ports_ : in.gcount() == 0;
      }))
    out.reset();
  return out;
}

void eid_file::keep(eid_tables tables) {
  const std::scoped_lock lock{guard_};
  if (!std::exchange(unwritten_, std::move(tables)))
    news_.notify_one();
}

void eid_file::write_as_needed(const std::stop_token& stop) {
  const watched_thread watch{"mappings file"};
  std::unique_lock lock{guard_};
  while (while_idle([&] { return news_.wait(lock, stop, [this] { return unwritten_.has_value(); }); })) {
    auto tables = std::exchange(unwritten_, std::nullopt);
    lock.unlock();
    const auto began = std::chrono::steady_clock::now();
    write(tables.value());
    const auto took = std::chrono::steady_clock::now() - began;
    tables.reset();
    lock.lock();
    while_idle(
        [&] { news_.wait_for(lock, stop, std::max(took * rest_per_write, shortest_rest), [] { return false; }); });
  }
}

void eid_file::write(const eid_tables& tables) {
  const auto write = [&](std::ostream& out) {
    write_eids(out, tables, ports_);
    std::uint64_t unused = 0;
    put(out, ports_, unused);
  };
  auto error = replace_file(path_, write, {.is_synced = false});
  const bool was_failing = std::exchange(is_failing_, static_cast<bool>(error));
  if (!is_failing_)
    return;
  std::filesystem::remove(path_, error); // it would grow ever older
  if (!was_failing)
    spdlog::warn("{} can't be written; is its file system full? After a restart flows wait until the store is read",
                 path_.string());
}

} // namespace glocal::dataplane
