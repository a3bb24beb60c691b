// Included by each kernel_*.cpp inside an anonymous namespace, with `Isa` saying how this instruction set extracts bits,
// compares rules and follows entries. Everything here is instantiated once per file: no two files share code compiled for
// different machines.
//
// A burst moves through the forest in rounds. A round has some steps, each a loop over a work list without a branch that
// depends on data: what an item leads to is written behind a list and kept by adding 0 or 1 to its length, and its cache
// line is asked for as it is written. By the time a list is worked off, the lines of its first items have come.
//
//   nodes    -> index of the table, entries to read; kept rules wait for the next round
//   leaves   -> two rules (one line) compared; a leaf with more lines and no winner goes to the next round, unless there
//               are only a few: these are compared to their ends
//   picks    -> of a leaf with marks the best rule that can match compared; without a winner the next one is picked
//   marked   -> the marks of a leaf compared; the rules that can match are picked in the next round
//   entries  -> nodes or leaves of the next round; what can't beat the winner so far is cut off
//
// Kept rules come after what the table led to: they are the less specific ones, mostly outranked by then, and end after one
// line instead of all (isp, compact: 2 lines less a packet).
//
// The last rounds of a burst have few items, and nothing to do while their lines come. So a leaf's second line is asked for
// with the first, and its later ones a round early, though some are not read: they mostly lie on the same page, which costs
// little (isp, 1,000,000 rules: 43 to 49 M lookups/s). Not where lines are in the cache anyway (fw1, 1,000 rules: 61 to 54).
// The root's leaves of IPv4 with AVX2 and AVX-512 are asked for line by line: kernel_avx2.cpp says why.
//
// In the cache it is instructions that count (isp, 1,000 rules). So the root, where all packets look at the same bits, has a
// step of its own, and each step is a function: in one they ran out of registers. Only where no packet has a rule yet there is
// so little to keep that one loop is faster (stream_one_by_one).

/// Items pending of one kind. 256 packets with at most 15 pending each are looked up at once; in deeper forests fewer.
constexpr std::size_t list_capacity = 4096;
/// Entries to read have 8 bits for their packet.
static_assert(max_classify_burst <= 256);

/// An item is a place of the forest (entry::place_mask) and above it the packet that is there.
constexpr unsigned packet_shift = 46;

struct work_list {
  std::size_t count = 0;
  /// A vector may be written behind the last item. An item of 0 leads nowhere: nobody writes to slot 0 of the arena.
  std::uint64_t item[list_capacity + 8];
};

/// Where entries lead to.
struct pending_places {
  work_list nodes, leaves, marked;
};

/// All ones or none, in a way that the compiler can't turn into a branch: half of all packets would be mispredicted.
inline std::uint64_t mask_of(std::uint64_t bit) noexcept {
  auto mask = 0 - bit;
  asm("" : "+r"(mask));
  return mask;
}

/// Which of two payloads ranks higher when their classes are equal but the priorities within a class are not.
inline bool outranks(const rule_outcome* outcomes, std::uint64_t left, std::uint64_t right) noexcept {
  const auto a = static_cast<std::uint32_t>(~left), b = static_cast<std::uint32_t>(~right);
  const auto of_a = __atomic_load_n(&outcomes[a].priority, __ATOMIC_RELAXED);
  const auto of_b = __atomic_load_n(&outcomes[b].priority, __ATOMIC_RELAXED);
  return of_a != of_b ? of_a > of_b : a < b;
}

/// How many rules of a leaf one cache line holds.
template <std::size_t Words>
inline constexpr std::size_t rules_of_line = 8 / Words;

/// What the steps share.
template <std::size_t Words>
struct burst {
  burst(const forest_view<Words>& in, const packed_words<Words>* of, std::size_t count) noexcept
      : forest{in}, keys{of}, packets{count} {
    std::fill_n(best, count, 0);
  }

  const forest_view<Words>& forest;
  const packed_words<Words>* keys;
  std::size_t packets;
  const std::byte* arena = forest.arena;
  const packed_words<Words>* templates = forest.templates;
  unsigned live_bit = payload::live_shift + forest.plane;
  /// The payload of the best rule so far of each packet, without template and live bits; 0: none.
  std::uint64_t best[max_classify_burst];

  static constexpr std::size_t slot_bytes = Words * 8;

  /// Whether a leaf's second line is asked for with its first. Of IPv6 that holds the second rule, which is compared in
  /// the same step.
  bool asks_for_second_line() const noexcept { return Words == 8 || !forest.is_cached; }

  /// A rule of that rank matches the packet, none when 0. The best there is now.
  template <bool Exact>
  std::uint64_t settle(std::size_t packet, std::uint64_t rank) noexcept {
    const auto old = best[packet];
    auto better = std::max(rank, old);
    if constexpr (!Exact)
      if ((((rank ^ old) >> payload::class_shift) == 0) & (rank != 0)) [[unlikely]]
        better = outranks(forest.outcomes, rank, old) ? rank : old;
    return best[packet] = better;
  }
};

/// A line of a forest. Of one that is in the cache, prefetch_far() would cost a fifth of the lookups.
[[gnu::always_inline]] inline void send_for(bool is_cached, const void* line) noexcept {
  if (is_cached)
    prefetch_line(line);
  else
    prefetch_far(line);
}

template <std::size_t Words>
std::uint64_t load_payload(const std::byte* slot) noexcept {
  return __atomic_load_n(reinterpret_cast<const std::uint64_t*>(slot) + Words - 1, __ATOMIC_RELAXED);
}

/// Entries to read (a word of the arena above 8 bits of packet) -> where they lead to.
template <std::size_t Words>
void follow_one_by_one(const burst<Words>& of, const work_list& entries, pending_places& to) noexcept {
  constexpr auto slot_bytes = burst<Words>::slot_bytes;
  const auto* words = reinterpret_cast<const std::uint64_t*>(of.arena);
  auto nodes = to.nodes.count, leaves = to.leaves.count, marked = to.marked.count;
  for (std::size_t i = 0; i < entries.count; ++i) {
    const auto item = entries.item[i];
    const auto packet = item & 0xff;
    const auto word = entry::load(words + (item >> 8));
    const bool alive = (word >> entry::class_shift) >= (of.best[packet] >> payload::class_shift);
    const bool is_node = (word & entry::is_node) != 0, has_marks = (word & entry::is_marked) != 0;
    const auto info = word >> entry::info_shift & entry::info_mask;
    const bool is_leaf = alive & !is_node & !has_marks & (info != 0);
    const auto next = (word & entry::place_mask) | packet << packet_shift;
    to.nodes.item[nodes] = next;
    nodes += alive & is_node;
    to.marked.item[marked] = next;
    marked += alive & has_marks;
    to.leaves.item[leaves] = next;
    leaves += is_leaf;
    const auto* line =
        of.arena + (std::uint64_t{entry::base(word)} * slot_bytes & mask_of(is_leaf | (alive & has_marks)));
    send_for(of.forest.is_cached, line);
    if (of.asks_for_second_line())
      send_for(of.forest.is_cached, line + (mask_of(is_leaf & (info > rules_of_line<Words>)) & 64));
  }
  to.nodes.count = nodes;
  to.leaves.count = leaves;
  to.marked.count = marked;
}

/// What the first two of the `left` rules of a leaf say about a packet.
struct matched_rule {
  /// Of the first one that matches; 0: none.
  std::uint64_t rank = 0;
  std::uint64_t second_payload = 0;
};
template <std::size_t Words, class Key>
[[gnu::always_inline]] inline matched_rule match_two(const burst<Words>& of, const Key& key, const std::byte* first,
                                                     std::uint64_t left) noexcept {
  // A single rule is compared with twice: what lies behind it is another line's.
  const auto* second = first + (mask_of(left > 1) & burst<Words>::slot_bytes);
  const auto payload_1 = load_payload<Words>(first), payload_2 = load_payload<Words>(second);
  const auto hits = key.matches(first, of.templates + payload::template_of(payload_1), second,
                                of.templates + payload::template_of(payload_2));
  const auto hit_1 = mask_of(hits & (payload_1 >> of.live_bit) & 1);
  const auto hit_2 = mask_of((hits >> 1) & (payload_2 >> of.live_bit) & 1);
  return {((payload_1 & hit_1) | (payload_2 & hit_2 & ~hit_1)) & payload::rank_mask, payload_2};
}

/// Compares the first two of the `left` rules of a leaf. Whether a packet's best rule may be behind them.
template <std::size_t Words, class Isa, bool Exact>
bool compare_two(burst<Words>& of, std::size_t packet, const typename Isa::template key<Words>& key,
                 const std::byte* first, std::uint64_t left) noexcept {
  const auto found = match_two<Words>(of, key, first, left);
  const auto better = of.template settle<Exact>(packet, found.rank);
  // Those behind rank lower than the second: when that can't win, nothing behind can.
  return (left > 2) & (found.rank == 0) &
         ((found.second_payload >> payload::class_shift) >= (better >> payload::class_shift));
}

/// Compares the first two rules of each leaf. What remains are leaves that have more, and may have a better one there.
template <std::size_t Words, class Isa, bool Exact>
void compare_one_by_one(burst<Words>& of, work_list& leaves) noexcept {
  constexpr auto slot_bytes = burst<Words>::slot_bytes;
  std::size_t remaining = 0;
  for (std::size_t i = 0; i < leaves.count; ++i) {
    const auto item = leaves.item[i];
    const auto packet = item >> packet_shift;
    const auto left = (item >> entry::info_shift) & entry::info_mask;
    const auto* first = of.arena + std::uint64_t{static_cast<std::uint32_t>(item)} * slot_bytes;
    const bool goes_on =
        compare_two<Words, Isa, Exact>(of, packet, typename Isa::template key<Words>{of.keys[packet]}, first, left);
    leaves.item[remaining] = item + 2 - (2ULL << entry::info_shift);
    remaining += goes_on;
    const auto* next = first + (mask_of(goes_on) & 2 * slot_bytes);
    send_for(of.forest.is_cached, next);
    if (!of.forest.is_cached)
      send_for(of.forest.is_cached, next + (mask_of(goes_on) & 64));
  }
  leaves.count = remaining;
}

/// So few leaves are compared to their ends.
inline constexpr std::size_t few_leaves = 4;

/// Compares leaves to their ends: a round for each two rules of one long leaf was half of all time among 100,000
/// rules of firewalls.
template <std::size_t Words, class Isa, bool Exact>
void compare_to_the_end(burst<Words>& of, work_list& leaves) noexcept {
  constexpr auto slot_bytes = burst<Words>::slot_bytes;
  for (std::size_t i = 0; i < leaves.count; ++i) {
    const auto item = leaves.item[i];
    const auto packet = item >> packet_shift;
    auto left = (item >> entry::info_shift) & entry::info_mask;
    const auto* first = of.arena + std::uint64_t{static_cast<std::uint32_t>(item)} * slot_bytes;
    const typename Isa::template key<Words> key{of.keys[packet]};
    while (compare_two<Words, Isa, Exact>(of, packet, key, first, left)) {
      first += 2 * slot_bytes;
      left -= 2;
      send_for(of.forest.is_cached, first + 4 * slot_bytes);
    }
  }
  leaves.count = 0;
}

/// The first tree's root for all packets, and the first two rules of the leaves that it leads to. While the entry of one
/// packet is asked for, that of another is read, and the leaf of a third compared: so lines come while there is
/// something to do, and no packet has a rule yet that would cut anything off (AVX2, isp: a sixth more lookups a second
/// among 10,000 rules, a tenth among 100,000 and a million).
/// @param ask sends for a packet's entry, and says it as an item of `entries`.
template <std::size_t Words, class Isa, class Ask>
void stream_one_by_one(burst<Words>& of, const Ask& ask, work_list& entries, pending_places& to) noexcept {
  constexpr auto slot_bytes = burst<Words>::slot_bytes;
  constexpr std::size_t ahead = 8;
  const auto packets = of.packets;
  const auto* words = reinterpret_cast<const std::uint64_t*>(of.arena);
  const bool is_cached = of.forest.is_cached, asks_for_second_line = of.asks_for_second_line();
  std::size_t nodes = 0, marked = 0, remaining = 0;
  // As follow_one_by_one(), but that each packet has a leaf: one without rules where its entry leads elsewhere.
  const auto follow = [&](std::size_t packet) {
    const auto word = entry::load(words + (entries.item[packet] >> 8));
    const bool is_node = (word & entry::is_node) != 0, has_marks = (word & entry::is_marked) != 0;
    const auto next = (word & entry::place_mask) | packet << packet_shift;
    to.nodes.item[nodes] = next;
    nodes += is_node;
    to.marked.item[marked] = next;
    marked += has_marks;
    const auto leaf = word & entry::place_mask & ~mask_of(is_node | has_marks);
    to.leaves.item[packet] = leaf | packet << packet_shift;
    const auto* line = of.arena + (std::uint64_t{entry::base(word)} * slot_bytes & ~mask_of(is_node));
    send_for(is_cached, line);
    if (asks_for_second_line)
      send_for(is_cached, line + (mask_of((leaf >> entry::info_shift) > rules_of_line<Words>) & 64));
  };
  const auto compare = [&](std::size_t packet) {
    const auto item = to.leaves.item[packet];
    const auto left = (item >> entry::info_shift) & entry::info_mask;
    const auto* first = of.arena + std::uint64_t{static_cast<std::uint32_t>(item)} * slot_bytes;
    const auto found = match_two<Words>(of, typename Isa::template key<Words>{of.keys[packet]}, first, left);
    of.best[packet] = found.rank;
    to.leaves.item[remaining] = item + 2 - (2ULL << entry::info_shift);
    const bool goes_on = (left > 2) & (found.rank == 0);
    remaining += goes_on;
    const auto* next = first + (mask_of(goes_on) & 2 * slot_bytes);
    send_for(is_cached, next);
    if (!is_cached)
      send_for(is_cached, next + (mask_of(goes_on) & 64));
  };
  for (std::size_t i = 0; i < packets + 2 * ahead; ++i) {
    if (i < packets)
      entries.item[i] = ask(is_cached, i);
    if (i >= ahead && i - ahead < packets)
      follow(i - ahead);
    if (i >= 2 * ahead)
      compare(i - 2 * ahead);
  }
  to.nodes.count = nodes;
  to.marked.count = marked;
  to.leaves.count = remaining;
}

/// The steps of an instruction set that has no wider ones.
template <class Isa>
struct steps_one_by_one {
  /// All packets go through the first tree's root and its leaves in one loop.
  template <std::size_t Words, class Ask>
  static void stream(burst<Words>& of, const Ask& ask, work_list& entries, pending_places& to) noexcept {
    stream_one_by_one<Words, Isa>(of, ask, entries, to);
  }
  /// The packets that have found no better rule than one of the class `rank`.
  template <std::size_t Words>
  static void choose(const burst<Words>& of, std::uint64_t rank, work_list& out) noexcept {
    for (std::size_t packet = 0; packet < of.packets; ++packet) {
      out.item[out.count] = packet;
      out.count += rank >= of.best[packet] >> payload::class_shift;
    }
  }
  template <std::size_t Words>
  static void follow(const burst<Words>& of, work_list& entries, pending_places& to) noexcept {
    follow_one_by_one(of, entries, to);
  }
  template <std::size_t Words, bool Exact>
  static void compare(burst<Words>& of, work_list& leaves) noexcept {
    compare_one_by_one<Words, Isa, Exact>(of, leaves);
  }
};

template <std::size_t Words, class Isa, bool Exact>
class burst_walk {
public:
  /// REQUIRES: packets <= max_classify_burst, and no list gets longer than it can.
  burst_walk(const forest_view<Words>& forest, const packed_words<Words>* keys, std::size_t packets) noexcept
      : of_{forest, keys, packets} {}

  void run(rule_id* out) noexcept {
    const auto* words = reinterpret_cast<const std::uint64_t*>(of_.arena);
    // Trees side by side hang together by nodes without bits: the same for all packets.
    for (auto root = of_.forest.root; root != 0;) {
      std::uint64_t other = 0;
      if ((root & entry::is_node) != 0 && of_.forest.shapes[entry::info(root)].split != 0) {
        const auto table = std::uint64_t{entry::base(root)} * Words;
        other = entry::load(words + table - Words);
        root = entry::load(words + table);
      }
      enter(root);
      walk();
      is_first_ = false;
      root = other;
    }
    static_assert(payload::id(0) == no_rule);
#pragma GCC unroll 4
    for (std::size_t packet = 0; packet < of_.packets; ++packet)
      out[packet] = payload::id(of_.best[packet]);
  }

private:
  void walk() noexcept {
    for (;;) {
      kept_.count = entries_.count = 0;
      if ((at_.nodes.count | at_.leaves.count | at_.marked.count | picks_.count) == 0) {
        if (later_.count == 0)
          return;
        std::copy_n(later_.item, later_.count, entries_.item);
        entries_.count = std::exchange(later_.count, 0);
      }
      if (at_.nodes.count != 0)
        visit_nodes();
      if (at_.leaves.count > few_leaves)
        Isa::template compare<Words, Exact>(of_, at_.leaves);
      else if (at_.leaves.count != 0)
        compare_to_the_end<Words, Isa, Exact>(of_, at_.leaves);
      if ((picks_.count | at_.marked.count) != 0) {
        compare_picks();
        read_marks();
      }
      follow_entries();
    }
  }

  using shape = node_shape<Words>;
  static constexpr auto slot_bytes = burst<Words>::slot_bytes;

  static std::uint64_t index_of(const packed_words<Words>& key, const shape& how) noexcept {
    auto index = Isa::extract(key.word[0], how.mask[0]);
#pragma GCC unroll 8
    for (std::size_t w = 1; w < shape::words; ++w)
      index |= Isa::extract(key.word[w], how.mask[w]) << how.shift[w];
    return index;
  }
  static std::uint64_t kept_item(std::uint32_t base, std::uint64_t kept, std::uint64_t packet) noexcept {
    return kept_begin(base, static_cast<std::uint32_t>(kept)) | kept << entry::info_shift | packet << packet_shift;
  }

  /// All packets are at the root of a tree, but those that have a better rule than it holds.
  void enter(std::uint64_t root) noexcept {
    const auto rank = root >> entry::class_shift;
    if ((root & entry::is_node) != 0)
      return visit_root(root, rank);
    if ((root & entry::place_mask) >> entry::info_shift == 0 && (root & entry::is_marked) == 0)
      return;
    auto& list = (root & entry::is_marked) != 0 ? at_.marked : at_.leaves;
    for (std::size_t packet = 0; packet < of_.packets; ++packet) {
      list.item[list.count] = (root & entry::place_mask) | packet << packet_shift;
      list.count += rank >= of_.best[packet] >> payload::class_shift;
    }
  }

  void visit_root(std::uint64_t root, std::uint64_t rank) noexcept {
    const auto base = entry::base(root);
    const shape how = of_.forest.shapes[entry::info(root)];
    const auto table = std::uint64_t{base} * Words;
    // By copies, which are not read again after each item that is written.
    const auto ask = [table, how, keys = of_.keys, arena = of_.arena](bool is_cached, std::size_t packet) {
      const auto at = table + index_of(keys[packet], how);
      send_for(is_cached, reinterpret_cast<const std::uint64_t*>(arena) + at);
      return at << 8 | packet;
    };
    if (is_first_) {
      Isa::stream(of_, ask, entries_, at_);
      entries_.count = of_.packets;
    } else {
      // Most packets have found a better rule by now (filter sets: a tenth to a sixth faster).
      entries_.count = 0;
      Isa::choose(of_, rank, entries_);
      for (std::size_t i = 0; i < entries_.count; ++i)
        entries_.item[i] = ask(of_.forest.is_cached, entries_.item[i]);
    }
    kept_.count = 0;
    // The same lines for all.
    if (how.kept_below != 0)
      for (std::size_t i = 0; i < entries_.count; ++i)
        later_.item[later_.count++] = (table - Words) << 8 | (entries_.item[i] & 0xff);
    if (how.kept != 0)
      for (std::size_t i = 0; i < entries_.count; ++i)
        kept_.item[kept_.count++] = kept_item(base, how.kept, entries_.item[i] & 0xff);
    if (is_first_) // they have been followed
      entries_.count = 0;
    follow_entries();
  }

  void visit_nodes() noexcept {
    const auto* words = reinterpret_cast<const std::uint64_t*>(of_.arena);
    const auto* shapes = of_.forest.shapes;
    const auto* keys = of_.keys;
    std::size_t entries = 0, kept = 0, later = later_.count;
    for (std::size_t i = 0; i < at_.nodes.count; ++i) {
      const auto item = at_.nodes.item[i];
      const auto base = static_cast<std::uint32_t>(item);
      const auto packet = item >> packet_shift;
      const shape& how = shapes[(item >> entry::info_shift) & entry::info_mask];
      const auto table = std::uint64_t{base} * Words;
      const auto at = table + index_of(keys[packet], how);
      entries_.item[entries++] = at << 8 | packet;
      send_for(of_.forest.is_cached, words + at);
      later_.item[later] = (table - Words) << 8 | packet;
      later += how.kept_below;
      kept_.item[kept] = kept_item(base, how.kept, packet);
      kept += how.kept != 0;
      // Without kept rules inline `kept_begin` is the header's line.
      const auto more = mask_of((how.kept | how.kept_below) != 0);
      send_for(of_.forest.is_cached, words + ((std::uint64_t{kept_begin(base, how.kept)} * Words & more) | (at & ~more)));
    }
    entries_.count = entries;
    kept_.count = kept;
    later_.count = later;
    at_.nodes.count = 0;
  }

  void compare_picks() noexcept {
    std::size_t going_on = 0;
    for (std::size_t i = 0; i < picks_.count; ++i) {
      const auto item = picks_.item[i];
      const auto packet = item >> packet_shift;
      const auto can = (item >> entry::info_shift) & entry::info_mask;
      const auto* rules = of_.arena + std::uint64_t{static_cast<std::uint32_t>(item)} * slot_bytes;
      const auto* slot = rules + static_cast<unsigned>(std::countr_zero(can)) * slot_bytes;
      const auto word = load_payload<Words>(slot);
      const auto key = typename Isa::template key<Words>{of_.keys[packet]};
      const auto hit = mask_of(key.matches(slot, of_.templates + payload::template_of(word)) & (word >> of_.live_bit) & 1);
      const auto rank = word & hit & payload::rank_mask;
      const auto better = of_.template settle<Exact>(packet, rank);
      const auto left = can & (can - 1);
      const bool goes_on =
          (left != 0) & (hit == 0) & ((word >> payload::class_shift) >= (better >> payload::class_shift));
      picks_.item[going_on] = item ^ (can ^ left) << entry::info_shift;
      going_on += goes_on;
      send_for(of_.forest.is_cached, rules + (first_of(left) * slot_bytes & mask_of(goes_on)));
    }
    picks_.count = going_on;
  }

  void read_marks() noexcept {
    for (std::size_t i = 0; i < at_.marked.count; ++i) {
      const auto item = at_.marked.item[i];
      const auto base = static_cast<std::uint32_t>(item);
      const auto packet = item >> packet_shift;
      const auto* marks = reinterpret_cast<const __m128i*>(of_.arena + std::uint64_t{base} * slot_bytes);
      const auto bits = index_of(of_.keys[packet], of_.forest.shapes[(item >> entry::info_shift) & entry::info_mask]);
      const auto wanted = _mm_load_si128(marks), care = _mm_load_si128(marks + 1);
      const auto seen = _mm_set1_epi8(static_cast<char>(bits));
      constexpr auto all = (1u << max_marked_rules) - 1;
      const auto fits = static_cast<unsigned>(_mm_movemask_epi8(_mm_cmpeq_epi8(_mm_and_si128(seen, care), wanted))) & all;
      const auto can =
          not_outranked(fits, *reinterpret_cast<const leaf_marks*>(marks), of_.best[packet] >> payload::class_shift);
      const auto rules = std::uint64_t{base} + 1;
      picks_.item[picks_.count] = rules | can << entry::info_shift | packet << packet_shift;
      picks_.count += can != 0;
      send_for(of_.forest.is_cached, of_.arena + ((rules + first_of(can)) * slot_bytes & mask_of(can != 0)));
    }
    at_.marked.count = 0;
  }
  static std::uint64_t first_of(std::uint64_t rules) noexcept {
    return static_cast<unsigned>(std::countr_zero(rules | 1ULL << max_marked_rules));
  }

  void follow_entries() noexcept {
    if (entries_.count != 0)
      Isa::template follow<Words>(of_, entries_, at_);
    std::copy_n(kept_.item, kept_.count, at_.leaves.item + at_.leaves.count);
    at_.leaves.count += kept_.count;
  }

  burst<Words> of_;
  pending_places at_;
  work_list picks_, entries_, kept_, later_;
  /// Whether the tree entered is the first: no packet has found a rule yet.
  bool is_first_ = true;
};

template <std::size_t Words, class Isa>
void lookup_burst(const forest_view<Words>& forest, const packed_words<Words>* keys, rule_id* out,
                  std::size_t count) noexcept {
  // A node leads to two entries and one leaf at most, and an entry to one of both: what is pending of one packet never
  // exceeds the nodes and leaves it visits.
  const auto part = std::max<std::size_t>(1, std::min(count, list_capacity / (forest.max_visits + 1)));
  for (std::size_t done = 0; done < count; done += part) {
    const auto packets = std::min(part, count - done);
    if (forest.exact_classes)
      burst_walk<Words, Isa, true>{forest, keys + done, packets}.run(out + done);
    else
      burst_walk<Words, Isa, false>{forest, keys + done, packets}.run(out + done);
  }
}
