#include "actors/sets/set_rows.hpp"

#include "base/random.hpp"

#include <numeric>
#include <ranges>

namespace glocal::actors {

namespace {

/// 3 MB in one answer.
constexpr std::size_t rows_read_together = 16;
/// An extent's marker is raised by so many rows at a time, which also shows that its writer is alive.
constexpr std::uint64_t rows_per_marker = 32;

set_error store_failure(store::store_error why) {
  return {set_error::kind::unavailable,
          "the store does not answer (" + std::string{store::name(why)} + "); nothing was changed"};
}

set_head head_in(const store::entry& row) {
  auto head = decode_set_head(row.value);
  if (!head)
    throw set_error{set_error::kind::damaged,
                    "row " + row.key + " of table sets is malformed; run: glocal erase sets " + row.key};
  return std::move(*head);
}

} // namespace

std::vector<store::op_result> set_rows::execute(store::batch operations) const {
  auto results = call_(std::move(operations));
  if (!results)
    throw store_failure(results.error());
  return std::move(*results);
}

std::vector<store::op_result> set_rows::execute_all(store::batch operations) const {
  std::vector<store::op_result> out;
  store::batch some;
  std::size_t bytes = 0;
  const auto send = [&] {
    if (!some.empty())
      out.append_range(execute(std::exchange(some, {})) | std::views::as_rvalue);
    bytes = 0;
  };
  for (auto& each : operations) {
    if (some.size() == store::limits::batch_operations || bytes + payload_bytes(each) > store::limits::batch_bytes)
      send();
    bytes += payload_bytes(each);
    some.push_back(std::move(each));
  }
  send();
  return out;
}

std::vector<store::entry> set_rows::scan(std::string_view prefix) const {
  std::vector<store::entry> out;
  scan(prefix, [&](auto& page) { std::ranges::move(page, std::back_inserter(out)); });
  return out;
}

void set_rows::scan(std::string_view prefix, const std::function<void(std::vector<store::entry>&)>& take) const {
  std::string continuation;
  do {
    auto page = scan_(std::string{prefix}, continuation);
    if (!page)
      throw store_failure(page.error());
    take(page->entries);
    continuation = page->continuation;
  } while (!continuation.empty());
}

std::optional<stored_head> set_rows::head_of(const std::string& name) const {
  const auto found = execute({store::get_op{store::table::sets, set_keys::head(name)}}).front().found;
  return found ? std::optional{stored_head{head_in(*found), found->version}} : std::nullopt;
}

std::map<std::string, set_head> set_rows::heads() const {
  std::map<std::string, set_head> out;
  for (const auto& row : scan(set_keys::all_heads))
    out.emplace(row.key.substr(set_keys::all_heads.size()), head_in(row));
  return out;
}

bool set_rows::commit(const std::string& name, const set_head& next, store::revision version) const {
  const auto value = encode(next);
  const auto results = call_({store::compare_and_set_op{store::table::sets, set_keys::head(name), value, version, 0}});
  if (!results)
    throw set_error{set_error::kind::unknown_outcome, "the store does not answer (" +
                                                          std::string{store::name(results.error())} +
                                                          "); the change was made wholly or not at all"};
  const auto& result = results->front();
  return result.ok() || (result.found && result.found->value == value); // the client may have sent it twice
}

void set_rows::read(const set_extent& of, const std::vector<std::uint64_t>& rows,
                    const std::function<void(std::string_view)>& take) const {
  for (std::size_t at = 0; at < rows.size();) {
    store::batch reads;
    for (; at < rows.size() && reads.size() < rows_read_together; ++at)
      reads.push_back(store::get_op{store::table::sets, set_keys::data(of.id, rows[at])});
    for (const auto& result : execute(std::move(reads))) {
      if (!result.found)
        throw set_error{set_error::kind::damaged, "the store lacks rows of the set; load it again"};
      take(result.found->value);
    }
  }
}

std::string set_rows::read(const set_extent& of) const {
  std::vector<std::uint64_t> all(of.rows);
  std::iota(all.begin(), all.end(), 0);
  std::string out;
  read(of, all, [&](std::string_view row) { out += row; });
  if (out.size() != of.bytes)
    throw set_error{set_error::kind::damaged, "rows of the set are cut short; load it again"};
  return out;
}

set_extent set_rows::write(std::string_view bytes) const {
  extent_writer writer{*this};
  for (std::size_t at = 0; at < bytes.size(); at += set_row_bytes)
    writer.add(std::string{bytes.substr(at, set_row_bytes)});
  return writer.written();
}

extent_writer::extent_writer(const set_rows& rows) : rows_{rows}, extent_{random_bits()} {}

void extent_writer::add(std::string row) {
  if (extent_.rows % rows_per_marker == 0) {
    const auto bound = std::to_string(extent_.rows + rows_per_marker);
    const auto marked =
        rows_.execute({store::compare_and_set_op{store::table::sets, set_keys::extent(extent_.id), bound, marker_, 0}})
            .front();
    if (!marked.found || marked.found->value != bound)
      throw set_error{set_error::kind::unavailable,
                      "the write stalled for so long that its rows were erased; nothing was changed"};
    marker_ = marked.found->version;
  }
  extent_.bytes += row.size();
  (void)rows_.execute(
      {store::put_op{store::table::sets, set_keys::data(extent_.id, extent_.rows++), std::move(row), 0}});
}

} // namespace glocal::actors
