#include "node/config/yaml_tree.hpp"

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

#include <algorithm>
#include <istream>
#include <streambuf>
#include <unordered_map>
#include <unordered_set>

namespace glocal::node {
namespace {

/// Reads a string_view without copying it.
struct view_buffer : std::streambuf {
  explicit view_buffer(std::string_view text) {
    auto* begin = const_cast<char*>(text.data()); // the get area is only read
    setg(begin, begin, begin + text.size());
  }
};

/// Leaves the parser when the document breaks a bound of ours.
struct refused {
  YAML::Mark mark;
  std::string message, suggestion;
};

std::uint32_t from_one(int zero_based) {
  return zero_based < 0 ? 0 : static_cast<std::uint32_t>(zero_based) + 1;
}

/// yaml-cpp reads ahead to the end of an open bracket before it looks at the depth, at some 200 bytes for each bracket.
/// Brackets in texts count too, so the bound is far above the parser's own.
constexpr std::size_t max_open_brackets = 20'000;

/// The line at which more brackets are open than that; 0: there is none.
std::uint32_t line_of_too_many_brackets(std::string_view text) noexcept {
  std::uint32_t line = 1;
  std::size_t open = 0;
  for (const char each : text)
    if (each == '\n')
      ++line;
    else if ((each == ']' || each == '}') && open > 0)
      --open;
    else if ((each == '[' || each == '{') && ++open > max_open_brackets)
      return line;
  return 0;
}

/// Replaces the parser's words where an editor or copy and paste has left the cause, on that line or the one before.
diagnostic with_cause(diagnostic found, std::string_view text) {
  const auto because = [&](std::size_t line, std::size_t offset, const char* cause, const char* suggestion) {
    return diagnostic{found.file, static_cast<std::uint32_t>(line), static_cast<std::uint32_t>(offset + 1),
                      std::string{"not YAML: "} + cause, suggestion};
  };
  if (const auto at = text.find('\r'); at != text.npos && text.find('\n') == text.npos)
    return because(1, at, "lines end with CR alone", "save the file with LF or CRLF line ends");
  for (std::size_t number = 1; number <= found.line && !text.empty(); ++number) {
    const auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    if (number + 1 < found.line)
      continue;
    if (const auto at = line.find('\t'); at < line.find_first_not_of(" \t"))
      return because(number, at, "a tab in the indentation", "indent with spaces");
    if (const auto at = line.find("\xc2\xa0"); at < line.find('#'))
      return because(number, at, "a no-break space (U+00A0)", "replace it with an ordinary space");
    if (line.starts_with("```"))
      return because(number, 0, "a Markdown code fence", "remove the lines with ```");
  }
  return found;
}

} // namespace

const yaml_value* yaml_tree::find(const yaml_value& map, std::string_view key) const noexcept {
  if (map.what == yaml_value::kind::map)
    for (std::size_t i = 0; i + 1 < map.children.size(); i += 2)
      if (at(map.children[i]).what == yaml_value::kind::scalar && at(map.children[i]).text == key)
        return &at(map.children[i + 1]);
  return nullptr;
}

const yaml_value& yaml_tree::nearest(const yaml_path& path) const noexcept {
  const auto* here = &root();
  for (const auto& step : path) {
    const yaml_value* next = nullptr;
    if (const auto* key = std::get_if<std::string_view>(&step))
      next = find(*here, *key);
    else if (const auto index = std::get<std::size_t>(step);
             here->what == yaml_value::kind::sequence && index < here->children.size())
      next = &at(here->children[index]);
    if (next == nullptr)
      break;
    here = next;
  }
  return *here;
}

/// Turns the parser's events into values, counting what a walk will cost.
class tree_builder : public YAML::EventHandler {
public:
  yaml_tree take() { return std::move(tree_); }

  void OnDocumentStart(const YAML::Mark& mark) override {
    if (documents_++ > 0)
      throw refused{mark, "a second document starts here", "one cluster file holds one document: remove the '---'"};
  }
  void OnDocumentEnd() override {}

  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const auto index = open(yaml_value::kind::null, mark, anchor);
    // The parser's mark is the next token's, which may be lines away; the key is what a reader looks for.
    if (const auto* map = unfinished_.empty() ? nullptr : &tree_.values_[unfinished_.back()];
        map != nullptr && map->what == yaml_value::kind::map && map->children.size() % 2 == 1) {
      const auto& key = tree_.values_[map->children.back()];
      tree_.values_[index].line = key.line;
      tree_.values_[index].column = key.column;
    }
    finish(index);
  }
  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& text) override {
    const auto index = open(yaml_value::kind::scalar, mark, anchor);
    count_bytes(tag.size() + text.size(), mark); // a %TAG directive is an alias for a part of the tag
    tree_.values_[index].text = text;
    tree_.values_[index].quoted = tag == "!"; // yaml-cpp's mark for what is not plain
    finish(index);
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value) override {
    unfinished_.push_back(open(yaml_value::kind::sequence, mark, anchor));
    count_bytes(tag.size(), mark);
  }
  void OnSequenceEnd() override { finish_innermost(); }
  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value) override {
    unfinished_.push_back(open(yaml_value::kind::map, mark, anchor));
    count_bytes(tag.size(), mark);
  }
  void OnMapEnd() override {
    merge_into(tree_.values_[unfinished_.back()]);
    finish_innermost();
  }

  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const auto target = anchors_.find(anchor);
    if (target == anchors_.end() || weights_[target->second] == 0)
      throw refused{mark, "this alias is inside its own anchor", "write the value out"};
    count_bytes(bytes_[target->second], mark);
    add(target->second, mark);
  }

private:
  std::uint32_t open(yaml_value::kind kind, const YAML::Mark& mark, YAML::anchor_t anchor) {
    const auto index = static_cast<std::uint32_t>(tree_.values_.size());
    if (index >= max_file_values)
      too_many(mark);
    tree_.values_.push_back({kind, false, from_one(mark.line), from_one(mark.column), {}, {}});
    weights_.push_back(0);
    bytes_.push_back(expanded_bytes_);
    if (anchor != YAML::NullAnchor)
      anchors_[anchor] = index;
    return index;
  }

  void finish(std::uint32_t index) {
    const auto& value = tree_.values_[index];
    std::uint64_t weight = 1;
    for (const auto child : value.children)
      weight += weights_[child];
    const auto mark = mark_of(value);
    if (weight > max_file_values)
      too_many(mark);
    weights_[index] = weight;
    bytes_[index] = expanded_bytes_ - bytes_[index];
    add(index, mark);
  }

  /// Replaces `<<: *other` and `<<: [*one, *other]` by those keys of the others that the map lacks. Of several, the
  /// first has its way (yaml.org/type/merge).
  void merge_into(yaml_value& map) {
    const auto is_merge = [this](std::uint32_t key) { return tree_.at(key).text == "<<" && !tree_.at(key).quoted; };
    if (std::ranges::none_of(map.children, is_merge))
      return;
    std::vector<std::uint32_t> own, others;
    std::unordered_set<std::string_view> keys;
    for (std::size_t i = 0; i + 1 < map.children.size(); i += 2) {
      const auto key = map.children[i], value = map.children[i + 1];
      if (!is_merge(key)) {
        keys.insert(tree_.at(key).text);
        own.insert(own.end(), {key, value});
      } else if (const auto& list = tree_.at(value); list.what == yaml_value::kind::sequence) {
        count_merged(list.children.size(), map);
        others.insert(others.end(), list.children.begin(), list.children.end());
      } else {
        others.push_back(value);
      }
    }
    for (const auto index : others) {
      const auto& other = tree_.at(index);
      if (other.what != yaml_value::kind::map)
        throw refused{mark_of(map), "'<<' merges mappings only", "write '<<: *NAME', and '&NAME' before a mapping"};
      count_merged(other.children.size(), map);
      for (std::size_t i = 0; i + 1 < other.children.size(); i += 2)
        if (keys.insert(tree_.at(other.children[i]).text).second)
          own.insert(own.end(), {other.children[i], other.children[i + 1]});
    }
    map.children = std::move(own);
  }

  void count_merged(std::size_t values, const yaml_value& map) {
    merged_values_ += values;
    if (merged_values_ > max_file_values)
      too_many(mark_of(map));
  }

  static YAML::Mark mark_of(const yaml_value& value) {
    YAML::Mark out;
    out.line = static_cast<int>(value.line) - 1;
    out.column = static_cast<int>(value.column) - 1;
    return out;
  }

  void finish_innermost() {
    const auto index = unfinished_.back();
    unfinished_.pop_back();
    finish(index);
  }

  void add(std::uint32_t index, const YAML::Mark& mark) {
    if (unfinished_.empty()) {
      tree_.root_ = index;
      return;
    }
    auto& siblings = tree_.values_[unfinished_.back()].children;
    if (siblings.size() >= max_file_values)
      too_many(mark);
    siblings.push_back(index);
  }

  void count_bytes(std::size_t more, const YAML::Mark& mark) {
    expanded_bytes_ += more;
    if (expanded_bytes_ > max_expanded_bytes)
      throw refused{mark, "more than " + std::to_string(max_expanded_bytes >> 20) + " MiB of text, aliases expanded",
                    "keep long scripts in files on the edges, or use fewer aliases of long values"};
  }

  [[noreturn]] void too_many(const YAML::Mark& mark) const {
    throw refused{mark, "more than " + std::to_string(max_file_values) + " values, aliases expanded",
                  "split the cluster, or remove aliases of aliases"};
  }

  yaml_tree tree_;
  /// Values a walk meets below and at an index; 0 while it is unfinished.
  std::vector<std::uint64_t> weights_;
  /// Text that a walk meets below and at an index; while it is unfinished, the text before it.
  std::vector<std::size_t> bytes_;
  std::size_t expanded_bytes_ = 0, merged_values_ = 0;
  std::vector<std::uint32_t> unfinished_;
  std::unordered_map<YAML::anchor_t, std::uint32_t> anchors_;
  std::size_t documents_ = 0;
};

expected<yaml_tree, diagnostic> parse_yaml(std::string_view text, const std::string& file) {
  if (text.size() > max_file_bytes)
    return unexpected{diagnostic{file, 0, 0, "larger than " + std::to_string(max_file_bytes >> 20) + " MiB",
                                 "split the cluster into several files"}};
  if (const auto line = line_of_too_many_brackets(text); line != 0)
    return unexpected{diagnostic{file, line, 1, "more than " + std::to_string(max_open_brackets) + " brackets are open",
                                 "close each '[' and '{'"}};
  view_buffer buffer{text};
  std::istream stream{&buffer};
  tree_builder builder;
  try {
    YAML::Parser parser{stream};
    if (!parser.HandleNextDocument(builder))
      return unexpected{
          with_cause({file, 1, 1, "the file is empty", "start a cluster file with 'cluster: NAME'"}, text)};
    while (parser.HandleNextDocument(builder)) {
    }
  } catch (const refused& why) {
    return unexpected{
        diagnostic{file, from_one(why.mark.line), from_one(why.mark.column), why.message, why.suggestion}};
  } catch (const YAML::Exception& failure) {
    return unexpected{
        with_cause({file, from_one(failure.mark.line), from_one(failure.mark.column), "not YAML: " + failure.msg,
                    failure.msg.starts_with(YAML::ErrorMsg::UNKNOWN_ANCHOR)
                        ? "'*NAME' needs a '&NAME' further up; check its spelling"
                        : "check indentation, brackets and quotes just before this place"},
                   text)};
  }
  return builder.take();
}

} // namespace glocal::node
