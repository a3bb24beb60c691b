#include "store/replication/placement.hpp"

#include <algorithm>
#include <cmath>
#include <map>
#include <span>
#include <type_traits>
#include <utility>

namespace glocal::store {
namespace {

template <class Node>
bool contains(const std::vector<Node>& list, const std::type_identity_t<Node>& node) {
  return std::ranges::find(list, node) != list.end();
}

template <class Node>
std::vector<Node> without(const std::vector<Node>& list, const std::vector<Node>& others) {
  std::vector<Node> out;
  std::ranges::copy_if(list, std::back_inserter(out), [&](const auto& node) { return !contains(others, node); });
  return out;
}

bool same_nodes(const copy_list& list, const slot_view& view) {
  return list.size() == view.members.size() &&
         std::ranges::all_of(view.members, [&](const auto& who) { return contains(list, who.node); });
}

bool has_node(const slot_view& view, const node_name& node) {
  return std::ranges::any_of(view.members, [&](const auto& who) { return who.node == node; });
}

/// A plan in the making: who holds what, and how much that is for each node.
///
/// Nodes are numbers here, and each knows its slots: every store node makes a plan for each decision, and by names that
/// of a fourth node for 4,096 slots took 4 s.
class balance {
public:
  balance(const placement& now, const cluster_sight& sight) : ring_{sight.ring}, copies_{sight.copies()} {
    std::map<node_name, number> numbers;
    std::map<std::string, number> domains;
    std::set<number> usable_domains;
    for (const auto& [name, failure_domain] : ring_.nodes()) {
      const auto node = numbers[name] = static_cast<number>(nodes_.size());
      const auto domain = domains.emplace(failure_domain.empty() ? name : failure_domain, node).first->second;
      nodes_.push_back({name, domain, !now.is_drained(name), sight.alive.contains(name)});
      if (nodes_.back().is_usable) {
        usable_.push_back(node);
        usable_domains.insert(domain);
      }
    }
    enough_domains_ = usable_domains.size() >= copies_;
    slots_.resize(now.slots.size());
    for (slot_id slot = 0; slot < ring_.slot_count(); ++slot) {
      fixed_.push_back(now.move_of(slot) != nullptr);
      number_list holders;
      for (const auto& name : now.slots[slot]) {
        const auto [known, is_no_more] = numbers.try_emplace(name, static_cast<number>(nodes_.size()));
        if (is_no_more)
          nodes_.push_back({name, known->second});
        holders.push_back(known->second);
      }
      put(slot, std::move(holders));
    }
  }

  /// Copies that are nowhere, or where they must not stay, go to the first node on the ring with room.
  void replace_lost() {
    const auto mean = static_cast<double>(slots_.size() * copies_) / static_cast<double>(usable_.size());
    const auto room = static_cast<std::size_t>(std::ceil(hash_ring::load_bound * mean));
    for (slot_id slot = 0; slot < ring_.slot_count(); ++slot) {
      if (fixed_[slot])
        continue;
      auto next = slots_[slot];
      std::erase_if(next, [&](number node) { return !nodes_[node].is_usable; });
      next.resize(std::min(next.size(), copies_));
      while (next.size() < copies_) {
        const auto node = best(slot, next, room);
        if (!node)
          break;
        next.push_back(*node);
      }
      separate(slot, next, room);
      if (next.size() != copies_)
        continue; // nowhere to go yet
      // A primary that must go is followed by the member that leads least.
      if (!contains(next, slots_[slot].front()))
        std::rotate(next.begin(), std::ranges::min_element(next, {}, [&](number node) { return nodes_[node].leads; }),
                    next.end());
      put(slot, std::move(next));
    }
  }

  /// Shares of copies differ by one at most, where failure domains allow it. False: they do already.
  bool even_copies() {
    ranks_.resize(ring_.nodes().size() * slots_.size());
    for (slot_id slot = 0; slot < ring_.slot_count(); ++slot)
      for (number rank = 0; const auto node : ring_.order(slot))
        ranks_[node * slots_.size() + slot] = rank++;
    return even(slots_.size() * copies_, &holder::copies, &balance::hand_copy);
  }
  /// The same of primaries.
  void even_leads() { even(slots_.size(), &holder::leads, &balance::hand_lead); }

  [[nodiscard]] std::vector<copy_list> result() const {
    std::vector<copy_list> out(slots_.size());
    for (std::size_t slot = 0; slot < slots_.size(); ++slot)
      for (const auto node : slots_[slot])
        out[slot].push_back(nodes_[node].name);
    return out;
  }
  [[nodiscard]] bool is_possible() const { return usable_.size() >= copies_; }

private:
  /// Of a node: its index in the ring; those that the ring does not have any more come behind.
  using number = std::uint32_t;
  using number_list = std::vector<number>;
  struct holder {
    node_name name;
    /// The number of the first node of its failure domain.
    number domain = 0;
    bool is_usable = false, is_alive = false;
    std::size_t copies = 0, leads = 0;
    /// Those that it may give away, ascending.
    std::vector<slot_id> slots{};
  };

  void put(slot_id slot, number_list next) {
    auto& holders = slots_[slot];
    if (next == holders)
      return;
    for (const auto node : holders) {
      auto& loses = nodes_[node];
      --loses.copies;
      loses.leads -= node == holders.front();
      loses.slots.erase(std::ranges::lower_bound(loses.slots, slot));
    }
    holders = std::move(next);
    for (const auto node : holders) {
      auto& gains = nodes_[node];
      ++gains.copies;
      gains.leads += node == holders.front();
      if (!fixed_[slot])
        gains.slots.insert(std::ranges::lower_bound(gains.slots, slot), slot);
    }
  }
  /// Of two copies that would fail together the later one goes, when there is a node for it in another domain: the
  /// cluster file has come to know its racks, or a rack has come back.
  void separate(slot_id slot, number_list& copies, std::size_t room) const {
    for (std::size_t i = 1; enough_domains_ && i < copies.size(); ++i) {
      if (is_new_domain(copies[i], std::span{copies}.first(i)))
        continue;
      if (const auto node = best_apart(slot, without(copies, {copies[i]}), room))
        copies[i] = *node;
    }
  }
  [[nodiscard]] bool may_receive(number node, const number_list& others) const {
    return nodes_[node].is_usable && nodes_[node].is_alive && !contains(others, node);
  }
  /// @param leaving one of the others that does not count.
  [[nodiscard]] bool is_new_domain(number node, std::span<const number> others,
                                   std::optional<number> leaving = {}) const {
    return !enough_domains_ || std::ranges::none_of(others, [&](number other) {
      return other != leaving && nodes_[other].domain == nodes_[node].domain;
    });
  }
  /// The first on the ring in a new domain with room; in a new domain.
  [[nodiscard]] std::optional<number> best_apart(slot_id slot, const number_list& others, std::size_t room) const {
    for (const bool roomy : {true, false})
      for (const auto node : ring_.order(slot))
        if (may_receive(node, others) && is_new_domain(node, others) && (!roomy || nodes_[node].copies < room))
          return node;
    return std::nullopt;
  }
  /// The same, or anywhere.
  [[nodiscard]] std::optional<number> best(slot_id slot, const number_list& others, std::size_t room) const {
    if (const auto node = best_apart(slot, others, room))
      return node;
    for (const auto node : ring_.order(slot))
      if (may_receive(node, others))
        return node;
    return std::nullopt;
  }

  /// Each step takes from who has most and gives to who has least, so the sum of squares falls: it ends.
  bool even(std::size_t total, std::size_t holder::* share, bool (balance::*hand)(number, number)) {
    const auto most = (total + usable_.size() - 1) / usable_.size(), least = total / usable_.size();
    const auto load = [&](number node) { return nodes_[node].*share; };
    const auto step = [&] {
      auto order = usable_;
      std::ranges::stable_sort(order, {}, load);
      const number_list fullest(order.rbegin(), order.rend());
      for (const auto to : order)
        for (const auto from : fullest) {
          if ((load(from) <= most && load(to) >= least) || load(from) < load(to) + 2)
            break;
          if ((this->*hand)(from, to))
            return true;
        }
      return false;
    };
    bool moved = false;
    while (step())
      moved = true;
    return moved;
  }
  /// Of the slots that may go from one to the other, that for which the ring ranks the receiver highest.
  bool hand_copy(number from, number to) {
    const auto ranks = std::span{ranks_}.subspan(to * slots_.size());
    std::optional<slot_id> chosen;
    for (const auto slot : nodes_[from].slots)
      if ((!chosen || ranks[slot] < ranks[*chosen]) && may_receive(to, slots_[slot]) &&
          is_new_domain(to, slots_[slot], from))
        chosen = slot;
    if (!chosen)
      return false;
    auto next = slots_[*chosen];
    std::ranges::replace(next, from, to);
    put(*chosen, std::move(next));
    return true;
  }
  bool hand_lead(number from, number to) {
    const auto& slots = nodes_[from].slots;
    const auto chosen = std::ranges::find_if(
        slots, [&](slot_id slot) { return slots_[slot].front() == from && contains(slots_[slot], to); });
    if (chosen == slots.end())
      return false;
    auto next = slots_[*chosen];
    std::iter_swap(next.begin(), std::ranges::find(next, to));
    put(*chosen, std::move(next));
    return true;
  }

  const hash_ring& ring_;
  const std::size_t copies_;
  std::vector<holder> nodes_;
  number_list usable_;
  bool enough_domains_ = false;
  std::vector<number_list> slots_;
  /// Of each slot: it is under way, and stays as decided.
  std::vector<bool> fixed_;
  /// By node and slot: the node's place in the ring's order.
  number_list ranks_;
};

bool has_ended(const copy_list& to, const std::optional<slot_view>& view) {
  return view && same_nodes(to, *view) && view->primary.node == to.front();
}

/// Everything a move needs is there: its primary to give, its new nodes to take, and those that stay are in sync.
bool may_begin(const copy_list& from, const copy_list& to, const std::optional<slot_view>& view,
               const cluster_sight& sight) {
  if (!view || !sight.alive.contains(view->primary.node))
    return false;
  return std::ranges::all_of(to, [&](const auto& node) {
    return sight.alive.contains(node) && (!contains(from, node) || has_node(*view, node));
  });
}

/// So many nodes: the members, primary first, and where they are too few the first of `others`.
copy_list holders_of(const slot_view& view, std::initializer_list<copy_list> others, std::size_t count) {
  copy_list out{view.primary.node};
  const auto add = [&](const node_name& node) {
    if (out.size() < count && !contains(out, node))
      out.push_back(node);
  };
  for (const auto& who : view.members)
    add(who.node);
  for (const auto& list : others)
    std::ranges::for_each(list, add);
  return out;
}

/// A node that has nothing has just joined.
bool has_newcomer(const placement& now, const cluster_sight& sight) {
  return std::ranges::any_of(sight.ring.nodes(), [&](const auto& node) {
    return !now.is_drained(node.name) && sight.alive.contains(node.name) &&
           std::ranges::none_of(now.slots, [&](const auto& copies) { return contains(copies, node.name); });
  });
}

/// The copies with who leads now in front, where it is another one than should, and that one could.
std::optional<copy_list> lost_lead(const copy_list& copies, const std::optional<slot_view>& view) {
  if (!view || view->primary.node == copies.front() || !has_node(*view, copies.front()))
    return std::nullopt;
  auto out = copies;
  if (const auto leads = std::ranges::find(out, view->primary.node.text()); leads != out.end())
    std::iter_swap(out.begin(), leads);
  return out;
}

} // namespace

bool placement::is_drained(const node_name& node) const {
  return std::ranges::binary_search(drained, node);
}

const slot_move* placement::move_of(slot_id slot) const {
  const auto at = std::ranges::lower_bound(moves, slot, {}, &slot_move::slot);
  return at != moves.end() && at->slot == slot ? &*at : nullptr;
}

placement first_placement(const cluster_sight& sight) {
  placement out;
  for (slot_id slot = 0; slot < sight.ring.slot_count(); ++slot) {
    const auto wish = *sight.ring.owners(slot, sight.copies());
    const auto& view = sight.views[slot];
    out.slots.push_back(view && !view->members.empty() ? holders_of(*view, {wish}, sight.copies()) : wish);
  }
  return out;
}

std::set<node_name> movers(const copy_list& from, const copy_list& to) {
  std::set<node_name> out;
  for (const auto& node : without(from, to))
    out.insert(node);
  for (const auto& node : without(to, from))
    out.insert(node);
  if (!from.empty())
    out.insert(from.front());
  if (!to.empty())
    out.insert(to.front());
  return out;
}

std::vector<copy_list> wished_slots(const placement& now, const cluster_sight& sight) {
  balance plan{now, sight};
  if (!plan.is_possible())
    return now.slots;
  plan.replace_lost();
  // Primaries in the end: who holds what is settled then, and none changes twice.
  if (now.evening && !plan.even_copies() && now.moves.empty())
    plan.even_leads();
  return plan.result();
}

std::optional<placement> next_placement(const placement& now, const cluster_sight& sight) {
  auto next = now;
  std::erase_if(next.moves, [&](const auto& move) { return has_ended(next.slots[move.slot], sight.views[move.slot]); });
  for (auto& move : next.moves) {
    auto& to = next.slots[move.slot];
    const auto joins = without(to, move.from);
    const bool hopeless = std::ranges::any_of(
        joins, [&](const auto& node) { return !sight.alive.contains(node) || next.is_drained(node); });
    const bool can_return =
        std::ranges::all_of(move.from, [&](const auto& node) { return sight.alive.contains(node); });
    if (hopeless && can_return)
      std::swap(to, move.from);
  }
  const auto must_leave = [&](const node_name& node) {
    return next.is_drained(node) ||
           std::ranges::find(sight.ring.nodes(), node, &ring_node::name) == sight.ring.nodes().end();
  };
  // One that waits for a node which has been given up would wait for ever: the slot is planned anew, from where it is.
  for (auto move = next.moves.begin(); move != next.moves.end();) {
    auto& to = next.slots[move->slot];
    const auto& view = sight.views[move->slot];
    copy_list lost;
    std::ranges::copy_if(to, std::back_inserter(lost),
                         [&](const auto& node) { return view && must_leave(node) && !has_node(*view, node); });
    if (!lost.empty())
      to = holders_of(*view, {lost, move->from, to}, to.size());
    move = lost.empty() ? std::next(move) : next.moves.erase(move);
  }

  next.evening |= has_newcomer(next, sight);
  const auto wish = wished_slots(next, sight);
  std::map<node_name, std::size_t> busy;
  for (const auto& move : next.moves)
    for (const auto& node : movers(move.from, next.slots[move.slot]))
      ++busy[node];
  bool more = !next.moves.empty();
  std::vector<slot_move> begun;
  const auto begin = [&](slot_id slot, const copy_list& from, const copy_list& to) {
    more = true;
    const auto nodes = movers(from, to);
    const bool room = std::ranges::all_of(nodes, [&](const auto& node) { return busy[node] < max_moves_a_node; });
    if (!room || !may_begin(from, to, sight.views[slot], sight))
      return;
    for (const auto& node : nodes)
      ++busy[node];
    begun.push_back({slot, from});
    next.slots[slot] = to;
  };
  const auto count = static_cast<slot_id>(next.slots.size());
  std::vector<slot_id> order, later;
  for (slot_id slot = 0; slot < count; ++slot)
    if (next.move_of(slot) == nullptr)
      (std::ranges::any_of(next.slots[slot], must_leave) ? order : later).push_back(slot);
  std::ranges::copy(later, std::back_inserter(order));
  for (const auto slot : order) {
    if (wish[slot] != next.slots[slot]) {
      begin(slot, copy_list{next.slots[slot]}, wish[slot]);
      continue;
    }
    if (const auto from = next.evening ? lost_lead(wish[slot], sight.views[slot]) : std::nullopt)
      begin(slot, *from, wish[slot]);
  }
  std::ranges::move(begun, std::back_inserter(next.moves));
  std::ranges::sort(next.moves, {}, &slot_move::slot);
  if (!more)
    next.evening = false;
  return next == now ? std::nullopt : std::optional{std::move(next)};
}

std::vector<planned_move> outlook(const placement& now, const cluster_sight& sight) {
  auto then = now;
  then.evening |= has_newcomer(now, sight);
  then.moves.clear();
  // Copies first, then primaries; a third time to see that nothing is left.
  for (int step = 0; step < 3; ++step) {
    auto next = wished_slots(then, sight);
    if (next == then.slots)
      break;
    then.slots = std::move(next);
  }
  std::vector<planned_move> out;
  for (std::size_t i = 0; i < now.slots.size(); ++i) {
    const auto slot = static_cast<slot_id>(i);
    const auto* under_way = now.move_of(slot);
    const auto& to = then.slots[slot];
    auto from = under_way != nullptr ? under_way->from : now.slots[slot];
    if (under_way == nullptr && from == to && then.evening)
      if (const auto back = lost_lead(to, sight.views[slot]))
        from = *back;
    if (under_way != nullptr || from != to)
      out.push_back({slot, std::move(from), to});
  }
  return out;
}

expected<placement, drain_refusal> with_drained(placement now, const cluster_sight& sight, const node_name& node,
                                                bool drained) {
  const auto nodes = sight.ring.nodes();
  if (std::ranges::find(nodes, node, &ring_node::name) == nodes.end()) {
    // A mark of a node that is no more may go.
    if (drained || std::erase(now.drained, node) == 0)
      return unexpected{drain_refusal::unknown_node};
    return now;
  }
  if (!drained) {
    now.evening |= std::erase(now.drained, node) > 0;
    return now;
  }
  if (now.is_drained(node))
    return now;
  const auto left =
      std::ranges::count_if(nodes, [&](const auto& each) { return each.name != node && !now.is_drained(each.name); });
  if (static_cast<std::size_t>(left) < sight.copies())
    return unexpected{drain_refusal::too_few_nodes};
  now.drained.insert(std::ranges::upper_bound(now.drained, node), node);
  return now;
}

} // namespace glocal::store
