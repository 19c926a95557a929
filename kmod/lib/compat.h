/* SPDX-License-Identifier: GPL-2.0 */
/*
 * All differences between kernel versions are handled here. The code is written against the newest
 * interface, which this file emulates on older kernels. The HAVE_* macros come from
 * compat-probe.sh, which detects each feature by compiling a test.
 */
#ifndef PBFT_LIB_COMPAT_H
#define PBFT_LIB_COMPAT_H

#include <linux/eventfd.h>
#include <linux/hrtimer.h>
#include <linux/interrupt.h>
#include <linux/sched/mm.h>
#include <linux/workqueue.h>
#include <net/genetlink.h>
#include <net/udp_tunnel.h>
#include "compat-probed.h"

#ifdef HAVE_CRYPTO_UTILS_H
#include <crypto/utils.h>	/* crypto_memneq() */
#else
#include <crypto/algapi.h>
#endif

/*
 * Distributions may omit the Curve25519 library. The module then cannot derive keys from key pairs,
 * and userspace must supply each pairwise key directly (raw keys).
 */
#if IS_REACHABLE(CONFIG_CRYPTO_LIB_CURVE25519)
#define HAVE_CURVE25519 1
#include <crypto/curve25519.h>
#endif

/*
 * Like set_active_memcg(). In a softirq that uses a variable of the CPU, and since Linux 6.18 the
 * softirqs of PREEMPT_RT can preempt each other. Two of them would leave our cgroup behind in that
 * variable, so there we charge nobody.
 */
static inline struct mem_cgroup *pbft_charge_to(struct mem_cgroup *memcg)
{
	return IS_ENABLED(CONFIG_PREEMPT_RT) && !in_task() ? NULL : set_active_memcg(memcg);
}

static inline void pbft_compat_hrtimer_setup(struct hrtimer *timer,
					     enum hrtimer_restart (*fn)(struct hrtimer *))
{
#ifdef HAVE_HRTIMER_SETUP
	hrtimer_setup(timer, fn, CLOCK_MONOTONIC, HRTIMER_MODE_ABS_SOFT);
#else
	hrtimer_init(timer, CLOCK_MONOTONIC, HRTIMER_MODE_ABS_SOFT);
	timer->function = fn;
#endif
}

/* Work that runs in softirq context. Kernels without the BH workqueue use a tasklet. */
#ifdef HAVE_BH_WORKQUEUE
#define pbft_compat_bh_work	work_struct
#define pbft_compat_bh_init	INIT_WORK
#else
#define pbft_compat_bh_work	tasklet_struct
#define pbft_compat_bh_init	tasklet_setup
#endif

static inline void pbft_compat_bh_queue(struct pbft_compat_bh_work *work)
{
#ifdef HAVE_BH_WORKQUEUE
	queue_work(system_bh_wq, work);
#else
	tasklet_schedule(work);
#endif
}

/* Wait until @work is neither queued nor running. It may queue itself again meanwhile. */
static inline void pbft_compat_bh_drain(struct pbft_compat_bh_work *work)
{
#ifdef HAVE_BH_WORKQUEUE
	while (flush_work(work))
		cond_resched();
#else
	tasklet_kill(work);
#endif
}

static inline void pbft_compat_eventfd_signal(struct eventfd_ctx *ctx)
{
#ifdef HAVE_EVENTFD_SIGNAL_ONE
	eventfd_signal(ctx);
#else
	eventfd_signal(ctx, 1);
#endif
}

static inline void pbft_compat_tunnel_setup(struct net *net, struct socket *sock,
					    struct udp_tunnel_sock_cfg *cfg)
{
#ifdef HAVE_UDP_TUNNEL_SOCK_SK
	setup_udp_tunnel_sock(net, sock->sk, cfg);
#else
	setup_udp_tunnel_sock(net, sock, cfg);
#endif
}

static inline void pbft_compat_tunnel_release(struct socket *sock)
{
#ifdef HAVE_UDP_TUNNEL_RELEASE_SK
	udp_tunnel_sock_release(sock->sk);
#else
	udp_tunnel_sock_release(sock);
#endif
}

#if IS_ENABLED(CONFIG_IPV6)
#ifndef HAVE_IPV6_STUB
#include <net/ipv6.h>
#endif

static inline struct dst_entry *pbft_compat_route6(struct net *net, struct sock *sk,
						   struct flowi6 *fl)
{
#ifdef HAVE_IPV6_STUB
	return ipv6_stub->ipv6_dst_lookup_flow(net, sk, fl, NULL);
#else
	return ip6_dst_lookup_flow(net, sk, fl, NULL);
#endif
}
#endif

#ifdef HAVE_GENL_MCAST_CAP_NET_ADMIN
#define PBFT_COMPAT_MCGRP_FLAGS GENL_MCAST_CAP_NET_ADMIN
#else
#define PBFT_COMPAT_MCGRP_FLAGS GENL_UNS_ADMIN_PERM
#endif

#endif /* PBFT_LIB_COMPAT_H */
