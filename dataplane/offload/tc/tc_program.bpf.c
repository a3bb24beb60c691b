// The exact-match stage in the kernel. It executes entries (offload.hpp) and decides nothing.
//
// The lcore's packet socket gets its copy of a frame before tc's ingress runs, so there are two programs. They run one
// after the other on one processor, and the first leaves its verdict in `devices`, and its match in `scratch`:
//
//   glocal_filter    on the socket: keeps from the lcore what an entry covers
//   glocal_forward   on tc's ingress: forwards that; while no process has a socket there, it works alone
//
// What glocal_forward leaves goes on to the edge's nftables rules, which drop it.

#include "dataplane/offload/tc/tc_maps.h"

#include <linux/bpf.h>
#include <linux/errno.h>
#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/pkt_cls.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#define READ_ONCE(place) (*(volatile typeof(place)*)&(place))
/// In one register: the verifier of Linux 6.1 does not carry a bound over to a copy that the compiler has made.
#define CLAMP(value, least, most)                                                                                      \
  asm volatile("if %0 <= %2 goto +1; %0 = %2; if %0 >= %1 goto +1; %0 = %1" : "+r"(value) : "i"(least), "i"(most))

enum {
  overlay_port = 4341,
  tcp_fin_syn_rst = 0x07,
  tcp_ack = 0x10,
  vlan_id_mask = 0xfff,
  /// BPF_F_ADJ_ROOM_DECAP_*, which Debian 12's headers do not have.
  decap_l3_ipv4 = 1 << 7,
  decap_l3_ipv6 = 1 << 8,
  decap_l4_udp = 1 << 10,
  /// The mark of a frame that comes in a second time, for the lcore.
  handed_back = 0x676c6f63,
  /// With more, glocal_forward is not run: somebody has removed it, or has put a program before it.
  most_unanswered = 8,
  /// Of TCP or UDP in a jumbo frame.
  most_message_bytes = 9216
};

enum verdict { no_socket, to_lcore, to_kernel };

struct {
  __uint(type, BPF_MAP_TYPE_ARRAY);
  __uint(map_flags, BPF_F_MMAPABLE);
  __uint(max_entries, 1);
  __uint(key_size, sizeof(__u32));
  __uint(value_size, sizeof(struct tc_control));
} control SEC(".maps");

struct {
  __uint(type, BPF_MAP_TYPE_ARRAY);
  __uint(map_flags, BPF_F_MMAPABLE);
  __uint(max_entries, tc_ways); // the loader sets it
  __uint(key_size, sizeof(__u32));
  __uint(value_size, sizeof(struct tc_entry));
} entries SEC(".maps");

struct {
  __uint(type, BPF_MAP_TYPE_ARRAY);
  __uint(map_flags, BPF_F_MMAPABLE);
  __uint(max_entries, 1); // the loader sets it
  __uint(key_size, sizeof(__u32));
  __uint(value_size, sizeof(struct subscriber_meter));
} meters SEC(".maps");

/// By interface index.
struct {
  __uint(type, BPF_MAP_TYPE_PERCPU_HASH);
  __uint(map_flags, BPF_F_NO_PREALLOC);
  __uint(max_entries, 1024);
  __uint(key_size, sizeof(__u32));
  __uint(value_size, sizeof(struct tc_device));
} devices SEC(".maps");

struct ipv4 {
  __u8 version_and_length, traffic_class;
  __be16 bytes, id, fragment;
  __u8 ttl, protocol;
  __u16 checksum;
  __u32 addresses[2];
};

struct ipv6 {
  __be32 first_word;
  __be16 payload_bytes;
  __u8 protocol, ttl;
  __u32 addresses[8];
};

union l4 {
  struct {
    __be16 source, destination, bytes;
    __u16 checksum;
  } udp;
  struct {
    __u32 ports, sequence, acknowledged;
    __u8 length, flags;
    __u16 window, checksum, urgent;
  } tcp;
};

/// What was read of a frame, and what is to be done with it.
struct frame {
  union tc_key key;
  struct tc_action action;
  union {
    struct ipv4 v4;
    struct ipv6 v6;
  } ip;
  /// Where the first IP header is: the kernel has taken only the outer tag off.
  __u32 ip_offset;
  /// Of the inner packet, and of its IP and L4 headers.
  __u32 ip_bytes, header_bytes;
  __u16 l4_checksum;
  /// The lower of the inner and the outer.
  __u8 ttl;
  __u8 traffic_class, tcp_flags;
  /// Of its entry, and its length when that was found.
  __u32 slot, bytes;
  __u32 meters[2];
};

struct message {
  __u8 bytes[most_message_bytes + 8];
};

struct workspace {
  struct frame in;
  struct message copy;
};

struct {
  __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
  __uint(max_entries, 1);
  __uint(key_size, sizeof(__u32));
  __uint(value_size, sizeof(struct workspace));
} scratch SEC(".maps");

static __always_inline __u16 fold(__u64 sum) {
  sum = (sum & 0xffffffff) + (sum >> 32);
  sum = (sum & 0xffff) + (sum >> 16);
  sum = (sum & 0xffff) + (sum >> 16);
  return (sum & 0xffff) + (sum >> 16);
}

static __always_inline __u16 sum_of(const struct ipv4* ip) {
  const __u32* words = (const __u32*)ip;
  return fold((__u64)words[0] + words[1] + words[2] + words[3] + words[4]);
}

static __always_inline void set_checksum(struct ipv4* ip) {
  ip->checksum = 0;
  ip->checksum = ~sum_of(ip);
}

static __always_inline int is_simple(const struct ipv4* ip) {
  return ip->version_and_length == 0x45 && (ip->fragment & bpf_htons(0x3fff)) == 0 && sum_of(ip) == 0xffff;
}

/// Reads the IP packet at `at`. False unless it is simple (dataplane/wire/simple_packet.hpp).
static __always_inline int read_packet(struct __sk_buff* skb, __u32 at, struct frame* out) {
  __u32 ip_header_bytes = sizeof(struct ipv4);
  if (bpf_skb_load_bytes(skb, at, &out->ip, sizeof(struct ipv4)) != 0)
    return 0;
  out->key.of.ip_version = out->ip.v4.version_and_length >> 4;
  if (out->key.of.ip_version == 6) {
    ip_header_bytes = sizeof(struct ipv6);
    if (bpf_skb_load_bytes(skb, at, &out->ip, sizeof(struct ipv6)) != 0)
      return 0;
    out->ip_bytes = ip_header_bytes + bpf_ntohs(out->ip.v6.payload_bytes);
    out->ttl = out->ip.v6.ttl;
    out->traffic_class = bpf_ntohl(out->ip.v6.first_word) >> 20;
    out->key.of.protocol = out->ip.v6.protocol;
    __builtin_memcpy(out->key.of.addresses, out->ip.v6.addresses, sizeof out->ip.v6.addresses);
  } else {
    if (!is_simple(&out->ip.v4))
      return 0;
    out->ip_bytes = bpf_ntohs(out->ip.v4.bytes);
    out->ttl = out->ip.v4.ttl;
    out->traffic_class = out->ip.v4.traffic_class;
    out->key.of.protocol = out->ip.v4.protocol;
    __builtin_memcpy(out->key.of.addresses, out->ip.v4.addresses, sizeof out->ip.v4.addresses);
  }

  union l4 l4;
  if (out->key.of.protocol == IPPROTO_TCP) {
    if (bpf_skb_load_bytes(skb, at + ip_header_bytes, &l4, sizeof l4.tcp) != 0 || l4.tcp.length < 0x50)
      return 0;
    out->header_bytes = ip_header_bytes + (l4.tcp.length >> 4) * 4;
    out->tcp_flags = l4.tcp.flags;
    out->l4_checksum = l4.tcp.checksum;
  } else {
    if (out->key.of.protocol != IPPROTO_UDP || bpf_skb_load_bytes(skb, at + ip_header_bytes, &l4, sizeof l4.udp) != 0 ||
        ip_header_bytes + bpf_ntohs(l4.udp.bytes) != out->ip_bytes)
      return 0;
    out->header_bytes = ip_header_bytes + sizeof l4.udp;
    out->l4_checksum = l4.udp.checksum;
  }
  out->key.of.ports = l4.tcp.ports;
  return out->header_bytes <= out->ip_bytes && at + out->ip_bytes <= skb->len;
}

static __always_inline __u16 tag_of(__be16 protocol, __u16 control) {
  return (protocol == bpf_htons(ETH_P_8021Q) ? tc_customer_tag : tc_service_tag) | (control & vlan_id_mask);
}

/// Fills the key's tags. @return the protocol behind them, or 0.
static __always_inline __be16 read_tags(struct __sk_buff* skb, struct frame* out) {
  out->ip_offset = ETH_HLEN;
  if (!skb->vlan_present)
    return skb->protocol;
  out->key.of.tags[0] = tag_of(skb->vlan_proto, skb->vlan_tci);
  if (skb->protocol != bpf_htons(ETH_P_8021Q))
    return skb->protocol;
  struct {
    __be16 control, protocol;
  } inner;
  if (bpf_skb_load_bytes(skb, ETH_HLEN, &inner, sizeof inner) != 0)
    return 0;
  out->key.of.tags[1] = tag_of(bpf_htons(ETH_P_8021Q), bpf_ntohs(inner.control));
  out->ip_offset += sizeof inner;
  return inner.protocol;
}

/// `out` has the outer packet of the overlay, and gets the inner one in its place.
static __always_inline int read_inner(struct __sk_buff* skb, struct frame* out) {
  const int is_over_v6 = out->key.of.ip_version == 6;
  const __u32 outer_bytes = is_over_v6 ? tc_outer_bytes_v6 : tc_outer_bytes_v4, all_bytes = out->ip_bytes;
  const __u32 inner_offset = out->ip_offset + outer_bytes;
  const __u8 ttl = out->ttl, traffic_class = out->traffic_class;
  if ((is_over_v6 && out->l4_checksum != 0) || out->ip_offset + all_bytes != skb->len) // the lcore verifies a checksum
    return 0;
  out->key.of.outer_bytes = outer_bytes;
  for (int i = 0; i < 8; ++i) {
    out->key.of.outer_addresses[i] = out->key.of.addresses[i];
    out->key.of.addresses[i] = 0;
  }
  if (!read_packet(skb, inner_offset, out) ||
      bpf_skb_load_bytes(skb, inner_offset - tc_shim_bytes, out->key.of.shim, tc_shim_bytes) != 0)
    return 0;
  if (ttl < out->ttl)
    out->ttl = ttl;
  return all_bytes == outer_bytes + out->ip_bytes && ((traffic_class ^ out->traffic_class) & 3) == 0;
}

/// Fills the key. False when no entry may be executed on such a frame.
static __always_inline int read_frame(struct __sk_buff* skb, struct frame* out) {
  const __be16 protocol = read_tags(skb, out);
  const int is_v6 = protocol == bpf_htons(ETH_P_IPV6);
  if ((!is_v6 && protocol != bpf_htons(ETH_P_IP)) || !read_packet(skb, out->ip_offset, out) ||
      out->key.of.ip_version != (is_v6 ? 6 : 4))
    return 0;
  if (out->key.of.protocol == IPPROTO_UDP && out->key.of.ports >> 16 == bpf_htons(overlay_port) &&
      !read_inner(skb, out))
    return 0;
  out->key.of.ifindex = skb->ifindex;
  return out->ttl > 1 && bpf_skb_load_bytes(skb, 0, out->key.of.station, ETH_ALEN) == 0;
}

static __always_inline int holds(struct tc_control* state, struct tc_entry* entry) {
  const __u64 epoch = READ_ONCE(entry->epoch), now_ns = bpf_ktime_get_coarse_ns();
  struct tc_lease* lease = epoch == READ_ONCE(state->inherited.epoch) ? &state->inherited : &state->current;
  return epoch == READ_ONCE(lease->epoch) && now_ns < READ_ONCE(lease->until_ns) && now_ns < READ_ONCE(entry->until_ns) &&
         READ_ONCE(entry->stamp) == READ_ONCE(state->guards[READ_ONCE(entry->guard) & (tc_guards - 1)]);
}

/// The entry for the frame's key, whose action it copies. Loads stay in order on x86-64, so barriers are the
/// compiler's.
static __always_inline struct tc_entry* find_entry(struct tc_control* state, struct frame* in) {
  const __u64 hash = tc_hash(&in->key, state->seed);
  for (__u32 way = 0; way < tc_ways; ++way) {
    const __u32 slot = ((hash >> 32) & state->bucket_mask) + way;
    struct tc_entry* entry = bpf_map_lookup_elem(&entries, &slot);
    if (!entry || READ_ONCE(entry->hash) != hash)
      continue;
    const __u32 version = READ_ONCE(entry->version);
    barrier();
    __u64 differences = version & 1;
    for (int i = 0; i < tc_key_words; ++i)
      differences |= entry->key.words[i] ^ in->key.words[i];
    if (differences != 0 || !holds(state, entry))
      continue;
    in->action = entry->action;
    in->slot = slot;
    in->meters[meter_up] = entry->meters[meter_up];
    in->meters[meter_down] = entry->meters[meter_down];
    barrier();
    return READ_ONCE(entry->version) == version ? entry : NULL;
  }
  return NULL;
}

/// A checksum that is left to a device holds the sum of the pseudo-header; so does one finished checksum in 65,536.
static __always_inline int may_lack_checksum(const struct frame* in) {
  const __u32 l4_bytes = in->ip_bytes - (in->key.of.ip_version == 6 ? sizeof(struct ipv6) : sizeof(struct ipv4));
  __u64 sum = (__u64)bpf_htons(in->key.of.protocol) + bpf_htons(l4_bytes);
  for (int i = 0; i < 8; ++i)
    sum += in->key.of.addresses[i];
  return fold(sum) == in->l4_checksum;
}

/// Whether a device or the kernel may have to segment the frame or to finish its checksum.
static __always_inline int may_need_device(struct __sk_buff* skb, const struct frame* in) {
  return skb->gso_size != 0 || may_lack_checksum(in);
}

static __always_inline struct subscriber_meter* meter_of(const struct frame* in, int way) {
  return in->meters[way] != 0 ? bpf_map_lookup_elem(&meters, &in->meters[way]) : NULL;
}

/// A frame of many segments needs room for all of them.
static __always_inline int fits_plan(const struct frame* in, int way, __u64 now_ns) {
  const struct subscriber_meter* meter = meter_of(in, way);
  return !meter || meter_has_room(meter, way, now_ns - meter_time_of(meter, way, in->ip_bytes));
}

static __always_inline int exceeds_plan(const struct frame* in) {
  if ((in->meters[meter_up] | in->meters[meter_down]) == 0)
    return 0;
  const __u64 now_ns = bpf_ktime_get_ns(); // the coarse clock would give room only once in a tick
  return !fits_plan(in, meter_up, now_ns) || !fits_plan(in, meter_down, now_ns);
}

/// The entry to execute on the frame; NULL: it is the lcore's.
static __always_inline struct tc_entry* match(struct __sk_buff* skb, struct tc_control* state, struct frame* in) {
  // The action is written whole, or not read.
  __builtin_memset(&in->key, 0, sizeof in->key);
  in->tcp_flags = 0;
  in->bytes = skb->len;
  if (skb->mark == handed_back || !read_frame(skb, in))
    return NULL;
  const int is_for_lcore =
      in->key.of.protocol == IPPROTO_TCP && (in->tcp_flags & (tcp_fin_syn_rst | tcp_ack)) != tcp_ack;
  if (is_for_lcore && bpf_ktime_get_coarse_ns() >= READ_ONCE(state->inherited.until_ns))
    return NULL;
  struct tc_entry* entry = find_entry(state, in);
  if (!entry)
    return NULL;
  if (is_for_lcore) {
    if (READ_ONCE(entry->epoch) == READ_ONCE(state->inherited.epoch))
      entry->epoch = 0; // no lcore would end it, and the tuple may be used again
    return NULL;
  }
  const __u32 segment_bytes = skb->gso_size;
  if ((segment_bytes != 0 ? in->header_bytes + segment_bytes : in->ip_bytes) > in->action.mtu ||
      in->action.outer_bytes + in->ip_bytes > 0xffff)
    return NULL;
  // It has come by a veth, and this kernel would leave it marked as a tunnel's.
  if (!state->whole_frames && in->key.of.outer_bytes != 0 && may_need_device(skb, in))
    return NULL;
  // The lcore passes the segments that fit. Dropped whole, it may be all that is in flight, and TCP would wait for its
  // timeout, which is longer than the burst.
  if (segment_bytes != 0 && in->key.of.protocol == IPPROTO_TCP && exceeds_plan(in))
    return NULL;
  return entry;
}

/// Whether the frame's checksum is left to a device: the kernel updates only a finished one for a change outside the
/// pseudo-header. @param field where it is, and `value` what stands there. @return 1, 0, or an error.
static __always_inline long is_unfinished(struct __sk_buff* skb, __u32 field, __u16 value) {
  __u16 updated = 0;
  if (bpf_l4_csum_replace(skb, field, 0, 1, sizeof updated) != 0 ||
      bpf_skb_load_bytes(skb, field, &updated, sizeof updated) != 0)
    return -ENOMEM;
  return updated == value ? 1 : bpf_skb_store_bytes(skb, field, &value, sizeof value, 0);
}

/// Of the first `bytes` of `copy`, in pieces that older kernels take.
static __always_inline __u16 checksum_of(struct message* copy, __u64 bytes) {
  enum { piece_bytes = 512 };
  __builtin_memset(copy->bytes + bytes, 0, 3);
  const __u64 padded = (bytes + 3) & ~3ULL;
  __u32 sum = 0;
  for (__u64 at = 0; at < most_message_bytes && at < padded; at += piece_bytes) {
    __u64 left = padded - at;
    CLAMP(left, 0, piece_bytes);
    sum = bpf_csum_diff(NULL, 0, (__be32*)(copy->bytes + at), left, sum);
  }
  return ~fold(sum);
}

enum fate { goes_on, for_lcore, dropped };

/// A guest says where its unfinished checksum belongs. Written into the headers, it would make the packet one of
/// another flow after it has matched. The kernel checks that place only in frames that it is to segment, and no helper
/// tells it. But to cut a frame short of it is refused, or on newer kernels makes the checksum count as finished; the
/// frame is then put together again, with its checksum.
static __always_inline enum fate check_checksum(struct __sk_buff* skb, struct frame* in, struct message* copy) {
  const int is_tcp = in->key.of.protocol == IPPROTO_TCP;
  const __u32 frame_bytes = skb->len;
  const __u32 l4 = in->ip_offset + (in->key.of.ip_version == 6 ? sizeof(struct ipv6) : sizeof(struct ipv4));
  const __u32 field = l4 + (is_tcp ? offsetof(union l4, tcp.checksum) : offsetof(union l4, udp.checksum));
  if (in->key.of.outer_bytes != 0 || skb->gso_size != 0)
    return goes_on;
  const long unfinished = is_unfinished(skb, field, in->l4_checksum);
  if (unfinished <= 0)
    return unfinished == 0 ? goes_on : dropped;

  __u64 bytes = frame_bytes - l4;
  if (bytes > most_message_bytes)
    return for_lcore;
  CLAMP(bytes, 8, most_message_bytes);
  if (bpf_skb_load_bytes(skb, l4, copy->bytes, bytes) != 0)
    return for_lcore;
  __u16 checksum = checksum_of(copy, bytes);
  const long cut = bpf_skb_change_tail(skb, field + 1, 0);
  if (cut != 0)
    return cut == -EINVAL ? goes_on : for_lcore;
  if (checksum == 0 && !is_tcp) // RFC 768
    checksum = 0xffff;
  if (bpf_skb_change_tail(skb, frame_bytes, 0) != 0 || bpf_skb_store_bytes(skb, l4, copy->bytes, bytes, 0) != 0 ||
      bpf_skb_store_bytes(skb, field, &checksum, sizeof checksum, 0) != 0)
    return dropped;
  in->l4_checksum = checksum;
  return is_unfinished(skb, field, checksum) == 0 ? goes_on : dropped;
}

/// @param is_marked the kernel notes that the frame is a tunnel's, so that it or a device finds the inner headers.
static __always_inline long grow(struct __sk_buff* skb, __u32 bytes, int is_marked) {
  const __u64 as_tunnel = BPF_F_ADJ_ROOM_FIXED_GSO | BPF_F_ADJ_ROOM_ENCAP_L4_UDP |
                          (bytes == tc_outer_bytes_v6 ? BPF_F_ADJ_ROOM_ENCAP_L3_IPV6 : BPF_F_ADJ_ROOM_ENCAP_L3_IPV4);
  return bpf_skb_adjust_room(skb, bytes, BPF_ADJ_ROOM_MAC, is_marked ? as_tunnel : 0);
}

static __always_inline long shrink(struct __sk_buff* skb, __u32 bytes, int takes_marks_off, int is_v6) {
  const __u64 as_tunnel = BPF_F_ADJ_ROOM_FIXED_GSO | decap_l4_udp | (is_v6 ? decap_l3_ipv6 : decap_l3_ipv4);
  return bpf_skb_adjust_room(skb, -(__s32)bytes, BPF_ADJ_ROOM_MAC, takes_marks_off ? as_tunnel : 0);
}

/// Makes room for outer headers, or takes them off. REQUIRES: the frame has no tags.
static __always_inline long resize(struct __sk_buff* skb, int whole_frames, const struct frame* in) {
  if (in->key.of.outer_bytes != 0)
    return shrink(skb, in->key.of.outer_bytes, whole_frames, in->key.of.ip_version == 6);
  if (in->action.outer_bytes == 0)
    return 0;
  if (skb->len > ETH_HLEN + in->ip_bytes && bpf_skb_change_tail(skb, ETH_HLEN + in->ip_bytes, 0) != 0) // padding
    return -1;
  // Marks survive a veth, and a frame that has them can't enter another tunnel. So a kernel that can't take them off
  // gives them only to the frames that need them.
  return grow(skb, in->action.outer_bytes, whole_frames || may_need_device(skb, in));
}

static __always_inline long push_tags(struct __sk_buff* skb, const __u16 tags[2]) {
  long failed = 0;
  for (int i = 1; i >= 0; --i)
    if (tags[i] != 0)
      failed |= bpf_skb_vlan_push(skb, bpf_htons((tags[i] & tc_service_tag) != 0 ? ETH_P_8021AD : ETH_P_8021Q),
                                  tags[i] & vlan_id_mask);
  return failed;
}

/// Takes the tags off, and then resize(). If that is `for_lcore`, the frame is as it was but for its VLAN priorities.
static __always_inline enum fate unwrap(struct __sk_buff* skb, int whole_frames, const struct frame* in) {
  for (int i = 0; i < 2; ++i)
    if (in->key.of.tags[i] != 0 && bpf_skb_vlan_pop(skb) != 0)
      return dropped;
  if (resize(skb, whole_frames, in) == 0)
    return goes_on;
  return push_tags(skb, in->key.of.tags) == 0 ? for_lcore : dropped;
}

static __always_inline long write_outer_headers(struct __sk_buff* skb, struct frame* in, __u8 ttl) {
  const __be16 udp_bytes = bpf_htons(tc_outer_bytes_v4 - sizeof(struct ipv4) + in->ip_bytes);
  if (in->action.outer_bytes == tc_outer_bytes_v6) {
    struct ipv6* outer = (struct ipv6*)in->action.outer;
    outer->first_word = bpf_htonl(6U << 28 | (__u32)in->traffic_class << 20);
    outer->payload_bytes = udp_bytes;
    outer->ttl = ttl;
    ((union l4*)(outer + 1))->udp.bytes = udp_bytes;
    return bpf_skb_store_bytes(skb, ETH_HLEN, outer, tc_outer_bytes_v6, BPF_F_RECOMPUTE_CSUM);
  }
  struct ipv4* outer = (struct ipv4*)in->action.outer;
  outer->traffic_class = in->traffic_class;
  outer->bytes = bpf_htons(tc_outer_bytes_v4 + in->ip_bytes);
  outer->ttl = ttl;
  set_checksum(outer);
  ((union l4*)(outer + 1))->udp.bytes = udp_bytes;
  return bpf_skb_store_bytes(skb, ETH_HLEN, outer, tc_outer_bytes_v4, BPF_F_RECOMPUTE_CSUM);
}

/// The helper knows whether the checksum is finished, or left to a device.
static __always_inline long translate(struct __sk_buff* skb, struct frame* in) {
  const struct tc_action* action = &in->action;
  const int is_v6 = in->key.of.ip_version == 6, is_tcp = in->key.of.protocol == IPPROTO_TCP;
  const __u32 at = ETH_HLEN + action->outer_bytes, l4 = at + (is_v6 ? sizeof(struct ipv6) : sizeof(struct ipv4));
  const __u32 field = l4 + (is_tcp ? offsetof(union l4, tcp.checksum) : offsetof(union l4, udp.checksum));
  const __u64 of_word = sizeof(__u32) | (is_tcp ? 0 : BPF_F_MARK_MANGLED_0);
  long failed = bpf_l4_csum_replace(skb, field, in->key.of.ports, action->ports, of_word);
  failed |= bpf_skb_store_bytes(skb, l4, &action->ports, sizeof action->ports, 0);
  for (int i = 0; i < 8 && (is_v6 || i < 2); ++i)
    failed |= bpf_l4_csum_replace(skb, field, in->key.of.addresses[i], action->addresses[i], of_word | BPF_F_PSEUDO_HDR);
  if (is_v6)
    return failed | bpf_skb_store_bytes(skb, at + offsetof(struct ipv6, addresses), action->addresses,
                                        sizeof action->addresses, BPF_F_RECOMPUTE_CSUM);
  __builtin_memcpy(in->ip.v4.addresses, action->addresses, sizeof in->ip.v4.addresses);
  set_checksum(&in->ip.v4);
  return failed | bpf_skb_store_bytes(skb, at, &in->ip.v4, sizeof(struct ipv4), BPF_F_RECOMPUTE_CSUM);
}

static __always_inline long write_headers(struct __sk_buff* skb, struct frame* in) {
  struct tc_action* action = &in->action;
  const __u8 ttl = in->ttl - action->decrements_ttl;
  const int is_v6 = in->key.of.ip_version == 6;
  long failed = action->outer_bytes != 0 ? write_outer_headers(skb, in, ttl) : 0;
  if (ttl != (is_v6 ? in->ip.v6.ttl : in->ip.v4.ttl)) {
    if (is_v6)
      in->ip.v6.ttl = ttl;
    else {
      in->ip.v4.ttl = ttl;
      set_checksum(&in->ip.v4);
    }
    failed |= bpf_skb_store_bytes(skb, ETH_HLEN + action->outer_bytes, &in->ip, sizeof(struct ipv4), BPF_F_RECOMPUTE_CSUM);
  }
  if (action->translates)
    failed |= translate(skb, in);
  const int leaves_as_v6 = action->outer_bytes != 0 ? action->outer_bytes == tc_outer_bytes_v6 : is_v6;
  struct ethhdr link = {.h_proto = bpf_htons(leaves_as_v6 ? ETH_P_IPV6 : ETH_P_IP)};
  __builtin_memcpy(&link, action->macs, sizeof action->macs);
  failed |= bpf_skb_store_bytes(skb, 0, &link, sizeof link, 0);
  return failed | push_tags(skb, action->tags);
}

static __always_inline __u32 segments_of(const struct frame* in, __u32 segment_bytes) {
  const __u32 payload_bytes = in->ip_bytes - in->header_bytes;
  return segment_bytes != 0 && payload_bytes != 0 ? (payload_bytes - 1) / segment_bytes + 1 : 1;
}

static __always_inline void count(struct tc_entry* entry, const struct frame* in, __u32 segment_bytes) {
  const __u32 packets = segments_of(in, segment_bytes), ip_bytes = in->ip_bytes + (packets - 1) * in->header_bytes;
  __sync_fetch_and_add(&entry->packets, packets);
  __sync_fetch_and_add(&entry->ip_bytes, ip_bytes);
  if ((in->meters[meter_up] | in->meters[meter_down]) == 0)
    return;
  const __u64 now_ns = bpf_ktime_get_coarse_ns();
  meter_charge(meter_of(in, meter_up), meter_up, ip_bytes, now_ns);
  meter_charge(meter_of(in, meter_down), meter_down, ip_bytes, now_ns);
}

static __always_inline int leave(struct tc_device* device) {
  ++device->left;
  return TC_ACT_UNSPEC;
}

/// @return how many bytes of the frame the socket gets.
SEC("socket") int glocal_filter(struct __sk_buff* skb) {
  const __u32 first = 0, ifindex = skb->ifindex;
  struct tc_control* state = bpf_map_lookup_elem(&control, &first);
  struct tc_device* device = bpf_map_lookup_elem(&devices, &ifindex);
  struct workspace* work = bpf_map_lookup_elem(&scratch, &first);
  if (!state || !device || !work)
    return -1;
  device->verdict = to_lcore;
  if (device->unanswered >= most_unanswered)
    return -1;
  ++device->unanswered;
  if (!match(skb, state, &work->in))
    return -1;
  device->verdict = to_kernel;
  return 0;
}

SEC("tc") int glocal_forward(struct __sk_buff* skb) {
  const __u32 first = 0, ifindex = skb->ifindex;
  struct tc_control* state = bpf_map_lookup_elem(&control, &first);
  struct tc_device* device = bpf_map_lookup_elem(&devices, &ifindex);
  struct workspace* work = bpf_map_lookup_elem(&scratch, &first);
  if (!state || !device || !work)
    return TC_ACT_UNSPEC;
  const __u32 verdict = device->verdict;
  device->verdict = no_socket;
  device->unanswered = 0;
  if (verdict == to_lcore)
    return leave(device);

  struct frame* in = &work->in;
  const int is_matched = verdict == to_kernel && in->key.of.ifindex == ifindex && in->bytes == skb->len;
  struct tc_entry* entry = is_matched ? bpf_map_lookup_elem(&entries, &in->slot) : match(skb, state, in);
  if (entry && exceeds_plan(in)) {
    __sync_fetch_and_add(&entry->policed, segments_of(in, skb->gso_size));
    return TC_ACT_SHOT;
  }
  enum fate fate = entry ? check_checksum(skb, in, &work->copy) : for_lcore;
  if (fate == goes_on)
    fate = unwrap(skb, state->whole_frames, in);
  if (fate == dropped)
    return TC_ACT_SHOT;
  if (!entry || fate == for_lcore) {
    if (verdict == no_socket)
      return leave(device);
    // The kernel refuses this frame, or another program has changed it since the filter saw it.
    skb->mark = handed_back;
    return bpf_redirect(ifindex, BPF_F_INGRESS);
  }
  if (write_headers(skb, in) != 0) // out of memory
    return TC_ACT_SHOT;
  count(entry, in, skb->gso_size);
  // A device without offloads has the kernel segment the frame and finish its checksums.
  return bpf_redirect(in->action.ifindex, 0);
}

/// Run once on a sample frame. @return 1 if a packet can enter a tunnel again after it has left one.
SEC("tc") int glocal_probe(struct __sk_buff* skb) {
  const __u32 bytes = tc_outer_bytes_v4;
  return grow(skb, bytes, 1) == 0 && shrink(skb, bytes, 1, 0) == 0 && grow(skb, bytes, 1) == 0;
}
