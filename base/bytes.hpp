#pragma once
// Unaligned big-endian access to packet and frame bytes (network order, RFC 1700).
//
// REQUIRES of every function: the bytes touched exist; callers check lengths first.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <span>
#include <vector>

namespace glocal {

using bytes = std::vector<std::byte>;
using byte_view = std::span<const std::byte>;

/// As it stands: in the machine's byte order, which is little-endian.
template <class Int>
[[nodiscard]] inline Int load_native(const std::byte* at) noexcept {
  static_assert(std::endian::native == std::endian::little);
  Int raw;
  std::memcpy(&raw, at, sizeof raw);
  return raw;
}

template <class Int>
[[nodiscard]] inline Int load_be(const std::byte* at) noexcept {
  return std::byteswap(load_native<Int>(at));
}

template <class Int>
inline void store_be(std::byte* at, Int value) noexcept {
  value = std::byteswap(value);
  std::memcpy(at, &value, sizeof value);
}

[[nodiscard]] inline std::uint8_t load_u8(const std::byte* at) noexcept {
  return std::to_integer<std::uint8_t>(*at);
}
[[nodiscard]] inline std::uint16_t load_be16(const std::byte* at) noexcept {
  return load_be<std::uint16_t>(at);
}
[[nodiscard]] inline std::uint32_t load_be32(const std::byte* at) noexcept {
  return load_be<std::uint32_t>(at);
}
[[nodiscard]] inline std::uint64_t load_be64(const std::byte* at) noexcept {
  return load_be<std::uint64_t>(at);
}
inline void store_u8(std::byte* at, std::uint8_t value) noexcept {
  *at = std::byte{value};
}
inline void store_be16(std::byte* at, std::uint16_t value) noexcept {
  store_be(at, value);
}
inline void store_be32(std::byte* at, std::uint32_t value) noexcept {
  store_be(at, value);
}
inline void store_be64(std::byte* at, std::uint64_t value) noexcept {
  store_be(at, value);
}

/// An immutable run of bytes shared between messages: a frame's body is copied once, then referenced.
using shared_bytes = std::shared_ptr<const bytes>;

} // namespace glocal
