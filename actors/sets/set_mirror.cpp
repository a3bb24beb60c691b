#include "actors/sets/set_mirror.hpp"

namespace glocal::actors {

bool set_mirror::follow(const set_rows& rows, const std::function<bool(const std::string&)>& is_wanted) {
  const auto heads = rows.heads();
  bool has_news =
      0 < std::erase_if(sets_, [&](const auto& each) { return !heads.contains(each.first) || !is_wanted(each.first); });
  for (const auto& [name, head] : heads) {
    if (!is_wanted(name))
      continue;
    const auto known = sets_.find(name);
    has_news |= known == sets_.end() || known->second.at != head.end;
    if (const auto log = known != sets_.end() ? changes_since(rows, head, known->second.at) : std::nullopt) {
      apply_log(known->second.members, *log);
      known->second.at = head.end;
    } else {
      sets_.erase(name);
      sets_[name] = {head.end, read_members(rows, head)};
    }
  }
  return has_news;
}

std::string_view set_mirror::label_around(const ip_prefix& address) const {
  for (const auto& [name, its] : sets_)
    if (const auto member = its.members.labelled_around(address))
      return member->label;
  return {};
}

std::map<std::string, std::string> set_mirror::labels_of(std::string_view key) const {
  std::map<std::string, std::string> out;
  for (const auto& [name, its] : sets_)
    if (const auto member = its.members.find(key))
      out.emplace(name, member->label);
  return out;
}

} // namespace glocal::actors
