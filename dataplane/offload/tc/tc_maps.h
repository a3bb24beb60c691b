#pragma once
// The maps of the kernel's program (tc_program.bpf.c), as it and the edge see them. C, for both.
//
// `entries`, `meters` and `control` are mapped into the edge's memory, so an lcore changes them without a system call. An entry
// is in one of the `tc_ways` slots from its hash's bucket on. Its writer makes `version` odd meanwhile, and a reader
// that finds it odd or changed has missed.

// NOLINTBEGIN(modernize-*,cppcoreguidelines-*,performance-enum-size): it is C.

#include "dataplane/southbound/subscriber_meter.h"

#include <linux/types.h>

enum {
  /// Rises with every change of this file: a process takes over only maps that it can read.
  tc_layout = 4,
  tc_ways = 4,
  /// Paths share these by their ids; the first is for traffic of no service.
  tc_guards = 4096,
  tc_shim_bytes = 32,
  tc_outer_bytes_v4 = 20 + 8 + tc_shim_bytes,
  tc_outer_bytes_v6 = 40 + 8 + tc_shim_bytes,
  tc_key_words = 15,
  /// Up to the shim's tenant and path. The rest is the same for nearly all packets of a flow.
  tc_hashed_words = 9,
  /// A tag is one of these and a VLAN's id, so that a tag of VLAN 0 is not the same as none: 802.1Q, 802.1ad.
  tc_customer_tag = 0x1000,
  tc_service_tag = 0x2000
};

/// What is of the packet is in network order.
union tc_key {
  __u64 words[tc_key_words];
  struct {
    __u32 ifindex;
    /// The outer one first; 0: there is none.
    __u16 tags[2];
    __u8 station[6];
    __u8 ip_version, protocol;
    __u32 ports;
    /// 0, tc_outer_bytes_v4 or tc_outer_bytes_v6.
    __u32 outer_bytes;
    /// Source, then destination; IPv4 takes the first two.
    __u32 addresses[8];
    __u8 shim[tc_shim_bytes];
    __u32 outer_addresses[8];
  } of;
};

struct tc_action {
  __u32 outer[tc_outer_bytes_v6 / 4];
  __u32 ifindex;
  __u8 macs[12];
  /// These two as of the key.
  __u16 tags[2];
  __u8 outer_bytes;
  __u8 decrements_ttl;
  __u16 mtu;
  /// Unless it is 0, the packet gets these two, which are as of the key.
  __u32 translates;
  __u32 ports;
  __u32 addresses[8];
} __attribute__((aligned(8)));

struct tc_entry {
  __u64 hash;
  __u32 version;
  /// It holds while `stamp` is what this guard says, and a lease has its `epoch`. No lease has epoch 0.
  __u32 guard;
  __u64 stamp, epoch;
  union tc_key key;
  struct tc_action action;
  /// And until then, CLOCK_MONOTONIC.
  __u64 until_ns;
  __u64 unused_before[2];
  /// The program's to write, in a cache line of their own.
  __u64 packets, ip_bytes, policed;
  /// As offload_action::meters.
  __u32 meters[2];
  __u64 unused[4];
};

struct tc_lease {
  __u64 epoch;
  /// CLOCK_MONOTONIC.
  __u64 until_ns;
};

struct tc_control {
  __u32 layout;
  /// The number of entries, which is a power of two, less `tc_ways`.
  __u32 bucket_mask;
  /// Keys the hash.
  __u64 seed;
  /// Of this process, and of the one before it.
  struct tc_lease current, inherited;
  /// The kernel can take a tunnel's marks off a frame, so one that is yet to be segmented can leave a tunnel.
  __u64 whole_frames;
  __u64 guards[tc_guards];
};

/// Of one device on one processor.
struct tc_device {
  /// Frames that were left to the lcore.
  __u64 left;
  /// What the socket's filter has done with the frame at hand.
  __u32 verdict;
  /// Frames that the filter has seen since the last one that came to tc.
  __u32 unanswered;
};

static inline __attribute__((always_inline)) __u64 tc_hash(const union tc_key* key, __u64 seed) {
  __u64 hash = seed;
  for (int i = 0; i < tc_hashed_words; ++i) {
    hash = (hash ^ key->words[i]) * 0x9e3779b97f4a7c15ULL;
    hash ^= hash >> 32;
  }
  return hash | 1; // 0 is a free slot's
}

// NOLINTEND(modernize-*,cppcoreguidelines-*,performance-enum-size)
