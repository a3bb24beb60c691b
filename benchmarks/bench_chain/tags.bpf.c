// A host behind an access network: what it sends gets an 802.1Q tag and an 802.1ad tag, and what it gets loses both.

#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

SEC("tc/egress") int push_tags(struct __sk_buff* skb) {
  if (bpf_skb_vlan_push(skb, bpf_htons(ETH_P_8021Q), INNER_VLAN) != 0 ||
      bpf_skb_vlan_push(skb, bpf_htons(ETH_P_8021AD), OUTER_VLAN) != 0)
    return TC_ACT_SHOT;
  return TC_ACT_OK;
}

SEC("tc/ingress") int pop_tags(struct __sk_buff* skb) {
  if (!skb->vlan_present || (skb->vlan_tci & 0xfff) != OUTER_VLAN || bpf_skb_vlan_pop(skb) != 0 ||
      !skb->vlan_present || (skb->vlan_tci & 0xfff) != INNER_VLAN || bpf_skb_vlan_pop(skb) != 0)
    return TC_ACT_SHOT;
  return TC_ACT_OK;
}
