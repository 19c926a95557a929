// SPDX-License-Identifier: GPL-2.0
/*
 * One kernel UDP socket for each instance, IPv4 or IPv6, bound to the endpoint
 * that the configuration names as ours. Datagrams come in by encap_rcv in
 * softirq.
 */
#include <linux/inet.h>
#include <linux/udp.h>
#include <net/addrconf.h>
#include <net/route.h>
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

static void port_cfg(struct udp_port_cfg *cfg, const union pbft_addr *listen, u32 ifindex)
{
	memset(cfg, 0, sizeof(*cfg));
	cfg->bind_ifindex = ifindex;
	cfg->family = listen->family;
	cfg->use_udp_checksums = true;
#if IS_ENABLED(CONFIG_IPV6)
	if (cfg->family == AF_INET6) {
		cfg->local_ip6 = listen->in6.sin6_addr;
		cfg->local_udp_port = listen->in6.sin6_port;
		cfg->bind_ifindex = listen->in6.sin6_scope_id ?: ifindex;
		cfg->use_udp6_tx_checksums = true;
		cfg->use_udp6_rx_checksums = true;
		cfg->ipv6_v6only = true;
		return;
	}
#endif
	cfg->local_ip = listen->in.sin_addr;
	cfg->local_udp_port = listen->in.sin_port;
}

/* Is the address local in the VRF of @dev, or outside all VRFs if @dev belongs to none? */
static bool is_local(struct net *net, const struct net_device *dev, const union pbft_addr *addr)
{
#if IS_ENABLED(CONFIG_IPV6)
	if (addr->family == AF_INET6)
		return ipv6_chk_addr(net, &addr->in6.sin6_addr, dev, 0);
#endif
	return inet_addr_type_dev_table(net, dev, addr->in.sin_addr.s_addr) == RTN_LOCAL;
}

/* The socket cannot bind to our address. Does this namespace have it in another routing domain? */
static bool in_other_vrf(const struct pbft_instance *inst)
{
	struct net_device *dev;
	bool found = false;

	rcu_read_lock();
	for_each_netdev_rcu(inst->net, dev)
		if (inst->ifindex ? dev->ifindex != inst->ifindex && !netif_is_l3_slave(dev) :
				    netif_is_l3_master(dev))
			found |= is_local(inst->net, dev, &inst->conf.listen);
	rcu_read_unlock();
	return found;
}

static bool device_exists(struct net *net, u32 ifindex)
{
	struct net_device *dev = dev_get_by_index(net, ifindex);

	dev_put(dev);
	return dev;
}

static const char *open_error(const struct pbft_instance *inst, int err)
{
	if (err == -EADDRNOTAVAIL && in_other_vrf(inst))
		return "the local replica's endpoint is in another VRF than this command: see ip-vrf(8)";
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

	port_cfg(&port, &inst->conf.listen, inst->ifindex);
	if (inst->ifindex && !device_exists(inst->net, inst->ifindex))
		err = -ENODEV;
	else
		err = udp_sock_create(inst->net, &port, &sock);
	if (err) {
		*why = open_error(inst, err);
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
