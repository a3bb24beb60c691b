#pragma once
// Text of which a process has few kinds and many copies, such as names of nodes. Each is kept once, for as long as the
// process lives; what is copied and compared is its address.
//
// Threading: any.

#include <compare>
#include <concepts>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace glocal {

class interned {
public:
  /// More are refused.
  static constexpr std::size_t most = 65'536;

  interned() noexcept = default;
  /// Cost: a lock and a search. Throws std::length_error when it would be one too many.
  template <std::convertible_to<std::string_view> Text>
    requires(!std::same_as<Text, interned>)
  interned(const Text& text) : text_{keep(text)} {}

  /// Only if it is kept already: for what strangers say, who could fill the memory else.
  [[nodiscard]] static std::optional<interned> find(std::string_view text);

  [[nodiscard]] const std::string& text() const noexcept { return text_ != nullptr ? *text_ : nothing(); }
  operator const std::string&() const noexcept { return text(); }
  [[nodiscard]] std::size_t size() const noexcept { return text_ != nullptr ? text_->size() : 0; }
  [[nodiscard]] bool empty() const noexcept { return text_ == nullptr; }

  bool operator==(const interned&) const noexcept = default;
  /// As texts.
  std::strong_ordering operator<=>(const interned& other) const noexcept {
    return text_ == other.text_ ? std::strong_ordering::equal : text() <=> other.text();
  }
  /// Without keeping `other`.
  template <std::convertible_to<std::string_view> Text>
    requires(!std::same_as<Text, interned>)
  bool operator==(const Text& other) const noexcept {
    return std::string_view{text()} == std::string_view{other};
  }

private:
  [[nodiscard]] static const std::string* keep(std::string_view text);
  [[nodiscard]] static const std::string& nothing() noexcept;

  /// Null: empty.
  const std::string* text_ = nullptr;
};

} // namespace glocal
