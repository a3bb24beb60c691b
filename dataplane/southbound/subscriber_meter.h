#pragma once
// One subscriber's two buckets and byte counters at an edge. C, because the lcores and the kernel's program
// (offload/tc/tc_program.bpf.c) work on the same memory.
//
// A bucket is one time, as in switch/tables/token_bucket.hpp. To ask it and to charge it are two steps, so packets that
// pass side by side may overdraw it; the next ones then wait for that much longer.
// Threading: any processors at once. Times are CLOCK_MONOTONIC.

// NOLINTBEGIN(modernize-*,cppcoreguidelines-*,performance-enum-size): it is C.

#include <linux/types.h>

// The instruction set of Linux 6.1 has no atomic load or store, and needs none for a word.
#ifdef __bpf__
#define METER_LOAD(place) (*(volatile typeof(place)*)&(place))
#define METER_STORE(place, value) (METER_LOAD(place) = (value))
#else
#define METER_LOAD(place) __atomic_load_n(&(place), __ATOMIC_RELAXED)
#define METER_STORE(place, value) __atomic_store_n(&(place), (value), __ATOMIC_RELAXED)
#endif

enum {
  /// From the subscriber, and to it.
  meter_up = 0,
  meter_down = 1,
  /// Bits of `byte_time` behind the point. So 8 kbit/s fit, and 100 Gbit/s are right to 0.3 %.
  meter_fraction_bits = 12,
  /// A burst is the longer of the two. TCP needs room for some segmentation-offloaded frames of 64 KB.
  meter_burst_ns = 100 * 1000 * 1000,
  meter_burst_bytes = 256 * 1024
};

struct subscriber_meter {
  /// When all that has passed would have come at the plan's rate.
  __u64 due_ns[2];
  /// Of IP, since they were last taken out.
  __u64 bytes[2];
  /// Nanoseconds for a byte; 0: there is no plan.
  __u32 byte_time[2];
  /// Names the subscriber for the edge's next process.
  __u64 holder;
  /// Fill the cache line.
  __u64 unused[2];
};

static inline __attribute__((always_inline)) __u64 meter_time_of(const struct subscriber_meter* meter, int way,
                                                                 __u64 bytes) {
  return bytes * METER_LOAD(meter->byte_time[way]) >> meter_fraction_bits;
}

/// `meter` may be null here and below.
static inline __attribute__((always_inline)) bool meter_has_room(const struct subscriber_meter* meter, int way,
                                                                 __u64 now_ns) {
  if (meter == nullptr)
    return true;
  const __u64 least_ns = meter_time_of(meter, way, meter_burst_bytes), usual_ns = meter_burst_ns;
  return least_ns == 0 ||
         METER_LOAD(meter->due_ns[way]) <= now_ns + (least_ns > usual_ns ? least_ns : usual_ns);
}

static inline __attribute__((always_inline)) void meter_charge(struct subscriber_meter* meter, int way, __u64 bytes,
                                                               __u64 now_ns) {
  if (meter == nullptr)
    return;
  __atomic_fetch_add(&meter->bytes[way], bytes, __ATOMIC_RELAXED);
  const __u64 cost_ns = meter_time_of(meter, way, bytes);
  if (cost_ns == 0)
    return;
  if (METER_LOAD(meter->due_ns[way]) < now_ns)
    METER_STORE(meter->due_ns[way], now_ns + cost_ns);
  else
    __atomic_fetch_add(&meter->due_ns[way], cost_ns, __ATOMIC_RELAXED);
}

// NOLINTEND(modernize-*,cppcoreguidelines-*,performance-enum-size)
