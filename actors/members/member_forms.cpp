#include "actors/members/member_forms.hpp"

#include "actors/members/address_forms.hpp"
#include "actors/members/line_label.hpp"
#include "actors/members/member_errors.hpp"

namespace glocal::members {

namespace {

/// A member that has `label`, if that is a good one, and is to get its key.
expected<member, std::string> labelled(std::string_view label) {
  return parse_member("::", label);
}

void take_all(const std::vector<ip_prefix>& prefixes, member& one, const member_sink& take) {
  for (const auto& prefix : prefixes) {
    one.key = key_of(prefix);
    take(one);
  }
}

bool begins_with_blank(std::string_view text) noexcept {
  return after_blanks(text).size() < text.size();
}

/// What follows the separators of a cell, and any comments up to their lines' ends.
std::string_view after_separators(std::string_view text) noexcept {
  for (;;) {
    text = after_blanks(text);
    if (text.starts_with("# "))
      text.remove_prefix(std::min(text.find('\n'), text.size()));
    else if (!text.empty() && std::string_view{",;|\r\n"}.contains(text[0]))
      text.remove_prefix(1);
    else
      return text;
  }
}

/// Of the word at the front of `text`, whose first `taken` bytes were a form of addresses.
unexpected<std::string> runs_on(std::string_view text, std::size_t taken) {
  return unexpected{problem_of_address(text.substr(0, text.find_first_of(" \t\n", taken)), address_error::malformed)};
}

/// @param text is no member, and does not begin with an address.
unexpected<std::string> with_hint_at_names(std::string_view text, const std::string& problem) {
  const auto word = text.substr(0, text.find_first_of(" \t"));
  const bool may_be_name = !word.empty() && word != "any" && !word.starts_with('@') &&
                           word.find_first_of("=:/,;") == std::string_view::npos &&
                           !(word.contains('.') && word.find_first_not_of("0123456789.") == std::string_view::npos);
  return unexpected{may_be_name ? problem + "; for a subscriber's name, write name=NAME" : problem};
}

} // namespace

member_sink with_plan(rate_plan plan, const member_sink& take) {
  return [plan, &take](member one) {
    one.plan = plan;
    take(one);
  };
}

expected<void, std::string> each_member_of_line(std::string_view line, const member_sink& sink) {
  const auto plan = take_plan(line);
  if (!plan)
    return unexpected{plan.error()};
  const auto planned = plan->has_limit() ? with_plan(*plan, sink) : member_sink{};
  const auto& take = planned ? planned : sink;
  auto plain = parse_line(line);
  if (plain) {
    if (*plain)
      take(**plain);
    return {};
  }
  line = trimmed(line);
  if (!begins_with_address(line))
    return with_hint_at_names(line, plain.error());
  auto rest = line;
  const auto prefixes = take_addresses(rest);
  if (!prefixes)
    return unexpected{prefixes.error()};
  const auto form = line.substr(0, line.size() - rest.size());
  if (rest.starts_with('/'))
    return runs_on(line, form.size());
  const auto label = label_after(form, rest);
  if (!label)
    return unexpected{label.error()};
  // `10.0.0.1;alice` is a row of CSV rather than a comment.
  if (!rest.empty() && !begins_with_blank(rest) && rest != ";" &&
      !(rest[0] == ';' && begins_with_blank(rest.substr(1))))
    return runs_on(line, form.size());
  return labelled(*label).transform([&](member one) { take_all(*prefixes, one, take); });
}

expected<void, std::string> each_name_of_line(std::string_view line, const member_sink& take) {
  line = trimmed(line);
  if (line.empty() || line.starts_with('#') || line.starts_with(';') || line.starts_with(name_prefix))
    return each_member_of_line(line, take);
  // A row of CSV would be one long name, which no subscriber has.
  if (const auto name = line.substr(0, std::min(comment_after_blank(line), line.find("down=")));
      !line.starts_with('"') && trimmed(name).find_first_of(",;\t") != std::string_view::npos)
    return unexpected{in_quotes(name) + " may be one name or several cells; put such a name in double quotes"};
  return each_member_of_line(std::string{name_prefix}.append(line), take);
}

expected<void, std::string> each_member_of_cell(std::string_view cell, std::string_view label,
                                                const member_sink& take) {
  auto plain = parse_member(cell, label);
  if (plain) {
    take(*plain);
    return {};
  }
  auto rest = after_separators(cell);
  if (!begins_with_address(rest))
    return with_hint_at_names(rest, plain.error());
  auto one = labelled(label);
  if (!one)
    return unexpected{std::move(one.error())};
  for (bool is_first = true; !rest.empty(); is_first = false) {
    const auto text = rest;
    const auto prefixes = take_addresses(rest);
    if (!prefixes)
      return unexpected{prefixes.error()};
    const auto form = text.substr(0, text.size() - rest.size());
    if (const auto alone = parse_ip(form); !is_first && alone && is_like_mask(*alone))
      return unexpected{in_quotes(form) + " may be an address or a mask; write a network as ADDRESS/LENGTH"};
    const auto next = after_separators(rest);
    if (!rest.empty() && next.size() == rest.size())
      return runs_on(text, form.size());
    take_all(*prefixes, *one, take);
    rest = next;
  }
  return {};
}

} // namespace glocal::members
