#pragma once
// Work that waits for an answer of the store, by the token of its request. Each part of the Map-Server keeps its own
// work; all parts share one sequence of tokens and one bound.
//
// Threading: one owner.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <utility>

namespace glocal::lisp {

class store_tokens {
public:
  /// Requests under way at once.
  static constexpr std::size_t max_pending = 10'000;

  /// Never 0, and never the same twice.
  [[nodiscard]] std::uint64_t issue() noexcept {
    ++pending_;
    return next_++;
  }
  void give_back() noexcept { --pending_; }
  [[nodiscard]] std::size_t pending() const noexcept { return pending_; }

private:
  std::uint64_t next_ = 1;
  std::size_t pending_ = 0;
};

template <class Work>
class pending_work {
public:
  /// @param tokens outlives this.
  explicit pending_work(store_tokens& tokens) : tokens_{tokens} {}

  /// @return the token for its request.
  [[nodiscard]] std::uint64_t start(Work work) {
    const auto token = tokens_.issue();
    waiting_.emplace(token, std::move(work));
    return token;
  }
  /// Nothing if the token is another part's, or was answered before.
  [[nodiscard]] std::optional<Work> take(std::uint64_t token) {
    auto work = waiting_.extract(token);
    if (!work)
      return std::nullopt;
    tokens_.give_back();
    return std::move(work.mapped());
  }
  /// REQUIRES: it is pending here.
  [[nodiscard]] Work& at(std::uint64_t token) { return waiting_.at(token); }

  /// Counting all parts. Registrations are then refused as overloaded.
  [[nodiscard]] bool is_full() const noexcept { return tokens_.pending() >= store_tokens::max_pending; }
  /// Questions for chains, which need no key, are then refused, and subscriptions wait.
  [[nodiscard]] bool is_half_full() const noexcept { return tokens_.pending() >= store_tokens::max_pending / 2; }

private:
  store_tokens& tokens_;
  std::unordered_map<std::uint64_t, Work> waiting_;
};

} // namespace glocal::lisp
