#pragma once
// A declared struct as the JSON list of its members, without keys: for stored rows that have many small structs.
// `{"tenant":0,"label":"al"}` is `[0,"al"]`, at every depth. `json_keys` play no part.
//
// Such a struct may grow only at its end. A reader skips what it does not know, and members that the text lacks keep
// their values. It also takes a struct as an object. Threading: any thread.

#include "base/fields/json.hpp"

namespace glocal::fields {

void append_json_lists(std::string& to, const type& of, const void* value);
[[nodiscard]] expected<void, std::string> read_json_lists(std::string_view text, const type& of, void* value);

template <class T>
[[nodiscard]] std::string to_json_lists(const T& value) {
  std::string out;
  append_json_lists(out, type_of<T>(), &value);
  return out;
}

template <class T>
[[nodiscard]] expected<T, std::string> from_json_lists(std::string_view text) {
  T value{};
  if (auto read = read_json_lists(text, type_of<T>(), &value); !read)
    return unexpected{std::move(read.error())};
  return value;
}

} // namespace glocal::fields
