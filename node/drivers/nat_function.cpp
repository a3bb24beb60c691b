#include "node/drivers/nat_function.hpp"

#include <algorithm>
#include <ranges>
#include <system_error>

#include <spdlog/spdlog.h>

namespace glocal::node {
namespace {

/// A transaction costs as much as some dozen elements.
constexpr std::chrono::milliseconds between_nat_flushes{20};
constexpr std::chrono::seconds between_refusal_looks{1};
/// A packet that the kernel drops after its draw leaves a mapping without a connection.
constexpr std::chrono::minutes between_comparisons{5};

/// Whether each subscriber of `before` has the same block in `after`.
bool keeps_all_blocks(const model::nat_pool& before, const model::nat_pool& after) {
  return std::ranges::all_of(std::views::iota(std::uint64_t{0}, before.subscriber_count()), [&](auto number) {
    return before.block_of(before.subscriber(number)) == after.block_of(before.subscriber(number));
  });
}

} // namespace

void nat_function::began(const conntrack_entry& entry) {
  const std::scoped_lock lock{mutex_};
  books_.began(entry);
}

void nat_function::ended(const conntrack_entry& entry) {
  const std::scoped_lock lock{mutex_};
  books_.ended(entry);
}

void nat_function::dump_began() {
  books_.dump_began();
}

void nat_function::dump_ended() {
  const std::scoped_lock lock{mutex_};
  books_.dump_ended();
  next_comparison_ = {};
}

std::string nat_function::set_pool(const model::nat_pool& pool) {
  auto present = std::exchange(loaded_, {});
  if (present && !keeps_all_blocks(*present, pool))
    present.reset();
  if (const auto loaded = load_nat_rules(network_namespace_, pool, !present); !loaded)
    return loaded.error();
  {
    const std::scoped_lock lock{mutex_};
    books_.set_pool(pool);
  }
  next_comparison_ = {};
  compare([] {}); // lingering ports are taken before anybody can draw them
  if (const auto loaded = load_blocks(pool, present ? &*present : nullptr); !loaded)
    return "the kernel refuses the subscribers' blocks: " + std::generic_category().message(loaded.error());
  loaded_ = pool;
  return {};
}

/// @param present what the kernel has already, if anything.
expected<void, int> nat_function::load_blocks(const model::nat_pool& pool, const model::nat_pool* present) {
  if (!sets_)
    return unexpected{EBADF};
  const auto ports_in = [](const model::nat_pool& of) {
    return std::min<std::uint64_t>(of.subscriber_count(), of.blocks_per_address()) * of.ports;
  };
  std::vector<element_edit> edits;
  for (auto port = present != nullptr ? ports_in(*present) : 0; port < ports_in(pool); ++port)
    edits.push_back({.element = port_element(pool, static_cast<std::uint16_t>(model::nat_pool::first_port + port))});
  constexpr std::size_t at_once = 65'536;
  for (std::uint64_t number = 0, count = pool.subscriber_count(); number < count; ++number) {
    const auto subscriber = pool.subscriber(number);
    if (const auto block = pool.block_of(subscriber); block && (present == nullptr || !present->block_of(subscriber)))
      for (auto& element : block_elements(subscriber, *block))
        edits.push_back({.element = std::move(element)});
    if (edits.size() >= at_once)
      if (const auto done = sets_->apply(std::exchange(edits, {})); !done)
        return done;
  }
  return sets_->apply(edits);
}

void nat_function::set_forwards(std::vector<model::nat_mapping> forwards) {
  const std::scoped_lock lock{mutex_};
  books_.set_forwards(std::move(forwards));
  next_comparison_ = {};
}

void nat_function::adopt(std::uint16_t group, const std::vector<model::nat_mapping>& mappings) {
  const std::scoped_lock lock{mutex_};
  books_.adopt(group, mappings, clock::now());
  if (!mappings.empty())
    next_comparison_ = {};
}

void nat_function::allocate(const std::set<std::uint16_t>& groups, clock::time_point until) {
  flush();
  {
    const std::scoped_lock lock{mutex_};
    books_.set_groups(groups);
  }
  std::vector<element_edit> edits{{element_edit::kind::erase, {nat_sets::owned}}};
  if (const auto left = std::chrono::floor<std::chrono::milliseconds>(until - clock::now()); left.count() >= 10)
    for (const auto group : groups) // the kernel counts in ticks of up to 10 ms, and takes none for no time-out
      edits.push_back({element_edit::kind::add, owned_element(group), left});
  apply(edits);
}

nat_function::clock::time_point nat_function::look(const std::function<void()>& read_events) {
  const auto now = clock::now();
  if (now >= next_refusals_) {
    next_refusals_ = now + between_refusal_looks;
    look_for_refusals();
  }
  compare(read_events);
  if (now < next_flush_)
    return next_flush_;
  if (books_.has_edits())
    next_flush_ = now + between_nat_flushes;
  flush();
  return next_refusals_;
}

void nat_function::look_for_refusals() {
  const auto listed = sets_ ? sets_->list(nat_sets::refused) : unexpected{EBADF};
  const std::scoped_lock lock{mutex_};
  books_.end_holds(clock::now());
  if (!listed)
    return;
  const auto former = std::exchange(refused_, {listed->begin(), listed->end()});
  for (const auto& each : refused_)
    if (const auto socket = former.contains(each) ? std::nullopt : refused_socket(each)) {
      books_.note_refusal(*socket);
      ++exhaustions_;
    }
}

/// What the kernel has made before it is listed is in the books after the next events.
void nat_function::compare(const std::function<void()>& read_events) {
  if (!sets_ || !books_.pool() || clock::now() < next_comparison_)
    return;
  std::vector<set_element> present;
  for (const auto set : {nat_sets::used, nat_sets::outward, nat_sets::inward})
    present.append_range(sets_->list(set).value_or(std::vector<set_element>{}));
  read_events();
  next_comparison_ = clock::now() + between_comparisons;
  (void)books_.take_edits();
  auto wanted = books_.elements();
  std::ranges::sort(present);
  present.erase(std::ranges::unique(present).begin(), present.end());
  std::ranges::sort(wanted);
  std::vector<element_edit> edits;
  const auto add_edits = [&](element_edit::kind what, const auto& among, const auto& but) {
    std::vector<set_element> elements;
    std::ranges::set_difference(among, but, std::back_inserter(elements));
    for (auto& each : elements)
      edits.push_back({what, std::move(each)});
  };
  add_edits(element_edit::kind::erase, present, wanted);
  add_edits(element_edit::kind::add, wanted, present);
  apply(edits);
}

void nat_function::flush() {
  apply(books_.take_edits());
  if (auto news = books_.take_news(); listener_ && !news.empty())
    listener_(std::move(news));
}

void nat_function::apply(std::span<const element_edit> edits) {
  if (!sets_ || edits.empty())
    return;
  const auto done = sets_->apply(edits);
  if (!std::exchange(has_failed_, !done) && !done)
    spdlog::error("cannot change the table {} in namespace {}: {}; do not change that table by hand", nat_table_name,
                  network_namespace_, std::generic_category().message(done.error()));
}

void nat_function::close() {
  listener_ = {};
  has_failed_ = true; // its namespace may be broken, which is no news
  allocate({}, {});
  sets_.reset();
}

std::optional<nat_use> nat_function::use() const {
  const std::scoped_lock lock{mutex_};
  const auto& pool = books_.pool();
  if (!pool)
    return std::nullopt;
  nat_use out{books_.groups(), *pool, {}, exhaustions_};
  for (const auto& [address, ports] : books_.use())
    if (const auto block = pool->block_of(ip_address::v4(address));
        block && out.groups.contains(pool->group_of(block->address)))
      out.blocks.emplace_back(ip_address::v4(address), ports);
  return out;
}

} // namespace glocal::node
