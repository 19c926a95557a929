/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Adds the UDP and IP headers to a routed packet, and hands it to the IP layer. The UDP tunnel
 * helpers do the same, but report a failure only to a tunnel's net_device, and we have none.
 */
#ifndef PBFT_TX_IP_OUTPUT_H
#define PBFT_TX_IP_OUTPUT_H

#include <linux/random.h>
#include <net/ip.h>
#include <net/ip6_checksum.h>
#include <net/ip6_route.h>
#include <net/route.h>
#include <net/udp.h>

static inline void pbft_push_udp(struct sk_buff *skb, __be16 source, __be16 dest)
{
	struct udphdr *uh = skb_push(skb, sizeof(*uh));

	skb_reset_transport_header(skb);
	*uh = (struct udphdr){ .source = source, .dest = dest, .len = htons(skb->len) };
}

/* Consumes @rt and @skb. Return 0, a NET_XMIT_* code of the qdisc, or -errno. */
static inline int pbft_output4(struct net *net, struct sock *sk, struct rtable *rt,
			       const struct flowi4 *fl, struct sk_buff *skb)
{
	struct iphdr *iph;

	pbft_push_udp(skb, fl->fl4_sport, fl->fl4_dport);
	udp_set_csum(false, skb, fl->saddr, fl->daddr, skb->len);
	iph = skb_push(skb, sizeof(*iph));
	skb_reset_network_header(skb);
	*iph = (struct iphdr){
		.version = 4, .ihl = sizeof(*iph) / 4, .ttl = ip4_dst_hoplimit(&rt->dst),
		.protocol = IPPROTO_UDP,
	};
	iph->saddr = fl->saddr;
	iph->daddr = fl->daddr;
	/* A random id is as hard to guess as one from __ip_select_ident(), and much cheaper. */
	iph->id = htons(get_random_u16());
	skb_dst_set(skb, &rt->dst);
	return ip_local_out(net, sk, skb);
}

#if IS_ENABLED(CONFIG_IPV6)
/* Like pbft_output4(). */
static inline int pbft_output6(struct net *net, struct sock *sk, struct dst_entry *dst,
			       const struct flowi6 *fl, struct sk_buff *skb)
{
	struct ipv6hdr *ip6h;

	pbft_push_udp(skb, fl->fl6_sport, fl->fl6_dport);
	udp6_set_csum(false, skb, &fl->saddr, &fl->daddr, skb->len);
	ip6h = skb_push(skb, sizeof(*ip6h));
	skb_reset_network_header(skb);
	ip6_flow_hdr(ip6h, 0, 0);
	ip6h->nexthdr = IPPROTO_UDP;
	ip6h->hop_limit = ip6_dst_hoplimit(dst);
	ip6h->saddr = fl->saddr;
	ip6h->daddr = fl->daddr;
	skb_dst_set(skb, dst);
	return ip6_local_out(net, sk, skb);
}
#endif

#endif /* PBFT_TX_IP_OUTPUT_H */
