#include "tools/glocal/store/set_heads.hpp"

#include "actors/sets/set_head.hpp"
#include "base/base64.hpp"
#include "node/answers/store_rows.hpp"
#include "tools/glocal/answers.hpp"

namespace glocal::cli {

int set_heads::read(const node::cluster_state& state) {
  return read_pages(state, api::store_routes.scan,
                    "table=sets&encoding=base64&prefix=" + query_value(actors::set_keys::all_heads),
                    [this](const api::store_page& page) {
                      for (const auto& row : page.entries)
                        heads_[row.key_base64.value_or("")] = row.value_base64.value_or("");
                      return true;
                    });
}

void set_heads::append_pinned(std::string& to, std::string_view line) const {
  // Most lines are not parsed: "aGVh" is how the key of a head begins in base64.
  constexpr std::size_t key_within = 64;
  auto row = line.substr(0, key_within).find("\"aGVh") == std::string_view::npos
                 ? api::store_row{}
                 : fields::from_json<api::store_row>(line).value_or(api::store_row{});
  if (row.table != "sets" || !row.key_base64) {
    to += line;
    return;
  }
  const auto known = heads_.find(*row.key_base64);
  row.value_base64 = known != heads_.end() ? known->second : to_base64(encode(actors::set_head{}));
  to.append(fields::to_json(row)).append(1, '\n');
}

node::backup_writer::text_sink set_heads::pinned(const node::backup_writer::text_sink& write) const {
  return [this, &write, line = std::string{}](std::string_view piece) mutable {
    std::string out;
    for (auto end = piece.find('\n'); end != std::string_view::npos; end = piece.find('\n')) {
      append_pinned(out, line.append(piece.substr(0, end + 1)));
      line.clear();
      piece.remove_prefix(end + 1);
    }
    line += piece;
    return out.empty() || write(out);
  };
}

} // namespace glocal::cli
