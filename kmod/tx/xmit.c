// SPDX-License-Identifier: GPL-2.0
/* Allocates packets, and routes them to a peer, with a cached route for each. */
#include <linux/udp.h>
#include <net/addrconf.h>
#include <net/ip.h>
#include <net/ip6_route.h>
#include <net/route.h>
#include "lib/compat.h"
#include "ip_output.h"
#include "xmit.h"

/* Space for the link, IP and UDP headers, rounded up so that the payload is 8-byte aligned. */
#define HEADROOM	ALIGN(LL_MAX_HEADER + sizeof(struct ipv6hdr) + \
			      sizeof(struct udphdr), 8)

bool pbft_outgoing_alloc(struct pbft_outgoing *out, u32 len)
{
	out->buf = NULL;
	out->skb = alloc_skb(HEADROOM + len, GFP_ATOMIC | __GFP_NOWARN);
	if (likely(out->skb))
		skb_reserve(out->skb, HEADROOM);
	else
		out->buf = pbft_buf_alloc(len);
	return out->skb || out->buf;
}

/*
 * Allocate an skb for @count datagrams of @each bytes. The network stack handles it as one packet,
 * and segments it as late as it can (UDP_SEGMENT).
 */
bool pbft_outgoing_alloc_gso_unaligned(struct pbft_outgoing *out, u32 count, u32 each)
{
	struct sk_buff *skb;

	if (count < 2 || count * each > PBFT_GSO_BYTES_MAX || !READ_ONCE(pbft_offload))
		return false;
	skb = alloc_skb(HEADROOM + count * each, GFP_NOWAIT | __GFP_NOWARN);
	if (!skb)
		return false;
	skb_reserve(skb, HEADROOM);
	skb->ip_summed = CHECKSUM_PARTIAL;
	skb->csum_start = HEADROOM - sizeof(struct udphdr);
	skb->csum_offset = offsetof(struct udphdr, check);
	skb_shinfo(skb)->gso_type = SKB_GSO_UDP_L4;
	skb_shinfo(skb)->gso_size = each;
	skb_shinfo(skb)->gso_segs = count;
	*out = (struct pbft_outgoing){ .skb = skb };
	return true;
}

bool pbft_outgoing_alloc_gso(struct pbft_outgoing *out, u32 count, u32 each)
{
	/* the caller builds each message in place, so each one's header must be 8-byte aligned */
	return IS_ALIGNED(each, 8) && pbft_outgoing_alloc_gso_unaligned(out, count, each);
}

void pbft_outgoing_free(struct pbft_outgoing *out)
{
	consume_skb(out->skb);	/* it never became a datagram */
	pbft_buf_put(out->buf);
}

/* Copy @buf into an skb that consists of single pages, and put it. Return NULL if out of memory. */
static struct sk_buff *paged_copy(struct pbft_buf *buf)
{
	struct sk_buff *skb;
	int err;

	skb = alloc_skb_with_frags(HEADROOM, buf->len, 0, &err, GFP_ATOMIC | __GFP_NOWARN);
	if (skb) {
		skb_reserve(skb, HEADROOM);
		skb->len = buf->len;
		skb->data_len = buf->len;
		skb_store_bits(skb, 0, buf->data, buf->len);
	}
	pbft_buf_put(buf);
	return skb;
}

/* NET_XMIT_CN only signals congestion, so it counts as sent, as it does for tunnels. */
static enum pbft_stat outcome(int err)
{
	return net_xmit_eval(err) ? PBFT_STAT_TX_ERRORS : PBFT_STAT_TX_PACKETS;
}

static enum pbft_stat discard(struct sk_buff *skb, enum pbft_stat why)
{
	kfree_skb_reason(skb, SKB_DROP_REASON_IP_OUTNOROUTES);
	return why;
}

/*
 * An instance that listens on all addresses answers from the one that the request reached (RFC
 * 1122, section 4.1.3.5). If the machine no longer has that address, the route chooses another.
 */
static struct rtable *route4(struct net *net, struct sock *sk, struct flowi4 *fl, __be32 reached)
{
	struct flowi4 exact;
	struct rtable *rt;

	security_sk_classify_flow(sk, flowi4_to_flowi_common(fl));
	if (!fl->saddr && reached) {
		exact = *fl;
		exact.saddr = reached;
		rt = ip_route_output_flow(net, &exact, sk);
		if (!IS_ERR(rt)) {
			*fl = exact;
			return rt;
		}
	}
	return ip_route_output_flow(net, fl, sk);
}

/* Route and send @skb, which is always consumed. Return the counter for what became of it. */
static enum pbft_stat xmit4(struct pbft_instance *inst, struct sock *sk, struct dst_cache *cache,
			    const struct pbft_path *to, struct sk_buff *skb)
{
	const struct sockaddr_in *from = &inst->conf.listen.in;
	struct flowi4 fl = {
		.saddr = from->sin_addr.s_addr,
		.daddr = to->remote.in.sin_addr.s_addr,
		.fl4_sport = from->sin_port,
		.fl4_dport = to->remote.in.sin_port,
		.flowi4_oif = inst->ifindex,
		.flowi4_proto = IPPROTO_UDP,
	};
	struct rtable *rt;

	rt = dst_cache_get_ip4(cache, &fl.saddr);
	if (!rt) {
		rt = route4(inst->net, sk, &fl, to->local.in.s_addr);
		if (IS_ERR(rt))
			return discard(skb, PBFT_STAT_TX_NO_ROUTE);
		dst_cache_set_ip4(cache, &rt->dst, fl.saddr);
	}
	return outcome(pbft_output4(inst->net, sk, rt, &fl, skb));
}

static enum pbft_stat xmit6(struct pbft_instance *inst, struct sock *sk, struct dst_cache *cache,
			    const struct pbft_path *to, struct sk_buff *skb)
{
#if IS_ENABLED(CONFIG_IPV6)
	const struct sockaddr_in6 *from = &inst->conf.listen.in6;
	struct flowi6 fl = {
		.saddr = from->sin6_addr,
		.daddr = to->remote.in6.sin6_addr,
		.fl6_sport = from->sin6_port,
		.fl6_dport = to->remote.in6.sin6_port,
		.flowi6_oif = to->remote.in6.sin6_scope_id ?: inst->ifindex,
		.flowi6_proto = IPPROTO_UDP,
	};
	struct dst_entry *dst;

	dst = dst_cache_get_ip6(cache, &fl.saddr);
	if (!dst) {
		/* As in route4(), but an IPv6 route lookup does not check the source. */
		if (ipv6_addr_any(&fl.saddr) &&
		    ipv6_chk_addr(inst->net, &to->local.in6,
				  dev_get_by_index_rcu(inst->net, inst->ifindex), 0))
			fl.saddr = to->local.in6;
		security_sk_classify_flow(sk, flowi6_to_flowi_common(&fl));
		dst = pbft_compat_route6(inst->net, sk, &fl);
		if (IS_ERR(dst))
			return discard(skb, PBFT_STAT_TX_NO_ROUTE);
		dst_cache_set_ip6(cache, dst, &fl.saddr);
	}
	return outcome(pbft_output6(inst->net, sk, dst, &fl, skb));
#else
	return discard(skb, PBFT_STAT_TX_NO_ROUTE);
#endif
}

static void xmit(struct pbft_instance *inst, struct socket *sock,
		 struct pbft_peer *peer, const struct pbft_path *to,
		 struct dst_cache *cache, struct pbft_outgoing *out)
{
	struct sk_buff *skb = out->skb ?: paged_copy(out->buf);
	enum pbft_stat stat;
	u32 len, count;

	if (!skb) {
		pbft_count(inst, PBFT_STAT_TX_NOMEM);
		return;
	}
	len = skb->len;
	count = skb_shinfo(skb)->gso_segs ?: 1;
	/* Allow IP fragmentation, because nothing would handle a path MTU error. */
	skb->ignore_df = 1;
	local_bh_disable();	/* for the route cache, which is per CPU */
	if (!to->remote.family || to->remote.family != inst->conf.listen.family)
		stat = discard(skb, PBFT_STAT_TX_NO_ADDRESS);
	else if (to->remote.family == AF_INET)
		stat = xmit4(inst, sock->sk, cache, to, skb);
	else
		stat = xmit6(inst, sock->sk, cache, to, skb);
	local_bh_enable();
	pbft_count_add(inst, stat, count);
	if (stat != PBFT_STAT_TX_PACKETS)
		return;
	pbft_count_add(inst, PBFT_STAT_TX_BYTES, len);
	if (peer)
		atomic_long_add(count, &(peer->owner ?: peer)->stats.tx);
}

void pbft_xmit(struct pbft_instance *inst, struct socket *sock,
	       struct pbft_peer *peer, struct pbft_outgoing *out)
{
	struct pbft_path to = pbft_peer_path(peer);

	xmit(inst, sock, peer, &to, &peer->dst, out);
}

void pbft_xmit_to(struct pbft_instance *inst, struct socket *sock,
		  struct pbft_peer *peer, const struct pbft_path *to,
		  struct pbft_outgoing *out)
{
	struct dst_cache none = {};	/* an empty cache, which never hits and stores nothing */

	xmit(inst, sock, peer, to, &none, out);
}
