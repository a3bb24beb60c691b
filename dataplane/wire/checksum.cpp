#include "dataplane/wire/checksum.hpp"

#include <cstring>

namespace glocal::dataplane {
namespace {

using four_lanes [[gnu::vector_size(32)]] = std::uint64_t;
constexpr std::size_t vector_step_bytes = 2 * sizeof(four_lanes);

/// Of the 32-bit words as they stand in memory. REQUIRES: a multiple of vector_step_bytes, and less than 16 GiB.
__attribute__((target("avx2"))) std::uint64_t sum_by_avx2(byte_view data) noexcept {
  // Lanes of two words: `pairs` overflows, but less `uppers` in their place it is the sum of the lower words.
  four_lanes pairs{}, uppers{};
  for (const auto *at = data.data(), *end = at + data.size(); at != end; at += vector_step_bytes) {
    four_lanes one, other;
    std::memcpy(&one, at, sizeof one);
    std::memcpy(&other, at + sizeof one, sizeof other);
    pairs += one + other;
    uppers += (one >> 32) + (other >> 32);
  }
  const auto sums = pairs - (uppers << 32) + uppers;
  return sums[0] + sums[1] + sums[2] + sums[3];
}

} // namespace

std::uint64_t checksum_add(byte_view data, std::uint64_t sum) noexcept {
  const auto* at = data.data();
  auto left = data.size();
  if (left >= 64) {
    // Whole packets, as they stand in memory: the sum of swapped words is the swapped sum (RFC 1071 section 2).
    __extension__ unsigned __int128 even = 0, odd = 0;
    if (__builtin_cpu_supports("avx2")) {
      const auto bytes = left - left % vector_step_bytes;
      even = sum_by_avx2({at, bytes});
      at += bytes;
      left -= bytes;
    }
    for (; left >= 16; left -= 16, at += 16) {
      even += load_native<std::uint64_t>(at);
      odd += load_native<std::uint64_t>(at + 8);
    }
    even += odd;
    const auto low = static_cast<std::uint64_t>(even), carries = static_cast<std::uint64_t>(even >> 64);
    sum += __builtin_bswap16(static_cast<std::uint16_t>(~checksum_fold((low >> 32) + (low & 0xffff'ffff) + carries)));
  }
  // 32 bits at a time: the carries collect in the upper half, of which no message fills more than 14 bits (RFC 1071
  // section 2, "parallel summation").
  for (; left >= 4; left -= 4, at += 4)
    sum += load_be32(at);
  if (left >= 2) {
    sum += load_be16(at);
    left -= 2;
    at += 2;
  }
  if (left == 1)
    sum += std::uint64_t{load_u8(at)} << 8;
  return sum;
}

std::uint16_t checksum_fold(std::uint64_t sum) noexcept {
  // Always as many steps as the greatest sum needs: how many this one does, the processor can't predict.
  sum = (sum & 0xffff'ffff) + (sum >> 32);
  for (int step = 0; step < 3; ++step)
    sum = (sum & 0xffff) + (sum >> 16);
  return static_cast<std::uint16_t>(~sum);
}

std::uint16_t checksum_update(std::uint16_t checksum, std::uint16_t before, std::uint16_t after) noexcept {
  // HC' = ~(~HC + ~m + m'): unlike equation 2 of RFC 1141 never yields the other zero.
  const auto inverted = [](std::uint16_t word) { return static_cast<std::uint16_t>(~word); };
  return checksum_fold(std::uint64_t{inverted(checksum)} + inverted(before) + after);
}

std::uint64_t pseudo_header_sum(const ip_address& source, const ip_address& destination, std::uint8_t protocol,
                                std::uint32_t l4_bytes) noexcept {
  // The unused octets of an IPv4 address are zero, so one sum serves both families.
  const auto sum = checksum_add(std::as_bytes(std::span{source.octets}));
  return checksum_add(std::as_bytes(std::span{destination.octets}), sum) + protocol + l4_bytes;
}

} // namespace glocal::dataplane
