#pragma once
// The controller's end of one OpenFlow 1.3 connection: the handshake, the switch's ports, and whether it answers.
//
// Pure: bytes and the time come in, bytes go out. Times are CLOCK_MONOTONIC, in nanoseconds.
// Threading: one thread.

#include "dataplane/offload/openflow/codec.hpp"

#include <deque>
#include <functional>
#include <map>

namespace glocal::dataplane::openflow {

inline constexpr std::uint64_t millisecond_ns = 1'000'000, second_ns = 1000 * millisecond_ns;

class session {
public:
  /// A switch that owes an answer, and gives none for so long, is lost.
  static constexpr std::uint64_t answer_timeout_ns = 3 * second_ns;
  static constexpr std::size_t max_switch_ports = 65'536;

  /// Gets errors about messages that have no answer, barrier replies, entry lists and returned packets.
  using listener = std::function<void(const message&)>;

  explicit session(std::uint64_t now_ns);

  /// @error for the operator; the connection is of no more use.
  [[nodiscard]] expected<void, std::string> receive(byte_view stream, std::uint64_t now_ns, const listener& heard);
  /// Call it before anything is written. @error as receive().
  [[nodiscard]] expected<void, std::string> set_time(std::uint64_t now_ns);

  /// The handshake is over: messages may be written.
  [[nodiscard]] bool is_open() const noexcept { return is_open_; }
  [[nodiscard]] const features& switch_features() const noexcept { return features_; }
  /// By its name or else its number; null if the switch has none. Cost: O(ports).
  [[nodiscard]] const port_description* find_port(const std::string& name) const;
  [[nodiscard]] const port_description* find_port(std::uint32_t number) const;
  /// Rises whenever ports come, go or change.
  [[nodiscard]] std::uint64_t port_changes() const noexcept { return port_changes_; }

  /// What is yet to be sent. Messages are appended with an id of one of the two below.
  [[nodiscard]] bytes& output() noexcept { return output_; }
  [[nodiscard]] transaction next_id() noexcept { return ++last_id_; }
  /// For a request, whose answer is awaited from now on.
  [[nodiscard]] transaction next_request_id();

private:
  [[nodiscard]] expected<void, std::string> follow(const message& heard, const listener& pass_on);
  /// False if nothing with this id is awaited.
  [[nodiscard]] bool take_answer(transaction xid, bool has_more = false);

  bytes input_, output_;
  transaction last_id_ = 0;
  std::deque<transaction> awaited_;
  /// Of the last answer, or of the request that followed a time without any.
  std::uint64_t waiting_since_ns_, now_ns_;
  bool has_hello_ = false, is_open_ = false;
  features features_;
  std::map<std::uint32_t, port_description> ports_;
  std::uint64_t port_changes_ = 0;
};

} // namespace glocal::dataplane::openflow
