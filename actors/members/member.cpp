#include "actors/members/member.hpp"

#include "actors/members/line_label.hpp"
#include "actors/members/member_errors.hpp"
#include "base/bytes.hpp"
#include "base/escape.hpp"
#include "dataplane/classify/member_table.hpp"
#include "dataplane/classify/text/rule_text.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <ranges>

namespace glocal::members {

namespace {

constexpr char v4_kind = 4, v6_kind = 6, match_kind = 'm', name_kind = 'n', terms_kind = 't';
constexpr std::size_t v4_key_bytes = 6, v6_key_bytes = 18;

std::size_t byte_at(std::string_view bytes, std::size_t at) noexcept {
  return static_cast<unsigned char>(bytes[at]);
}

} // namespace

std::string_view trimmed(std::string_view text) noexcept {
  constexpr std::string_view no_break_space = "\xc2\xa0"; // as spreadsheets and web pages have them
  for (;;)
    if (text.starts_with(' ') || text.starts_with('\t'))
      text.remove_prefix(1);
    else if (text.ends_with(' ') || text.ends_with('\t') || text.ends_with('\r'))
      text.remove_suffix(1);
    else if (text.starts_with(no_break_space))
      text.remove_prefix(no_break_space.size());
    else if (text.ends_with(no_break_space))
      text.remove_suffix(no_break_space.size());
    else
      return text;
}

std::string key_of(const ip_prefix& address) {
  const bool is_v4 = address.address.is_v4();
  std::string out(is_v4 ? v4_key_bytes : v6_key_bytes, is_v4 ? v4_kind : v6_kind);
  std::memcpy(&out[1], address.address.octets.data(), out.size() - 2);
  out.back() = static_cast<char>(address.length);
  return out;
}

std::string key_of(const dataplane::rule_match& match) {
  if (dataplane::is_address(match))
    return key_of(match.source.value_or(ip_prefix{}));
  const auto text = dataplane::to_string(match); // at most 210 bytes
  return std::string{match_kind, static_cast<char>(text.size())} + text;
}

std::optional<ip_prefix> address_of(std::string_view key) noexcept {
  const bool is_v4 = key.size() == v4_key_bytes && key[0] == v4_kind;
  if (!is_v4 && (key.size() != v6_key_bytes || key[0] != v6_kind))
    return {};
  ip_prefix out{{{}, is_v4 ? ip_family::v4 : ip_family::v6}, static_cast<std::uint8_t>(key.back())};
  std::memcpy(out.address.octets.data(), &key[1], key.size() - 2);
  const auto bits = out.address.bits();
  if (out.length > bits || (out.length < bits && ip_prefix::make(out.address, out.length) != out))
    return {};
  return out;
}

std::optional<dataplane::rule_match> match_of(std::string_view key) {
  if (dataplane::rule_match out; (out.source = address_of(key)))
    return out;
  if (key.size() < 2 || key[0] != match_kind)
    return {};
  const auto match = dataplane::parse_rule_match(key.substr(2));
  return match ? std::optional{*match} : std::nullopt;
}

std::string name_key(std::string_view folded) {
  return std::string{name_kind, static_cast<char>(folded.size())}.append(folded);
}

std::string terms_key(std::string_view folded) {
  return std::string{terms_kind, static_cast<char>(folded.size())}.append(folded);
}

std::optional<std::string_view> name_in(std::string_view key) noexcept {
  const bool is_one = key.size() > 2 && (key[0] == name_kind || key[0] == terms_kind);
  return is_one ? std::optional{key.substr(2)} : std::nullopt;
}

bool is_terms_key(std::string_view key) noexcept {
  return key.starts_with(terms_kind);
}

bool is_key(std::string_view key) {
  return address_of(key) || name_in(key) || match_of(key);
}

member name_member(std::string_view name, name_rule rule, rate_plan plan) {
  const auto folded = rule.fold(name);
  return {name_key(folded), folded == name ? std::string{} : std::string{name}, plan};
}

std::string record_terms::text() const {
  std::string out;
  for (const auto& each : sets)
    out.append(out.empty() ? "" : " ").append(each);
  return site.empty() ? out : out + '\t' + site;
}

record_terms record_terms::of(std::string_view text) {
  const auto tab = std::min(text.find('\t'), text.size());
  record_terms out{.site = std::string{text.substr(std::min(tab + 1, text.size()))}};
  for (const auto word : std::views::split(text.substr(0, tab), ' '))
    out.sets.emplace_back(std::string_view{word});
  return out;
}

std::string text_of(std::string_view key) {
  const auto address = address_of(key);
  if (!address)
    return std::string{name_in(key) ? name_prefix : ""}.append(key.substr(2));
  return address->length == address->address.bits() ? to_string(address->address) : to_string(*address);
}

void append(std::string& to, record one) {
  to += one.key;
  to += static_cast<char>(one.bytes() - one.key.size() - 1);
  if (one.plan.has_limit()) {
    std::array<std::byte, plan_bytes> plan{};
    store_be32(&plan[1], one.plan.down_kbps);
    store_be32(&plan[5], one.plan.up_kbps);
    to.append(reinterpret_cast<const char*>(plan.data()), plan.size());
  }
  to += one.label;
}

void append_change(std::string& to, char operation, record one) {
  to += operation;
  append(to, operation == addition ? one : record{one.key, {}});
}

std::optional<record> take_record(std::string_view& from) noexcept {
  if (from.size() < 2)
    return {};
  const auto key_bytes = from[0] == v4_kind ? v4_key_bytes : from[0] == v6_kind ? v6_key_bytes : 2 + byte_at(from, 1);
  if (from.size() <= key_bytes || from.size() <= key_bytes + byte_at(from, key_bytes))
    return {};
  record out{{from.data(), key_bytes}, {from.data() + key_bytes + 1, byte_at(from, key_bytes)}};
  from.remove_prefix(key_bytes + 1 + out.label.size());
  if (out.label.size() >= plan_bytes && out.label[0] == 0) [[unlikely]] {
    const auto* plan = reinterpret_cast<const std::byte*>(out.label.data());
    out.plan = {load_be32(plan + 1), load_be32(plan + 5)};
    out.label.remove_prefix(plan_bytes);
  }
  return out;
}

expected<member, std::string> parse_name(std::string_view name) {
  name = trimmed(name);
  if (name.empty())
    return unexpected{std::string{"the subscriber's name is missing"}};
  if (auto problem = problem_of_label(name, "name"))
    return unexpected{std::move(*problem)};
  return member{name_key(name), {}};
}

expected<member, std::string> parse_member(std::string_view text, std::string_view label) {
  text = trimmed(text);
  label = trimmed(label);
  if (text.starts_with(name_prefix)) {
    if (!label.empty())
      return unexpected{in_quotes(text) + " is a name, which has no label"};
    return parse_name(text.substr(name_prefix.size()));
  }
  member out{{}, std::string{label}};
  if (text == "any" || text.find('=') != std::string_view::npos) {
    const auto match = dataplane::parse_rule_match(text);
    if (!match) {
      std::string why;
      append_escaped(why, match.error().message, escape_quotes::no);
      return unexpected{why};
    }
    if (match->in_port)
      return unexpected{
          std::string{"a member can't match in_port, as each edge numbers its ports itself; match the vlan"}};
    out.key = key_of(*match);
  } else if (const auto address = parse_prefix(text); address && text.find('\0') == std::string_view::npos)
    out.key = key_of(*address);
  else
    return unexpected{problem_of_address(text, address ? address_error::malformed : address.error())};
  if (auto problem = problem_of_label(label, "label"))
    return unexpected{std::move(*problem)};
  return out;
}

expected<std::optional<member>, std::string> parse_line(std::string_view line) {
  line = trimmed(line);
  if (line.empty() || line.starts_with('#') || line.starts_with(';'))
    return std::optional<member>{};
  if (line.starts_with('@')) {
    const auto match = dataplane::parse_classbench_match(line);
    if (!match)
      return unexpected{in_quotes(line) + " is not a rule in the format of ClassBench"};
    return std::optional{member{key_of(*match), {}}};
  }
  if (line.starts_with(name_prefix))
    return name_after_prefix(line.substr(name_prefix.size())).and_then(parse_name).transform([](member one) {
      return std::optional{std::move(one)};
    });
  const auto gap = static_cast<std::size_t>(
      std::ranges::find_if(line, [](char each) { return each == ' ' || each == '\t'; }) - line.begin());
  const auto text = line.substr(0, gap);
  const auto label = gap == line.size() ? std::string_view{} : label_after(text, line.substr(gap));
  auto read = parse_member(text, label.value_or(std::string_view{}));
  if (!read || !label)
    return unexpected{read ? label.error() : read.error()};
  return std::optional{std::move(*read)};
}

void append_line(std::string& to, record one) {
  if (name_in(one.key)) {
    one.label = spelling_of(one);
    append_name(to.append(name_prefix), one.label);
  } else if (const auto text = text_of(one.key); one.label.empty()) {
    to += text;
  } else {
    const std::string_view quote = needs_quotes(text, one.label) ? "\"" : "";
    to.append(text).append(1, '\t').append(quote).append(one.label).append(quote);
  }
  if (one.plan.has_limit() || is_like_plan(one.label))
    to.append(1, '\t').append(plan_text(one.plan));
  to += '\n';
}

} // namespace glocal::members
