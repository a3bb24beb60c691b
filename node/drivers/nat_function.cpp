#include "node/drivers/nat_function.hpp"

#include <algorithm>
#include <ranges>
#include <system_error>

#include <spdlog/spdlog.h>

namespace glocal::node {
namespace {

constexpr std::chrono::milliseconds between_nat_news{20};
/// Each transaction is a record in the kernel's audit log, so edits wait for so long, unless they fill one.
constexpr std::chrono::seconds between_nat_rounds{1};
constexpr std::chrono::seconds between_nat_repairs{5};
/// A step takes about a millisecond.
constexpr std::size_t mappings_in_a_step = 1024;

} // namespace

expected<std::unique_ptr<nat_function>, std::string> nat_function::open(const std::string& network_namespace) {
  auto sets = set_elements::open(network_namespace, nat_table_name);
  auto for_ownership = set_elements::open(network_namespace, nat_table_name);
  if (!sets || !for_ownership)
    return unexpected{sets ? for_ownership.error() : sets.error()};
  try {
    return std::unique_ptr<nat_function>{
        new nat_function{network_namespace, std::move(*sets), std::move(*for_ownership)}};
  } catch (const std::system_error& refusal) {
    return unexpected{"cannot start a thread for the NAT: " + refusal.code().message()};
  }
}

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
}

/// A subscriber without a block in the kernel draws no port. So those that move lose theirs first, and get the new one
/// when the ports that linger in it are marked. What a former process has left in the table is not known, so that is
/// made anew.
std::string nat_function::set_pool(const model::nat_pool& pool, const event_reader& read_events) {
  using enum element_edit::kind;
  const auto former = std::exchange(loaded_, {});
  const auto* present = former && former->ports == pool.ports && failure_ == 0 ? &*former : nullptr;
  if (present == nullptr || model::moved_blocks(*present, pool) > 0)
    has_all_blocks_ = false;
  if (present != nullptr) {
    edit_blocks(erase, *present, &pool, read_events);
  } else {
    if (const auto loaded = load_nat_rules(network_namespace_, pool); !loaded)
      return loaded.error();
    failure_ = 0;
    ownership_.write();
  }
  read_events();
  {
    const std::scoped_lock lock{mutex_};
    books_.set_pool(pool, present == nullptr);
  }
  work_in_steps([this] { return books_.step(mappings_in_a_step); }, read_events);
  flush(read_events);
  const auto ports_in = [](const model::nat_pool& of) {
    return std::min<std::uint64_t>(of.subscriber_count(), of.blocks_per_address()) * of.ports;
  };
  std::vector<element_edit> ports;
  for (auto port = present != nullptr ? ports_in(*present) : 0; port < ports_in(pool); ++port)
    ports.push_back({add, port_element(pool, static_cast<std::uint16_t>(model::nat_pool::first_port + port))});
  apply(ports, read_events);
  edit_blocks(add, pool, present, read_events);
  if (failure_ != 0)
    return "the kernel refuses the blocks or the mappings: " + std::generic_category().message(failure_);
  loaded_ = pool;
  has_all_blocks_ = true;
  return {};
}

void nat_function::edit_blocks(element_edit::kind what, const model::nat_pool& of, const model::nat_pool* but,
                               const event_reader& read_events) {
  std::vector<element_edit> edits;
  for (std::uint64_t number = 0, count = of.subscriber_count(); number < count; ++number) {
    const auto subscriber = of.subscriber(number);
    if (const auto block = of.block_of(subscriber); block && (but == nullptr || but->block_of(subscriber) != block))
      for (auto& element : block_elements(subscriber, *block))
        edits.push_back({what, std::move(element)});
    if (edits.size() >= set_elements::edits_at_once)
      apply(std::exchange(edits, {}), read_events);
  }
  apply(edits, read_events);
}

void nat_function::set_forwards(actors::forward_lists forwards, const event_reader& read_events) {
  {
    const std::scoped_lock lock{mutex_};
    books_.set_forwards(std::move(forwards));
  }
  flush(read_events);
}

std::vector<model::nat_socket> nat_function::close_mappings(const actors::ended_addresses& which,
                                                            const event_reader& read_events) {
  std::unique_lock lock{mutex_};
  auto closed = books_.close(which);
  lock.unlock();
  if (!closed.empty())
    flush(read_events);
  return closed;
}

void nat_function::adopt(std::uint16_t group, const std::vector<model::nat_mapping>& mappings,
                         const event_reader& read_events) {
  std::span left{mappings};
  work_in_steps(
      [&] {
        const auto some = left.first(std::min(left.size(), mappings_in_a_step));
        books_.adopt(some, clock::now());
        left = left.subspan(some.size());
        return !left.empty();
      },
      read_events);
  books_.report(group);
  work_in_steps([this] { return books_.step(mappings_in_a_step); }, read_events);
  flush(read_events);
}

void nat_function::allocate(const std::set<std::uint16_t>& groups, nat_ownership::order order,
                            const event_reader& read_events) {
  flush(read_events);
  {
    const std::scoped_lock lock{mutex_};
    books_.set_groups(groups);
  }
  ownership_.admit(order);
  read_events();
  tell();
}

nat_function::clock::time_point nat_function::look(const event_reader& read_events) {
  const auto now = clock::now();
  const bool is_round = now >= next_round_;
  if (is_round) {
    next_round_ = now + between_nat_rounds;
    repair(read_events);
    look_for_refusals();
    work_in_steps([&] { return books_.end_holds(now, mappings_in_a_step); }, read_events);
  }
  if (is_round || books_.waiting_edits() >= set_elements::edits_at_once)
    flush(read_events);
  if (now >= next_news_)
    tell();
  return books_.has_news() ? next_news_ : next_round_;
}

void nat_function::repair(const event_reader& read_events) {
  if (const int code = ownership_.failure(); code != 0 && failure_ == 0 && loaded_)
    failure_ = code;
  const auto pool = books_.pool();
  if (failure_ == 0 || !pool || clock::now() < next_repair_)
    return;
  const auto why = std::generic_category().message(failure_);
  const auto refusal = set_pool(*pool, read_events);
  next_repair_ = clock::now() + between_nat_repairs;
  spdlog::error("cannot change the table {} in namespace {}: {}; do not change that table by hand. {}", nat_table_name,
                network_namespace_, why, refusal.empty() ? "It was made anew" : "It can't be made anew: " + refusal);
}

void nat_function::look_for_refusals() {
  if (!sets_)
    return;
  const auto now = clock::now();
  std::erase_if(told_, [&](const auto& each) { return now - each.second >= nat_sets::lately; });
  const auto newcomers = [&](std::string_view set) {
    auto out = sets_->list(set).value_or(std::vector<set_element>{});
    std::erase_if(out, [&](const set_element& each) { return !told_.try_emplace(each, now).second; });
    return out;
  };
  for (const auto& each : newcomers(nat_sets::unowned))
    if (const auto connection = unowned_connection(each))
      books_.note_unowned(*connection);
  for (const auto& each : newcomers(nat_sets::refused))
    if (const auto socket = refused_socket(each)) {
      const std::scoped_lock lock{mutex_};
      books_.note_refusal(*socket);
      ++exhaustions_;
    }
}

void nat_function::work_in_steps(const std::function<bool()>& step, const event_reader& read_events) {
  for (;;) {
    if (const std::scoped_lock lock{mutex_}; !step())
      return;
    read_events();
    if (books_.waiting_edits() >= set_elements::edits_at_once)
      flush(read_events);
    if (clock::now() >= next_news_)
      tell();
  }
}

void nat_function::flush(const event_reader& read_events) {
  tell();
  apply(books_.take_edits(), read_events);
}

void nat_function::tell() {
  if (!books_.has_news())
    return;
  next_news_ = clock::now() + between_nat_news;
  if (auto news = books_.take_news(); listener_)
    listener_(std::move(news));
}

/// After a failure the kernel's sets are not known any more, and nothing is changed until they are made anew.
void nat_function::apply(std::span<const element_edit> edits, const event_reader& read_events) {
  for (const auto some : edits | std::views::chunk(set_elements::edits_at_once)) {
    if (!sets_ || failure_ != 0)
      return;
    failure_ = sets_->apply(some).error_or(0);
    if (failure_ != 0)
      has_all_blocks_ = false;
    read_events();
  }
}

void nat_function::close() {
  listener_ = {};
  ownership_.close();
  sets_.reset();
}

std::optional<nat_use> nat_function::use() const {
  const std::scoped_lock lock{mutex_};
  const auto& pool = books_.pool();
  if (!pool)
    return std::nullopt;
  nat_use out{books_.groups(), groups_served(), *pool, {}, exhaustions_};
  for (const auto& [address, ports] : books_.use())
    if (const auto block = pool->block_of(ip_address::v4(address));
        block && out.groups.contains(pool->group_of(block->address)))
      out.blocks.emplace_back(ip_address::v4(address), ports);
  return out;
}

} // namespace glocal::node
