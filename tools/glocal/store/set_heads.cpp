#include "tools/glocal/store/set_heads.hpp"

#include "base/base64.hpp"
#include "node/sets/set_head.hpp"
#include "tools/glocal/answers.hpp"
#include "tools/glocal/cells.hpp"

namespace glocal::cli {

int set_heads::read(const node::cluster_state& state) {
  return read_pages(state,
                    "/api/v1/store/scan?table=sets&encoding=base64&prefix=" + query_value(node::set_keys::all_heads),
                    [this](const nlohmann::json& page) {
                      for (const auto& row : list(at(page, {"entries"})))
                        heads_[cell(at(row, {"key_base64"}))] = cell(at(row, {"value_base64"}));
                      return true;
                    });
}

void set_heads::append_pinned(std::string& to, std::string_view line) const {
  // Most lines are not parsed: "aGVh" is how the key of a head begins in base64.
  constexpr std::size_t key_within = 64;
  auto row = line.substr(0, key_within).find("\"aGVh") == std::string_view::npos
                 ? nlohmann::ordered_json{}
                 : nlohmann::ordered_json::parse(line, nullptr, false);
  if (!row.is_object() || row["table"] != "sets" || !row["key_base64"].is_string()) {
    to += line;
    return;
  }
  const auto known = heads_.find(row["key_base64"].get<std::string>());
  row["value_base64"] = known != heads_.end() ? known->second : to_base64(encode(node::set_head{}));
  to.append(row.dump()).append(1, '\n');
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
