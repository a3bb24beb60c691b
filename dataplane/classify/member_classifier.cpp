#include "dataplane/classify/member_classifier.hpp"

#include <algorithm>

namespace glocal::dataplane {

namespace {

/// Ids from here on are a member rule's place, times membership_count, plus the answer of its sets.
constexpr rule_id first_member_id = max_rules;

/// Room, not packets: to clear it for the largest burst is more work than to look one packet up.
class packet_room {
public:
  packet_room() noexcept {} // NOLINT: leaves the bytes as they are
  void push(const packet_fields& packet) noexcept { std::construct_at(data() + size_++, packet); }
  [[nodiscard]] std::span<const packet_fields> packets() noexcept { return {data(), size_}; }
  [[nodiscard]] std::size_t size() const noexcept { return size_; }

private:
  packet_fields* data() noexcept { return reinterpret_cast<packet_fields*>(bytes_.data()); }

  alignas(packet_fields) std::array<std::byte, max_classify_burst * sizeof(packet_fields)> bytes_;
  std::size_t size_ = 0;
};

bool have_tables(std::span<const set_question> sets) noexcept {
  return std::ranges::all_of(sets, [](const auto& each) { return each.table != nullptr; });
}

void ask_each(std::span<const set_question> sets, std::span<const packet_fields> packets,
              std::span<membership> answers) noexcept {
  std::ranges::fill(answers, have_tables(sets) ? membership::yes : membership::unread);
  for (const auto& each : sets)
    each.narrow(packets, answers);
}

} // namespace

void set_question::narrow(std::span<const packet_fields> packets, std::span<membership> answers) const noexcept {
  if (!table)
    return;
  if (!of_names)
    return table->narrow(subject, packets, answers);
  std::array<membership, max_classify_burst> by_name; // NOLINT: filled in the next line
  std::ranges::copy(answers, by_name.begin());
  table->narrow(subject, packets, answers);
  of_names->narrow(subject, packets, std::span{by_name}.first(answers.size()));
  for (std::size_t i = 0; i < answers.size(); ++i)
    answers[i] = std::max(answers[i], by_name[i]);
}

bool set_questions::are_read() const noexcept {
  return have_tables(sets) && std::ranges::all_of(except, have_tables, &exception::sets);
}

void ask_sets(const set_questions& questions, std::span<const packet_fields> packets,
              std::span<membership> answers) noexcept {
  ask_each(questions.sets, packets, answers);
  for (const auto& [match, sets] : questions.except)
    for (std::size_t i = 0; i < packets.size(); ++i) {
      if (answers[i] == membership::no || !matches(match, packets[i]))
        continue;
      auto is_left_out = membership::no;
      ask_each(sets, packets.subspan(i, 1), {&is_left_out, 1});
      if (is_left_out == membership::yes)
        answers[i] = membership::no;
      else if (is_left_out == membership::unread)
        answers[i] = std::min(answers[i], membership::unread);
    }
}

void member_classifier::lookup(std::span<const packet_fields> keys, std::span<rule_id> out) const noexcept {
  if (others_)
    others_->lookup(keys, out);
  else
    std::ranges::fill(out, no_rule);
  overrule(keys, out);
}

void member_classifier::lookup_v4(std::span<const packed_v4> keys, std::span<rule_id> out,
                                  std::span<bool> is_common) const noexcept {
  if (others_)
    others_->lookup_v4(keys, out, is_common);
  else
    std::ranges::fill(out, no_rule);
  std::ranges::fill(is_common, false);
  packet_room unpacked;
  for (const auto& key : keys)
    unpacked.push(unpack_key(key));
  overrule(unpacked.packets(), out);
}

void member_classifier::overrule(std::span<const packet_fields> keys, std::span<rule_id> out) const noexcept {
  const auto beats = [this](std::uint32_t priority, rule_id standing) {
    return standing == no_rule ||
           std::uint64_t{priority} + (standing < first_member_id ? 1 : 0) > outcome(standing).priority;
  };
  for (std::size_t number = 0; number < rules_.size(); ++number) {
    const auto& rule = rules_[number];
    std::uint32_t highest = 0;
    for (const auto& each : rule.outcomes)
      highest = std::max(highest, each ? each->priority : 0);
    packet_room asked;
    std::array<std::uint8_t, max_classify_burst> places; // NOLINT: filled with `asked`
    for (std::size_t i = 0; i < keys.size(); ++i)
      if (beats(highest, out[i]) && matches(rule.match, keys[i])) {
        places[asked.size()] = static_cast<std::uint8_t>(i);
        asked.push(rule.is_mirror ? reversed(keys[i]) : keys[i]);
      }
    if (asked.size() == 0)
      continue;
    std::array<membership, max_classify_burst> answers; // NOLINT: ask_sets() fills it
    ask_sets(rule.questions, asked.packets(), std::span{answers}.first(asked.size()));
    for (std::size_t k = 0; k < asked.size(); ++k) {
      const auto answer = static_cast<std::size_t>(answers[k]);
      if (const auto& said = rule.outcomes[answer]; said && beats(said->priority, out[places[k]]))
        out[places[k]] = static_cast<rule_id>(first_member_id + number * membership_count + answer);
    }
  }
}

rule_outcome member_classifier::outcome(rule_id id) const noexcept {
  if (id < first_member_id)
    return others_->outcome(id);
  id -= first_member_id;
  return rules_[id / membership_count].outcomes[id % membership_count].value_or(rule_outcome{});
}

} // namespace glocal::dataplane
