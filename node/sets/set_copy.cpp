#include "node/sets/set_copy.hpp"

#include "base/hash.hpp"
#include "base/os/directories.hpp"
#include "base/os/state_file.hpp"
#include "base/os/thread_watch.hpp"

#include <cstring>
#include <istream>
#include <ostream>
#include <utility>

namespace glocal::node {

namespace {

constexpr std::uint64_t copy_format = 1;
constexpr std::uint32_t copy_block_bytes = 1 << 20;
constexpr std::string_view loss_of_copy =
    "the set is read from the store, and this edge does not notice if that has lost it";

struct copy_header {
  std::uint64_t format = copy_format, scope = 0;
  actors::set_position at;
};

void write_block(std::ostream& to, std::string_view block, std::uint64_t& hash) {
  const auto size = static_cast<std::uint32_t>(block.size());
  hash = hash_text(block, hash);
  to.write(reinterpret_cast<const char*>(&size), sizeof size).write(reinterpret_cast<const char*>(&hash), sizeof hash)
      << block;
}

bool read_block(std::istream& from, std::string& block, std::uint64_t& hash) {
  std::uint32_t size = 0;
  std::uint64_t stated = 0;
  if (!from.read(reinterpret_cast<char*>(&size), sizeof size).read(reinterpret_cast<char*>(&stated), sizeof stated) ||
      size > 2 * copy_block_bytes)
    return false;
  block.resize(size);
  return from.read(block.data(), size) && (hash = hash_text(block, hash)) == stated;
}

std::optional<copy_header> read_header(std::istream& from, std::uint64_t& hash) {
  std::string block;
  copy_header header;
  if (!read_block(from, block, hash) || block.size() != sizeof header)
    return {};
  std::memcpy(static_cast<void*>(&header), block.data(), sizeof header);
  return header;
}

} // namespace

bool write_set_copy(const std::filesystem::path& file, std::uint64_t scope, const actors::set_position& at,
                    const members::member_list& members) {
  return !create_durable_directories(file.parent_path()) && !replace_file(file, [&](std::ostream& out) {
    std::uint64_t hash = 0;
    const copy_header header{copy_format, scope, at};
    write_block(out, {reinterpret_cast<const char*>(&header), sizeof header}, hash);
    std::string block;
    members.each([&](members::record one) {
      if (members::append(block, one); block.size() >= copy_block_bytes)
        write_block(out, std::exchange(block, {}), hash);
    });
    if (!block.empty())
      write_block(out, block, hash);
    write_block(out, {}, hash);
  });
}

std::optional<actors::set_position> position_of_copy(const std::filesystem::path& file) {
  std::optional<copy_header> header;
  const bool is_whole = read_state_stream(file, loss_of_copy, [&](std::istream& in) {
    std::uint64_t hash = 0;
    return (header = read_header(in, hash)).has_value();
  });
  return is_whole && header->format == copy_format ? std::optional{header->at} : std::nullopt;
}

std::optional<set_copy> read_set_copy(const std::filesystem::path& file, std::uint64_t scope) {
  std::optional<set_copy> out;
  if (!read_state_stream(file, loss_of_copy, [&](std::istream& in) {
        std::uint64_t hash = 0;
        const auto header = read_header(in, hash);
        if (!header || header->format != copy_format || header->scope != scope)
          return header.has_value();
        out.emplace(header->at);
        for (std::string block; read_block(in, block, hash);) {
          note_progress();
          if (block.empty())
            return in.peek() == std::istream::traits_type::eof();
          for (std::string_view rest = block; const auto one = members::take_record(rest);)
            out->members.put(*one);
        }
        return false;
      }))
    out.reset();
  return out;
}

} // namespace glocal::node
