// SPDX-License-Identifier: GPL-2.0
/*
 * One kernel UDP socket for each instance, IPv4 or IPv6, bound to the endpoint
 * that the configuration names as ours. Datagrams come in by encap_rcv in
 * softirq.
 */
#include <linux/inet.h>
#include <linux/udp.h>
#include "lib/compat.h"
#include "receive.h"

static int encap_rcv(struct sock *sk, struct sk_buff *skb)
{
	struct pbft_instance *inst = rcu_dereference_sk_user_data(sk);

	if (likely(inst))
		pbft_receive_skb(inst, skb);
	else	/* the instance is going down */
		kfree_skb_reason(skb, SKB_DROP_REASON_NO_SOCKET);
	return 0;
}

static void port_cfg(struct udp_port_cfg *cfg, const union pbft_addr *listen)
{
	memset(cfg, 0, sizeof(*cfg));
	cfg->family = listen->family;
	cfg->use_udp_checksums = true;
#if IS_ENABLED(CONFIG_IPV6)
	if (cfg->family == AF_INET6) {
		cfg->local_ip6 = listen->in6.sin6_addr;
		cfg->local_udp_port = listen->in6.sin6_port;
		cfg->bind_ifindex = listen->in6.sin6_scope_id;
		cfg->use_udp6_tx_checksums = true;
		cfg->use_udp6_rx_checksums = true;
		cfg->ipv6_v6only = true;
		return;
	}
#endif
	cfg->local_ip = listen->in.sin_addr;
	cfg->local_udp_port = listen->in.sin_port;
}

static const char *open_error(int err)
{
	switch (err) {
	case -EADDRINUSE:
		return "the local replica's endpoint is in use by another socket";
	case -EADDRNOTAVAIL:
		return "the local replica's endpoint is not an address in this network namespace";
	case -EAFNOSUPPORT:
	case -EPFNOSUPPORT:
		return "this kernel lacks the address family of the local replica's endpoint";
	case -ENODEV:
		return "the network interface of the local replica's endpoint does not exist";
	case -ENOMEM:
		return "no memory for the socket";
	}
	return "the socket for the local replica's endpoint cannot be opened";
}

int pbft_socket_open(struct pbft_instance *inst, const char **why)
{
	struct udp_tunnel_sock_cfg tunnel = {
		.sk_user_data = inst,
		.encap_type = 1,
		.encap_rcv = encap_rcv,
	};
	struct udp_port_cfg port;
	struct socket *sock;
	int err;

	port_cfg(&port, &inst->conf.listen);
	err = udp_sock_create(inst->net, &port, &sock);
	if (err) {
		*why = open_error(err);
		return err;
	}
	sock->sk->sk_allocation = GFP_ATOMIC;
	rcu_assign_pointer(inst->sock, sock);
	pbft_compat_tunnel_setup(inst->net, sock, &tunnel);
	return 0;
}

bool pbft_socket_hide(struct pbft_instance *inst)
{
	struct socket *sock = rcu_dereference_protected(inst->sock, true);

	if (!sock)
		return false;
	inst->closing = sock;
	/* Clear both pointers: senders use inst->sock, and receivers use sk_user_data. */
	RCU_INIT_POINTER(inst->sock, NULL);
	rcu_assign_sk_user_data(sock->sk, NULL);
	return true;
}

void pbft_socket_close(struct pbft_instance *inst)
{
	if (pbft_socket_hide(inst))
		synchronize_net();
	if (inst->closing)
		pbft_compat_tunnel_release(inst->closing);
	inst->closing = NULL;
}
