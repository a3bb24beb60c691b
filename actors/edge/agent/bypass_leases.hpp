#pragma once
// This edge's leases on the grants of instances, and the messages that keep them (actors/model/bypass.hpp).
//
// Threading: used only from within the switch agent.

#include "actors/edge/agent/agent_context.hpp"
#include "actors/model/bypass.hpp"
#include "dataplane/switch/tables/switch_config.hpp"

#include <map>
#include <string>
#include <vector>

namespace glocal::actors {

class bypass_leases {
public:
  explicit bypass_leases(const agent_context& context) : context_{context} {}

  /// These two wait for flush().
  void ask(const model::vnf_instance& instance, const model::bypass_request::question& question);
  void release(const std::string& instance, std::uint64_t question);

  enum class outcome : std::uint8_t {
    /// Its answers count.
    holds,
    /// It is about a former lease.
    is_stale,
    /// The lease is over, and all its questions are void.
    has_ended
  };
  [[nodiscard]] outcome take(const std::string& edge, const model::bypass_news& news);
  /// Renews those that are in use. Call it about once a second.
  /// @return the instances whose lease has ended, or would before the next call.
  [[nodiscard]] std::vector<std::string> tick(const std::function<bool(const std::string&)>& is_in_use);
  void flush();

  /// When the first one ends, CLOCK_MONOTONIC; 0 if none has been answered.
  [[nodiscard]] std::uint64_t until_ns() const;

private:
  struct lease {
    std::string edge;
    std::uint64_t id = 0, series = 0, heard = 0;
    /// When the latest answered request was sent; at first, when the lease began.
    std::uint64_t renewed_ns = 0;
    bool is_due = true;
    std::vector<model::bypass_request::question> questions{};
    std::vector<std::uint64_t> released{};
  };
  [[nodiscard]] std::uint64_t now_ns() const;
  void begin(lease& it, std::string edge);
  [[nodiscard]] bool is_ending(const lease& it) const;

  const agent_context& context_;
  /// By instance.
  std::map<std::string, lease> leases_;
  std::uint64_t last_id_ = 0;
};

} // namespace glocal::actors
