#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Write a header of HAVE_* macros for the target kernel, by compiling a short test program for
# each feature. The version number is not enough, because distributions backport features.
#
# usage: PROBE_CC="COMPILER FLAGS" compat-probe.sh HEADER

header=$1
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT

# compile FILE: compile it with Kbuild's flags
compile()
{
	sh -c "$PROBE_CC \"\$@\"" cc '-DKBUILD_MODNAME="probe"' '-DKBUILD_BASENAME="probe"' \
		-D__KBUILD_MODNAME=probe \
		-Werror=implicit-function-declaration -Werror=incompatible-pointer-types \
		-Werror=int-conversion -c -o "$work/probe.o" "$1"
}

# probe NAME: try to compile the program on standard input
probe()
{
	cat > "$work/probe.c"
	if compile "$work/probe.c" 2> /dev/null; then
		echo "#define $1 1"
	else
		echo "/* no $1 */"
	fi
}

{
echo '/* Written by compat-probe.sh. */'

# Sanity check: if even this fails to compile, the probes below are meaningless.
printf '#include <net/udp_tunnel.h>\n#include <net/genetlink.h>\n' > "$work/base.c"
compile "$work/base.c" || exit 1

probe HAVE_CRYPTO_UTILS_H <<END
#include <crypto/utils.h>
unsigned long f(const void *a, const void *b);
unsigned long f(const void *a, const void *b)
{
	return crypto_memneq(a, b, 16);
}
END

probe HAVE_HRTIMER_SETUP <<END
#include <linux/hrtimer.h>
void f(struct hrtimer *t, enum hrtimer_restart (*fn)(struct hrtimer *));
void f(struct hrtimer *t, enum hrtimer_restart (*fn)(struct hrtimer *))
{
	hrtimer_setup(t, fn, CLOCK_MONOTONIC, HRTIMER_MODE_ABS_SOFT);
}
END

probe HAVE_BH_WORKQUEUE <<END
#include <linux/workqueue.h>
bool f(struct work_struct *work);
bool f(struct work_struct *work)
{
	return queue_work(system_bh_wq, work);
}
END

probe HAVE_UDP_TUNNEL_SOCK_SK <<END
#include <net/udp_tunnel.h>
void f(struct net *net, struct sock *sk, struct udp_tunnel_sock_cfg *cfg);
void f(struct net *net, struct sock *sk, struct udp_tunnel_sock_cfg *cfg)
{
	setup_udp_tunnel_sock(net, sk, cfg);
}
END

probe HAVE_UDP_TUNNEL_RELEASE_SK <<END
#include <net/udp_tunnel.h>
void f(struct sock *sk);
void f(struct sock *sk)
{
	udp_tunnel_sock_release(sk);
}
END

probe HAVE_IPV6_STUB <<END
#include <net/ipv6_stubs.h>
struct dst_entry *f(struct net *net, struct sock *sk, struct flowi6 *fl);
struct dst_entry *f(struct net *net, struct sock *sk, struct flowi6 *fl)
{
	return ipv6_stub->ipv6_dst_lookup_flow(net, sk, fl, NULL);
}
END

probe HAVE_GENL_MCAST_CAP_NET_ADMIN <<END
#include <net/genetlink.h>
struct genl_multicast_group f = { .flags = GENL_MCAST_CAP_NET_ADMIN };
END

probe HAVE_EVENTFD_SIGNAL_ONE <<END
#include <linux/eventfd.h>
void f(struct eventfd_ctx *ctx);
void f(struct eventfd_ctx *ctx)
{
	eventfd_signal(ctx);
}
END

probe HAVE_HMAC_SHA256 <<END
#include <crypto/sha2.h>
void f(struct hmac_sha256_key *key, const u8 *raw);
void f(struct hmac_sha256_key *key, const u8 *raw)
{
	hmac_sha256_preparekey(key, raw, 32);
}
END

probe HAVE_EXTACK_BUFFER <<END
#include <linux/netlink.h>
char *f(struct netlink_ext_ack *e);
char *f(struct netlink_ext_ack *e)
{
	return e->_msg_buf;
}
END
} > "$work/header" || exit 1
mv "$work/header" "$header"
