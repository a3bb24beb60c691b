#include "actors/members/record_list.hpp"

#include "actors/members/member_errors.hpp"

#include <algorithm>
#include <bit>
#include <memory>
#include <ranges>

namespace glocal::members {

namespace {

/// The places of keys of one kind, in their order and then in their own. Most comparisons end within the 16 bytes that
/// are sorted along, and so miss no cache.
std::vector<std::uint32_t> order_by(std::size_t count, const auto& key_at) {
  struct sorted_key {
    std::array<std::uint64_t, 2> beginning{};
    std::uint32_t place = 0;
  };
  std::vector<sorted_key> keys(count);
  for (std::uint32_t place = 0; auto& each : keys) {
    key_at(each.place = place++).copy(reinterpret_cast<char*>(each.beginning.data()), sizeof each.beginning, 1);
    for (auto& word : each.beginning)
      word = std::endian::native == std::endian::little ? std::byteswap(word) : word;
  }
  std::ranges::sort(keys, [&](const sorted_key& one, const sorted_key& other) {
    if (one.beginning[0] != other.beginning[0])
      return one.beginning[0] < other.beginning[0];
    if (one.beginning[1] != other.beginning[1])
      return one.beginning[1] < other.beginning[1];
    return std::pair{key_at(one.place), one.place} < std::pair{key_at(other.place), other.place};
  });
  return keys | std::views::transform(&sorted_key::place) | std::ranges::to<std::vector>();
}

/// Walks a list of views, with the bytes of those ahead already on their way into the cache.
void each_view(const std::vector<std::string_view>& views, const auto& visit) {
  constexpr std::size_t ahead = 12;
  for (std::size_t at = 0; at < views.size(); ++at) {
    __builtin_prefetch(views[std::min(at + ahead, views.size() - 1)].data());
    visit(at, views[at]);
  }
}

/// A loop that does nothing else waits for many cache misses at once.
auto gathered(const auto& places, const auto& value_at) {
  std::vector<decltype(value_at(places.front()))> out;
  out.reserve(places.size());
  for (const auto& place : places)
    out.push_back(value_at(place));
  return out;
}

} // namespace

struct record_list::merged_record {
  std::uint32_t first = 0, terms = 0;
  rate_plan plan{};
  std::uint8_t spelling_bytes = 0;
  /// In place of `terms`, where lines have different ones.
  std::unique_ptr<std::string> joined_terms{};
};

/// Keeps the earliest.
class record_list::conflicts {
public:
  void note(std::size_t line, const auto& why) {
    if (!first || line < first->line)
      first = {line, why()};
  }

  std::optional<bad_line> first;
};

std::optional<std::string> known_terms::problem_of(const record_terms& terms) const {
  for (const auto& name : terms.sets)
    if (!sets.contains(name))
      return "there is no set " + in_quotes(name) +
             "; name it in a service, give it a plan, or declare it under 'sets' in the cluster file";
  if (!terms.site.empty() && !sites.contains(terms.site))
    return "there is no site " + in_quotes(terms.site) + "; list it under 'subscribers: sites' in the cluster file";
  return {};
}

std::optional<bad_line> record_list::add_lines(std::string_view text, name_rule names) {
  const record_sink take = [this, names](const record_line& one) { add(one, names); };
  while (!text.empty()) {
    const auto end = std::min(text.find('\n'), text.size());
    ++lines_;
    if (auto read = each_record_of_line(text.substr(0, end), take); !read)
      return bad_line{lines_, std::move(read.error())};
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return {};
}

void record_list::add(const record_line& one, name_rule names) {
  last_record_line_ = lines_;
  const auto last = static_cast<std::uint32_t>(entries_.size() - 1);
  if (entries_.empty() || one.name != spelling_at(last) || (one.plan.has_limit() && one.plan != entries_[last].plan) ||
      (!one.terms.empty() && one.terms != terms_[entries_[last].terms].first)) {
    std::uint32_t terms = 0;
    if (!one.terms.empty()) {
      const auto [place, is_new] =
          place_of_terms_.try_emplace(std::string{one.terms}, static_cast<std::uint32_t>(terms_.size()));
      if (is_new)
        terms_.emplace_back(one.terms, lines_);
      terms = place->second;
    }
    const auto key = name_key(names.fold(one.name));
    entries_.push_back({text_.size(), lines_, terms, one.plan, static_cast<std::uint8_t>(key.size()),
                        static_cast<std::uint8_t>(one.name.size())});
    text_.append(key).append(one.name);
  }
  if (one.address.empty())
    return;
  fixed_address fixed{.size = static_cast<std::uint8_t>(one.address.size()),
                      .entry = static_cast<std::uint32_t>(entries_.size() - 1),
                      .line = lines_};
  std::ranges::copy(one.address, fixed.bytes.begin());
  addresses_[fixed.size == fixed.bytes.size() ? 1 : 0].push_back(fixed);
}

std::string_view record_list::key_at(std::uint32_t index) const noexcept {
  return {text_.data() + entries_[index].at, entries_[index].key_bytes};
}

std::string_view record_list::spelling_at(std::uint32_t index) const noexcept {
  const auto& its = entries_[index];
  return {text_.data() + its.at + its.key_bytes, its.spelling_bytes};
}

std::size_t record_list::bytes() const noexcept {
  return text_.size() + entries_.size() * sizeof(entry) +
         (addresses_[0].size() + addresses_[1].size()) * sizeof(fixed_address);
}

std::string_view record_list::last_name() const noexcept {
  if (entries_.empty() || last_record_line_ != lines_)
    return {};
  return name_in(key_at(static_cast<std::uint32_t>(entries_.size() - 1))).value_or("");
}

std::optional<bad_line> record_list::first_unknown(const known_terms& known) const {
  for (const auto& [text, line] : terms_)
    if (auto problem = known.problem_of(record_terms::of(text)))
      return bad_line{line, std::move(*problem)};
  return {};
}

void record_list::merge(merged_record& into, std::uint32_t index, conflicts& found) const {
  const auto& next = entries_[index];
  const auto contradicts = [&](const std::string& here, const std::string& earlier) {
    found.note(next.line,
               [&] { return in_quotes(spelling_at(index)) + " has " + here + " here, and " + earlier + " earlier"; });
  };
  if (!into.plan.has_limit())
    into.plan = next.plan;
  else if (next.plan.has_limit() && next.plan != into.plan)
    contradicts(plan_text(next.plan), plan_text(into.plan));
  if (next.terms == 0 || next.terms == into.terms)
    return;
  auto all = record_terms::of(into.joined_terms ? *into.joined_terms : terms_[into.terms].first);
  const auto more = record_terms::of(terms_[next.terms].first);
  if (all.site.empty())
    all.site = more.site;
  else if (!more.site.empty() && more.site != all.site)
    contradicts("the site " + in_quotes(more.site), in_quotes(all.site));
  all.sets.append_range(more.sets);
  if (const auto tidied = tidy_terms(all); tidied)
    into.joined_terms = std::make_unique<std::string>(all.text());
  else
    found.note(next.line, [&] { return tidied.error(); });
}

void record_list::put_addresses(member_list& to, const std::vector<std::uint32_t>& first_of, conflicts& found) const {
  for (const auto& family : addresses_) {
    const auto sorted = gathered(order_by(family.size(), [&](std::uint32_t at) { return family[at].key(); }),
                                 [&](std::uint32_t at) { return family[at]; });
    const auto names = gathered(sorted, [&](const fixed_address& one) { return spelling_at(first_of[one.entry]); });
    const fixed_address* first = nullptr;
    each_view(names, [&](std::size_t at, std::string_view name) {
      const auto& one = sorted[at];
      if (first == nullptr || first->key() != one.key()) {
        first = &one;
        to.put({one.key(), name});
      } else if (first_of[first->entry] != first_of[one.entry]) {
        found.note(one.line, [&] {
          return text_of(one.key()) + " has the name " + in_quotes(spelling_at(one.entry)) + " here, and " +
                 in_quotes(spelling_at(first->entry)) + " earlier";
        });
      }
    });
  }
}

expected<member_list, bad_line> record_list::members() const {
  conflicts found;
  std::vector<merged_record> records;
  std::vector<std::uint32_t> first_of(entries_.size());
  records.reserve(entries_.size());
  const auto order = order_by(entries_.size(), [this](std::uint32_t at) { return key_at(at); });
  const auto sorted = gathered(order, [this](std::uint32_t at) { return entries_[at]; });
  const auto key_of_entry = [this](const entry& one) { return std::string_view{text_}.substr(one.at, one.key_bytes); };
  std::vector<std::string_view> keys;
  keys.reserve(entries_.size());
  each_view(gathered(sorted, key_of_entry), [&](std::size_t at, std::string_view key) {
    if (keys.empty() || keys.back() != key) {
      keys.push_back(key);
      records.push_back({order[at], sorted[at].terms, sorted[at].plan, sorted[at].spelling_bytes});
    } else {
      merge(records.back(), order[at], found);
    }
    first_of[order[at]] = records.back().first;
  });
  member_list out;
  put_addresses(out, first_of, found);
  if (found.first)
    return unexpected{std::move(*found.first)};
  each_view(keys, [&](std::size_t at, std::string_view key) {
    const std::string_view spelling{key.data() + key.size(), records[at].spelling_bytes};
    out.put({key, name_in(key) == spelling ? std::string_view{} : spelling, records[at].plan});
  });
  each_view(keys, [&](std::size_t at, std::string_view key) {
    const auto& its = records[at];
    if (const auto& terms = its.joined_terms ? *its.joined_terms : terms_[its.terms].first; !terms.empty())
      out.put({terms_key(name_in(key).value_or("")), terms});
  });
  return out;
}

} // namespace glocal::members
