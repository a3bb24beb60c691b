#include "actors/sets/set_head.hpp"

#include <charconv>

namespace glocal::actors {

namespace {

constexpr std::uint64_t head_format = 1;
/// 200 GB: a damaged head must not make a reader ask for ever.
constexpr std::uint64_t most_extent_rows = 1 << 20;

} // namespace

std::string set_keys::head(std::string_view name) {
  return std::string{all_heads}.append(name);
}

std::string set_keys::extent(std::uint64_t id) {
  return std::string{all_extents} + std::to_string(id);
}

std::string set_keys::data(std::uint64_t id, std::uint64_t row) {
  return "data/" + std::to_string(id) + '/' + std::to_string(row);
}

void set_position::advance(std::string_view log) noexcept {
  offset += log.size();
  for (const unsigned char byte : log) // FNV-1a, which does not depend on how the bytes are divided
    digest = (digest ^ byte) * 0x100'0000'01b3;
}

std::vector<set_extent> set_head::extents() const {
  std::vector<set_extent> out{base, index};
  out.insert(out.end(), log.begin(), log.end());
  return out;
}

std::string encode(const set_head& head) {
  auto out = std::to_string(head_format);
  const auto add = [&](std::initializer_list<std::uint64_t> numbers) {
    for (const auto number : numbers)
      out.append(1, ' ').append(std::to_string(number));
  };
  add({head.end.load, head.end.digest, head.members, head.log_start});
  for (const auto& extent : head.extents())
    add({extent.id, extent.rows, extent.bytes});
  return out + '\n' + head.tail;
}

std::optional<set_head> decode_set_head(std::string_view row) {
  const auto line_end = row.find('\n');
  if (line_end == std::string_view::npos)
    return {};
  std::vector<std::uint64_t> numbers;
  for (const char *at = row.data(), *end = at + line_end; at < end; ++at) {
    const auto read = std::from_chars(at, end, numbers.emplace_back());
    if (at = read.ptr; read.ec != std::errc{} || (at != end && *at != ' '))
      return {};
  }
  constexpr std::size_t before_extents = 5;
  if (numbers.size() < before_extents + 6 || (numbers.size() - before_extents) % 3 != 0 || numbers[0] != head_format)
    return {};
  std::vector<set_extent> extents;
  for (auto at = before_extents; at < numbers.size(); at += 3) {
    const auto& one = extents.emplace_back(set_extent{numbers[at], numbers[at + 1], numbers[at + 2]});
    if (one.rows > most_extent_rows || one.bytes > one.rows * set_row_bytes)
      return {};
  }
  set_head out{{numbers[1], numbers[4], numbers[2]},
               numbers[3],
               extents[0],
               extents[1],
               numbers[4],
               {extents.begin() + 2, extents.end()},
               std::string{row.substr(line_end + 1)}};
  for (const auto& extent : out.log)
    out.end.offset += extent.bytes;
  out.end.offset += out.tail.size();
  return out;
}

} // namespace glocal::actors
