#include "dataplane/dpdk/mbuf_sink.hpp"

#include "dataplane/dpdk/eal.hpp"

#include <catch2/catch.hpp>

#include <set>

using namespace glocal;
using namespace glocal::dataplane;

namespace {

constexpr unsigned pool_buffers = 4095, burst = 64;

/// As an lcore has it.
class buffer_pool {
public:
  buffer_pool() {
    static const auto started = eal::start({.name = "mbuf-sink-test"});
    REQUIRE(started.has_value());
    REQUIRE(rte_thread_register() == 0);
    pool = create_buffer_pool("test", pool_buffers);
    REQUIRE(pool != nullptr);
  }
  ~buffer_pool() { rte_mempool_free(pool); }
  buffer_pool(const buffer_pool&) = delete;
  buffer_pool& operator=(const buffer_pool&) = delete;

  /// A frame in as many segments as there are `lengths`; the bytes of each are its number.
  [[nodiscard]] rte_mbuf* frame(std::initializer_list<std::uint16_t> lengths) const {
    rte_mbuf* head = nullptr;
    for (int number = 0; const auto length : lengths) {
      auto* segment = rte_pktmbuf_alloc(pool);
      std::memset(rte_pktmbuf_append(segment, length), number++, length);
      if (head == nullptr)
        head = segment;
      else
        REQUIRE(rte_pktmbuf_chain(head, segment) == 0);
    }
    return head;
  }

  rte_mempool* pool = nullptr;
};

} // namespace

TEST_CASE_METHOD(buffer_pool, "bursts that come and go use the same few buffers", "[dpdk]") {
  std::set<const rte_mbuf*> used;
  for (int round = 0; round < 200; ++round) {
    std::array<rte_mbuf*, burst> came{};
    REQUIRE(rte_pktmbuf_alloc_bulk(pool, came.data(), burst) == 0);
    used.insert(came.begin(), came.end());
    for (auto* each : came)
      rte_pktmbuf_free(each);
  }
  CHECK(used.size() <= std::size_t{2} * burst);
}

TEST_CASE_METHOD(buffer_pool, "frames in several segments are received in one, or freed", "[dpdk]") {
  const std::array came{frame({60}), frame({1500, 1500}), frame({100, 200}), frame({1500})};
  received_packets<burst> packets;
  CHECK(packets.add_all(std::span{came}.first(3), 7) == 1);
  CHECK(packets.add_all(std::span{came}.last(1), 9) == 0);
  CHECK(rte_mempool_in_use_count(pool) == 3);

  const auto got = packets.view();
  REQUIRE(got.size() == 3);
  const std::array<std::size_t, 3> kept{0, 2, 3}, lengths{60, 300, 1500};
  for (std::size_t i = 0; i < got.size(); ++i) {
    CHECK(got[i].handle == came[kept[i]]);
    CHECK(got[i].length == lengths[i]);
    CHECK(got[i].headroom == RTE_PKTMBUF_HEADROOM);
    CHECK(got[i].tailroom == RTE_MBUF_DEFAULT_DATAROOM - lengths[i]);
    CHECK(got[i].in_port == (i < 2 ? 7 : 9));
    CHECK_FALSE(got[i].is_traced());
  }
  CHECK(got[1].data[99] == std::byte{0});
  CHECK(got[1].data[100] == std::byte{1});
}
