#pragma once
// What an edge that forwards a connection and the edge of one of its functions say about bypass (docs/bypass.md).
//
// Both are casts, and either may be lost. An edge holds the grants of one instance under one lease, which each answered
// request renews. News are numbered: an edge that misses one drops all those grants, and begins a new lease.

#include "actors/model/session.hpp"

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace glocal::model {

/// Of a conntrack mark: with `bypass: marked`, it grants.
inline constexpr std::uint32_t bypass_mark = 1U << 31U;
/// From when the request was sent.
inline constexpr std::chrono::seconds bypass_lease{5};
/// Of each list in one message.
inline constexpr std::size_t most_bypass_items = 2000;

struct bypass_request {
  /// It stands until it is released, or answered with `gone`. To repeat it does no harm.
  struct question {
    std::uint64_t id = 0;
    path_id path = 0;
    /// Of the packets as the function would get them.
    five_tuple tuple{};

    bool operator==(const question&) const = default;
  };
  std::string instance;
  /// A higher one ends the edge's former lease, and so confirms that its grants are gone.
  std::uint64_t lease = 0;
  /// By the sender's clock.
  std::uint64_t sent_ns = 0;
  std::vector<question> questions{};
  std::vector<std::uint64_t> released{};

  bool operator==(const bypass_request&) const = default;
};

struct bypass_news {
  /// Numbers are those of the schema.
  enum class verdict : std::uint8_t { granted, withdrawn, gone };
  struct answer {
    std::uint64_t id = 0;
    verdict is = verdict::gone;
    /// Of a grant: how the function gives the packets back, and how often it has to get one.
    five_tuple leaves_as{};
    std::chrono::milliseconds refresh{0};

    bool operator==(const answer&) const = default;
  };
  std::string instance;
  std::uint64_t lease = 0;
  /// Another if the function's edge has forgotten the lease meanwhile. 0: the lease is over, with all its grants.
  std::uint64_t series = 0;
  /// In that series, from 1.
  std::uint64_t number = 0;
  /// Of the latest request.
  std::uint64_t sent_ns = 0;
  std::vector<answer> answers{};

  bool operator==(const bypass_news&) const = default;
};

[[nodiscard]] std::string encode(const bypass_request& value);
[[nodiscard]] std::string encode(const bypass_news& value);

} // namespace glocal::model
