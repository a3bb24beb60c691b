#pragma once
// Flow records and NAT events as IPFIX messages (docs/flow-records.md lists their fields).
//
// Sources: RFC 7011 (messages), RFC 5103 (both directions in one record), RFC 8158 (NAT events).
// Threading: one thread.

#include "actors/edge/shared/nat_table.hpp"
#include "base/bytes.hpp"
#include "dataplane/southbound/southbound.hpp"

#include <chrono>
#include <optional>
#include <string_view>
#include <vector>

namespace glocal::actors::ipfix {

using time_point = std::chrono::system_clock::time_point;

/// What both kinds of record have. A longer text than `max_text_bytes` is cut, here and below.
struct connection {
  std::uint32_t tenant = 0;
  /// As its initiator sends it.
  five_tuple tuple{};
  time_point first{}, last{};
  std::string_view subscriber{};
};

struct flow_record {
  connection of;
  dataplane::flow_counts counts{};
  /// Nothing while it goes on.
  std::optional<dataplane::removal> end{};
  std::string_view service{}, chain{};
  /// As of dataplane::flow_usage.
  std::array<dataplane::port_id, 2> ports{dataplane::no_port, dataplane::no_port};
};

/// It has happened at `of.last`.
struct nat_event {
  connection of;
  five_tuple translated{};
  std::string_view instance{};
  bool is_end = false;
};

/// RFC 8158 sections 4.6.6 and 4.6.10.
struct port_block_event {
  std::uint32_t tenant = 0;
  time_point when{};
  block_event what{};
  std::string_view subscriber{}, instance{};
};

/// A chain of 16 instances with the longest names fits.
inline constexpr std::size_t max_text_bytes = 560;
/// So that no link fragments one. Only a single record with very long texts makes a longer message.
inline constexpr std::size_t max_message_bytes = 1400;

struct message {
  bytes data;
  /// Those of flows and translations.
  std::uint32_t records = 0;
  /// Those of options, which count in the sequence number too.
  std::uint32_t options = 0;
};

/// The messages of one observation domain.
class writer {
public:
  /// @param is_biflow false: a flow has a record for each direction that has had packets.
  explicit writer(std::uint32_t domain, bool is_biflow = true) : domain_{domain}, is_biflow_{is_biflow} {}

  void add(const flow_record& record);
  void add(const nat_event& event);
  void add(const port_block_event& event);
  /// The templates go ahead of the next record once more: over UDP, nobody knows whether the collector has them.
  void repeat_templates() noexcept { has_sent_templates_ = false; }
  /// The messages that are full; with `all`, the last one too.
  [[nodiscard]] std::vector<message> take(time_point now, bool all);

private:
  template <class Record>
  void add(std::uint16_t template_id, const Record& record);
  void append(std::uint16_t set_id, const bytes& content, std::uint32_t records);

  const std::uint32_t domain_;
  const bool is_biflow_;
  std::uint32_t sequence_ = 0;
  bool has_sent_templates_ = false;
  /// Without their headers' values. The last is open, and its last set begins at `set_at_`.
  std::vector<message> messages_;
  std::size_t set_at_ = 0;
  bytes scratch_;
};

} // namespace glocal::actors::ipfix
