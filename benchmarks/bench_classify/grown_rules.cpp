#include "benchmarks/bench_classify/grown_rules.hpp"

#include "benchmarks/bench_classify/rule_set.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <unordered_map>
#include <unordered_set>

namespace glocal::bench {
namespace {

using namespace dataplane;

/// Nodes that fewer prefixes pass say nothing about how often networks divide there.
constexpr std::uint32_t least_prefixes = 4;

/// How the networks of a list's sources or destinations divide, bit by bit.
class network_tree {
public:
  network_tree(std::span<const rule> list, std::optional<ip_prefix> rule_match::* field, std::uint64_t seed)
      : seed_{seed} {
    std::vector<ip_prefix> all;
    for (const auto& one : list)
      all.push_back(*(one.match.*field));
    std::sort(all.begin(), all.end());
    all.erase(std::unique(all.begin(), all.end()), all.end());
    for (unsigned level = 0; level < 32; ++level) {
      std::map<std::uint64_t, std::array<std::uint32_t, 2>> nodes;
      for (const auto& one : all)
        if (one.length > level) {
          const std::uint64_t address = one.address.v4_value();
          ++nodes[address >> (32 - level)][address >> (31 - level) & 1];
        }
      double seen = 0, divided = 0, lighter = 0;
      for (const auto& [path, halves] : nodes) {
        const auto [low, high] = std::minmax(halves[0], halves[1]);
        if (low + high < least_prefixes)
          continue;
        ++seen;
        divided += low > 0;
        lighter += low > 0 ? static_cast<double>(low) / high : 0;
      }
      if (seen > 0)
        levels_[level] = {divided / seen, divided > 0 ? lighter / divided : 1};
      else if (level > 0)
        levels_[level] = levels_[level - 1];
    }
    for (const auto& one : all)
      take(one.address.v4_value(), one.length);
    most_nested_ = at(0, 0).nested;
    nodes_.clear();
    known_ = {};
  }

  [[nodiscard]] unsigned most_nested() const noexcept { return most_nested_; }

  /// A prefix of that length that doesn't nest deeper than the list's do: a new one or, when there is no room for one,
  /// one that there is. Nothing when there is neither.
  [[nodiscard]] std::optional<ip_prefix> draw(unsigned length, random_source& random) {
    for (unsigned tries = 0; tries < 16; ++tries) {
      const auto address = walk(length, random);
      if (take(address, length))
        return ip_prefix::make(ip_address::v4(address), static_cast<std::uint8_t>(length));
    }
    const auto& known = known_[length];
    if (known.empty())
      return {};
    return ip_prefix::make(ip_address::v4(known[random.below(known.size())]), static_cast<std::uint8_t>(length));
  }

private:
  struct halves {
    /// The share of nodes with prefixes in both halves, and how many there are in the lighter one for each in the
    /// other.
    double divided = 1, lighter = 1;
  };
  struct node {
    bool is_prefix = false;
    /// The most prefixes that contain one another, from here on.
    std::uint8_t nested = 0;
  };
  static double share(random_source& random) { return static_cast<double>(random() >> 11) * 0x1p-53; }
  static std::uint64_t place(std::uint32_t address, unsigned length) {
    return std::uint64_t{length == 0 ? 0 : address >> (32 - length) << (32 - length)} << 8 | length;
  }
  [[nodiscard]] node at(std::uint32_t address, unsigned length) const {
    const auto found = nodes_.find(place(address, length));
    return found == nodes_.end() ? node{} : found->second;
  }
  [[nodiscard]] unsigned nested_below(std::uint32_t address, unsigned length) const {
    return length == 32
               ? 0u
               : std::max(at(address, length + 1).nested, at(address | 1u << (31 - length), length + 1).nested);
  }

  [[nodiscard]] std::uint32_t walk(unsigned length, random_source& random) const {
    std::uint32_t address = 0;
    for (unsigned level = 0; level < length; ++level) {
      // What a node is like hangs on its place alone.
      random_source of_node{seed_ ^ place(address, level)};
      const auto heavier = static_cast<std::uint32_t>(of_node() & 1);
      const bool divides = share(of_node) < levels_[level].divided;
      const auto of_lighter = levels_[level].lighter / (1 + levels_[level].lighter);
      const auto bit = divides && share(random) < of_lighter ? 1 - heavier : heavier;
      address |= bit << (31 - level);
    }
    return address;
  }

  /// Whether the prefix is there, or may be: then it is.
  bool take(std::uint32_t address, unsigned length) {
    if (at(address, length).is_prefix)
      return true;
    unsigned above = 0;
    for (unsigned level = 0; level < length; ++level)
      above += at(address, level).is_prefix;
    if (above + 1 + nested_below(address, length) > most_nested_)
      return false;
    nodes_[place(address, length)].is_prefix = true;
    for (auto level = length + 1; level-- > 0;) {
      const auto upper = level == 0 ? 0 : address >> (32 - level) << (32 - level);
      auto& of = nodes_[place(upper, level)];
      of.nested = static_cast<std::uint8_t>(nested_below(upper, level) + of.is_prefix);
    }
    known_[length].push_back(address);
    return true;
  }

  std::array<halves, 32> levels_;
  std::uint64_t seed_;
  unsigned most_nested_ = 33;
  std::unordered_map<std::uint64_t, node> nodes_;
  std::array<std::vector<std::uint32_t>, 33> known_;
};

/// One number for all that a match says.
std::uint64_t key_of(const rule_match& of) {
  std::uint64_t key = of.source->length | of.destination->length << 6 | of.protocol.value_or(0) << 12;
  for (const std::uint64_t part :
       {std::uint64_t{of.source->address.v4_value()} << 32 | of.destination->address.v4_value(),
        std::uint64_t{of.source_ports.low} << 48 | std::uint64_t{of.source_ports.high} << 32 |
            std::uint64_t{of.destination_ports.low} << 16 | of.destination_ports.high})
    key = random_source{key ^ part}();
  return key;
}

/// Gives the sources or destinations of rules addresses: they divide evenly from the first bit on, and nest at most so
/// deep.
class even_networks {
public:
  even_networks(std::span<rule> rules, std::optional<ip_prefix> rule_match::* field, unsigned most_nested,
                random_source& random)
      : rules_{rules}, field_{field}, most_nested_{most_nested}, random_{random} {}

  void divide(std::span<std::uint32_t> some, unsigned level, std::uint32_t address, unsigned nested) {
    const auto with = [&](unsigned length) {
      return std::stable_partition(some.begin(), some.end(), [&](auto i) { return length_of(i) == length; });
    };
    const auto complete = static_cast<std::size_t>(with(level) - some.begin());
    for (const auto i : some.first(complete))
      (rules_[i].match.*field_)->address = ip_address::v4(address);
    some = some.subspan(complete);
    nested += complete > 0;
    if (some.empty())
      return;
    auto half = (some.size() + 1) / 2;
    // Prefixes of the next length that would nest too deep have a half of their own.
    if (nested + 1 >= most_nested_ && level < 31)
      if (const auto next = static_cast<std::size_t>(with(level + 1) - some.begin()); next > 0)
        half = next;
    const auto swaps = static_cast<std::uint32_t>(random_() & 1), bit = 1u << (31 - level);
    divide(some.first(half), level + 1, address | bit * swaps, nested);
    divide(some.subspan(half), level + 1, address | bit * (1 - swaps), nested);
  }

private:
  [[nodiscard]] unsigned length_of(std::uint32_t at) const { return (rules_[at].match.*field_)->length; }

  std::span<rule> rules_;
  std::optional<ip_prefix> rule_match::* field_;
  unsigned most_nested_;
  random_source& random_;
};

} // namespace

std::vector<rule> evenly_more_of_a_kind(std::span<const rule> list, std::size_t count, std::uint64_t seed) {
  random_source random{seed};
  std::vector<rule> out(count);
  std::vector<std::uint32_t> order(count);
  for (std::size_t i = 0; i < count; ++i) {
    out[i] = list[i * list.size() / count];
    order[i] = static_cast<std::uint32_t>(i);
    std::swap(order[i], order[random.below(i + 1)]);
  }
  for (const auto field : {&rule_match::source, &rule_match::destination})
    even_networks{out, field, network_tree{list, field, seed}.most_nested(), random}.divide(order, 0, 0, 0);
  std::unordered_set<std::uint64_t> known;
  std::erase_if(out, [&](const rule& one) { return !known.insert(key_of(one.match)).second; });
  return out;
}

std::vector<rule> more_of_a_kind(std::span<const rule> list, std::size_t count, std::uint64_t seed) {
  network_tree sources{list, &rule_match::source, seed}, destinations{list, &rule_match::destination, seed + 1};
  random_source random{seed + 2};
  std::vector<rule> out;
  out.reserve(count);
  std::unordered_set<std::uint64_t> known;
  for (std::size_t i = 0; i < list.size(); ++i) {
    const auto until = (i + 1) * count / list.size();
    // As many tries as it takes to see that there are hardly any others.
    for (auto tries = 8 * (until - out.size()); out.size() < until && tries > 0; --tries) {
      auto one = list[i];
      one.match.source = sources.draw(one.match.source->length, random);
      one.match.destination = destinations.draw(one.match.destination->length, random);
      if (!one.match.source || !one.match.destination)
        break;
      if (known.insert(key_of(one.match)).second)
        out.push_back(one);
    }
  }
  return out;
}

} // namespace glocal::bench
