// SPDX-License-Identifier: GPL-2.0
/*
 * Netlink: sockets, request-reply exchanges, errors and events.
 *
 * libnl only builds and parses the messages. This file sends and receives them itself, because
 * replies, errors (extack) and unsolicited messages for the daemon are interleaved on one socket,
 * and none may be lost.
 */
#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/utsname.h>
#include <unistd.h>
#include <netlink/genl/ctrl.h>
#include <netlink/genl/genl.h>
#include <netlink/errno.h>

#include "control_socket.h"
#include "module_files.h"
#include "priv.h"
#include "ring.h"

/* Large enough for the largest batch and the attributes around it. */
#define RECV_CAP	(PBFT_MSG_MAX + 64 * 1024)
/*
 * Socket buffer size that holds the results of the largest batch. An unprivileged process gets
 * less, because it cannot exceed the system's limit.
 */
#define SOCKET_BUFFER	(18 * 1024 * 1024)
#define ANSWER_MS	30000

struct nl_stash {
	struct nl_stash *next;
	struct nlmsghdr nlh[];
};

int pbft_nl_fail(struct pbft_nl *nl, int rc, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(nl->error, sizeof(nl->error), fmt, ap);
	va_end(ap);
	return rc;
}

const char *pbft_nl_error(const struct pbft_nl *nl)
{
	return nl->error;
}

int pbft_nl_fd(const struct pbft_nl *nl)
{
	return nl->ring ? nl->ring->fd : nl->fd;
}

bool pbft_nl_u32(const struct nlattr *a, u32 *v)
{
	return pbft_nl_bytes(a, v, sizeof(*v));
}

bool pbft_nl_u64(const struct nlattr *a, u64 *v)
{
	return pbft_nl_bytes(a, v, sizeof(*v));
}

bool pbft_nl_bytes(const struct nlattr *a, void *out, size_t len)
{
	if ((size_t)nla_len(a) != len)
		return false;
	memcpy(out, nla_data(a), len);
	return true;
}

static void set_buffer(int fd, int force, int plain)
{
	int size = SOCKET_BUFFER;

	if (setsockopt(fd, SOL_SOCKET, force, &size, sizeof(size)))
		setsockopt(fd, SOL_SOCKET, plain, &size, sizeof(size));
}

static int no_family(struct pbft_nl *nl)
{
	char cause[PBFT_MODULE_CAUSE_MAX];
	struct utsname system = { 0 };

	uname(&system);
	return pbft_nl_fail(nl, -ENOENT, "netlink family \"%s\" cannot be found: %s", PBFT_GENL_NAME,
			    pbft_module_not_loaded("", system.release, cause));
}

static int resolve(struct pbft_nl *nl)
{
	int rc;

	rc = genl_connect(nl->sk);
	if (rc < 0)
		return pbft_nl_fail(nl, -EPROTONOSUPPORT,
				    "cannot open a generic netlink socket: %s",
				    nl_geterror(rc));
	nl->family = genl_ctrl_resolve(nl->sk, PBFT_GENL_NAME);
	if (nl->family == -NLE_OBJ_NOTFOUND)
		return no_family(nl);
	if (nl->family < 0)
		return pbft_nl_fail(nl, -EIO,
				    "netlink family \"%s\" cannot be resolved: %s",
				    PBFT_GENL_NAME, nl_geterror(nl->family));
	return 0;
}

static int subscribe(struct pbft_nl *nl)
{
	struct nl_msg *msg;
	int group;

	if (nl->control) {
		msg = pbft_nl_msg(nl, PBFT_CMD_EVENT, NLM_F_ACK, 0);
		return msg ? pbft_nl_transact(nl, msg, NULL, NULL) : -ENOMEM;
	}
	group = genl_ctrl_resolve_grp(nl->sk, PBFT_GENL_NAME, PBFT_GENL_MCGRP_EVENTS);
	if (group < 0)
		return pbft_nl_fail(nl, -ENOENT, "netlink group \"%s\" cannot be resolved: %s",
				    PBFT_GENL_MCGRP_EVENTS, nl_geterror(group));
	if (setsockopt(nl->fd, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, &group, sizeof(group)))
		return pbft_nl_fail(nl, -errno, "cannot subscribe to events: %s", strerror(errno));
	return 0;
}

/* Connect @nl to the control socket at @path, or to the kernel if @path is NULL. */
static int prepare(struct pbft_nl *nl, const char *path)
{
	int one = 1, rc;

	nl->stash_tail = &nl->stash;
	nl->sk = nl_socket_alloc();
	nl->cap = RECV_CAP;
	nl->buf = malloc(NL_RECV_BATCH * nl->cap);
	if (!nl->sk || !nl->buf)
		return pbft_nl_fail(nl, -ENOMEM, "out of memory");
	if (path)
		return pbft_nl_control_connect(nl, path);
	rc = resolve(nl);
	if (rc)
		return rc;
	nl->fd = nl_socket_get_fd(nl->sk);
	set_buffer(nl->fd, SO_SNDBUFFORCE, SO_SNDBUF);
	set_buffer(nl->fd, SO_RCVBUFFORCE, SO_RCVBUF);
	/*
	 * Ignore failures of these options. Without them the kernel's error replies merely lack
	 * their text, or echo our whole request.
	 */
	setsockopt(nl->fd, SOL_NETLINK, NETLINK_EXT_ACK, &one, sizeof(one));
	setsockopt(nl->fd, SOL_NETLINK, NETLINK_CAP_ACK, &one, sizeof(one));
	return 0;
}

int pbft_nl_connect(struct pbft_nl **out, const char *path, bool events, char *err, size_t errlen)
{
	struct pbft_nl *nl = calloc(1, sizeof(*nl));
	int rc;

	*out = NULL;
	if (!nl) {
		snprintf(err, errlen, "out of memory");
		return -ENOMEM;
	}
	rc = prepare(nl, path);
	if (!rc && events)
		rc = subscribe(nl);
	if (rc) {
		snprintf(err, errlen, "%s", nl->error);
		pbft_nl_close(nl);
		return rc;
	}
	/*
	 * Keep libnl from requesting an acknowledgment for every message, because unwanted ones may
	 * overrun a daemon's socket.
	 */
	nl_socket_disable_auto_ack(nl->sk);
	*out = nl;
	return 0;
}

int pbft_nl_open(struct pbft_nl **nl, char *err, size_t errlen)
{
	return pbft_nl_connect(nl, NULL, false, err, errlen);
}

void pbft_nl_drop_stash(struct pbft_nl *nl)
{
	while (nl->stash) {
		struct nl_stash *s = nl->stash;

		nl->stash = s->next;
		free(s);
	}
	nl->stash_tail = &nl->stash;
}

void pbft_nl_close(struct pbft_nl *nl)
{
	if (!nl)
		return;
	pbft_nl_drop_stash(nl);
	if (nl->control)
		close(nl->fd);
	if (nl->sk)
		nl_socket_free(nl->sk);
	pbft_nl_ring_free(nl->ring);
	free(nl->buf);
	free(nl);
}

/* ---- requests and replies -------------------------------------------------- */

struct nl_msg *pbft_nl_msg(struct pbft_nl *nl, u8 cmd, int flags, size_t room)
{
	struct nl_msg *msg = nlmsg_alloc_size(NLMSG_HDRLEN + GENL_HDRLEN + room);

	if (!msg || !genlmsg_put(msg, NL_AUTO_PORT, NL_AUTO_SEQ, nl->family, 0,
				 flags, cmd, PBFT_GENL_VERSION)) {
		nlmsg_free(msg);
		pbft_nl_fail(nl, -ENOMEM, "out of memory");
		return NULL;
	}
	return msg;
}

static struct nlmsghdr *complete(struct pbft_nl *nl, struct nl_msg *msg)
{
	struct nlmsghdr *nlh = nlmsg_hdr(msg);

	nl_complete_msg(nl->sk, msg);
	nlh->nlmsg_flags |= NLM_F_REQUEST;
	nl->posted[nlh->nlmsg_seq % NL_POSTED] = nl_cmd(nlh);
	return nlh;
}

int pbft_nl_send_datagram(struct pbft_nl *nl, const void *data, size_t len)
{
	struct sockaddr_nl kernel = { .nl_family = AF_NETLINK };
	ssize_t n;

	do {
		n = sendto(nl->fd, data, len, 0, (struct sockaddr *)&kernel, sizeof(kernel));
	} while (n < 0 && errno == EINTR);
	return n < 0 ? -errno : 0;
}

int pbft_nl_sent(struct pbft_nl *nl, int rc)
{
	return rc ? pbft_nl_fail(nl, rc, "%s", pbft_nl_plain_error(rc)) : 0;
}

/* Send @msg. Return its sequence number, or 0 with the error in *@rc. */
static u32 send_msg(struct pbft_nl *nl, struct nl_msg *msg, int *rc)
{
	struct nlmsghdr *nlh = complete(nl, msg);

	pbft_nl_send_gathered(nl);
	*rc = nl->control ? pbft_nl_control_send(nl, nlh) :
			    pbft_nl_sent(nl, pbft_nl_send_datagram(nl, nlh, nlh->nlmsg_len));
	return *rc ? 0 : nlh->nlmsg_seq;
}

int pbft_nl_post(struct pbft_nl *nl, struct nl_msg *msg)
{
	int rc;

	send_msg(nl, msg, &rc);
	nlmsg_free(msg);
	return rc;
}

/* Return @n, the result of a receive call, or -errno with an error message if the call failed. */
static int received(struct pbft_nl *nl, ssize_t n)
{
	if (n < 0 && errno == ENOBUFS)
		return pbft_nl_fail(nl, -ENOBUFS,
				    "the netlink socket's receive buffer overflowed: messages were lost");
	if (n < 0 && errno == ENETDOWN)
		return pbft_nl_fail(nl, -ENETDOWN, "the instance went down");
	if (n < 0)
		return pbft_nl_fail(nl, -errno, "cannot receive a netlink message: %s",
				    strerror(errno));
	return n;
}

static int too_long(struct pbft_nl *nl, size_t len)
{
	return pbft_nl_fail(nl, -EMSGSIZE,
			    "a message of %zu bytes from the kernel exceeds the receive buffer of %zu bytes",
			    len, nl->cap);
}

/* Receive one datagram from the kernel into nl->buf. Return its length or -errno. */
static int receive_datagram(struct pbft_nl *nl, int flags)
{
	struct sockaddr_nl from;
	socklen_t fromlen;
	ssize_t n;

	if (nl->control)
		return pbft_nl_control_receive(nl);
	do {
		fromlen = sizeof(from);
		n = recvfrom(nl->fd, nl->buf, nl->cap, flags | MSG_TRUNC,
			     (struct sockaddr *)&from, &fromlen);
		/* Skip datagrams from other processes. Only the kernel has port 0. */
	} while ((n < 0 && errno == EINTR) || (n >= 0 && from.nl_pid));
	return n > (ssize_t)nl->cap ? too_long(nl, n) : received(nl, n);
}

static int wait_readable(struct pbft_nl *nl, const struct nlmsghdr *sent)
{
	struct pollfd p = { .fd = nl->fd, .events = POLLIN };
	int ms = ANSWER_MS, n;

	/* A DOWN command has no timeout, because the replica's shutdown waits for its disk. */
	if (nl->control)
		ms = nl_cmd(sent) == PBFT_CMD_DOWN ? -1 : pbft_control_timeout * 1000;
	do {
		n = poll(&p, 1, ms);
	} while (n < 0 && errno == EINTR);
	if (n > 0)
		return 0;
	return pbft_nl_fail(nl, n ? -errno : -ETIMEDOUT,
			    nl->control ? NL_CONTROL_TIMEOUT_TEXT : "the kernel did not answer");
}

static int stash(struct pbft_nl *nl, const struct nlmsghdr *nlh)
{
	struct nl_stash *s = malloc(sizeof(*s) + nlh->nlmsg_len);

	if (!s)
		return pbft_nl_fail(nl, -ENOMEM, "out of memory");
	memcpy(s->nlh, nlh, nlh->nlmsg_len);
	s->next = NULL;
	*nl->stash_tail = s;
	nl->stash_tail = &s->next;
	return 0;
}

#define ANSWER_MORE	1	/* returned by answer(): the reply is not complete yet */

static int answer(struct pbft_nl *nl, const struct nlmsghdr *sent,
		  struct nlmsghdr *nlh, nl_message_fn fn, void *arg)
{
	int rc;

	if (nlh->nlmsg_seq != sent->nlmsg_seq) {
		rc = stash(nl, nlh);
		return rc ? rc : ANSWER_MORE;
	}
	if (nlh->nlmsg_flags & NLM_F_DUMP_INTR)
		return pbft_nl_fail(nl, -EAGAIN,
				    "instances changed while they were listed");
	if (nlh->nlmsg_type == NLMSG_ERROR || nlh->nlmsg_type == NLMSG_DONE)
		return pbft_nl_error_of(nlh, sent, nl->error, sizeof(nl->error));
	if (nl_is_ours(nl, nlh) && fn) {
		rc = fn(arg, nlh);
		return rc < 0 ? rc : ANSWER_MORE;
	}
	return ANSWER_MORE;
}

/*
 * After an error, discard the remaining replies to request @seq, so that they are not received
 * later. Other messages are kept.
 */
static void drain(struct pbft_nl *nl, u32 seq)
{
	struct nlmsghdr *nlh;
	int len;

	while ((len = receive_datagram(nl, MSG_DONTWAIT)) >= 0)
		for (nlh = (struct nlmsghdr *)nl->buf; nlmsg_ok(nlh, len);
		     nlh = nlmsg_next(nlh, &len))
			if (nlh->nlmsg_seq != seq)
				stash(nl, nlh);
}

/* Receive until the reply is complete. */
static int await(struct pbft_nl *nl, const struct nlmsghdr *sent,
		 nl_message_fn fn, void *arg)
{
	int rc = ANSWER_MORE;

	while (rc == ANSWER_MORE) {
		struct nlmsghdr *nlh;
		int len;

		rc = wait_readable(nl, sent);
		if (rc)
			return rc;
		len = receive_datagram(nl, MSG_DONTWAIT);
		if (len < 0)
			return len;
		rc = ANSWER_MORE;
		/* Process the rest of the datagram even after the reply is complete. */
		for (nlh = (struct nlmsghdr *)nl->buf; nlmsg_ok(nlh, len);
		     nlh = nlmsg_next(nlh, &len)) {
			int r = answer(nl, sent, nlh, fn, arg);

			if (r != ANSWER_MORE && rc == ANSWER_MORE)
				rc = r;
		}
	}
	return rc;
}

int pbft_nl_transact(struct pbft_nl *nl, struct nl_msg *msg, nl_message_fn fn,
		     void *arg)
{
	char kept[sizeof(nl->error)];
	u32 seq;
	int rc;

	seq = send_msg(nl, msg, &rc);
	if (!rc)
		rc = await(nl, nlmsg_hdr(msg), fn, arg);
	nlmsg_free(msg);
	if (rc && seq) {
		strcpy(kept, nl->error);
		drain(nl, seq);
		strcpy(nl->error, kept);
	}
	return rc;
}

static int dispatch_msg(struct pbft_nl *nl, struct nlmsghdr *nlh, nl_message_fn fn,
			void *arg)
{
	if (nlh->nlmsg_type != NLMSG_ERROR && !nl_is_ours(nl, nlh))
		return 0;
	return fn(arg, nlh);
}

static int receive_stash(struct pbft_nl *nl, nl_message_fn fn, void *arg)
{
	while (nl->stash) {
		struct nl_stash *s = nl->stash;
		int rc;

		nl->stash = s->next;
		if (!nl->stash)
			nl->stash_tail = &nl->stash;
		rc = dispatch_msg(nl, s->nlh, fn, arg);
		free(s);
		if (rc < 0)
			return rc;
	}
	return 0;
}

static int dispatch_datagram(struct pbft_nl *nl, void *buf, int len,
			     nl_message_fn fn, void *arg)
{
	struct nlmsghdr *nlh;
	int rc;

	for (nlh = buf; nlmsg_ok(nlh, len); nlh = nlmsg_next(nlh, &len)) {
		rc = dispatch_msg(nl, nlh, fn, arg);
		if (rc < 0)
			return rc;
	}
	return 0;
}

/*
 * Receive up to @max datagrams, at most NL_RECV_BATCH, with one system call. Return their number or
 * the first error. Fewer than @max means that the socket is empty.
 */
static int receive_some(struct pbft_nl *nl, unsigned int max, nl_message_fn fn,
			void *arg)
{
	struct sockaddr_nl from[NL_RECV_BATCH];
	struct mmsghdr msg[NL_RECV_BATCH] = { 0 };
	struct iovec iov[NL_RECV_BATCH];
	int i, n, rc = 0;

	for (i = 0; i < NL_RECV_BATCH; i++) {
		iov[i] = (struct iovec){ nl->buf + i * nl->cap, nl->cap };
		msg[i].msg_hdr = (struct msghdr){
			.msg_name = &from[i], .msg_namelen = sizeof(from[i]),
			.msg_iov = &iov[i], .msg_iovlen = 1,
		};
	}
	do {
		n = recvmmsg(nl->fd, msg, max, MSG_DONTWAIT | MSG_TRUNC, NULL);
	} while (n < 0 && errno == EINTR);
	if (n < 0 && errno == EAGAIN)
		return 0;
	for (i = 0; !rc && i < n; i++) {
		if (msg[i].msg_len > nl->cap)
			rc = too_long(nl, msg[i].msg_len);
		else if (!from[i].nl_pid)	/* accept only the kernel, which has port 0 */
			rc = dispatch_datagram(nl, iov[i].iov_base, msg[i].msg_len,
					       fn, arg);
	}
	return rc ? rc : received(nl, n);
}

int pbft_nl_receive(struct pbft_nl *nl, unsigned int max, nl_message_fn fn,
		    void *arg)
{
	unsigned int got = 0, want;
	int n = receive_stash(nl, fn, arg);

	if (n < 0)
		return n;
	if (nl->control) {
		n = pbft_nl_control_receive(nl);
		if (n < 0)
			return n == -EAGAIN ? 0 : n;
		return dispatch_datagram(nl, nl->buf, n, fn, arg) ?: 1;
	}
	do {
		want = max ? min(max - got, (unsigned int)NL_RECV_BATCH) : NL_RECV_BATCH;
		n = receive_some(nl, want, fn, arg);
		if (n < 0)
			return n;
		got += n;
	} while (n == (int)want && got != max);
	return got;
}

/* ---- events --------------------------------------------------------------- */

struct event_arg {
	struct pbft_nl *nl;
	pbft_nl_event_fn fn;
	void *arg;
	int count;
};

static int on_event(void *arg, struct nlmsghdr *nlh)
{
	struct event_arg *ea = arg;
	struct pbft_nl_status st = { 0 };
	const struct nlattr *a;
	u32 event;

	if (nlh->nlmsg_type == NLMSG_ERROR || nl_cmd(nlh) != PBFT_CMD_EVENT)
		return 0;
	a = nlmsg_find_attr(nlh, GENL_HDRLEN, PBFT_A_EVENT);
	if (!a || !pbft_nl_u32(a, &event) || !pbft_nl_status_parse(&st, nlh))
		return pbft_nl_fail(ea->nl, -EBADMSG,
				    "the kernel sent a malformed event");
	ea->fn(ea->arg, event, &st);
	ea->count++;
	return 0;
}

int pbft_nl_events_recv(struct pbft_nl *nl, pbft_nl_event_fn fn, void *arg)
{
	struct event_arg ea = { .nl = nl, .fn = fn, .arg = arg };
	int rc = pbft_nl_receive(nl, 0, on_event, &ea);

	return rc < 0 ? rc : ea.count;
}

const char *pbft_nl_event_name(u32 event)
{
	static const char *const names[] = {
		[PBFT_NL_EV_SNAPSHOT] = "snapshot",
		[PBFT_NL_EV_VIEW_CHANGE] = "view-change",
		[PBFT_NL_EV_NEW_VIEW] = "new-view",
		[PBFT_NL_EV_STABLE] = "stable",
		[PBFT_NL_EV_QUORUM_LOST] = "quorum-lost",
		[PBFT_NL_EV_BEHIND] = "behind",
		[PBFT_NL_EV_SYNCED] = "synced",
		[PBFT_NL_EV_RECOVERED] = "recovered",
		[PBFT_NL_EV_EVIDENCE] = "evidence",
		[PBFT_NL_EV_STOPPED] = "stopped",
		[PBFT_NL_EV_CREATED] = "created",
		[PBFT_NL_EV_DELETED] = "deleted",
		[PBFT_NL_EV_UP] = "up",
		[PBFT_NL_EV_DOWN] = "down",
		[PBFT_NL_EV_BOUND] = "bound",
		[PBFT_NL_EV_UNBOUND] = "unbound",
		[PBFT_NL_EV_RECOVERY_BEGUN] = "recovery-begun",
		[PBFT_NL_EV_RECOVERY_ENDED] = "recovery-ended",
		[PBFT_NL_EV_FORGOT] = "forgot",
	};

	return event < ARRAY_SIZE(names) ? names[event] : "unknown";
}

const char *pbft_nl_state_name(u32 state)
{
	static const char *const names[] = {
		[PBFT_STATE_DOWN] = "down",
		[PBFT_STATE_UP] = "up",
		[PBFT_STATE_STOPPED] = "stopped",
	};

	return state < ARRAY_SIZE(names) ? names[state] : "unknown";
}

const char *pbft_nl_recovery_name(u32 state)
{
	static const char *const names[] = {
		[PBFT_RECOVERY_NONE] = "none",
		[PBFT_RECOVERY_RUNNING] = "running",
		[PBFT_RECOVERY_DONE] = "done",
		[PBFT_RECOVERY_GIVEN_UP] = "given-up",
	};

	return state < ARRAY_SIZE(names) ? names[state] : "unknown";
}
