#include "dataplane/classify/member_table.hpp"

#include <algorithm>
#include <utility>

namespace glocal::dataplane {

namespace {

/// The priorities of a table's rules. A question about an address must not be answered by another kind of member, so
/// the two kinds that answer it are the highest. A subscriber's prefix has `of_address` plus its length.
enum member_rank : std::uint32_t { of_loose_copy, of_reply_copy, of_match, of_elsewhere, of_address };

constexpr std::array<membership, 5> answer_by_rank{membership::loosely, membership::reply_only, membership::yes,
                                                   membership::elsewhere, membership::yes};

std::uint8_t length_as_subscriber(const rule_match& member, bool has_label) noexcept {
  if (!has_label || !member.source || !is_address(member))
    return 0;
  const auto& [address, length] = *member.source;
  return (address.is_v4() ? length >= 24 && length < 32 : length >= 48) ? length : 0;
}

/// A member's own rule, and a copy without the fields that differ between the packets of one connection.
template <class Take>
void each_rule_of_member(const rule_match& member, bool has_label, const Take& take) {
  if (is_address(member))
    return take(rule{member, std::uint32_t{of_address} + length_as_subscriber(member, has_label)});
  take(rule{member, of_match});
  auto wide = member;
  wide.vlan.reset();
  wide.dscp.reset();
  wide.icmp_type.reset();
  wide.tcp_flags_value = wide.tcp_flags_mask = 0;
  if (wide != member)
    take(rule{wide, member.vlan || member.dscp ? of_loose_copy : of_reply_copy});
}

expected<std::unique_ptr<rule_table>, build_error> table_of_members(const member_table::member_source& members,
                                                                    std::span<const ip_prefix> elsewhere,
                                                                    const classifier_options& options,
                                                                    bool& has_subscribers) {
  forest_classifier::loader rules{options};
  std::optional<build_error> failure;
  const auto add = [&](const rule& one) {
    if (failure)
      return;
    if (const auto added = rules.add(one); !added)
      failure = added.error();
  };
  members([&](const rule_match& member, bool has_label) {
    has_subscribers |= length_as_subscriber(member, has_label) != 0;
    each_rule_of_member(member, has_label, add);
  });
  for (const auto& prefix : elsewhere) {
    rule marker{{}, of_elsewhere};
    marker.match.source = prefix;
    add(marker);
  }
  if (failure)
    return unexpected{*failure};
  return rule_table::make(std::move(rules));
}

} // namespace

packet_fields reversed(packet_fields packet) noexcept {
  std::swap(packet.source, packet.destination);
  std::swap(packet.source_port, packet.destination_port);
  return packet;
}

bool is_address(const rule_match& member) noexcept {
  rule_match address;
  address.source = member.source;
  return member.source && member == address;
}

expected<std::shared_ptr<member_table>, build_error> member_table::make(const member_source& members,
                                                                        std::span<const ip_prefix> elsewhere,
                                                                        const std::stop_token& calls_off) {
  bool has_subscribers = false;
  auto made =
      table_of_members(members, elsewhere, {.forest = forest_options{}, .calls_off = calls_off}, has_subscribers);
  // Tuning may find a forest within the bounds where the default options do not.
  if (!made && (made.error().what == build_error::code::too_many_lines ||
                made.error().what == build_error::code::too_many_shapes))
    made = table_of_members(members, elsewhere, {.ends_tuning = calls_off, .calls_off = calls_off}, has_subscribers);
  if (!made)
    return unexpected{made.error()};
  return std::make_shared<member_table>(std::move(*made), has_subscribers);
}

member_table::member_table(std::unique_ptr<rule_table> rules, bool has_subscribers)
    : rules_{std::move(rules)}, has_subscribers_{has_subscribers} {
  for (auto& slot : readers_)
    slot.reader = rules_->add_reader();
}

expected<void, change_error> member_table::apply(std::span<const member_change> changes) {
  std::vector<rule_change> rules;
  rules.reserve(changes.size());
  for (const auto& change : changes) {
    if (length_as_subscriber(change.member, change.has_label) != 0)
      has_subscribers_.store(true, std::memory_order_relaxed);
    each_rule_of_member(change.member, change.has_label, [&](const rule& one) {
      rules.push_back({change.is_added ? rule_change::kind::add : rule_change::kind::remove, one});
    });
  }
  if (const auto applied = rules_->apply(rules); !applied)
    return unexpected{applied.error()};
  return {};
}

member_table::reader_slot& member_table::take_reader() const noexcept {
  // Each thread goes back to the slot that it had, so that the slot's line stays in its cache.
  thread_local std::size_t at = 0;
  while (readers_[at].is_taken.exchange(true, std::memory_order_acquire))
    at = (at + 1) % most_readers;
  return readers_[at];
}

void member_table::narrow(set_subject subject, std::span<const packet_fields> packets,
                          std::span<membership> answers) const noexcept {
  // Room, not keys: to clear it for the largest burst is more work than to look one packet up.
  alignas(packet_fields) std::array<std::byte, max_classify_burst * sizeof(packet_fields)> room; // NOLINT
  if (subject == set_subject::destination) {
    auto* keys = reinterpret_cast<packet_fields*>(room.data());
    for (std::size_t i = 0; i < packets.size(); ++i)
      std::construct_at(keys + i, reversed(packets[i]));
    packets = {keys, packets.size()};
  }
  std::array<rule_id, max_classify_burst> found; // NOLINT: the lookup fills it
  const auto least_rank = subject == set_subject::packet ? of_loose_copy : of_elsewhere;
  auto& slot = take_reader();
  slot.reader->begin();
  slot.reader->lookup(packets, std::span{found}.first(packets.size()));
  for (std::size_t i = 0; i < packets.size(); ++i) {
    const auto rank =
        found[i] == no_rule ? 0 : std::min<std::uint32_t>(slot.reader->outcome(found[i]).priority, of_address);
    answers[i] = found[i] == no_rule || rank < least_rank ? membership::no : std::min(answers[i], answer_by_rank[rank]);
  }
  slot.reader->end();
  slot.is_taken.store(false, std::memory_order_release);
}

std::uint8_t member_table::subscriber_length(const ip_address& source) const noexcept {
  if (!has_subscribers_.load(std::memory_order_relaxed))
    return 0;
  packet_fields packet;
  packet.source = packet.destination = source;
  rule_id found = no_rule;
  auto& slot = take_reader();
  slot.reader->begin();
  slot.reader->lookup(std::span<const packet_fields>{&packet, 1}, std::span{&found, 1});
  const auto rank = found == no_rule ? 0 : slot.reader->outcome(found).priority;
  slot.reader->end();
  slot.is_taken.store(false, std::memory_order_release);
  return static_cast<std::uint8_t>(rank > of_address ? rank - of_address : 0);
}

} // namespace glocal::dataplane
