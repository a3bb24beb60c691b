#include "node/backup/set_check.hpp"

#include "actors/sets/set_head.hpp"
#include "base/base64.hpp"
#include "node/backup/backup_directory.hpp"

#include <map>
#include <set>

namespace glocal::node {

std::string set_fault_in(const std::string& directory) {
  const auto backup = backup_reader::open(directory);
  if (!backup)
    return backup.error();
  std::set<std::string> keys;
  std::map<std::string, std::string> heads;
  const auto take = [&](const backup_row& row) {
    if (row.table != "sets")
      return true;
    const auto& key = *keys.insert(from_base64(row.key).value_or("")).first;
    if (key.starts_with(actors::set_keys::all_heads))
      heads[key.substr(actors::set_keys::all_heads.size())] = from_base64(row.value).value_or("");
    return true;
  };
  const auto ignore = [](const backup_lease&) { return true; };
  for (const auto& slot : backup->manifest().slots)
    if (const auto read = backup->read(slot, ignore, take); !read)
      return read.error();
  for (const auto& [name, value] : heads)
    for (const auto& extent : actors::decode_set_head(value).value_or(actors::set_head{}).extents())
      for (std::uint64_t row = 0; row < extent.rows; ++row)
        if (!keys.contains(actors::set_keys::data(extent.id, row)))
          return "it lacks rows of the set " + name;
  return {};
}

} // namespace glocal::node
