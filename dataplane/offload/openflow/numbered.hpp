#pragma once
// Things that flows share in the switch, each under a number that entries refer to. One stays for a while after its
// last user, because packets that have its number may still be under way.
//
// Threading: one thread.

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <utility>

namespace glocal::dataplane::openflow {

template <class Key, class Value>
class numbered {
public:
  struct item {
    Key key;
    std::uint32_t number = 0;
    Value value;
    bool was_unused = false;
  };
  /// Whoever has one is a user.
  using reference = std::shared_ptr<item>;

  numbered(std::uint32_t first, std::uint32_t last) noexcept : next_{first}, last_{last} {}

  /// The one of this key, and whether it was made just now, of `from`. Null when all numbers are taken.
  template <class... From>
  [[nodiscard]] std::pair<reference, bool> find_or_make(const Key& key, From&&... from) {
    if (const auto found = items_.find(key); found != items_.end()) {
      found->second->was_unused = false;
      return {found->second, false};
    }
    if (next_ <= last_ && free_.empty())
      free_.push_back(next_++);
    if (free_.empty())
      return {};
    auto made = std::make_shared<item>(item{key, free_.front(), Value{std::forward<From>(from)...}});
    free_.pop_front();
    items_.emplace(key, made);
    return {std::move(made), true};
  }

  /// Forgets those that have had no user since the call before.
  void sweep() {
    std::erase_if(items_, [this](const auto& each) {
      auto& known = *each.second;
      const bool is_over = std::exchange(known.was_unused, each.second.use_count() == 1) && known.was_unused;
      if (is_over)
        free_.push_back(known.number);
      return is_over;
    });
  }

  template <class Visit>
  void for_each(const Visit& visit) const {
    for (const auto& [key, each] : items_)
      visit(*each);
  }

private:
  std::map<Key, reference> items_;
  std::deque<std::uint32_t> free_;
  std::uint32_t next_, last_;
};

} // namespace glocal::dataplane::openflow
