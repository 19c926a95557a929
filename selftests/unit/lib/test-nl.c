// SPDX-License-Identifier: GPL-2.0
/*
 * What the netlink library sends, and how it reports errors. The mock kernel knows attributes
 * only up to a given number, like a module before 0.5.0.
 */
#include <errno.h>
#include <string.h>

#include "lib/netlink/priv.h"
#include "../tap.h"

int __wrap_pbft_nl_transact(struct pbft_nl *nl, struct nl_msg *msg, nl_message_fn fn,
			    void *arg);

static struct pbft_nl nl;
static struct pbft_cluster cluster;
static const struct pbft_nl_setup setup = { .cluster = &cluster };
static int known;		/* the highest attribute type that the mock module knows */
static u32 asked;		/* messages sent so far */
static bool answers_rest;	/* the answer to BIND has PBFT_A_REST */

/*
 * Build the error that netlink's policy check returns for @attr in @sent, and let the library parse
 * it.
 */
static int refuse(const struct nlmsghdr *sent, const struct nlattr *attr, const char *words)
{
	struct nlmsgerr e = { .error = -EINVAL, .msg = *sent };
	struct nl_msg *msg = nlmsg_alloc();
	struct nlmsghdr *nlh;
	int rc;

	nlh = nlmsg_put(msg, 0, 0, NLMSG_ERROR, 0, NLM_F_CAPPED | NLM_F_ACK_TLVS);
	nlmsg_append(msg, &e, sizeof(e), NLMSG_ALIGNTO);
	nla_put_string(msg, NLMSGERR_ATTR_MSG, words);
	nla_put_u32(msg, NLMSGERR_ATTR_OFFS, (const char *)attr - (const char *)sent);
	rc = pbft_nl_error_of(nlh, sent, nl.error, sizeof(nl.error));
	nlmsg_free(msg);
	return rc;
}

int __wrap_pbft_nl_transact(struct pbft_nl *to, struct nl_msg *msg, nl_message_fn fn,
			    void *arg)
{
	const struct nlmsghdr *nlh = nlmsg_hdr(msg);
	const struct nlattr *a;
	int rem, rc = 0;

	asked++;
	nl_for_each(a, nlh, rem) {
		if (nla_type(a) > known)
			rc = rc ?: refuse(nlh, a, "Unknown attribute type");
		else if (nla_type(a) == PBFT_A_NAME && nla_len(a) > PBFT_NAME_MAX + 1)
			rc = rc ?: refuse(nlh, a, "Attribute failed policy validation");
		else if (nla_type(a) == PBFT_A_MTU && nla_get_u32(a) == 1)
			rc = rc ?: refuse(nlh, a, "integer out of range");
	}
	if (!rc && fn) {
		nla_put_u32(msg, PBFT_A_ID, 1);
		nla_put_u32(msg, PBFT_A_PEER_MTU, 1000);
		if (answers_rest)
			nla_put_u32(msg, PBFT_A_REST, 0);
		rc = fn(arg, nlmsg_hdr(msg));
	}
	nlmsg_free(msg);
	return rc;
}

static bool error_is(const char *want)
{
	diag("%s", pbft_nl_error(&nl));
	return !strcmp(pbft_nl_error(&nl), want);
}

/* Send a SET command to a mock module that knows only the attribute types up to @last. */
static int set(int last)
{
	known = last;
	asked = 0;
	return pbft_nl_set(&nl, "x", &setup);
}

static void test_set(void)
{
	ok(!set(PBFT_A_MAX), "a module that knows all attributes takes a SET");
	ok(set(PBFT_A_LEAVING) == -EINVAL && asked == 1 && error_is(NL_OLD_MODULE),
	   "one that does not is named as too old, without a retry");
	cluster.mtu = 1;
	ok(set(PBFT_A_MAX) == -EINVAL && error_is("Mtu: integer out of range"),
	   "an out-of-range attribute is reported by name");
	cluster.mtu = 0;
}

static int bind_to(int last, bool rest)
{
	struct pbft_nl_bound bound;

	known = last;
	answers_rest = rest;
	pbft_nl_use_at_vote(&nl, true);
	return pbft_nl_bind(&nl, "x", &(struct pbft_nl_head){ 0 }, true, &bound);
}

static void test_bind(void)
{
	ok(bind_to(PBFT_A_AT_VOTE - 1, false) == -EPROTONOSUPPORT && error_is(NL_OLD_MODULE),
	   "a module that refuses an attribute of BIND is named as too old");
	ok(bind_to(PBFT_A_MAX, false) == -EPROTONOSUPPORT && error_is(NL_OLD_MODULE),
	   "so is one that answers as that of 0.4.0 does");
	ok(!bind_to(PBFT_A_MAX, true), "the answer of 0.5.0 is accepted");
}

static void test_name(void)
{
	ok(pbft_nl_down(&nl, "abcdefghijklmnopqrstuvwxyzabcdef") == -EINVAL &&
	   error_is("the name is longer than 31 bytes"),
	   "an instance name of 32 bytes is rejected with an explanation");
	ok(!pbft_nl_down(&nl, "abcdefghijklmnopqrstuvwxyzabcde"),
	   "an instance name of 31 bytes is accepted");
}

int main(void)
{
	test_set();
	test_bind();
	test_name();
	return done_testing();
}
