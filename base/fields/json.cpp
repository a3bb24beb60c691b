#include "base/fields/json.hpp"

#include "base/escape.hpp"
#include "base/fields/json_lists.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <iterator>
#include <utility>

namespace glocal::fields {
namespace {

double real_at(const type& of, const void* value) {
  return of.size == sizeof(float) ? *static_cast<const float*>(value) : *static_cast<const double*>(value);
}

bool is_set(const type& of, const void* value) {
  switch (of.is) {
  case kind::flag:
  case kind::natural:
  case kind::integer:
  case kind::word: return of.number_at(value) != 0;
  case kind::real: return real_at(of, value) != 0;
  case kind::text: return !static_cast<const std::string*>(value)->empty();
  case kind::json: return !static_cast<const json_text*>(value)->text.empty();
  case kind::optional:
  case kind::list:
  case kind::map: return of.count(value) != 0;
  case kind::spelled:
  case kind::record: break;
  }
  return true;
}

template <class Number>
void append_number(std::string& to, Number number) {
  char text[32];
  to.append(text, std::to_chars(std::begin(text), std::end(text), number).ptr);
}

void append_real(std::string& to, double real) {
  if (!std::isfinite(real)) {
    to += "null";
    return;
  }
  const auto from = to.size();
  append_number(to, real);
  // So that readers take it for the fraction that it may be the next time.
  if (to.find_first_of(".e", from) == std::string::npos)
    to += ".0";
}

using value_writer = void (*)(std::string&, const type&, const void*);

/// With the comma that follows it.
void append_element(std::string& to, std::string_view key, bool has_key, const type& of, const void* value,
                    value_writer append = append_json) {
  if (has_key) {
    append_json_string(to, key);
    to += ':';
  }
  append(to, of, value);
  to += ',';
}

void close(std::string& to, char bracket) {
  if (to.back() == ',')
    to.pop_back();
  to += bracket;
}

/// An optional, a list or a map.
void append_container(std::string& to, const type& of, const void* value, value_writer append) {
  if (of.is == kind::optional) {
    if (of.count(value) == 0)
      to += "null";
    of.for_each(value, [&](std::string_view, const void* inner) { append(to, of.element(), inner); });
    return;
  }
  to += of.is == kind::map ? '{' : '[';
  of.for_each(value, [&](std::string_view key, const void* each) {
    append_element(to, key, of.is == kind::map, of.element(), each, append);
  });
  close(to, of.is == kind::map ? '}' : ']');
}

void append_members(std::string& to, const type& of, const void* record) {
  if (of.is == kind::optional) {
    of.for_each(record, [&](std::string_view, const void* value) { append_members(to, of.element(), value); });
    return;
  }
  if (of.is == kind::json) {
    if (const auto& object = static_cast<const json_text*>(record)->text; object.size() > 2)
      to.append(object, 1).back() = ',';
    return;
  }
  for (const auto& each : of.fields) {
    if (each.how == shown::never)
      continue;
    const auto& its = each.of();
    const bool only_if_set = each.how == shown::if_set || (each.how == shown::plainly && its.is == kind::optional);
    if (each.how == shown::inlined)
      append_members(to, its, each.in(record));
    else if (!only_if_set || is_set(its, each.in(record)))
      append_element(to, each.key, true, its, each.in(record));
  }
}

const type& without_optional(const field& member) {
  return member.of().is == kind::optional ? member.of().element() : member.of();
}

/// Fills a value while the library's parser goes through the text: as a tree, a list of 250,000 flows would take many
/// times the memory.
class reader final : public nlohmann::json_sax<nlohmann::json> {
public:
  /// @param takes_lists a struct may be the list of its members.
  reader(const type& of, void* value, bool takes_lists) : at_{&of, value}, takes_lists_{takes_lists} {}

  [[nodiscard]] expected<void, std::string> read(std::string_view text) {
    if (!nlohmann::json::sax_parse(text, this))
      return unexpected{error_};
    return {};
  }

  bool null() override {
    if (copy_depth_ != 0 || is_other_key_)
      return begin_value() || copy("null");
    next_of_list();
    return true;
  }
  bool boolean(bool flag) override {
    if (!begin_value())
      return copy(flag ? "true" : "false");
    return at_.of->is == kind::flag ? set_number(flag ? 1 : 0) : wrong();
  }
  bool number_integer(number_integer_t number) override { return whole(number); }
  bool number_unsigned(number_unsigned_t number) override { return whole(number); }
  bool number_float(number_float_t number, const string_t& text) override {
    return begin_value() ? set_real(number) : copy(text);
  }
  bool string(string_t& text) override {
    if (!begin_value())
      return copy_text(text, ',');
    const auto& of = *at_.of;
    if (of.is == kind::text) {
      *static_cast<std::string*>(at_.value) = text;
      return true;
    }
    if (const auto word = std::ranges::find(of.words, text); word != of.words.end())
      return set_number(word - of.words.begin());
    return (of.is == kind::spelled && of.read(text, at_.value)) || wrong();
  }
  bool binary(binary_t&) override { return false; }
  bool start_object(std::size_t) override { return open('{'); }
  bool start_array(std::size_t) override { return open('['); }
  bool end_object() override { return end('}'); }
  bool end_array() override { return end(']'); }
  bool key(string_t& name) override {
    if (copy_depth_ != 0)
      return copy_text(name, ':');
    key_ = name;
    const auto [of, value] = open_.back().whole;
    at_ = of->is == kind::map ? place{&of->element(), of->add(value, name)} : member(*of, value);
    if (at_.of == nullptr)
      keep_other_key(*of, value);
    return at_.of == nullptr || at_.value != nullptr || wrong();
  }
  bool parse_error(std::size_t at, const std::string&, const nlohmann::json::exception&) override {
    error_ = "it is not valid JSON at byte " + std::to_string(at);
    return false;
  }

private:
  /// Without a type: what is skipped.
  struct place {
    const type* of = nullptr;
    void* value = nullptr;
  };
  struct bracketed {
    place whole;
    bool is_list = false;
    /// Of a struct that is a list.
    std::size_t members_read = 0;
  };

  [[nodiscard]] bool has_key(const type& record) const {
    return std::ranges::any_of(record.fields, [&](const field& each) {
      return each.how == shown::inlined ? has_key(without_optional(each))
                                        : each.key == key_ && each.how != shown::never;
    });
  }
  [[nodiscard]] place member(const type& record, void* value) const {
    for (const auto& each : record.fields) {
      if (each.how != shown::inlined) {
        if (each.key == key_ && each.how != shown::never)
          return {&each.of(), each.in(value)};
      } else if (const auto& its = each.of(); has_key(without_optional(each))) {
        return member(without_optional(each), its.is == kind::optional ? its.add(each.in(value), {}) : each.in(value));
      }
    }
    return {};
  }

  void keep_other_key(const type& record, void* value) {
    for (const auto& each : record.fields)
      if (each.how == shown::inlined && each.of().is == kind::json) {
        at_ = {&each.of(), each.in(value)};
        auto& object = static_cast<json_text*>(at_.value)->text;
        if (object.size() > 2)
          object.back() = ',';
        else
          object = "{";
        append_json_string(object, key_);
        object += ':';
        is_other_key_ = true;
      }
  }

  void next_of_list() {
    if (open_.empty() || !open_.back().is_list)
      return;
    const auto [of, value] = open_.back().whole;
    if (of->is == kind::list)
      at_ = {&of->element(), of->add(value, {})};
    else if (const auto next = open_.back().members_read++; next < of->fields.size())
      at_ = {&of->fields[next].of(), of->fields[next].in(value)};
    else
      at_ = {};
  }
  /// Finds the place of the value that begins. False if it has none, or is copied into a json_text.
  bool begin_value() {
    if (copy_depth_ != 0)
      return false;
    next_of_list();
    if (at_.of != nullptr && at_.of->is == kind::optional)
      at_ = {&at_.of->element(), at_.of->add(at_.value, {})};
    const bool is_copied = at_.of != nullptr && at_.of->is == kind::json;
    copy_ = is_copied ? &static_cast<json_text*>(at_.value)->text : nullptr;
    if (is_copied && !is_other_key_)
      copy_->clear();
    return at_.of != nullptr && !is_copied;
  }
  bool open(char bracket) {
    if (!begin_value()) {
      ++copy_depth_;
      if (copy_ != nullptr)
        *copy_ += bracket;
      return true;
    }
    const auto is = at_.of->is;
    if (is == kind::record ? bracket == '[' && !takes_lists_ : is != (bracket == '[' ? kind::list : kind::map))
      return wrong();
    if (is != kind::record)
      at_.of->clear(at_.value);
    open_.push_back({at_, bracket == '['});
    return true;
  }
  bool end(char bracket) {
    if (copy_depth_ == 0) {
      open_.pop_back();
      return true;
    }
    --copy_depth_;
    if (copy_ != nullptr)
      close(*copy_, bracket);
    return copy({});
  }
  bool copy(std::string_view text, char separator = ',') {
    if (copy_ != nullptr)
      copy_->append(text).append(copy_depth_ != 0 ? 1 : 0, separator);
    if (copy_depth_ == 0 && std::exchange(is_other_key_, false))
      *copy_ += '}';
    return true;
  }
  bool copy_text(std::string_view text, char separator) {
    if (copy_ != nullptr)
      append_json_string(*copy_, text);
    return copy({}, separator);
  }

  template <class Number>
  bool whole(Number number) {
    if (!begin_value())
      return copy(std::to_string(number));
    const auto& of = *at_.of;
    if (of.is == kind::real)
      return set_real(static_cast<double>(number));
    const auto bits = static_cast<std::uint64_t>(number);
    const bool has_its_sign = of.is == kind::natural   ? std::in_range<std::uint64_t>(number)
                              : of.is == kind::integer ? std::in_range<std::int64_t>(number)
                                                       : false;
    return (has_its_sign && set_number(bits) && of.number_at(at_.value) == bits) || wrong();
  }
  bool set_number(std::uint64_t bits) const {
    at_.of->set_number(at_.value, bits);
    return true;
  }
  bool set_real(double real) {
    if (at_.of->is != kind::real)
      return wrong();
    if (at_.of->size == sizeof(float))
      *static_cast<float*>(at_.value) = static_cast<float>(real);
    else
      *static_cast<double*>(at_.value) = real;
    return true;
  }
  bool wrong() {
    error_ = key_.empty() ? "it is another kind of value than expected" : "'" + key_ + "' has an unexpected value";
    return false;
  }

  place at_;
  const bool takes_lists_;
  /// The objects and lists that have begun and not ended.
  std::vector<bracketed> open_;
  std::string key_, error_;
  /// Of the brackets inside a value that is skipped or copied, and where it is copied to.
  std::size_t copy_depth_ = 0;
  std::string* copy_ = nullptr;
  /// The value that follows goes into an inlined json_text.
  bool is_other_key_ = false;
};

} // namespace

void append_json(std::string& to, const type& of, const void* value) {
  switch (of.is) {
  case kind::flag: to += of.number_at(value) != 0 ? "true" : "false"; break;
  case kind::natural: append_number(to, of.number_at(value)); break;
  case kind::integer: append_number(to, static_cast<std::int64_t>(of.number_at(value))); break;
  case kind::real: append_real(to, real_at(of, value)); break;
  case kind::word: append_json_string(to, of.words.at(of.number_at(value))); break;
  case kind::text: append_json_string(to, *static_cast<const std::string*>(value)); break;
  case kind::spelled: append_json_string(to, of.write(value)); break;
  case kind::json:
    to += is_set(of, value) ? std::string_view{static_cast<const json_text*>(value)->text} : "null";
    break;
  case kind::optional:
  case kind::list:
  case kind::map: append_container(to, of, value, append_json); break;
  case kind::record:
    to += '{';
    append_members(to, of, value);
    close(to, '}');
    break;
  }
}

expected<void, std::string> read_json(std::string_view text, const type& of, void* value) {
  return reader{of, value, false}.read(text);
}

void append_json_lists(std::string& to, const type& of, const void* value) {
  if (of.is == kind::record) {
    to += '[';
    for (const auto& each : of.fields)
      append_element(to, {}, false, each.of(), each.in(value), append_json_lists);
    close(to, ']');
  } else if (of.element != nullptr) {
    append_container(to, of, value, append_json_lists);
  } else {
    append_json(to, of, value);
  }
}

expected<void, std::string> read_json_lists(std::string_view text, const type& of, void* value) {
  return reader{of, value, true}.read(text);
}

std::string indented(std::string_view json) {
  constexpr std::size_t step = 2;
  std::string out;
  std::size_t depth = 0;
  const auto next_line = [&] { out.append(1, '\n').append(depth * step, ' '); };
  for (std::size_t i = 0; i < json.size(); ++i) {
    const char each = json[i];
    if (each == '"') {
      const auto begin = i++;
      while (json[i] != '"')
        i += json[i] == '\\' ? 2 : 1;
      out += json.substr(begin, i + 1 - begin);
    } else if ((each == '{' || each == '[') && (json[i + 1] == '}' || json[i + 1] == ']')) {
      out += json.substr(i++, 2);
    } else if (each == '{' || each == '[' || each == ',') {
      depth += each == ',' ? 0 : 1;
      out += each;
      next_line();
    } else if (each == '}' || each == ']') {
      --depth;
      next_line();
      out += each;
    } else {
      out.append(1, each).append(each == ':' ? 1 : 0, ' ');
    }
  }
  return out;
}

} // namespace glocal::fields
