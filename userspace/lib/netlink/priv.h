/* SPDX-License-Identifier: GPL-2.0 */
/* Definitions shared by the files of the netlink wrapper. */
#ifndef PBFT_LIB_NETLINK_PRIV_H
#define PBFT_LIB_NETLINK_PRIV_H

#include <netlink/attr.h>
#include <netlink/msg.h>
#include <netlink/netlink.h>
#include <netlink/genl/genl.h>

#include "netlink.h"

struct nl_ring;
struct nl_stash;

#define NL_POSTED	256
#define NL_RECV_BATCH	4	/* max. datagrams per recvmmsg() */
/*
 * The daemon's buffered answers are sent in datagrams of up to this many bytes. For a longer
 * datagram the kernel would allocate its copy with vmalloc().
 */
#define NL_GATHER	3584

struct pbft_nl {
	struct nl_sock *sk;
	int fd;
	int family;
	/*
	 * Set if @fd is the control socket of a userspace replica. Otherwise @fd is the descriptor
	 * of the netlink socket @sk.
	 */
	bool control;
	/* Space for NL_RECV_BATCH datagrams. Only the pages that are used are ever touched. */
	u8 *buf;
	size_t cap;			/* bytes that @buf has for each datagram */
	struct nl_stash *stash;		/* messages that arrived while a reply was awaited */
	struct nl_stash **stash_tail;
	/*
	 * The commands that we sent, indexed by netlink sequence number. They tell us which command
	 * an error reply refers to.
	 */
	u8 posted[NL_POSTED];
	/* Memory shared with the kernel; NULL: only the socket is used. */
	struct nl_ring *ring;
	bool at_vote;			/* the next pbft_nl_bind() has PBFT_A_AT_VOTE */
	u32 ring_size;			/* the ring size that the next pbft_nl_bind() asks for */
	/* BIND enables the optional features: see pbft_nl_use_extensions(). */
	bool extensions;
	u32 id;				/* id of the instance that the daemon is bound to */
	bool gathers;			/* answers are held back until pbft_nl_flush() */
	int gather_rc;			/* the first send error, which pbft_nl_flush() returns */
	u32 gathered;			/* bytes used in @gather */
	u8 gather[NL_GATHER] __aligned(NLMSG_ALIGNTO);
	char error[320];
};

/* The kernel's words for an attribute that the module does not know, and our explanation. */
#define NL_UNKNOWN_ATTRIBUTE	"Unknown attribute type"
#define NL_OLD_MODULE		"the module is older than release 0.5.0: load the module of this release"

/* Called for each received message. A negative return value ends the receiving with that error. */
typedef int (*nl_message_fn)(void *arg, struct nlmsghdr *nlh);

/* Store an error message and return @rc. */
int pbft_nl_fail(struct pbft_nl *nl, int rc, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));

/* Allocate a command with @room bytes for attributes. On failure, set the error and return NULL. */
struct nl_msg *pbft_nl_msg(struct pbft_nl *nl, u8 cmd, int flags, size_t room);
/* Allocate a command that names an instance and requests an acknowledgment. */
struct nl_msg *pbft_nl_named(struct pbft_nl *nl, u8 cmd, const char *name);

/*
 * Send @msg and free it. pbft_nl_transact() waits for the reply, and passes its messages to @fn.
 * pbft_nl_post() does not wait.
 */
int pbft_nl_transact(struct pbft_nl *nl, struct nl_msg *msg, nl_message_fn fn,
		     void *arg);
int pbft_nl_post(struct pbft_nl *nl, struct nl_msg *msg);
/*
 * pbft_nl_send_datagram() sends a datagram of complete netlink messages, and returns 0 or -errno.
 * pbft_nl_sent() stores the error message for such a result @rc, and returns @rc.
 */
int pbft_nl_send_datagram(struct pbft_nl *nl, const void *data, size_t len);
int pbft_nl_sent(struct pbft_nl *nl, int rc);

/*
 * Pass each message that has arrived to @fn, without waiting. Receive at most @max datagrams, or
 * all if @max is 0. Return their number or the first error.
 */
int pbft_nl_receive(struct pbft_nl *nl, unsigned int max, nl_message_fn fn,
		    void *arg);

/*
 * control.c: netlink messages over the control socket of a userspace replica. On failure these
 * functions store an error message and return -errno.
 */
#define NL_CONTROL_TIMEOUT_TEXT	"the replica does not answer: its process is stopped, or waits for its disk or service"
int pbft_nl_control_connect(struct pbft_nl *nl, const char *path);
int pbft_nl_control_send(struct pbft_nl *nl, const struct nlmsghdr *nlh);
/* Receive a message into nl->buf. Return its length, -EAGAIN if there is none, or -ENETDOWN. */
int pbft_nl_control_receive(struct pbft_nl *nl);

/* Discard the messages that arrived while a reply was awaited. */
void pbft_nl_drop_stash(struct pbft_nl *nl);

/*
 * Return the -errno of an NLMSG_ERROR or NLMSG_DONE, with the kernel's message in @text. @sent is
 * the request, which is used to name the offending attribute, or NULL.
 */
int pbft_nl_error_of(const struct nlmsghdr *nlh, const struct nlmsghdr *sent,
		     char *text, size_t len);
const char *pbft_nl_plain_error(int err);

/* Fill @st from the attributes of a GET or EVENT. Return false if they are malformed. */
bool pbft_nl_status_parse(struct pbft_nl_status *st, const struct nlmsghdr *nlh);
/* Parse the attributes of the GET or SET message @nlh into @in. Return 0 or -errno. */
int pbft_nl_instance_parse(struct pbft_nl_instance *in, const struct nlmsghdr *nlh);

/* Add the attributes of SET to @msg. This and the next three return 0 if everything fits. */
int pbft_nl_setup_put(struct nl_msg *msg, const char *name, const struct pbft_nl_setup *s);
/*
 * For a userspace replica's replies: add to @msg the attributes of an EVENT, of a GET, or of a
 * SURVEY (the replicas' health reports), respectively.
 */
int pbft_nl_status_put(struct nl_msg *msg, const struct pbft_nl_status *st);
int pbft_nl_instance_put(struct nl_msg *msg, const struct pbft_nl_instance *in);
int pbft_nl_health_put(struct nl_msg *msg, const struct pbft_health_query *s);

/* Copy the value of attribute @a. Return false if it has the wrong length. */
bool pbft_nl_u32(const struct nlattr *a, u32 *v);
bool pbft_nl_u64(const struct nlattr *a, u64 *v);
bool pbft_nl_bytes(const struct nlattr *a, void *out, size_t len);

#define nl_for_each(pos, nlh, rem) \
	nlmsg_for_each_attr(pos, nlh, GENL_HDRLEN, rem)

static inline bool nl_is_ours(const struct pbft_nl *nl, const struct nlmsghdr *nlh)
{
	return nlh->nlmsg_type == nl->family && nlmsg_datalen(nlh) >= (int)GENL_HDRLEN;
}

static inline u8 nl_cmd(const struct nlmsghdr *nlh)
{
	return ((const struct genlmsghdr *)nlmsg_data(nlh))->cmd;
}

#endif /* PBFT_LIB_NETLINK_PRIV_H */
