// SPDX-License-Identifier: GPL-2.0
#include <grp.h>
#include <limits.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "admission.h"
#include "lib/cli/cli.h"

#define NO_ID		((u32)-1)
#define LOOPBACK_INDEX	1

struct values allowed_users, allowed_groups;

/* ---- who has connected ----------------------------------------------------------- */

/* Copy the address that @get returns for @fd. Return its family, or AF_UNSPEC. */
static u8 copy_address(int fd, typeof(getsockname) get, __be32 address[4], __be16 *port)
{
	union {
		struct sockaddr any;
		struct sockaddr_in v4;
		struct sockaddr_in6 v6;
	} a = { 0 };
	socklen_t len = sizeof(a);

	if (get(fd, &a.any, &len))
		return AF_UNSPEC;
	if (a.any.sa_family == AF_INET) {
		address[0] = a.v4.sin_addr.s_addr;
		*port = a.v4.sin_port;
	} else {
		memcpy(address, &a.v6.sin6_addr, sizeof(a.v6.sin6_addr));
		*port = a.v6.sin6_port;
	}
	return a.any.sa_family;
}

/* Ask the kernel who owns the socket at the other end of a connection on loopback. */
static u32 tcp_user(int fd)
{
	struct {
		struct nlmsghdr head;
		struct inet_diag_req_v2 body;
	} request = {
		.head.nlmsg_len = sizeof(request),
		.head.nlmsg_type = SOCK_DIAG_BY_FAMILY,
		.head.nlmsg_flags = NLM_F_REQUEST,
		.body = { .sdiag_protocol = IPPROTO_TCP, .idiag_states = ~0u },
	};
	struct {
		struct nlmsghdr head;
		struct inet_diag_msg body;
	} reply = { 0 };
	struct inet_diag_sockid *id = &request.body.id;
	const int diag = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
	bool found;

	if (diag < 0)
		return NO_ID;
	id->idiag_if = LOOPBACK_INDEX;
	id->idiag_cookie[0] = INET_DIAG_NOCOOKIE;
	id->idiag_cookie[1] = INET_DIAG_NOCOOKIE;
	request.body.sdiag_family = copy_address(fd, getpeername, id->idiag_src, &id->idiag_sport);
	found = request.body.sdiag_family &&
		copy_address(fd, getsockname, id->idiag_dst, &id->idiag_dport) &&
		send(diag, &request, sizeof(request), 0) == sizeof(request) &&
		recv(diag, &reply, sizeof(reply), MSG_DONTWAIT) == sizeof(reply) &&
		reply.head.nlmsg_type == SOCK_DIAG_BY_FAMILY;
	close(diag);
	/*
	 * A socket that its program has closed has no inode, and seems to be root's. Once it is
	 * gone, the kernel describes instead any socket that listens at its port.
	 */
	if (!found || !reply.body.idiag_inode || reply.body.idiag_state == TCP_LISTEN)
		return NO_ID;
	return reply.body.idiag_uid;
}

static u32 unix_user(int fd)
{
	struct ucred peer;
	socklen_t len = sizeof(peer);

	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) ? NO_ID : peer.uid;
}

/* ---- whom the operator has named ------------------------------------------------- */

static u32 number_in(const char *word)
{
	u64 id;

	return parse_value(&id, word, NUMBER(0, NO_ID - 1)) ? NO_ID : id;
}

static u32 user_named(const char *word)
{
	const struct passwd *user = getpwnam(word);

	return user ? user->pw_uid : number_in(word);
}

static u32 group_named(const char *word)
{
	const struct group *group = getgrnam(word);

	return group ? group->gr_gid : number_in(word);
}

static bool is_in_allowed_group(u32 uid)
{
	const struct passwd *user = allowed_groups.count ? getpwuid(uid) : NULL;
	static gid_t groups[NGROUPS_MAX];
	int count = NGROUPS_MAX;

	if (!user || getgrouplist(user->pw_name, user->pw_gid, groups, &count) < 0)
		return false;
	for (int i = 0; i < allowed_groups.count; i++) {
		const u32 gid = group_named(allowed_groups.v[i]);

		for (int k = 0; gid != NO_ID && k < count; k++)
			if (groups[k] == gid)
				return true;
	}
	return false;
}

void admission_check_names(void)
{
	for (int i = 0; i < allowed_users.count; i++)
		if (user_named(allowed_users.v[i]) == NO_ID)
			report_error("warning: --allow-user admits nobody while there is no user \"%s\"",
				     allowed_users.v[i]);
	for (int i = 0; i < allowed_groups.count; i++)
		if (group_named(allowed_groups.v[i]) == NO_ID)
			report_error("warning: --allow-group admits nobody while there is no group \"%s\"",
				     allowed_groups.v[i]);
}

bool admission_grants(int fd, struct peer *peer)
{
	peer->user = peer->local ? unix_user(fd) : tcp_user(fd);
	if (peer->user == NO_ID)
		return false;
	if (!peer->user || peer->user == geteuid())
		return true;
	for (int i = 0; i < allowed_users.count; i++)
		if (user_named(allowed_users.v[i]) == peer->user)
			return true;
	return is_in_allowed_group(peer->user);
}

const char *admission_refusal(char text[REFUSAL_SIZE], const struct peer *peer)
{
	const struct passwd *user;
	char name[64];

	if (peer->user == NO_ID)
		return strcpy(text, "the client's user is unknown: it has closed its socket already, or the gateway cannot use the kernel's module tcp_diag, which a Unix socket does not need");
	user = getpwuid(peer->user);
	if (user)
		snprintf(name, sizeof(name), "%s", user->pw_name);
	else
		sprintf(name, "%u", peer->user);
	snprintf(text, REFUSAL_SIZE,
		 "the user %s may not use this gateway; its option \"--allow-user %s\" would permit that",
		 name, name);
	return text;
}
