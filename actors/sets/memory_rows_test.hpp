#pragma once
// Table `sets` in a map, for tests of what stands on set_rows. It can fail from any call on.

#include "actors/sets/set_editor.hpp"
#include "actors/sets/set_uploads.hpp"

#include <catch2/catch.hpp>

namespace glocal::actors::testing {

inline members::member_list list_of_lines(const std::string& lines) {
  members::member_list out;
  REQUIRE_FALSE(add_lines(out, lines));
  return out;
}

struct memory_sets {
  std::map<std::string, store::entry> table;
  store::revision revision = 0;
  std::size_t calls_left = SIZE_MAX, data_reads = 0;
  /// Tests may replace them.
  set_editor::checks checks{[](const auto&, const auto&) {}, [](const auto&) {}};
  set_editor editor{set_rows{[this](const store::batch& operations) { return execute(operations); },
                             [this](const std::string& prefix, const std::string&) { return scan(prefix); }},
                    {[this](const auto& name, const auto& more) { checks.require_room(name, more); },
                     [this](const auto& all) { checks.require_classifiable(all); }}};

  [[nodiscard]] set_head head(const std::string& name) const {
    return editor.rows().head_of(name).value_or(stored_head{}).head;
  }
  [[nodiscard]] std::string lines(const std::string& name) const {
    std::string out;
    read_members(editor.rows(), head(name)).each([&](members::record one) { members::append_line(out, one); });
    return out;
  }

private:
  store::batch_reply execute(const store::batch& operations) {
    if (calls_left == 0)
      return unexpected{store::store_error::timeout};
    --calls_left;
    REQUIRE_FALSE(store::check(operations));
    std::vector<store::op_result> out;
    for (const auto& operation : operations)
      out.push_back(execute(store::view_of(operation)));
    return out;
  }

  store::op_result execute(const store::operation_view& op) {
    using enum store::operation_view::kind;
    const std::string key{op.key};
    const auto found = table.contains(key) ? std::optional{table.at(key)} : std::nullopt;
    data_reads += op.what == get && key.starts_with("data/") ? 1 : 0;
    if (op.what == erase)
      table.erase(key);
    if (op.what == get || op.what == erase)
      return {found ? store::op_code::ok : store::op_code::not_found, found};
    if (op.what == compare_and_set && op.expected != (found ? found->version : 0))
      return {store::op_code::conflict, found};
    return {store::op_code::ok, table[key] = {op.table, key, std::string{op.value}, ++revision}};
  }

  expected<store::scan_page, store::store_error> scan(const std::string& prefix) const {
    store::scan_page out;
    for (auto row = table.lower_bound(prefix); row != table.end() && row->first.starts_with(prefix); ++row)
      out.entries.push_back(row->second);
    return out;
  }
};

} // namespace glocal::actors::testing
