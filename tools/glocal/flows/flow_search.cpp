#include "tools/glocal/flows/flow_search.hpp"

#include "tools/glocal/answers.hpp"
#include "tools/glocal/progress.hpp"
#include "tools/glocal/store/store.hpp"

#include <mutex>
#include <set>

namespace glocal::cli {
namespace {

/// One search at the store nodes.
class slot_search {
public:
  slot_search(const node::cluster_state& state, std::string target, const page_taker& pages)
      : state_{state}, target_{std::move(target)}, pages_{pages} {}

  /// Whether the pages are all that is wanted.
  [[nodiscard]] bool run() {
    constexpr std::size_t nodes_at_once = 16;
    const auto nodes = nodes_with_store(state_);
    side_by_side(nodes.size(), nodes_at_once, [&](std::size_t index) { search_at(nodes[index]); });
    return !has_slot_twice_ && (has_enough_ || (slot_count_ > 0 && searched_.size() == slot_count_));
  }

private:
  void search_at(const std::string& node) {
    for (nlohmann::json next = 0u; next.is_number_unsigned();) {
      auto said = std::move(ask_nodes(state_, {node}, target_ + "slot=" + cell(next)).front());
      next = at(said.body, {"next_slot"});
      if (!said.is_given() || !take(said.body))
        return;
    }
  }

  /// Whether to go on.
  bool take(nlohmann::json& page) {
    const std::scoped_lock lock{mutex_};
    if (has_enough_)
      return false;
    if (const auto& count = at(page, {"slot_count"}); count.is_number_unsigned())
      slot_count_ = count.get<std::size_t>();
    for (const auto& slot : list(at(page, {"slots"})))
      has_slot_twice_ |= !searched_.insert(slot).second; // its primary has changed meanwhile
    has_enough_ = has_slot_twice_ || !pages_.take(page);
    shown_.show(searched_.size(), slot_count_, "searching the store");
    return !has_enough_;
  }

  const node::cluster_state& state_;
  const std::string target_;
  const page_taker& pages_;
  progress shown_;
  /// Guards the following, and `pages_`.
  std::mutex mutex_;
  std::set<nlohmann::json> searched_;
  std::size_t slot_count_ = 0;
  bool has_enough_ = false, has_slot_twice_ = false;
};

} // namespace

int search_table(const node::cluster_state& state, const std::string& table, std::string selection,
                 const page_taker& pages) {
  /// A target has 8 KiB at most, with its continuation.
  constexpr std::size_t longest_selection = 7500, most_small_pages = 2;
  if (selection.size() > longest_selection)
    selection.clear();
  const auto paged = "/api/v1/" + table + (selection.empty() ? "" : '?' + selection);
  std::size_t read = 0;
  const auto code =
      read_pages(state, paged, [&](nlohmann::json& page) { return ++read <= most_small_pages && pages.take(page); });
  if (read <= most_small_pages)
    return code;
  pages.begin();
  if (slot_search{state, "/api/v1/" + table + "/search?" + (selection.empty() ? "" : selection + '&'), pages}.run())
    return done;
  pages.begin();
  return read_pages(state, paged, pages.take);
}

std::string query_list(const std::string& name, const std::vector<std::string>& values) {
  std::string text;
  for (const auto& each : values)
    text.append(text.empty() ? "" : ",").append(each);
  return name + '=' + query_value(text);
}

} // namespace glocal::cli
