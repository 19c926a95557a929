// SPDX-License-Identifier: GPL-2.0
/*
 * For LD_PRELOAD: gives pbftd the fault that $FAULT names.
 *
 *	forge		a lookup of the value "genuine" returns "swindle"; the database is intact
 *	lose:PORT	every fifth datagram to this UDP port is lost
 *	mtu:BYTES	longer datagrams are lost
 *	delay:MS	the peers' datagrams arrive this late
 *	version		datagrams have an unknown version of the protocol
 *	no-tcp		outgoing TCP connections fail
 *	rmem-max:BYTES	socket buffers are limited as by net.core.rmem_max without CAP_NET_ADMIN
 */
#include <dlfcn.h>
#include <errno.h>
#include <lmdb.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define REAL(name)	((typeof(name) *)dlsym(RTLD_NEXT, #name))
#define VERSION_AT	4	/* the offset of the version in struct pbft_hdr */

/* Return the argument of the fault @name, or NULL if $FAULT names another fault or none. */
static const char *fault(const char *name)
{
	const char *text = getenv("FAULT") ?: "";

	return strncmp(text, name, strlen(name)) ? NULL : text + strlen(name);
}

int mdb_get(MDB_txn *txn, MDB_dbi dbi, MDB_val *key, MDB_val *value)
{
	static char copy[128];
	const int err = REAL(mdb_get)(txn, dbi, key, value);
	char *at;

	if (err || !fault("forge") || value->mv_size > sizeof(copy) ||
	    !memmem(value->mv_data, value->mv_size, "genuine", 7))
		return err;
	value->mv_data = memcpy(copy, value->mv_data, value->mv_size);
	at = memmem(copy, value->mv_size, "genuine", 7);
	memcpy(at, "swindle", 7);
	return 0;
}

static int too_long(const struct msghdr *m)
{
	size_t len = 0;

	for (size_t i = 0; i < m->msg_iovlen; i++)
		len += m->msg_iov[i].iov_len;
	return fault("mtu:") && len > (size_t)atoi(fault("mtu:"));
}

static void change_version(const struct msghdr *m)
{
	if (fault("version") && m->msg_name && m->msg_iovlen && m->msg_iov->iov_len > VERSION_AT)
		((unsigned char *)m->msg_iov->iov_base)[VERSION_AT] = 99;
}

ssize_t sendmsg(int fd, const struct msghdr *m, int flags)
{
	change_version(m);
	return too_long(m) ? 0 : REAL(sendmsg)(fd, m, flags);
}

int sendmmsg(int fd, struct mmsghdr *messages, unsigned int count, int flags)
{
	const int port = atoi(fault("lose:") ?: "0");
	static unsigned int seed = 1;

	for (unsigned int i = 0; i < count; i++) {
		const struct sockaddr_in *to = messages[i].msg_hdr.msg_name;

		if (too_long(&messages[i].msg_hdr))
			continue;
		change_version(&messages[i].msg_hdr);
		if (!to || ntohs(to->sin_port) != port || rand_r(&seed) % 5)
			REAL(sendmmsg)(fd, &messages[i], 1, flags);
	}
	return count;
}

int recvmmsg(int fd, struct mmsghdr *messages, unsigned int count, int flags,
	     struct timespec *timeout)
{
	const int n = REAL(recvmmsg)(fd, messages, count, flags, timeout);

	if (n > 0 && fault("delay:"))
		usleep(1000 * atoi(fault("delay:")));
	return n;
}

int setsockopt(int fd, int level, int name, const void *value, socklen_t len)
{
	const int limit = atoi(fault("rmem-max:") ?: "0");

	if (!limit || level != SOL_SOCKET || (name != SO_RCVBUF && name != SO_RCVBUFFORCE) ||
	    *(const int *)value <= limit)
		return REAL(setsockopt)(fd, level, name, value, len);
	return REAL(setsockopt)(fd, level, name, &limit, sizeof(limit));
}

int connect(int fd, const struct sockaddr *to, socklen_t len)
{
	socklen_t size = sizeof(int);
	int protocol = 0;

	getsockopt(fd, SOL_SOCKET, SO_PROTOCOL, &protocol, &size);
	if (protocol != IPPROTO_TCP || !fault("no-tcp"))
		return REAL(connect)(fd, to, len);
	errno = ENETUNREACH;
	return -1;
}
