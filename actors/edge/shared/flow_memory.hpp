#pragma once
// The flows that a service module decided, found by their connection: a million of them, and a packet-in looks at a
// line or two of memory.
//
// Each flow is one cache line in a pool; an index says where. The index has 256 parts, each of which grows by itself:
// as one table, a module with 500,000 flows answered nobody for 150 ms while it moved them to a larger one. As a map of
// encoded keys to records it took a third of the time that an edge spends on a new flow.
//
// Threading: none; it lives in an actor. Cost: O(1), and when a part grows, as many steps as that part has flows.

#include "actors/edge/shared/flow_state.hpp"
#include "actors/model/model.hpp"
#include "base/hash_places.hpp"
#include "store/api/types.hpp"

#include <array>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <vector>

namespace glocal::actors {

struct connection_key {
  model::tenant_id tenant = 0;
  five_tuple tuple;
};

/// What to install again on a miss, and the version to erase.
struct remembered_flow {
  /// The tuple as the first packet had it.
  connection_key of;
  model::path_id path = 0;
  /// Of its row; 0 unless was_published(state).
  store::revision version = 0;
  flow_state state = flow_state::proposed;
  /// Its initiator has begun to send by this edge, so a row of another edge is taken over.
  bool has_entered = false;
};
static_assert(sizeof(remembered_flow) == 64);

/// Memory for an edge's flows that has been used once before its modules need it. A page that is used for the first
/// time stops a virtual machine for milliseconds: a sixth of the actors' time while the number of flows grew.
/// Threading: any.
class flow_reserve {
public:
  static constexpr std::size_t chunk_flows = 4096;
  using chunk = std::unique_ptr<remembered_flow[]>;

  /// For so many flows, once it is filled.
  explicit flow_reserve(std::size_t flows = 0) noexcept
      : missing_{(flows + chunk_flows - 1) / chunk_flows},
        missing_for_indexes_{missing_ * index_bytes / sizeof(remembered_flow)} {}

  /// By one chunk. False when there have been enough: then the heap also has room for the indexes of so many flows.
  bool fill();
  /// One of the reserve, or a new one. It does not come back: the heap keeps what is freed.
  [[nodiscard]] chunk take();
  [[nodiscard]] std::size_t spare_flows() const;

private:
  /// Of a flow: 8 for each of up to four places, and what smaller parts have left.
  static constexpr std::size_t index_bytes = 40;

  mutable std::mutex mutex_;
  std::size_t missing_, missing_for_indexes_;
  std::vector<chunk> spare_;
  /// Made last, so side by side, and freed together. Without them a growing index met a new huge page with each 40,000
  /// flows, and one flow in a hundred waited 3 ms for it.
  std::vector<chunk> for_indexes_;
};

class flow_memory {
public:
  flow_memory() : flow_memory{std::make_shared<flow_reserve>()} {}
  explicit flow_memory(std::shared_ptr<flow_reserve> reserve) noexcept : reserve_{std::move(reserve)} {}

  /// Of a connection, the same in either direction. Cost: some 20 ns, so who asks several times keeps it.
  [[nodiscard]] static std::uint64_t hash_of(const connection_key& wanted) noexcept;
  /// By its tuple in either direction; nullptr when it is not there. Pointers last until the flow is taken out.
  [[nodiscard]] remembered_flow* find(const connection_key& wanted, std::uint64_t hash) noexcept;
  [[nodiscard]] const remembered_flow* find(const connection_key& wanted, std::uint64_t hash) const noexcept {
    return const_cast<flow_memory*>(this)->find(wanted, hash);
  }
  [[nodiscard]] const remembered_flow* find(const connection_key& wanted) const noexcept {
    return find(wanted, hash_of(wanted));
  }
  [[nodiscard]] remembered_flow* find(const connection_key& wanted) noexcept { return find(wanted, hash_of(wanted)); }
  /// Sends for the lines that find() begins with: of many flows they are in no cache. Together, because one whose page
  /// is in no TLB holds up what stands behind it, but not the others.
  void send_for(std::span<const std::uint64_t> hashes) const noexcept;
  /// REQUIRES: no flow of its connection is there.
  remembered_flow& add(const remembered_flow& flow, std::uint64_t hash);
  remembered_flow& add(const remembered_flow& flow) { return add(flow, hash_of(flow.of)); }
  /// Takes it out, if it is there.
  std::optional<remembered_flow> extract(const connection_key& wanted);
  [[nodiscard]] std::size_t size() const noexcept { return size_; }

  /// Calls `visit(flow)` for each. REQUIRES: none is added or taken out meanwhile.
  template <class Visit>
  void for_each(Visit&& visit) {
    for (std::size_t which = 0; which < parts; ++which)
      for_each_of(which, visit);
  }
  /// The same for those of one of `parts`, which are about as large as each other.
  template <class Visit>
  void for_each_of(std::size_t which, Visit&& visit) {
    parts_[which].for_each([&](std::uint32_t number) { visit(flow_at(number)); });
  }
  static constexpr std::size_t parts = 256;

private:
  static constexpr std::size_t chunk = flow_reserve::chunk_flows;
  /// Numbers of flows in the pool, from 1 on.
  using part = hash_places<std::uint32_t>;

  // The high bits: those below choose the place within the part.
  [[nodiscard]] part& part_of(std::uint64_t hash) noexcept { return parts_[hash >> 56]; }
  /// 0 when it is not there.
  [[nodiscard]] std::uint32_t number_of(const connection_key& wanted, std::uint64_t hash) noexcept;
  [[nodiscard]] remembered_flow& flow_at(std::uint32_t number) noexcept {
    return pool_[(number - 1) / chunk][(number - 1) % chunk];
  }

  std::array<part, parts> parts_;
  std::shared_ptr<flow_reserve> reserve_;
  std::vector<flow_reserve::chunk> pool_;
  /// Of the pool, those that came back, and how many were ever in use.
  std::vector<std::uint32_t> free_;
  std::uint32_t ever_used_ = 0;
  std::size_t size_ = 0;
};

} // namespace glocal::actors
