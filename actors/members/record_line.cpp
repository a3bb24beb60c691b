#include "actors/members/record_line.hpp"

#include "actors/members/line_label.hpp"
#include "actors/members/member_errors.hpp"
#include "actors/members/member_forms.hpp"

#include <algorithm>
#include <array>

namespace glocal::members {

namespace {

enum record_field : std::uint8_t { down_field, up_field, sets_field, site_field };
constexpr std::array<std::string_view, 4> record_keys{"down=", "up=", "sets=", "site="};
using record_values = std::array<std::optional<std::string_view>, record_keys.size()>;

struct field_place {
  /// Of the blank before its key; the text's size if there is no field.
  std::size_t at = 0;
  std::size_t which = 0;
};

field_place next_field(std::string_view text, bool only_after_tab = false) noexcept {
  for (auto sign = text.find('='); sign != std::string_view::npos; sign = text.find('=', sign + 1))
    for (std::size_t which = 0; which < record_keys.size(); ++which)
      if (const auto key = record_keys[which]; sign >= key.size() && text.substr(0, sign + 1).ends_with(key))
        if (const auto at = sign - key.size(); text[at] == '\t' || (text[at] == ' ' && !only_after_tab))
          return {at, which};
  return {text.size()};
}

/// A name that follows a tab, or that is in quotes, may have a comment's sign.
field_place first_field(std::string_view line) noexcept {
  const auto quoted =
      line.starts_with("name=\"") ? std::min(closing_quote_in(line, name_prefix.size()), line.size()) : 0;
  const auto plain = line.substr(0, quoted + comment_after_blank(line.substr(quoted)));
  if (const auto found = next_field(plain); found.at < plain.size())
    return found;
  const auto tabbed = line.substr(0, std::min(line.find("\t# "), line.find("\t;")));
  const auto found = next_field(tabbed, true);
  return found.at < tabbed.size() ? found : field_place{line.size()};
}

/// Takes the fields off the end of `line`.
expected<record_values, std::string> take_fields(std::string_view& line) {
  record_values out;
  auto field = first_field(line);
  auto rest = line.substr(field.at);
  line = line.substr(0, field.at);
  for (rest = rest.substr(0, comment_after_blank(rest)); !rest.empty();) {
    rest.remove_prefix(1 + record_keys[field.which].size());
    const auto next = next_field(rest);
    if (out[field.which])
      return unexpected{"the line has " + in_quotes(record_keys[field.which]) + " twice"};
    out[field.which] = trimmed(rest.substr(0, next.at));
    rest.remove_prefix(next.at);
    field = next;
  }
  return out;
}

expected<rate_plan, std::string> plan_among(const record_values& values) {
  if (!values[down_field] && !values[up_field])
    return rate_plan{};
  if (!values[down_field] || !values[up_field])
    return unexpected{std::string{"the line has only one rate; write both, as in 'down=50M up=10M'"}};
  const auto down = parse_rate(*values[down_field]), up = parse_rate(*values[up_field]);
  if (!down || !up)
    return unexpected{down ? up.error() : down.error()};
  return rate_plan{*down, *up};
}

std::string_view without_quotes(std::string_view text) noexcept {
  return text.size() >= 2 && text.starts_with('"') && text.ends_with('"') ? text.substr(1, text.size() - 2) : text;
}

} // namespace

std::optional<std::string> problem_of_record_name(std::string_view name) {
  if (name.empty())
    return "the subscriber's name is missing";
  if (const auto sign = name.rfind('='); sign != std::string_view::npos) {
    constexpr std::array<std::string_view, 8> keys{"down", "up", "sets", "set", "site", "name", "plan", "rate"};
    if (name.substr(0, sign).contains(' ') || is_like_plan(name) ||
        std::ranges::contains(keys, name_rule{}.fold(name.substr(0, name.find('=')))))
      return in_quotes(name) + " is no name, as it has what looks like a field; a record's fields are down=, up=, "
                               "sets= and site=, and follow its name";
  }
  return problem_of_label(name, "name");
}

expected<void, std::string> tidy_terms(record_terms& terms) {
  std::ranges::sort(terms.sets);
  terms.sets.erase(std::ranges::unique(terms.sets).begin(), terms.sets.end());
  auto bytes = terms.site.size();
  for (const auto& each : terms.sets)
    bytes += each.size() + 1;
  if (bytes > record_terms::most_bytes - 1)
    return unexpected{"the names of a record's sets and site have more than " +
                      std::to_string(record_terms::most_bytes - 1) + " bytes together"};
  return {};
}

expected<record_terms, std::string> parse_terms(std::string_view sets, std::string_view site) {
  site = trimmed(site);
  if (auto problem = problem_of_label(site, "site"))
    return unexpected{std::move(*problem)};
  if (site.contains('=') || site.starts_with('"') || comment_after_blank(site) < site.size())
    return unexpected{in_quotes(site) + " is no site: it has '=', a quote or the sign of a comment"};
  record_terms out{.site = std::string{site}};
  while (!(sets = trimmed(sets)).empty()) {
    const auto name = sets.substr(0, sets.find_first_of(",;| \t\r\n"));
    sets.remove_prefix(std::min(name.size() + 1, sets.size()));
    if (name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != std::string_view::npos)
      return unexpected{"there is no set " + in_quotes(name) + ": a set's name has lower-case letters, digits and '-'"};
    if (!name.empty())
      out.sets.emplace_back(name);
  }
  return tidy_terms(out).transform([&] { return std::move(out); });
}

expected<record_line, std::string> record_line_of(const member& one, std::string_view terms) {
  const bool is_name = name_in(one.key).has_value();
  if (!is_name && !address_of(one.key))
    return unexpected{in_quotes(text_of(one.key)) + " is a match; a record has addresses and prefixes"};
  auto name = is_name ? spelling_of(one.view()) : std::string_view{one.label};
  if (!is_name && name.starts_with(name_prefix))
    name = trimmed(name.substr(name_prefix.size()));
  if (auto problem = problem_of_record_name(name))
    return unexpected{std::move(*problem)};
  return record_line{name, is_name ? std::string_view{} : one.key, one.plan, terms};
}

expected<void, std::string> each_record_of_line(std::string_view line, const record_sink& take) {
  line = trimmed(line);
  if (line.empty() || line.starts_with('#') || line.starts_with(';'))
    return {};
  const auto values = take_fields(line);
  if (!values)
    return unexpected{values.error()};
  struct {
    expected<rate_plan, std::string> plan;
    expected<std::string, std::string> terms;
    const record_sink& take;
    std::string problem{};
  } its{plan_among(*values),
        parse_terms(without_quotes((*values)[sets_field].value_or("")),
                    without_quotes((*values)[site_field].value_or("")))
            .transform(&record_terms::text),
        take};
  if (!its.plan || !its.terms)
    return unexpected{its.plan ? its.terms.error() : its.plan.error()};
  auto read = each_member_of_line(line, [&its](const member& one) {
    if (auto made = record_line_of(one, *its.terms); !made)
      its.problem = std::move(made.error());
    else
      its.take({made->name, made->address, its.plan->has_limit() ? *its.plan : one.plan, made->terms});
  });
  if (!its.problem.empty())
    return unexpected{std::move(its.problem)};
  return read;
}

void append_record_line(std::string& to, const record_line& one) {
  if (one.address.empty())
    append_line(to, {name_key(one.name), {}, one.plan});
  else
    append_line(to, {one.address, one.name, one.plan});
  to.pop_back();
  const auto tab = std::min(one.terms.find('\t'), one.terms.size());
  if (tab > 0) {
    to.append(1, '\t').append(record_keys[sets_field]);
    for (const char each : one.terms.substr(0, tab))
      to += each == ' ' ? ',' : each;
  }
  if (tab < one.terms.size())
    to.append(1, '\t').append(record_keys[site_field]).append(one.terms.substr(tab + 1));
  to += '\n';
}

} // namespace glocal::members
